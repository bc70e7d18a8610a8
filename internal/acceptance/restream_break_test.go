//go:build linux

package acceptance

import (
	"bytes"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/clips"
	"shoal/internal/testkit/foreign"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

// checkContinuous checks that an FLV file has audio and video without gaps, and returns its length.
func checkContinuous(t *testing.T, file string) time.Duration {
	t.Helper()
	data, err := os.ReadFile(file)
	assert.NoError(t, err)
	last := map[encoder.Type]int64{}
	assert.NoError(t, encoder.ReadFLV(bytes.NewReader(data), func(tag encoder.Tag) error {
		if tag.IsHeader() {
			return nil
		}
		if previous, ok := last[tag.Type]; ok && (tag.Time < previous || tag.Time > previous+1000) {
			t.Errorf("%s: tag type %v jumps from %d to %d ms", file, tag.Type, previous, tag.Time)
		}
		last[tag.Type] = tag.Time
		return nil
	}))
	if skew := last[encoder.Video] - last[encoder.Audio]; len(last) != 2 || max(skew, -skew) > 1000 {
		t.Errorf("%s: the tracks end at %v ms", file, last)
	}
	return time.Duration(last[encoder.Video]) * time.Millisecond
}

// decodeScenes decodes a file, and lists its runs of light frames, black ones and dark ones with text.
func decodeScenes(t *testing.T, file string) string {
	t.Helper()
	cmd := exec.CommandContext(longContext(t), "ffmpeg", "-v", "error", "-i", file, "-vn", "-f", "null", "-",
		"-vf", "fps=2,scale=160:90", "-pix_fmt", "gray", "-f", "rawvideo", "-")
	var log strings.Builder
	cmd.Stderr = &log
	pixels, err := cmd.Output()
	if err != nil || log.Len() > 0 {
		t.Errorf("decode %s: %v\n%.2000s", file, err, &log)
	}
	var scenes []string
	for frame := range slices.Chunk(pixels, 160*90) {
		switch {
		case slices.Min(frame) > 128:
			scenes = append(scenes, "video")
		case slices.Max(frame) < 24:
			scenes = append(scenes, "black")
		case frame[0] < 64 && slices.Max(frame) > 128:
			scenes = append(scenes, "message")
		default:
			scenes = append(scenes, "other")
		}
	}
	return strings.Join(slices.Compact(scenes), " ")
}

// The targets would drop an idle publisher after 10 s. The soak suite adds MediaMTX, another Shoal
// stream and a break of five minutes.
func TestRestreamBreak(t *testing.T) {
	parallel(t, 30*time.Second)
	for name, audio := range map[string]string{"audio": "-f lavfi -i sine -c:a aac", "no audio": ""} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h, address := newSite(t, node.Options{}), foreign.FreeAddress(t)
			nginx := &rtmpService{t: t, url: "rtmp://" + address + "/live", dir: t.TempDir()}
			nginx.Program = foreign.NginxRTMP(t, address, nginx.dir)
			targets, length, other := []restreamTarget{{URL: nginx.url, Key: "a"}}, 12*time.Second, foreign.FreeAddress(t)
			if testenv.Soak() {
				foreign.MediaMTX(t, other, "rtmp: yes\nrtmpAddress: "+other)
				_, in := h.createLive("Copy", nil)
				targets, length = append(targets, restreamTarget{URL: "rtmp://" + other + "/live/a"}, restreamTarget{URL: in.address()}), 5*time.Minute
			}
			r := newRestreamer(h, targets...)
			data, err := os.ReadFile(clips.File(t, "-f lavfi -i color=white:320x180:r=25 "+audio+" -c:v libx264 -preset veryfast -bf 2 -g 25 -t 4 clip.flv"))
			assert.NoError(t, err)
			clip, err := encoder.LoadFLV(bytes.NewReader(data))
			assert.NoError(t, err)
			stop := runPublisher(t, &encoder.Publisher{URL: r.publishURL, Source: clip.Loop(), Mark: true})
			for i := range targets {
				r.await(i, "running", "")
			}
			files := []string{nginx.recording("a")}
			var player *program
			if testenv.Soak() {
				files = append(files, filepath.Join(t.TempDir(), "mediamtx.flv"))
				player = runProgram(t, "ffmpeg", "-v error -nostdin -i rtmp://"+other+"/live/a -c copy", files[1])
				h.waitFor("the player has started", func() bool { _, err := os.Stat(files[1]); return err == nil })
			}

			h.pause(r.UUID)
			start := time.Now()
			r.save(append(r.targets, restreamTarget{URL: nginx.url, Key: "late"})...)
			r.await(len(targets), "running", "")
			h.mustCall(http.MethodPut, "/api/v1/shoal/lives/"+r.UUID+"/break", map[string]any{"message": "Back at 20:15, après l'entracte"}, nil)
			h.waitFor("the message has its own sequence header", func() bool {
				data, _ := os.ReadFile(nginx.recording("late"))
				return bytes.Count(data, []byte("\x17\x00\x00\x00\x00\x01")) > 1
			})
			pause(t.Context(), max(time.Until(start.Add(length)), 2*time.Second))
			r.await(0, "running", "")
			h.resume(r.UUID)
			nginx.awaitFrame("a", time.Now().Add(2*time.Second))
			if n, _ := h.node.Metric(waitContext(t), "shoal_restream_failures_total"); n > 0 {
				t.Errorf("%v connections failed\n%s", n, h.node.Log())
			}
			stop()
			awaitBody(t, h.node, "/metrics", "shoal_restream_connections 0")
			if player != nil {
				h.awaitEncoderExit(player)
			}
			for _, file := range files {
				got := checkContinuous(t, file)
				if t.Logf("%s has %v", filepath.Base(file), got); got < length {
					t.Errorf("want at least %v", length)
				}
			}
			for i, file := range append(files, nginx.recording("late")) {
				if data, err := os.ReadFile(file); err == nil && *keep != "" {
					saveArtifact(t, fmt.Sprintf("break-%s-%d.flv", name, i), data)
				}
				// Black lasts until the message is ready. The late target gets earlier video only from a new stream's backlog.
				want := `^video (black )?message video$`
				if i == len(files) {
					want = `^(video )?(black )?message video$`
				}
				if got := decodeScenes(t, file); !regexp.MustCompile(want).MatchString(got) {
					t.Errorf("%s shows %q, want %q", file, got, want)
				}
			}
		})
	}
}
