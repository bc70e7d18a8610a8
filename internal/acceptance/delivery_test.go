//go:build linux

//shoal:test studio

package acceptance

import (
	"fmt"
	"testing"
	"time"

	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/browser/paint"
	"shoal/internal/testkit/moqclient"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
	"shoal/internal/testkit/whepclient"
)

// TestStudioCountsTransports has a viewer of every transport on one node, and the encoder and the
// studio on another.
func TestStudioCountsTransports(t *testing.T) {
	testenv.SoakOnly(t)
	c := &cluster{t: t, nodes: []*node.Node{
		node.Start(t, node.Options{Lives: []string{"stage"}, Args: []string{"--cluster.name", "n0"}}),
		node.Start(t, node.Options{Args: withMoQ("--cluster.name", "n1", "--webrtc", "127.0.0.1:0")}),
		node.Start(t, node.Options{Args: []string{"--cluster.name", "n2"}}),
	}}
	c.joinAll()
	h, edge := logInAsRoot(t, c.nodes[0]), c.nodes[1]
	h.enableSharing()
	runPublisher(t, &encoder.Publisher{URL: h.node.PublishURL("stage"), Source: paint.Clip(t, 4*time.Second, 10, 20).Loop()})
	b, page := browser.StartLowCPU(t, peerFlags...), edge.URL("/w/stage")
	c.crowdAllBut(1) // peers must be on one node
	for range 2 {
		p := b.Open(t, smallWindow)
		ignoreSwarms(p)
		p.Goto(page)
		awaitSharing(p, true)
	}
	openOver(t, b.Open(t, smallWindow), page+"?transport=hls", "HLS")
	// More pages would saturate two cores.
	id := h.node.ID("stage")
	for scheme, listener := range map[string]string{"https": "webtransport", "ws": "http"} {
		client, err := moqclient.Dial(t.Context(), scheme+"://"+listenerAddress(t, edge, listener)+"/moq/"+id)
		assert.NoError(t, err)
		defer client.Close()
	}
	client, err := whepclient.Dial(t.Context(), edge.URL("/whep/"+id), whepclient.Options{NoAudio: true, Discard: true})
	assert.NoError(t, err)
	defer client.Close()

	p := b.Open(t, browser.Emulation{Width: 1000, Height: 800})
	p.Goto(h.node.URL("/login"))
	p.Wait(waitTimeout, `document.querySelector('#login-form button')`)
	p.Click("#username")
	p.Press("root")
	p.Click("#password")
	p.Press(node.RootPassword + "\r")
	p.Wait(waitTimeout, `location.pathname !== '/login'`)
	p.Goto(h.node.URL("/studio/" + id))
	for _, want := range []string{"HLS\\D*1$", "WebRTC\\D*1$", "WebTransport\\D*1$", "WebSocket\\D*1$", "Peer-to-peer\\D*2$", "saved.*bit/s$"} {
		p.Wait(waitTimeout, fmt.Sprintf(`[...document.querySelectorAll('#figures div')].some(figure => RegExp(%q).test(figure.textContent))`, want))
	}
	p.Do(`document.querySelector('#figures').scrollIntoView({block: 'center'})`)
	keepScreenshot(t, "studio-transports.png", p)
}
