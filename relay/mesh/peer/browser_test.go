package peer

import (
	"testing"
	"time"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/browser/paint"
	"shoal/internal/testkit/testenv"
	"shoal/relay/mesh/wire"
)

// TestBrowser links the watch page with Go peers: a liar, an honest parent, and finally a child.
func TestBrowser(t *testing.T) {
	testenv.SoakOnly(t)
	n := sharingNode(t, "stage")
	clip := paint.Clip(t, 4*time.Second, 10, 20) // a browser that is short of CPU drops its links
	stop, playlist := publish(t, n, "stage", clip), n.HLS("stage", "main.m3u8")

	liar := watch(t, playlist, true, wire.Corrupt)
	awaitMore(t, "the liar to join first", &liar.fromNode)
	defer func() { // a dropped pair is kept apart for longer than this test waits
		for _, reason := range wire.Reasons {
			drops, _ := n.Metric(t.Context(), "shoal_mesh_dropped_links_total", "reason", string(reason))
			t.Logf("links dropped as %s: %v", reason, drops)
		}
	}()
	page := browser.StartLowCPU(t, browser.WithoutMDNS, "allow-loopback-in-peer-connection").Open(t, browser.Emulation{Width: 400, Height: 400})
	page.Goto(n.URL("/w/stage"))
	eventually.True(t, "the browser drops the liar", func() bool {
		drops, _ := n.Metric(t.Context(), "shoal_mesh_dropped_links_total", "reason", "corrupt")
		return drops > 0
	})
	liar.leave()

	parent := watch(t, playlist, true, "")
	page.Do(`Object.defineProperty(navigator.connection, 'saveData', {value: true, configurable: true})`)
	page.Click(".more-options")
	page.Click(".control.stats")
	page.Wait(time.Minute, `/Received from peers[1-9]/.test(document.querySelector('.panel').textContent)`)
	parent.leave()

	page.Do(`delete navigator.connection.saveData`)
	child := watch(t, playlist, false, "")
	awaitMore(t, "parts from the browser", &child.fromPeers)

	stop()
	assert.NoError(t, n.AwaitState(timeoutContext(t), "stage", "interrupted"))
	publish(t, n, "stage", clip)
	page.Do(`window.playedTo = document.querySelector('video').currentTime`)
	page.Wait(time.Minute, `document.querySelector('video').currentTime > playedTo + 6`)
	awaitMore(t, "parts from the browser after the reconnect", &child.fromPeers)
	for _, c := range page.Errors() {
		t.Errorf("page error: %s", c)
	}
}
