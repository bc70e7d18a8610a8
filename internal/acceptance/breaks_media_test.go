//go:build linux

package acceptance

import (
	"net/http"
	"slices"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/clips"
	"shoal/internal/testkit/mediacheck"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

// endAndDownload ends a stream, and returns the URL of its replay's download.
func (h *site) endAndDownload(uuid string) string {
	h.Helper()
	h.mustCall(http.MethodPost, "/api/v1/shoal/studio/"+uuid+"/end", nil, nil)
	return h.awaitDownload(uuid)
}

func (h *site) awaitDownload(uuid string) string {
	h.Helper()
	v, _ := h.awaitVideo(uuid, "a replay", func(v video) bool { return isReplay(v) && len(v.StreamingPlaylists[0].Files) > 0 })
	return v.StreamingPlaylists[0].Files[0].Download
}

// TestBreakNeedsNoKeyframe starts a break on a stream whose only keyframe is its first frame.
func TestBreakNeedsNoKeyframe(t *testing.T) {
	parallel(t, 10*time.Second)
	// The audio is the first track, whose frames are counted.
	file := clips.File(t, noiseInput+"-f lavfi -i color=white:160x90:r=25:d=60 -map 0 -map 1 "+
		"-c:v libx264 -preset ultrafast -g 9999 -c:a aac -aac_coder fast -b:a 48k clip.mkv")
	h := newSite(t, node.Options{})
	v, in := h.createLive("Panel", nil)
	sent := sendCounted(t, file, "-f flv "+in.address())
	h.awaitRecorded(v.UUID, 1)

	h.mustCall(http.MethodPut, "/api/v1/shoal/lives/"+v.UUID+"/break", map[string]any{"message": ""}, nil)
	h.sleep(300 * time.Millisecond) // the count lags behind the connection
	beforeBreak := sent()
	h.waitFor("the encoder sends another two seconds", func() bool { return sent() > beforeBreak+94 })
	recorded := trackSums(t, h.endAndDownload(v.UUID), "a")
	encoded := trackSums(t, file, "a")
	isRecorded := func(sum string) bool { return slices.Contains(recorded, sum) }
	if !slices.ContainsFunc(encoded[:beforeBreak], isRecorded) || slices.ContainsFunc(encoded[beforeBreak:], isRecorded) {
		t.Errorf("the replay has %d audio frames, and %d were sent before the break", len(recorded), beforeBreak)
	}
}

// TestBreaksKeepLipSync cuts streams with B-frames between keyframes, and decodes their replays and a
// restream with the audio played back to back.
func TestBreaksKeepLipSync(t *testing.T) {
	parallel(t, 30*time.Second)
	const video = "-c:v libx264 -preset ultrafast -x264-params bframes=3:b-adapt=0 "
	breaks := testenv.Scale(3, 12)
	n := node.Start(t, node.Options{Args: []string{"--srt", "127.0.0.1:0"}})
	logInAsRoot(t, n).allowStreams(20)
	for name, audio := range map[string]string{"AAC": "-c:a aac -aac_coder fast", "MP3": "-c:a libmp3lame", "Opus": "-c:a libopus"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			file := clips.Pulses{Seconds: testenv.Scale(60, 120), Encode: video + audio, Name: "clip.mkv"}.File(t)
			h := logInAsRoot(t, n)
			v, in := h.createLive(name, nil)
			copied, target := h.createLive(name+" restreamed", nil)
			h.mustCall(http.MethodPut, "/api/v1/shoal/lives/"+v.UUID+"/restream", map[string]any{"targets": []restreamTarget{{URL: target.address()}}}, nil)
			output := "-f flv " + in.address()
			if name == "Opus" { // which ffmpeg 5 cannot send over RTMP
				output = "-f mpegts " + sourceInput{studio: h.studioOf(v.UUID), key: in.Key}.field("srt", "url")
			}
			runProgram(t, "ffmpeg", "-v error -nostdin -re -i "+file+" -c copy "+output)
			h.awaitPlayable(copied.UUID)
			for i := range breaks {
				h.sleep(time.Second + time.Duration(i)*130*time.Millisecond) // so that the runs end differently
				h.pause(v.UUID)
				if i == 0 {
					h.sleep(2 * time.Second) // the restream starts its still and silence
				}
				h.resume(v.UUID)
			}
			h.awaitRecorded(v.UUID, 3)
			for what, url := range map[string]string{"replay": h.endAndDownload(v.UUID), "restream": h.awaitDownload(copied.UUID)} {
				pulses, err := mediacheck.DecodePulses(waitContext(t), url)
				assert.NoError(t, err)
				t.Logf("%s: audio follows video by %v", what, pulses.Offsets())
				pulses.Flashes = pulses.Flashes[len(pulses.Flashes)-3:] // where the errors have added up
				if err := pulses.CheckSync(50*time.Millisecond, 2, 1); err != nil {
					t.Errorf("%s: %v", what, err)
				}
			}
		})
	}
}
