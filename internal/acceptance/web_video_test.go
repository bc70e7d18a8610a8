//go:build linux

package acceptance

import (
	"bytes"
	"encoding/json"
	"math"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

// saveWebVideo downloads a video's ordinary MP4, and returns the file's path. It checks that the
// Download buttons offer the same file.
func (h *site) saveWebVideo(v video) string {
	h.Helper()
	file := h.mustGet(waitContext(h.T), v.WebVideos[0].Download)
	if int64(len(file)) != v.WebVideos[0].Size || bytes.Contains(file, []byte("mvex")) {
		h.Errorf("%+v has %d bytes, or is fragmented", v.WebVideos[0], len(file))
	}
	var page struct{ DownloadURL string }
	h.mustCall(http.MethodGet, "/api/v1/shoal/lives/"+v.UUID, nil, &page)
	if h.node.URL(page.DownloadURL) != v.WebVideos[0].Download {
		h.Errorf("the Download button leads to %s", page.DownloadURL)
	}
	extension := ".mp4"
	if v.WebVideos[0].Resolution.ID == 0 {
		extension = ".m4a"
	}
	if own := h.archived(v.UUID, v.Name+extension); !bytes.Equal(own, file) {
		h.Errorf("the file in Download all has %d bytes, want the same %d", len(own), len(file))
	}
	path := filepath.Join(h.TempDir(), "download.mp4")
	assert.NoError(h.T, os.WriteFile(path, file, 0o600))
	return path
}

// checkMediaInfo checks a file's formats and length, and that its index comes first.
func checkMediaInfo(t *testing.T, path, wantFormats string, wantSeconds float64) {
	t.Helper()
	out, err := testenv.Command(t, "mediainfo", "--Output=JSON", path).Output()
	assert.NoError(t, err)
	var report struct {
		Media struct {
			Track []struct{ Format, Duration, IsStreamable string }
		}
	}
	assert.NoError(t, json.Unmarshal(out, &report))
	var formats []string
	for _, track := range report.Media.Track {
		formats = append(formats, strings.Replace(track.Format, "av01", "AV1", 1)) // older versions show the box's name
		seconds, err := strconv.ParseFloat(track.Duration, 64)
		assert.NoError(t, err)
		if math.Abs(seconds-wantSeconds) > 0.4 {
			t.Errorf("MediaInfo finds that %s lasts %v s, want %v", track.Format, seconds, wantSeconds)
		}
	}
	if got := strings.Join(formats, ", "); got != "MPEG-4, "+wantFormats || report.Media.Track[0].IsStreamable != "Yes" {
		t.Errorf("MediaInfo reports %+v, want %s with the index first", report.Media.Track, wantFormats)
	}
}

// demuxWithGStreamer runs a pipeline that starts with the demuxer "d" for a file, and returns its output.
func demuxWithGStreamer(t *testing.T, path, pipeline string) string {
	t.Helper()
	args := append([]string{"-v", "filesrc", "location=" + path}, strings.Fields("! qtdemux name=d "+pipeline)...)
	out, err := testenv.Command(t, "gst-launch-1.0", args...).CombinedOutput()
	if err != nil {
		t.Fatalf("GStreamer: %v\n%s", err, out)
	}
	return string(out)
}

// checkFrames checks that GStreamer and ffmpeg find all frames of the fragmented MP4 in a file.
func (h *site) checkFrames(v video, path, kind string) {
	h.Helper()
	packets := func(file string) int {
		sizes := h.mediaTool("ffprobe", "-select_streams "+kind[:1]+" -show_entries packet=size -of default=nw=1", file)
		return bytes.Count(sizes, []byte("size="))
	}
	want := packets(v.StreamingPlaylists[0].Files[0].URL)
	demuxed := strings.Count(demuxWithGStreamer(h.T, path, "d."+kind+"_0 ! fakesink silent=false"), "last-message = chain")
	if got := packets(path); got != want || demuxed != want {
		h.Errorf("ffprobe finds %d %s frames and GStreamer %d, want %d", got, kind, demuxed, want)
	}
	demuxWithGStreamer(h.T, path, "d."+kind+"_0 ! decodebin ! fakesink")
}

// TestWebVideoReaders reads ordinary MP4 files with programs that do not use ffmpeg's demuxer.
func TestWebVideoReaders(t *testing.T) {
	parallel(t, 15*time.Second)
	h := newSite(t, node.Options{})
	plain, reordered := h.pulseRun(2, "-c:a aac"), h.pulseRun(2, "-bf 3 -c:a aac")
	long := h.pulseRun(6, "-bf 3 -c:a aac")
	for _, tt := range []struct {
		name      string
		clips     []*encoder.Clip
		trimStart int // in milliseconds
		formats   string
		seconds   float64
		beeps     int // 0 if the clips have none
		unpaired  int // flashes without a beep
	}{
		{name: "B-frames", clips: []*encoder.Clip{reordered}, formats: "AVC, AAC", seconds: 2, beeps: 2},
		{name: "Trimmed", clips: []*encoder.Clip{long}, trimStart: 2000, formats: "AVC, AAC", seconds: 4, beeps: 4},
		{
			name:    "Reconnects",
			clips:   []*encoder.Clip{reordered, plain.Only(encoder.Video), h.pulseRun(2, "-s 128x72 -c:a aac")},
			formats: "AVC, AAC", seconds: 6.2, beeps: 4, unpaired: 2,
		},
		{name: "H.265", clips: []*encoder.Clip{enhancedClip(t, "h265-opus")}, formats: "HEVC, Opus", seconds: 4},
		{name: "AV1", clips: []*encoder.Clip{enhancedClip(t, "av1-mp3")}, formats: "AV1, MPEG Audio", seconds: 4},
		{name: "Radio", clips: []*encoder.Clip{plain.Only(encoder.Audio)}, formats: "AAC", seconds: 2},
	} {
		t.Run(tt.name, func(t *testing.T) {
			h := logInAsRoot(t, h.node)
			v := h.publishClips(tt.name, tt.clips...)
			if tt.trimStart > 0 {
				h.mustCall(http.MethodPut, "/api/v1/shoal/videos/"+v.UUID+"/trim", map[string]any{"start": tt.trimStart}, nil)
				v = h.video(v.UUID)
			}
			path := h.saveWebVideo(v)
			checkMediaInfo(t, path, tt.formats, tt.seconds)
			h.checkFrames(v, path, "audio")
			if v.WebVideos[0].Resolution.ID > 0 {
				h.checkFrames(v, path, "video")
			}
			if tt.beeps == 0 {
				return
			}
			h.checkDownloadSync(v, tt.beeps, tt.unpaired)
			// Matroska keeps the times at which GStreamer would play the frames.
			played := filepath.Join(t.TempDir(), "played.mkv")
			demuxWithGStreamer(t, path, "matroskamux name=m ! filesink location="+played+
				" d.video_0 ! queue ! decodebin ! videoscale ! video/x-raw,width=160,height=90,pixel-aspect-ratio=1/1 ! queue ! m."+
				" d.audio_0 ! queue ! decodebin ! audioconvert ! queue ! m.")
			assert.NoError(t, h.decodePulses(played).CheckSync(storedSyncLimit, tt.beeps, tt.unpaired))
		})
	}
}
