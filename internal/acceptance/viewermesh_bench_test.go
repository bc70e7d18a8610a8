//go:build linux

//shoal:test playback delivery

package acceptance

import (
	"fmt"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"shoal/internal/simulate/encoder"
	"shoal/internal/sys/proc"
	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/browser/paint"
	testnet "shoal/internal/testkit/net"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

// meshFrameRate is low, because five browsers at 25 fps can saturate two cores. The load on the
// network is the same.
const meshFrameRate = 10

// noisyPaintClip is 360p, with enough noise to fill the bit rate, in kbit/s. It should last the whole test,
// because players seek over the gap that each loop leaves in the video.
func noisyPaintClip(t *testing.T, bitrate int, length time.Duration) *encoder.Clip {
	const audioBitrate = 100
	options := fmt.Sprintf("-vf noise=c0s=6:c0f=t -b:v %[1]dk -maxrate %[1]dk -bufsize %[1]dk -aac_coder fast", bitrate-audioBitrate)
	return paint.Clip(t, length, meshFrameRate, 2*meshFrameRate, strings.Fields(options)...)
}

// meshClip returns the clip for a long test of the mesh, and skips that test in CI.
func meshClip(t *testing.T, bitrate int) *encoder.Clip {
	if !testenv.Bench() && !testenv.Soak() {
		t.Skip("runs in make bench and make soak; TestMeshTwoTabs is the short form")
	}
	return noisyPaintClip(t, bitrate, 160*time.Second)
}

// joinMesh opens a watch page and waits until it shares. It then scales the video down: Chromium
// composites in software here, which costs more than decoding.
func joinMesh(p *browser.Page, url string) *browser.Page {
	p.Goto(url)
	awaitSharing(p, true)
	p.Do(`document.querySelector('video').style.scale = 0.05`)
	return p
}

// measureMesh watches pages for half a minute. nodeBytes returns all that the node has sent them.
// It returns the offload in percent.
func measureMesh(t *testing.T, pages []*browser.Page, sent *sendTimes, minOffload float64, nodeBytes func() int64) float64 {
	// Media that a player skips does not count as played.
	const secondsPlayed = `(({played}) => Array.from(played, (_, i) => played.end(i) - played.start(i)).reduce((a, b) => a + b, 0))(document.querySelector('video'))`
	awaitProgress(pages[len(pages)-1], 10)
	for _, p := range pages {
		p.Do(`{
			// Reading every frame of eight pages would saturate two cores, so sample one a second.
			const video = document.querySelector('video'), request = video.requestVideoFrameCallback.bind(video);
			video.requestVideoFrameCallback = callback => setTimeout(request, 1000, callback);
		}`)
		paint.Watch(p)
	}
	totals := func() (seconds float64, bytes int64) {
		for _, p := range pages {
			seconds += browser.Eval[float64](p, secondsPlayed)
		}
		return seconds, nodeBytes()
	}
	playedBefore, bytesBefore := totals()
	sampler := proc.Start(os.Getpid())
	time.Sleep(30 * time.Second)
	usage := sampler.Stop()
	t.Logf("%.2f of %d cores were busy", usage.Cores()+usage.OtherCPU, runtime.NumCPU())
	played, bytes := totals()
	played, bytes = played-playedBefore, bytes-bytesBefore
	var delays []time.Duration
	stalls := 0
	for _, p := range pages {
		seen := paint.Read(p)
		delays, stalls = append(delays, sent.latencies(seen)...), stalls+seen.Stalls
	}
	slices.Sort(delays)
	testenv.Within(t, "painting a frame (95th percentile)", paint.Percentile(delays, 95), 3*time.Second)
	bitrate := browser.Eval[float64](pages[0], `fetch('/api/v1/shoal/lives/stage').then(r => r.json()).then(live => live.bitrate)`)
	offload := 100 * (1 - float64(bytes)*8/(played*bitrate))
	t.Logf("offload %.1f%%: %.1f MB sent, %.0f s played at %.2f Mbit/s, %d frames sampled, %d stalls",
		offload, float64(bytes)/1e6, played, bitrate/1e6, len(delays), stalls)
	if len(delays) == 0 || offload <= 0 || testenv.Bench() && offload < minOffload {
		t.Errorf("want painted frames and an offload of at least %v%%", minOffload)
	}
	return offload
}

// TestMeshBrowsers measures watch pages over loopback. Eight pages take nearly two cores, so only
// make bench, which requires an idle machine, opens that many.
func TestMeshBrowsers(t *testing.T) {
	count := 4
	if testenv.Bench() {
		count = 8
	}
	m := newMeshSite(t, meshClip(t, 1000))
	var pages []*browser.Page
	for range count {
		pages = append(pages, joinMesh(m.browser.Open(t, smallWindow), m.url))
	}
	measureMesh(t, pages, m.sent, 75, m.nodeBytes.Load)
}

// TestMeshBrowsersBehindNAT measures five browsers, each in a network namespace behind its own
// NAT, with a 40 ms round trip, 1% loss and a limited uplink. Then one of them loses UDP.
// Eight separate browsers would saturate two cores.
func TestMeshBrowsersBehindNAT(t *testing.T) {
	clip, network := meshClip(t, 1000), testnet.New(t, testenv.Seed(t, 1))
	server, hosts := network.Host(t, "node"), make([]*testnet.Host, 5)
	for i := range hosts {
		hosts[i] = network.NAT(t, fmt.Sprint("viewer", i))
		network.LimitUplink(hosts[i], []int64{10e6, 5e6, 2e6, 1e6}[i%4])
	}
	network.All(testnet.Rule{Delay: 20 * time.Millisecond, Loss: 0.01})
	n, sent := shareFrom(t, server, clip)
	var pages []*browser.Page
	for _, h := range hosts {
		pages = append(pages, sharingPage(t, browser.StartInNamespace(t, h.Namespace(), "no-proxy-server"), n))
	}
	for _, p := range pages {
		joinMesh(p, n.URL("/w/stage"))
	}
	measureMesh(t, pages, sent, 60, func() int64 { return bytesSent(network, []*testnet.Host{server}, hosts) })

	p := pages[0]
	stalls := paint.Read(p).Stalls
	network.BlockUDP(hosts[0])
	awaitProgress(p, 6)
	t.Logf("%d stalls after losing UDP", paint.Read(p).Stalls-stalls)
	p.Reload()
	awaitSharing(p, true)
	p.Click(".more-options")
	p.Click(".control.stats")
	awaitProgress(p, 4)
	p.Wait(waitTimeout, statistic("Connected peers")+" === 0 && "+statistic("Received from peers")+" === 0")
}

// TestMeshBrowsersOnThreeNodes measures six viewers behind three routers, first with one node and
// then with three. Each viewer opens the page of a different node than the one before.
func TestMeshBrowsersOnThreeNodes(t *testing.T) {
	// At 1 Mbit/s, handling the packets saturates two cores, and peers fall back to the node. The bit
	// rate and the uplinks are therefore half those of TestMeshBrowsersBehindNAT.
	clip, offload := meshClip(t, 500), map[int]float64{}
	for _, count := range []int{1, 3} {
		t.Run(fmt.Sprint(count), func(t *testing.T) {
			network := testnet.New(t, testenv.Seed(t, 1))
			servers, options := make([]*testnet.Host, count), make([]node.Options, count)
			for i := range servers {
				servers[i] = network.Host(t, fmt.Sprint("n", i))
				at := servers[i].Addr.String() + ":0"
				options[i].Args = []string{"--http", at, "--webrtc", at}
			}
			options[0].Lives = []string{"stage"}
			homes := make([]*testnet.Host, 3)
			for i := range homes {
				homes[i] = network.NAT(t, fmt.Sprint("home", i))
				network.LimitUplink(homes[i], []int64{5e6, 2.5e6, 1e6}[i])
			}
			a := startNetClusterWith(t, network, options, servers)
			network.All(testnet.Rule{Delay: 20 * time.Millisecond, Loss: 0.01})
			logInAsRoot(t, a.nodes[0]).enableSharing()
			if a.awaitConverged(); count > 1 {
				a.awaitServers()
			}
			sent := publishFrom(t, servers[0], a.nodes[0].PublishURL("stage"), clip)
			var pages []*browser.Page
			for _, h := range homes {
				b := browser.StartInNamespace(t, h.Namespace(), "no-proxy-server", browser.WithoutMDNS)
				for range 2 {
					n := a.nodes[len(pages)%count]
					pages = append(pages, joinMesh(sharingPage(t, b, n), n.URL("/w/"+a.id("stage"))))
				}
			}
			offload[count] = measureMesh(t, pages, sent, 60, func() int64 { return bytesSent(network, servers, homes) })
		})
	}
	if len(offload) == 2 && testenv.Bench() && offload[3] < offload[1]-10 {
		t.Errorf("offload is %.1f%% with one node and %.1f%% with three, want at most 10 points less", offload[1], offload[3])
	}
}

// sharingPage opens a page with sharing on. Simulated routers have private addresses, for which it is
// off by default.
func sharingPage(t *testing.T, b *browser.Browser, n *node.Node) *browser.Page {
	p := b.Open(t, smallWindow)
	p.Goto(n.URL("/api/v1/shoal/node"))
	p.Do(`localStorage.setItem('shoal.sharing', 'on')`)
	return p
}

// bytesSent returns the size of all IP packets from some hosts to others.
func bytesSent(network *testnet.Network, from, to []*testnet.Host) (total int64) {
	for _, a := range from {
		for _, b := range to {
			total += network.Traffic(a, b).Bytes
		}
	}
	return total
}

// shareFrom runs a node and its encoder on a host, with sharing and STUN on.
func shareFrom(t *testing.T, h *testnet.Host, clip *encoder.Clip, args ...string) (n *node.Node, sent *sendTimes) {
	at := h.Addr.String() + ":0"
	o := node.Options{Lives: []string{"stage"}, HTTP: h.HTTP(), Args: append([]string{"--http", at, "--webrtc", at}, args...)}
	if err := h.Do(func() { n = node.Start(t, o) }); err != nil || n == nil {
		t.Fatalf("start the node: %v", err)
	}
	logInAsRoot(t, n).enableSharing()
	return n, publishFrom(t, h, n.PublishURL("stage"), clip)
}

// publishFrom runs an encoder on a host until the test ends.
func publishFrom(t *testing.T, h *testnet.Host, url string, clip *encoder.Clip) *sendTimes {
	sent := &sendTimes{at: map[int]time.Time{}}
	publisher := encoder.Publisher{URL: url, Source: clip.Loop(), Sent: sent.record}
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() {
		var published error
		if err := h.Do(func() { published = publisher.Run(t.Context()) }); err != nil || published != nil {
			t.Errorf("publish: %v, %v", err, published)
		}
	})
	return sent
}
