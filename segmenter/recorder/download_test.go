package recorder

import (
	"bytes"
	"fmt"
	"io"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/media"
	"shoal/internal/simulate/encoder"
	"shoal/internal/storage/recording"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/clips"
	"shoal/internal/testkit/mediacheck"
)

// download writes the whole of a recording's MP4 into a file.
func download(t testing.TB, dir string, id media.RenditionID) (path string, m *recording.MP4) {
	t.Helper()
	rec, err := recording.Open(dir)
	assert.NoError(t, err)
	m, err = rec.MP4(id)
	assert.NoError(t, err)
	r := m.Open()
	defer r.Close()
	path = filepath.Join(t.TempDir(), "download.mp4")
	f, err := os.Create(path)
	assert.NoError(t, err)
	defer f.Close()
	if n, err := io.Copy(f, r); err != nil || n != m.Size() {
		t.Fatalf("%d bytes of %d, %v", n, m.Size(), err)
	}
	return path, m
}

// checkDecodes measures a recording's download with ffprobe and decodes it with ffmpeg.
func checkDecodes(t *testing.T, dir string, want time.Duration) mediacheck.Decoded {
	t.Helper()
	path, _ := download(t, dir, media.Main)
	if got := probeDuration(t, path); got < want-200*time.Millisecond || got > want+200*time.Millisecond {
		t.Errorf("ffprobe duration = %v, want %v", got, want)
	}
	d, warnings, err := mediacheck.Decode(t.Context(), path, math.Ceil(want.Seconds())+10)
	if err != nil || warnings != "" {
		t.Errorf("ffmpeg: %s, %v", warnings, err)
	}
	return d
}

// probeDuration returns a file's duration according to ffprobe.
func probeDuration(t *testing.T, path string) time.Duration {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "ffprobe", "-v", "warning", "-show_entries", "format=duration", "-of", "csv=p=0", path)
	var warnings bytes.Buffer
	cmd.Stderr = &warnings
	out, err := cmd.Output()
	if err != nil || warnings.Len() > 0 {
		t.Fatalf("ffprobe: %v, %s", err, warnings.String())
	}
	s, err := strconv.ParseFloat(strings.TrimSpace(string(out)), 64)
	if err != nil {
		t.Fatalf("ffprobe printed %q", out)
	}
	return time.Duration(s * float64(time.Second))
}

// encodeClip encodes a clip with ffmpeg. B-frames give it composition offsets.
func encodeClip(t *testing.T, size string, rate int, sampleRate, bframes int) *clip {
	t.Helper()
	data := clips.Encode(t, fmt.Sprintf("-f lavfi -i testsrc2=size=%s:rate=%d -f lavfi -i sine=r=%d -t 4 "+
		"-c:v libx264 -preset ultrafast -pix_fmt yuv420p -g %d -bf %d -c:a aac clip.flv", size, rate, sampleRate, 2*rate, bframes))
	flv, err := encoder.LoadFLV(bytes.NewReader(data))
	assert.NoError(t, err)
	c, err := readClip(flv)
	assert.NoError(t, err)
	return c
}

// recordChangingFormats records 12 s of 720p, 8 s of 360p with B-frames and another sample rate,
// and 8 s of 720p.
func recordChangingFormats(t *testing.T) (dir string, s Summary) {
	t.Helper()
	dir = tempDir(t)
	other := encodeClip(t, "640x360", 25, 44100, 2)
	synctest.Test(t, func(t *testing.T) {
		k, viewers := newTestStream(t), both()
		r := start(t, k, dir, Config{}, nil)
		for _, run := range []struct {
			clip   *clip
			length time.Duration
		}{{demoClip(t), 12 * time.Second}, {other, 8 * time.Second}, {demoClip(t), 8 * time.Second}} {
			k.begin(run.clip)
			play(k, run.length, viewers)
			k.disconnect()
			time.Sleep(3 * time.Second)
		}
		k.stream.End(k.epoch)
		s = finish(t, r)
		for _, v := range viewers {
			v.collect(k.stream)
			checkRecorded(t, dir, v)
		}
	})
	return dir, s
}

// TestDownload checks a download of three epochs with different parameters against third-party
// tools.
func TestDownload(t *testing.T) {
	dir, s := recordChangingFormats(t)
	if s.Duration < 28*time.Second || s.Duration > 28200*time.Millisecond || s.Height != 720 {
		t.Errorf("%+v", s)
	}
	if d := checkDecodes(t, dir, s.Duration); d.Video < 12*30+8*25+8*30-2 || d.Audio < 27*44 {
		t.Errorf("ffmpeg decoded %+v", d)
	}
	path, m := download(t, dir, media.Main)
	streams, warnings, err := mediacheck.FFProbe(t.Context(), path)
	if err != nil || warnings != "" || len(streams) != 2 {
		t.Errorf("ffprobe: %+v, %q, %v", streams, warnings, err)
	}
	b, err := os.ReadFile(path)
	assert.NoError(t, err)
	at := bytes.Index(b, []byte("moof")) - 4
	v, err := mediacheck.Parse(t.Context(), nil, []mediacheck.FragmentedMP4{{Name: "download", Init: b[:at], Media: b[at:]}})
	assert.NoError(t, err)
	f := v.MP4Box[0]
	if len(f.Tracks) != 2 || f.Fragments == 0 {
		t.Fatalf("mp4box: %+v", f)
	}
	// The video has gaps where an epoch's tracks differ in length.
	for _, c := range f.Errors {
		var track uint32
		var begins, ended int64
		if _, err := fmt.Sscanf(c, "track %d: a fragment begins at %d, the one before ended at %d", &track, &begins, &ended); err != nil {
			t.Errorf("mp4box: %s", c)
		} else if hole := media.TicksToDuration(begins-ended, f.Tracks[track-1].Timescale); hole < 0 || hole > 150*time.Millisecond || track != 1 {
			t.Errorf("mp4box: %s: a hole of %v", c, hole)
		}
	}
	// Seeking returns the requested frame in every epoch.
	for _, at := range []float64{1, 13.5, 25} {
		if got := seekTo(t, path, at); math.Abs(got-at) > 0.1 {
			t.Errorf("requested %v s, ffmpeg returned %v s", at, got)
		}
	}
	if audio, _ := download(t, dir, media.AudioOnly); probeDuration(t, audio) < m.Duration()-time.Second {
		t.Errorf("audio alone lasts %v", probeDuration(t, audio))
	}
}

// seekTo returns the time of the first frame that ffmpeg decodes after seeking.
func seekTo(t *testing.T, path string, at float64) float64 {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "ffmpeg", "-v", "error", "-nostdin", "-ss", strconv.FormatFloat(at, 'f', 3, 64), "-copyts", "-i", path,
		"-map", "0:v", "-frames:v", "1", "-fps_mode", "passthrough", "-f", "framecrc", "-")
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("ffmpeg: %v\n%s", err, out)
	}
	base := 0.0
	for line := range strings.Lines(string(out)) {
		var num, den int64
		if _, err := fmt.Sscanf(line, "#tb 0: %d/%d", &num, &den); err == nil {
			base = float64(num) / float64(den)
		}
		if fields := strings.Split(line, ","); len(fields) > 4 {
			pts, err := strconv.ParseInt(strings.TrimSpace(fields[2]), 10, 64)
			if err != nil {
				t.Fatalf("ffmpeg printed %q", line)
			}
			return float64(pts) * base
		}
	}
	t.Fatalf("ffmpeg decoded no frame at %v s:\n%s", at, out)
	return 0
}
