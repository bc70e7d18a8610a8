//go:build linux

//shoal:test studio

package acceptance

import (
	"fmt"
	"net/http"
	"regexp"
	"strconv"
	"testing"
	"time"

	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/mediacheck"
	"shoal/internal/testkit/node"
)

// TestSoundCardPanels edits the settings of cards that are unplugged. Cards that work are tested in
// the appliance image: see firmware/image/test/playback.sh.
func TestSoundCardPanels(t *testing.T) {
	parallel(t, 10*time.Second)
	h := newSite(t, node.Options{Args: rtspFlags})
	camera, in := h.createLive("Camera", nil)
	runPublisher(t, &encoder.Publisher{URL: in.address(), Source: h.tinyClip("-g 15").Loop()})
	v, _ := h.createLive("Hall", nil)
	pull, output := "/api/v1/shoal/lives/"+v.UUID+"/pull", "/api/v1/shoal/lives/"+v.UUID+"/soundout"
	for _, bad := range []map[string]any{{}, {"device": ""}, {"device": "a", "buffer": 10}, {"device": "a", "node": "none"}} {
		h.expectStatus(h.Account, http.StatusBadRequest, http.MethodPut, output, bad)
	}
	card := map[string]any{"device": "<b>Mixer</b>"}
	h.mustCall(http.MethodPut, output, card, nil)
	h.mustCall(http.MethodPut, pull, map[string]any{"url": playURL(t, h.node, "", camera.UUID), "sound": card}, nil)
	h.awaitCamera(v.UUID, "lacks its card", func(s pullStatus) bool { return pulling(s) && s.Reason == "sound_not_connected" })
	h.awaitRecorded(v.UUID, 3)
	playlist := h.node.URL("/static/streaming-playlists/hls/" + v.UUID + "/main.m3u8")
	if d, _, err := mediacheck.Decode(waitContext(t), playlist, 1); err != nil || d.Video < 10 || d.Audio < 10 {
		t.Errorf("without its card, the camera decodes to %+v: %v", d, err)
	}

	p := openStudioAsRoot(h, v.UUID)
	edit := func(panel, problem, field, value string) {
		for _, text := range []string{problem, "<b>Mixer</b> (not connected)"} {
			p.Wait(waitTimeout, fmt.Sprintf(`document.querySelector("#panel-%s").innerText.includes(%q)`, panel, text))
		}
		p.Do(fmt.Sprintf(`document.querySelector("#panel-%s form").elements[%q].value = %q`, panel, field, value))
		p.Click("#panel-" + panel + " [type=submit]")
		keepScreenshot(t, "sound-"+panel+".png", p)
	}
	p.Wait(waitTimeout, `document.querySelector("[data-view=live]") && document.querySelector("#panel-soundout")`)
	p.Click("#tab-delivery")
	p.Click("#panel-soundout summary")
	edit("soundout", "Playback resumes when you plug it in", "buffer", "8")
	p.Click("#tab-source")
	edit("pull", "The video is silent", "sound.offset", "250")
	h.waitFor("both settings are saved", func() bool {
		var saved struct {
			Value struct {
				Buffer int
				Sound  struct{ Offset int }
			}
		}
		h.mustCall(http.MethodGet, output, nil, &saved)
		h.mustCall(http.MethodGet, pull, nil, &saved)
		return saved.Value.Buffer == 8000 && saved.Value.Sound.Offset == 250
	})
}

// TestSilenceIsSkipped loops a track with one second of sound between long silences, and listens.
func TestSilenceIsSkipped(t *testing.T) {
	parallel(t, 15*time.Second)
	h := newSite(t, node.Options{})
	for name, encoding := range map[string]string{"unchanged": "-c:a libmp3lame", "converted": "-c:a aac -ar 48000"} {
		file := encodeFile(t, "track.mp3", nil, "-f lavfi -i sine=d=1,adelay=3300,apad=pad_dur=2.9 -ac 2")
		track := h.uploadTrack("Track", file, true)
		v, in := h.createLive(name, map[string]any{"permanentLive": true})
		h.mustCall(http.MethodPut, "/api/v1/shoal/lives/"+v.UUID+"/fallback", map[string]any{"video": track.UUID, "includePrivate": true}, nil)
		h.mediaTool("ffmpeg", "-re -f lavfi -i sine=d=1 -ac 2 "+encoding+" -f flv", in.address())
		h.awaitRecorded(v.UUID, 2)

		log := runCommand(t, "ffmpeg", "-nostdin", "-rw_timeout", "60000000", "-probesize", "32", "-i", h.node.URL("/listen/"+v.UUID),
			"-t", "6", "-af", "silencedetect=n=-50dB:d=0.1", "-f", "null", "-")
		var edges []float64 // the starts and ends of the pauses
		for _, match := range regexp.MustCompile(`silence_(?:start|end): (\S+)`).FindAllSubmatch(log, -1) {
			seconds, err := strconv.ParseFloat(string(match[1]), 64)
			assert.NoError(t, err)
			edges = append(edges, seconds)
		}
		if len(edges) < 6 {
			t.Fatalf("%s: the track did not repeat:\n%s", name, log)
		}
		pause, sound := edges[3]-edges[2], edges[4]-edges[3]
		t.Logf("%s: %.3f s of sound, and a pause of %.3f s", name, sound, pause)
		if pause > 0.6 || sound < 0.99 || sound > 1.1 {
			t.Errorf("%s: want the whole second of sound and a short pause; the edges are %v", name, edges)
		}
	}
}
