package acceptance

import (
	"fmt"
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/browser/paint"
	testnet "shoal/internal/testkit/net"
	"shoal/internal/testkit/testenv"
)

// meshSite is a stream with sharing on, served from a plain-HTTP origin that is not localhost.
type meshSite struct {
	*stage
	sent      *sendTimes
	browser   *browser.Browser
	url       string
	nodeBytes *atomic.Int64 // everything that the node sends over TCP
}

func newMeshSite(t *testing.T, length time.Duration) *meshSite {
	m := &meshSite{}
	m.browser = browser.Start(t, "host-resolver-rules=MAP shoal.test 127.0.0.1", "no-proxy-server",
		"allow-loopback-in-peer-connection", browser.WithoutMDNS)
	const fps = 10 // even at this rate, eight pages take most of two cores
	m.stage, m.sent = showClip(t, paint.Clip(t, length, fps, 2*fps))
	(&house{T: t, node: m.node, Account: m.node.Root(soon(t))}).viewersShare()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	m.nodeBytes = testnet.Forward(t, l, m.node.HTTP)
	m.url = fmt.Sprintf("http://shoal.test:%d/w/%s", l.Addr().(*net.TCPAddr).Port, m.live)
	m.reaches(2)
	return m
}

func (m *meshSite) watch(look browser.Look) *browser.Page {
	p := m.browser.Open(m.T, look)
	p.Goto(m.url)
	awaitSharing(p, true)
	return p
}

func awaitSharing(p *browser.Page, on bool) {
	p.Wait(patience, fmt.Sprintf(`document.querySelector('.player[data-phase=playing] .sharing[aria-checked=%v]:not([hidden])')`, on))
}

func awaitProgress(p *browser.Page, seconds int) {
	p.Do(`window.playedTo = document.querySelector('video').currentTime`)
	p.Wait(patience, fmt.Sprint(`document.querySelector('video').currentTime > playedTo + `, seconds))
}

func statistic(name string) string {
	return fmt.Sprintf(`parseFloat([...document.querySelectorAll('.panel dt')].find(dt => dt.textContent === %q)?.nextSibling.textContent)`, name)
}

func TestMeshTwoTabs(t *testing.T) {
	parallelHeavy(t, 20*time.Second)
	m := newMeshSite(t, 4*time.Second)
	first, second := m.watch(smallWindow), m.watch(browser.Look{Width: 640, Height: 400})
	if browser.Eval[bool](second, `isSecureContext`) {
		t.Fatal("the origin is secure, so crypto.subtle is available")
	}
	second.Click(".control.stats")
	second.Wait(unhurried, statistic("Received from peers")+" >= 10")
	second.Do(`document.querySelector(".panel dl").scrollIntoView({block: "end"})`)
	keepScreenshot(t, "mesh-statistics.png", second)
	keepScreenshot(t, "mesh-switch.png", first)

	first.Click(".sharing")
	awaitSharing(first, false)
	second.Wait(patience, statistic("Connected peers")+" === 0")
	first.Reload()
	awaitSharing(first, false)
	awaitProgress(second, 3)
	for _, c := range second.Complaints() {
		t.Errorf("page error: %s", c)
	}
}

// TestMeshBrowsers measures eight watch pages for half a minute.
func TestMeshBrowsers(t *testing.T) {
	if !testenv.Bench() && !testenv.Soak() {
		t.Skip("runs in make bench and make soak; TestMeshTwoTabs is the short form")
	}
	m := newMeshSite(t, 120*time.Second)
	var pages []*browser.Page
	for range 8 {
		pages = append(pages, m.watch(smallWindow))
	}
	awaitProgress(pages[7], 10)
	before := m.nodeBytes.Load()
	for _, p := range pages {
		p.Do(`{
			// Reading every frame of eight pages would saturate two cores, so sample two a second.
			const video = document.querySelector('video'), request = video.requestVideoFrameCallback.bind(video);
			video.requestVideoFrameCallback = callback => setTimeout(request, 500, callback);
			const append = SourceBuffer.prototype.appendBuffer;
			window.mediaBytes = 0;
			SourceBuffer.prototype.appendBuffer = function (data) { mediaBytes += data.byteLength; append.call(this, data); };
		}`)
		paint.Watch(p)
	}
	time.Sleep(30 * time.Second)
	var played float64
	var delays []time.Duration
	stalls := 0
	for _, p := range pages {
		played += browser.Eval[float64](p, `mediaBytes`)
		seen := paint.Read(p)
		delays, stalls = append(delays, m.sent.delays(seen)...), stalls+seen.Stalls
	}
	offload := 100 * (1 - float64(m.nodeBytes.Load()-before)/played)
	t.Logf("offload %.1f%% of %.1f MB, %d frames sampled, %d stalls", offload, played/1e6, len(delays), stalls)
	if len(delays) == 0 || offload <= 0 || testenv.Bench() && offload < 75 {
		t.Fatal("want painted frames and an offload of at least 75%")
	}
	slices.Sort(delays)
	testenv.Within(t, "painting a frame (95th percentile)", paint.Percentile(delays, 95), 3*time.Second)
}

// probeMesh joins a swarm, whose first message holds the playlist.
func probeMesh(c *probeClient) []*modelBroadcast {
	dialer := websocket.Dialer{Subprotocols: []string{"shoal-mesh-1"}}
	conn, _, err := dialer.DialContext(soon(c.t), "ws://"+c.node.HTTP+"/mesh/"+c.video.uuid+"/main"+c.query, nil)
	if err != nil {
		return nil
	}
	defer conn.Close()
	_ = conn.SetReadDeadline(time.Now().Add(patience))
	_, message, _ := conn.ReadMessage()
	return c.namedIn(message)
}
