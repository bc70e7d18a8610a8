package web_test

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/testenv"
)

// TestInterpreterDuringEvent turns on HTTPS and WebRTC under a running encoder.
func TestInterpreterDuringEvent(t *testing.T) {
	t.Parallel()
	s := ownSite(t, "--lives", "[]")
	before := s.root.get("/shoal/network")
	before.expect(object{"https.mode": "off", "protocols.1.name": "webrtc", "protocols.1.on": false})
	live := s.root.newStream("Keynote", object{"saveReplay": true})
	var sent []string // the size of each frame
	// This encoder never reconnects, and stop fails the test if it was disconnected.
	stop := s.publishWith(live, encoder.Publisher{Source: clip.get(t).Loop(), Sent: func(p encoder.Packet, _ time.Time) {
		if p.Type == encoder.Video && !p.IsHeader() {
			const tagHeader = 5
			sent = append(sent, strconv.Itoa(len(p.Data)-tagHeader))
		}
	}})
	s.root.put(roomRoute(live, "languages"), object{"languages": []object{{"code": "fr"}}})

	p := s.openAs(s.root, browser.Emulation{Width: 1366, Height: 768})
	p.Goto(s.URL + "/studio/" + live.uuid + "#panel-languages")
	const turnOn = "#panel-languages .notice button"
	p.Wait(waitTimeout, visible(turnOn))
	p.Do(`void (window.isBeforeReload = true)`)
	p.Click(turnOn)
	p.Wait(waitTimeout, `!window.isBeforeReload && `+visible("[data-code=fr]")+" && !"+"("+visible(turnOn)+")")
	after := s.root.get("/shoal/network")
	after.expect(object{"boot": before.text("boot"), "https.ready": true, "protocols.1.on": true, "confirmWithin": 0})

	microphone := browser.Start(t, "ignore-certificate-errors", "use-fake-device-for-media-stream", "use-fake-ui-for-media-stream",
		browser.WithoutMDNS).Open(t, browser.Emulation{Width: 390, Height: 844})
	origin := s.root.get("/shoal/node").text("secureOrigin")
	microphone.Goto(origin + "/interpret#" + s.root.get(roomRoute(live, "languages")).text("value.languages.0.key"))
	microphone.Wait(waitTimeout, `location.protocol === 'https:' && `+visible("#toggle"))
	microphone.Click("#toggle")
	microphone.Wait(waitTimeout, `document.querySelector('#status.on-air')`)

	stop()
	s.awaitState(live.uuid, "replay")
	address := s.root.get("/videos/" + live.uuid).text("streamingPlaylists.0.playlistUrl")
	sizes, err := testenv.Command(t, "ffprobe", "-v", "error", "-select_streams", "v:0",
		"-show_entries", "packet=size", "-of", "csv=p=0", address).Output()
	assert.NoError(t, err)
	// The node adds frames where the audio outlasts the video, as it may at the end.
	found := 0
	for size := range strings.FieldsSeq(string(sizes)) {
		if found < len(sent) && size == sent[found] {
			found++
		}
	}
	if found < len(sent) || found == 0 {
		t.Errorf("the replay has only the first %d of %d frames", found, len(sent))
	}
}
