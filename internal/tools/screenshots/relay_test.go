package screenshots

import (
	"testing"

	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/foreign"
)

// TestRelay follows docs/relay.md, as the instance's administrator and as the volunteer.
func TestRelay(t *testing.T) {
	instance := startSite(t, "--webrtc", foreign.FreeAddress(t))
	admin := instance.setUp("Events", "Town Hall")
	admin.fill("Title", "Spring concert")
	admin.click("Public", "More", "Rehearse before going live", "Create", "Encoder")
	instance.ffmpeg("-re", "-stream_loop", "-1", "-i", demoClip, "-c", "copy", "-f", "flv", instance.node.Server()+"/"+admin.streamKey())

	admin.Goto(instance.url + "/studio")
	admin.click("Admin", "Reach people at home", "Sharing between viewers")
	admin.fill("Peer-to-peer", "All viewers")
	admin.save("Peer-to-peer")
	admin.click("Relays")
	admin.fill("Who lends the relay", "Ada")
	admin.click("Create invitation")
	invitation := browser.Eval[string](admin.Page, admin.find("code", "SHOALRELAY1-")+".textContent")

	relay := startSite(t)
	relay.shown = [][2]string{{"127.0.0.1", "live.example.org"}}
	p := relay.logIn(relay.url)
	p.click("Other", "A relay for someone else")
	p.fill("Invitation", invitation)
	p.fill("Upload limit", "20")
	p.click("Start relaying")
	p.await("Connected to")

	viewer := relay.open(relay.url, browser.Emulation{})
	viewer.click("Spring concert")
	viewer.awaitPlayback()
	p = relay.open(relay.url, browser.Emulation{Width: 760, Height: 440})
	p.await("Connected to")
	p.shoot("relay", "")
	admin.await("Online since")

	p.fill("Invitation", invitation)
	p.confirm("Stop relaying")
	p.await("Log in")
}
