//go:build linux

//shoal:test playback

package acceptance

import (
	"bytes"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/browser/paint"
	testnet "shoal/internal/testkit/net"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

// viewerLink is a kind of connection between a viewer and the server.
type viewerLink struct {
	name       string
	rule       testnet.Rule
	pauses     bool // for 0.3 to 0.8 s every 4 to 8 s
	maxLatency time.Duration
}

var (
	cleanViewerLink   = viewerLink{"clean", testnet.Rule{Delay: 5 * time.Millisecond, Rate: 100e6}, false, 350 * time.Millisecond}
	wifiViewerLink    = viewerLink{"wifi", testnet.Rule{Delay: 5 * time.Millisecond, Rate: 20e6, Queue: time.Second}, true, 1200 * time.Millisecond}
	mobileViewerLink  = viewerLink{"mobile", testnet.Rule{Delay: 40 * time.Millisecond, Rate: 12e6, Loss: 0.01}, false, 1200 * time.Millisecond}
	distantViewerLink = viewerLink{"distant", testnet.Rule{Delay: 100 * time.Millisecond, Rate: 30e6, Loss: 0.003}, false, 1200 * time.Millisecond}
)

const linkFrameRate = 30

// linkSize is small by default, so that decoding leaves CPU for the simulated links.
var linkSize = flag.String("link-size", "256x144", "video size in TestViewerLinks and the other tests of links, such as 1280x720")

// paddedClip has numbered frames, with noise up to a bit rate. Shoal would remove filler data.
func paddedClip(t *testing.T, length time.Duration, kbits int) *encoder.Clip {
	options := fmt.Sprintf("-vf scale=%s:flags=neighbor,noise=c0s=30:c0f=t -i_qfactor 0.3", *linkSize)
	options += fmt.Sprintf(" -b:v %dk -maxrate %[1]dk -bufsize %[1]dk", kbits)
	clip, size := paint.Clip(t, length, linkFrameRate, 2*linkFrameRate, strings.Fields(options)...), 0
	for _, frame := range clip.Frames {
		size += len(frame.Data)
	}
	if got := float64(size) * 8 / 1000 / length.Seconds(); got < 0.95*float64(kbits) {
		t.Fatalf("the clip has %.0f kbit/s, want %d", got, kbits)
	}
	return clip
}

// linkSite is a server with every transport, whose default is CUBIC, and a stream of 3 Mbit/s.
type linkSite struct {
	network *testnet.Network
	host    *testnet.Host
	clip    *encoder.Clip
	period  time.Duration // of the clip
	shoal   linkStream
}

// linkStream is a stream on one server.
type linkStream struct {
	server, page string
	sent         *sendTimes
}

func newLinkSite(t *testing.T, period time.Duration) *linkSite {
	s := &linkSite{network: testnet.New(t, testenv.Seed(t, 1)), clip: paddedClip(t, period, 3000), period: period}
	s.host = s.network.Host(t, "server")
	s.host.UseCUBIC(t)
	ip := s.host.Addr.String()
	o := moqOptions("--https", ip+":8443", "--webtransport", ip+":8443", "--webrtc", ip+":8189", "--tls.local-ca", "--tls.hosts", ip)
	o.HTTP = s.host.HTTP()
	var n *node.Node
	if err := s.host.Do(func() { n = node.Start(t, o) }); err != nil || n == nil {
		t.Fatalf("start the node: %v", err)
	}
	s.shoal = linkStream{"Shoal", "https://" + ip + ":8443/w/stage", s.publish(t, n.PublishURL("stage"))}
	_, err := n.AwaitFile(waitContext(t), "stage", "master.m3u8")
	assert.NoError(t, err)
	return s
}

func (s *linkSite) publish(t *testing.T, url string) *sendTimes {
	sent := &sendTimes{at: map[int]time.Time{}}
	publisher := encoder.Publisher{URL: url, Source: s.clip.Loop(), Sent: sent.record}
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() { _ = s.host.Do(func() { _ = publisher.Run(t.Context()) }) }) // a failure stops playback
	return sent
}

// viewer starts a browser behind a link of its own.
func (s *linkSite) viewer(t *testing.T, link viewerLink) *browser.Browser {
	host := s.network.Host(t, link.name)
	s.network.SetBetween(s.host, host, link.rule)
	random := rand.New(rand.NewPCG(1, 2))
	between := func(low, high int) time.Duration { return time.Duration(low+random.IntN(high-low)) * time.Millisecond }
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() {
		for link.pauses {
			select {
			case <-time.After(between(4000, 8000)):
				s.network.Pause(s.host, host, between(300, 800))
			case <-t.Context().Done():
				return
			}
		}
	})
	return browser.StartInNamespace(t, host.Namespace(), "no-proxy-server", "ignore-certificate-errors")
}

