//go:build linux

//shoal:test playback delivery

package acceptance

import (
	"fmt"
	"testing"
	"time"

	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/browser/paint"
	testnet "shoal/internal/testkit/net"
	"shoal/internal/testkit/testenv"
)

// TestMeshFeederLeaves starts four browsers, each behind its own NAT. The first feeds the others and
// closes its page. Another viewer arrives, and the next feeder loses its line.
func TestMeshFeederLeaves(t *testing.T) {
	const (
		maxFreeze    = 500 * time.Millisecond
		maxCopies    = 1.3
		recoveryTime = 20 * time.Second
		sampleTime   = 8 * time.Second // whole keyframe intervals
	)
	clip, network := meshClip(t, 400), testnet.New(t, testenv.Seed(t, 1))
	server, hosts := network.Host(t, "node"), make([]*testnet.Host, 5)
	server.UseCUBIC(t)
	for i := range hosts {
		hosts[i] = network.NAT(t, fmt.Sprint("viewer", i))
	}
	network.All(testnet.Rule{Delay: 20 * time.Millisecond})
	n, _ := shareFrom(t, server, clip)
	sample := func() int64 {
		before := bytesSent(network, []*testnet.Host{server}, hosts)
		time.Sleep(sampleTime)
		return bytesSent(network, []*testnet.Host{server}, hosts) - before
	}
	var pages []*browser.Page
	for _, h := range hosts {
		pages = append(pages, sharingPage(t, browser.StartInNamespace(t, h.Namespace(), "no-proxy-server"), n))
	}
	join := func(p *browser.Page) {
		joinMesh(p, n.URL("/w/stage"))
		awaitProgress(p, 5)
		paint.Watch(p)
	}
	join(pages[0])
	oneCopy := sample()
	join(pages[1])
	join(pages[2])

	for i, departure := range []struct {
		name  string
		leave func()
	}{
		{"closes its page", func() { pages[0].Goto("about:blank") }},
		{"loses its line", func() { network.Isolate(hosts[1]) }},
	} {
		join(pages[i+3])
		t.Logf("four viewers cost %.2f copies", float64(sample())/float64(oneCopy))
		leftAt := time.Now()
		departure.leave()
		time.Sleep(recoveryTime - sampleTime)
		copies := float64(sample()) / float64(oneCopy)
		var longest time.Duration
		for _, p := range pages[i+1 : i+4] {
			freezes := paint.Read(p).Since(leftAt).Freezes(time.Now(), time.Second/meshFrameRate)
			longest = max(longest, freezes.Longest)
		}
		t.Logf("the feeder %s: the longest freeze is %v, and three viewers cost %.2f copies", departure.name, longest, copies)
		testenv.Within(t, "the longest freeze", longest, maxFreeze)
		if copies >= 3 || testenv.Bench() && copies >= maxCopies {
			t.Errorf("want under %v copies within %v", maxCopies, recoveryTime)
		}
	}
}
