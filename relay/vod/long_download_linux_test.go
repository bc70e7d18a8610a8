//shoal:test delivery

package vod

import (
	"bytes"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"strings"
	"testing"
	"time"

	"github.com/Eyevinn/mp4ff/mp4"
	"golang.org/x/sys/unix"

	"shoal/internal/media"
	"shoal/internal/storage/recording"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/segments"
	"shoal/internal/testkit/testenv"
)

// recordTwelveHours writes 30 fps with B-frames and 48 kHz audio, at about 1 Mbit/s. The frames are
// random bytes. It returns the last video frame.
func recordTwelveHours(t *testing.T, f *feed) (lastFrame []byte) {
	f.begin().seconds(4)
	segment := *f.s.Window(media.Main).Segments[0]
	f.stop()
	video, audio := segment.Init.Track(media.Video), segment.Init.Track(media.Audio)
	w, err := recording.Create(filepath.Join(f.dir, secondSession), recording.RunOf(media.Main, &segment), segment.Init.Data[media.Main])
	assert.NoError(t, err)
	noise := make([]byte, 1<<16)
	_, _ = rand.NewChaCha8([32]byte{}).Read(noise)
	random := rand.New(rand.NewPCG(1, 2))
	payload := func(size int) []byte { return noise[random.IntN(1<<15):][:size/2+random.IntN(size)] }
	frameTicks := int64(video.Timescale / 30)
	var videoDTS, audioDTS int64
	for n := range 12 * 60 * 30 {
		part := &media.Part{Duration: 2 * time.Second}
		add := func(track *media.Track, dts *int64, samples ...segments.Sample) {
			chunk := segments.ChunkOf(track, *dts, samples)
			part.Chunks = append(part.Chunks, chunk)
			part.Size += len(chunk.Data)
			*dts += chunk.Duration
		}
		for frame := range 60 {
			for audioDTS*int64(video.Timescale) <= videoDTS*int64(audio.Timescale) {
				samples := make([]segments.Sample, 4)
				for i := range samples {
					samples[i] = segments.Sample{Duration: 1024, Sync: true, Payload: payload(340)}
				}
				add(audio, &audioDTS, samples...)
			}
			lastFrame = payload(3600)
			offset := [...]int64{2, 3, 1}[frame%3] * frameTicks
			add(video, &videoDTS, segments.Sample{Duration: frameTicks, Offset: offset, Sync: frame == 0, Payload: lastFrame})
		}
		segment.Start, segment.Duration, segment.Size = time.Duration(n)*part.Duration, part.Duration, part.Size
		w.AddPart(part)
		assert.NoError(t, w.EndSegment(&segment))
		segment.Number++
	}
	assert.NoError(t, w.Close())
	return lastFrame
}

// dropPageCache removes a directory's files from the kernel's cache.
func dropPageCache(t *testing.T, dir string) {
	files, err := os.ReadDir(dir)
	assert.NoError(t, err)
	for _, entry := range files {
		f, err := os.Open(filepath.Join(dir, entry.Name()))
		assert.NoError(t, err)
		assert.NoError(t, f.Sync())
		assert.NoError(t, unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED))
		assert.NoError(t, f.Close())
	}
}

// usedMemory returns the bytes that the Go runtime holds.
func usedMemory() int64 {
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return int64(stats.Sys - stats.HeapReleased)
}

// usedCPU returns the CPU time of this process, which depends less on the machine's load.
func usedCPU(t *testing.T) time.Duration {
	var usage unix.Rusage
	assert.NoError(t, unix.Getrusage(unix.RUSAGE_SELF, &usage))
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// timeColdDownload saves the replay's first 200 MB from a new server, and extends that file to the
// full size. It returns the time until the first kilobyte of the index has arrived.
func timeColdDownload(t *testing.T, f *feed, what, path string) (start time.Duration) {
	dropPageCache(t, filepath.Join(f.dir, secondSession))
	server := httptest.NewServer(newServer(t, f.replay(secondSession), f.hub, nil))
	defer server.Close()
	saved, err := os.Create(path)
	assert.NoError(t, err)
	defer saved.Close()
	debug.FreeOSMemory()
	memory, cpu, began := usedMemory(), usedCPU(t), time.Now()
	res, err := http.Get(server.URL + webVideoDownload)
	assert.NoError(t, err)
	defer res.Body.Close()
	firstByte := time.Since(began)
	_, err = io.CopyN(saved, res.Body, 1<<10)
	assert.NoError(t, err)
	start, cpu = time.Since(began), usedCPU(t)-cpu
	var added int64
	for range 100 {
		added = max(added, usedMemory()-memory)
		_, err := io.CopyN(saved, res.Body, 2e6)
		assert.NoError(t, err)
	}
	t.Logf("%s: first byte after %v, index after %v (%v of CPU), 200 of %d MB after %v, %.1f MB of memory added",
		what, firstByte, start, cpu, res.ContentLength/1e6, time.Since(began), float64(added)/1e6)
	if added > 50e6 || res.ContentLength <= 4<<30 {
		t.Errorf("%s: want a file above 4 GiB, and at most 50 MB of memory", what)
	}
	assert.NoError(t, saved.Truncate(res.ContentLength))
	return start
}

// checkReadersAccept checks that MediaInfo and GStreamer accept an index of that size.
func checkReadersAccept(t *testing.T, path string) {
	out, err := testenv.Command(t, "mediainfo", "--Output=Video;%Duration/String3%", path).Output()
	assert.NoError(t, err)
	if !strings.HasPrefix(string(out), "12:00:00.") {
		t.Errorf("MediaInfo finds that the video lasts %s", out)
	}
	out, err = testenv.Command(t, "gst-launch-1.0", "filesrc", "location="+path, "!", "qtdemux", "!", "fakesink", "num-buffers=9").Output()
	if err != nil {
		t.Errorf("GStreamer: %v\n%s", err, out)
	}
}

func TestTwelveHourDownload(t *testing.T) {
	if !testenv.Bench() {
		t.Skip("writes 6 GB; runs in make bench")
	}
	f := newFeed(t)
	lastFrame := recordTwelveHours(t, f)
	path := filepath.Join(t.TempDir(), "download.mp4")
	testenv.Within(t, "the start of the download", timeColdDownload(t, f, "new recording", path), 3*time.Second)
	checkReadersAccept(t, path)
	recording.RemoveCaches(filepath.Join(f.dir, secondSession))
	timeColdDownload(t, f, "recording of an earlier release", path)
	testenv.Within(t, "the start of its second download", timeColdDownload(t, f, "the same again", path), 3*time.Second)

	rec, err := f.replay(secondSession).Open(secondSession)
	assert.NoError(t, err)
	m, err := rec.ProgressiveMP4(media.Main)
	assert.NoError(t, err)
	reader := m.Open()
	defer reader.Close()
	file, err := mp4.DecodeFile(reader, mp4.WithDecodeMode(mp4.DecModeLazyMdat))
	assert.NoError(t, err)
	video := file.Moov.Traks[0]
	var got bytes.Buffer
	assert.NoError(t, file.CopySampleData(&got, reader, video, video.GetNrSamples(), video.GetNrSamples(), nil))
	t.Logf("the index has %.1f MB", float64(file.Moov.Size())/1e6)
	if !bytes.Equal(got.Bytes(), lastFrame) {
		t.Error("the index does not lead to the last frame")
	}
}