// recordEvents keeps a page's log messages and video events in window.events.
const recordEvents = `{
	window.events = [];
	console.info = (...words) => events.push([Math.round(performance.now()), ...words].join(' '));
	for (const type of ['DOMContentLoaded', 'loadstart', 'loadedmetadata', 'seeking', 'waiting', 'playing']) {
		addEventListener(type, () => console.info(type), true);
	}
}`

// recordSocket adds the progress of a page's WebSockets to the events of recordEvents.
const recordSocket = `window.WebSocket = class extends WebSocket {
	constructor(...args) {
		super(...args);
		console.info(this.url.includes('preload=1') ? 'socket created to preload' : 'socket created');
		this.addEventListener('open', () => console.info('socket open'));
		let bytes = 0, step = 40;
		this.addEventListener('message', ({data}) => {
			for (bytes += data.byteLength; step <= 320 && bytes >= 1000 * step; step *= 2) console.info(step + ' kB');
		});
	}
}`

// TestMobileLink plays a stream that neither Reno nor CUBIC could carry over the link.
func TestMobileLink(t *testing.T) {
	parallelHeavy(t, 12*time.Second)
	s := newLinkSite(t, 2*time.Second)
	p := s.viewer(t, mobileViewerLink).Open(t, smallWindow)
	p.IgnoreRequests()
	p.AddInitScript(recordEvents + recordSocket)
	openOver(t, p, s.shoal.page, "WebSocket")
	p.Wait(waitTimeout, `events.some(e => e.includes('socket created to preload'))`)
	awaitProgress(p, 5)
	if events := browser.Eval[string](p, `events.join()`); strings.Contains(events, "moved to") {
		t.Errorf("the player tried WebTransport: %s", events)
	}
	if available, _ := os.ReadFile("/proc/sys/net/ipv4/tcp_available_congestion_control"); !bytes.Contains(available, []byte("bbr")) {
		return
	}
	sockets, err := exec.Command("nsenter", "--net="+s.host.Namespace(), testenv.Program(t, "ss"), "-Hti", "state", "established", "sport", "8443").Output()
	if err != nil || !bytes.Contains(sockets, []byte("bbr")) {
		t.Errorf("the server does not send with BBR: %s, %v", sockets, err)
	}
}

// TestLinkBecomesLossy checks that the player starts on WebTransport on a link that has been steady,
// and moves to WebSocket in the same buffer when packets are lost.
//
//shoal:test delivery
func TestLinkBecomesLossy(t *testing.T) {
	if !testenv.Bench() {
		testenv.SoakOnly(t)
	}
	s := newLinkSite(t, 2*time.Second)
	p := s.viewer(t, cleanViewerLink).Open(t, smallWindow)
	p.IgnoreRequests()
	p.AddInitScript(recordEvents + `localStorage.clear(); localStorage['shoal.link.any.margin'] = '0.1 ' + Date.now()`)
	logged := func(text string) string { return fmt.Sprintf(`events.some(e => e.includes(%q))`, text) }

	// A busy machine looks like a bad link, so the player may rightly avoid WebTransport for a while.
	// The limit is a time, because a visit that avoids it ends at once.
	patiently := assert.Poller{Timeout: time.Minute}
	var problem string
	moves := func() bool {
		if problem != "" {
			assert.LogRetry(t, "move from WebTransport without a gap", problem)
		}
		s.network.All(cleanViewerLink.rule)
		p.Goto(s.shoal.page)
		p.Wait(waitTimeout, playsAnything)
		if !browser.Eval[bool](p, playsOver("WebTransport")) {
			t.Log(browser.Eval[[]string](p, `events`))
			problem = "the player avoided WebTransport"
			return false
		}
		awaitFrames(p, linkFrameRate)
		p.Do(watchFreezes + `console.info('lossy')`)
		s.network.All(mobileViewerLink.rule)
		p.Wait(waitTimeout, logged("moved to websocket")+" || "+logged("failed"))
		awaitProgress(p, 3)
		t.Log(browser.Eval[[]string](p, `events`))
		problem = "the move failed or left a gap"
		return browser.Eval[bool](p, logged("advice")+" && !"+logged("failed")+` && document.querySelector('video').buffered.length === 1`)
	}
	if !patiently.Wait(moves) {
		t.Fatal("the player never moved from WebTransport without a gap:", problem)
	}
	for _, f := range browser.Eval[[]freeze](p, `freezes`) {
		testenv.Within(t, "a freeze during the move", time.Duration(f.To-f.From)*time.Millisecond, 0)
	}
}
