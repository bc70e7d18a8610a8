//go:build linux

//shoal:test playback delivery

package acceptance

import (
	"strings"
	"sync"
	"testing"
	"time"

	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/browser"
	testnet "shoal/internal/testkit/net"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

// logPlayer logs the player's messages and the video's events from now on, when the test ends.
func logPlayer(t *testing.T, p *browser.Page) {
	p.Do(`{
		const video = document.querySelector('video'), began = Date.now();
		window.messages = [];
		console.info = (...words) => messages.push([Date.now() - began, 'ms:', ...words].join(' '));
		for (const type of ['emptied', 'waiting', 'seeking', 'playing', 'resize']) {
			video.addEventListener(type, () => console.info(type, 'at', video.currentTime.toFixed(2)));
		}
	}`)
	t.Cleanup(func() { t.Log(browser.Eval[string](p, `window.messages?.join('\n') ?? 'the page was reloaded'`)) })
}

// watchFreezes records each time that the video did not advance for 0.4 s, in ms since 1970.
const watchFreezes = `{
	const video = document.querySelector('video');
	let frames = -1, since = Date.now();
	window.freezes = [];
	setInterval(() => {
		const now = Date.now(), total = video.getVideoPlaybackQuality().totalVideoFrames;
		if (total === frames || total === 0) return;
		if (now - since > 400) freezes.push({ from: since, to: now }), console.info('frozen for', now - since, 'ms');
		frames = total, since = now;
	}, 50);
}`

type freeze struct{ From, To int64 }

// TestViewerNetworkFaults plays a stream with two qualities over a link that fails silently, or
// becomes too slow for the main quality.
func TestViewerNetworkFaults(t *testing.T) {
	if !testenv.Bench() {
		testenv.SoakOnly(t)
	}
	network := testnet.New(t, testenv.Seed(t, 1))
	server, viewer := network.Host(t, "node"), network.Host(t, "viewer")
	server.UseCUBIC(t)
	viewer.UseCUBIC(t)
	good := testnet.Rule{Delay: 10 * time.Millisecond}
	// WebTransport needs an HTTPS page, and a port that the viewer can reach.
	plain, secure := server.Addr.String()+":8080", server.Addr.String()+":8443"
	o := moqOptions("--http", plain, "--https", secure, "--webtransport", secure, "--tls.local-ca", "--tls.hosts", server.Addr.String())
	o.HTTP = server.HTTP()
	var n *node.Node
	if err := server.Do(func() { n = node.Start(t, o) }); err != nil || n == nil {
		t.Fatalf("start the node: %v", err)
	}
	logInAsRoot(t, n).enableSharing()
	source := withTrack(clip(t, "ladder 360").Loop(), clip(t, "ladder 90").Loop(), 1, 0)
	publisher := encoder.Publisher{URL: n.PublishURL("stage"), Source: source}
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() { _ = server.Do(func() { _ = publisher.Run(t.Context()) }) }) // a failure stops playback
	b := browser.StartInNamespace(t, viewer.Namespace(), "no-proxy-server", "ignore-certificate-errors")

	for _, tc := range []struct{ transport, scheme, host string }{
		{"WebTransport", "https", secure},
		{"WebSocket", "http", plain},
		{"WebSocket", "https", secure}, // all requests share one HTTP/2 connection, which an outage blocks
		{"HLS", "http", plain},
		{"HLS", "https", secure},
		{"P2P", "http", plain}, // the only viewer, who is a root
	} {
		name, over := tc.transport, tc.transport+" and "+tc.scheme
		url := tc.scheme + "://" + tc.host + "/videos/embed/stage?autoplay=1"
		if name != "P2P" {
			url += "&transport=" + strings.ToLower(name)
		}
		open := func(t *testing.T) *browser.Page {
			network.All(good)
			p := b.Open(t, smallWindow)
			p.AddInitScript(`localStorage.setItem('shoal.sharing', 'on')`) // it is off by default on the node's LAN
			openOver(t, p, url, name)
			chooseQuality(p, 360) // a busy machine may have caused a step down already
			showsHeight(p, "=== 360")
			chooseQuality(p, 0)
			awaitProgress(p, 3) // the player corrects its latency more freely in its first seconds
			p.Do(watchFreezes)
			logPlayer(t, p)
			return p
		}
		t.Run("outage over "+over, func(t *testing.T) {
			p := open(t)
			network.Isolate(viewer)
			time.Sleep(5 * time.Second)
			network.Heal()
			healed := time.Now()
			p.Do(`console.info('the network is back')`)
			p.Wait(waitTimeout, `freezes.some(f => f.to - f.from > 3000)`)
			awaitFrames(p, 3*paintedFrameRate)
			freezes := browser.Eval[[]freeze](p, `freezes`)
			testenv.Within(t, "resuming after the outage", time.UnixMilli(freezes[len(freezes)-1].To).Sub(healed), 1500*time.Millisecond)
			if testenv.Bench() && !browser.Eval[bool](p, playsOver(name)+` && document.querySelector('video').videoHeight === 360`) {
				t.Errorf("want the main quality over %s again", name)
			}
		})
		t.Run("slow link over "+over, func(t *testing.T) {
			p := open(t)
			network.All(testnet.Rule{Delay: good.Delay, Rate: 600_000})
			showsHeight(p, "=== 90")
			awaitProgress(p, 4)
			var longest time.Duration
			freezes := browser.Eval[[]freeze](p, `freezes`)
			for _, f := range freezes {
				longest = max(longest, time.Duration(f.To-f.From)*time.Millisecond)
			}
			testenv.Within(t, "the longest freeze", longest, 2*time.Second)
			if testenv.Bench() && (len(freezes) > 1 || !browser.Eval[bool](p, playsOver(name))) {
				t.Errorf("want at most one freeze, and playback over %s: %v", name, freezes)
			}
		})
	}
}
