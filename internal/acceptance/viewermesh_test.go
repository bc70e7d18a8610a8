//go:build linux

//shoal:test playback

package acceptance

import (
	"fmt"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/browser/paint"
	testnet "shoal/internal/testkit/net"
	"shoal/internal/testkit/testenv"
)

// meshSite is a stream with sharing on, served from a plain-HTTP origin that is not localhost.
type meshSite struct {
	*liveFixture
	sent      *sendTimes
	browser   *browser.Browser
	url       string
	nodeBytes *atomic.Int64 // everything that the node sends over TCP
}

var peerFlags = []string{"host-resolver-rules=MAP shoal.test 127.0.0.1", "no-proxy-server", "allow-loopback-in-peer-connection", browser.WithoutMDNS}

func newMeshSite(t *testing.T, clip *encoder.Clip) *meshSite {
	m := &meshSite{browser: browser.StartLowCPU(t, peerFlags...)}
	m.liveFixture, m.sent = startLiveWithClip(t, clip)
	(&site{T: t, node: m.node, Account: m.node.Root(waitContext(t))}).enableSharing()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	assert.NoError(t, err)
	m.nodeBytes = testnet.Forward(t, l, m.node.HTTP)
	m.url = fmt.Sprintf("http://shoal.test:%d/w/%s", l.Addr().(*net.TCPAddr).Port, m.live)
	m.awaitSegments(2)
	return m
}

func (m *meshSite) watch(look browser.Emulation) *browser.Page {
	p := m.browser.Open(m.T, look)
	p.Goto(m.url)
	awaitSharing(p, true)
	return p
}

func awaitSharing(p *browser.Page, on bool) {
	p.Wait(waitTimeout, fmt.Sprintf(`document.querySelector('.player[data-phase=playing] .sharing[aria-checked=%v]:not([hidden])')`, on))
}

func awaitProgress(p *browser.Page, seconds int) {
	p.Do(`window.playedTo = document.querySelector('video').currentTime`)
	p.Wait(waitTimeout, fmt.Sprint(`document.querySelector('video').currentTime > playedTo + `, seconds))
}

func statistic(name string) string {
	return fmt.Sprintf(`parseFloat([...document.querySelectorAll('.panel dt')].find(dt => dt.textContent === %q)?.nextSibling.textContent)`, name)
}

func TestMeshTwoTabs(t *testing.T) {
	parallelHeavy(t, 20*time.Second)
	m := newMeshSite(t, paint.Clip(t, 4*time.Second, 10, 20))
	first, second := m.watch(smallWindow), m.watch(browser.Emulation{Width: 640, Height: 400})
	if browser.Eval[bool](second, `isSecureContext`) {
		t.Fatal("the origin is secure, so crypto.subtle is available")
	}
	second.Click(".more-options")
	second.Click(".control.stats")
	second.Wait(playerTimeout, statistic("Received from peers")+" >= 10")
	second.Do(`document.querySelector(".panel dl").scrollIntoView({block: "end"})`)
	keepScreenshot(t, "mesh-statistics.png", second)
	keepScreenshot(t, "mesh-switch.png", first)

	first.Click(".sharing")
	awaitSharing(first, false)
	second.Wait(waitTimeout, statistic("Connected peers")+" === 0")
	first.Reload()
	awaitSharing(first, false)
	awaitProgress(second, 3)
	for _, c := range second.Errors() {
		t.Errorf("page error: %s", c)
	}
}

// TestMeshRootPush plays as the only viewer, who is the root of every tree.
func TestMeshRootPush(t *testing.T) {
	testenv.SoakOnly(t)
	p := newMeshSite(t, paint.Clip(t, 4*time.Second, 10, 20)).watch(smallWindow)
	p.Click(".more-options")
	p.Click(".control.stats")
	p.Do(`{
		const restart = () => window.requestedAt = document.querySelector('video').currentTime;
		restart();
		new PerformanceObserver(list => list.getEntries().some(e => /\.(mp4|m3u8)/.test(e.name)) && restart()).observe({type: 'resource'});
	}`)
	// This is twice what the player buffers, so the media has come through the WebSocket.
	p.Wait(playerTimeout, `document.querySelector('video').currentTime > requestedAt + 6 && `+statistic("Connected peers")+" === 0")
}

// probeMesh joins a swarm, whose first message holds the playlist.
func probeMesh(c *probeClient) []*modelBroadcast {
	dialer := websocket.Dialer{Subprotocols: []string{"shoal-mesh-1"}}
	conn, _, err := dialer.DialContext(waitContext(c.t), "ws://"+c.node.HTTP+"/mesh/"+c.video.uuid+"/main"+c.query, nil)
	if err != nil {
		return nil
	}
	defer conn.Close()
	_ = conn.SetReadDeadline(time.Now().Add(waitTimeout))
	_, message, _ := conn.ReadMessage()
	return c.namedIn(message)
}
