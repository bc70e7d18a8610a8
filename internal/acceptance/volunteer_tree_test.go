//go:build linux

//shoal:test delivery

package acceptance

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"sync"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser/paint"
	testnet "shoal/internal/testkit/net"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

// partTimes records when each part appears in a server's playlist.
type partTimes struct {
	mu sync.Mutex
	at map[string]time.Time
}

func recordParts(t *testing.T, n *node.Node, playlist string) *partTimes {
	p, v := &partTimes{at: map[string]time.Time{}}, &viewer{}
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	t.Cleanup(func() { cancel(); running.Wait() })
	running.Go(func() {
		for query := ""; ctx.Err() == nil; {
			status, body, _ := n.Get(ctx, n.URL(playlist+query))
			if query = ""; status != http.StatusOK {
				pause(ctx, 200*time.Millisecond)
				continue
			}
			query = v.read(string(body), func(name string) {
				p.mu.Lock()
				defer p.mu.Unlock()
				p.at[name] = time.Now()
			})
		}
	})
	return p
}

// behind returns how much later than at the source each part appeared, for the source's parts since a time.
func (p *partTimes) behind(source *partTimes, since time.Time) (delays []time.Duration) {
	source.mu.Lock()
	defer source.mu.Unlock()
	p.mu.Lock()
	defer p.mu.Unlock()
	var newest time.Time
	for _, at := range p.at {
		newest = slices.MaxFunc([]time.Time{newest, at}, time.Time.Compare)
	}
	for name, at := range source.at {
		if arrived, ok := p.at[name]; ok && at.After(since) {
			delays = append(delays, arrived.Sub(at))
		}
	}
	return append(delays, max(0, time.Since(newest)-time.Second)) // a relay that has stopped has no late parts
}

func totalCPU(t *testing.T, servers []*node.Node) (total time.Duration) {
	for _, n := range servers {
		used, err := n.CPU()
		assert.NoError(t, err)
		total += used
	}
	return total
}

var parentFailure = regexp.MustCompile(`.*stopped receiving from another relay.*`)

// TestThirtyRelays runs relays with one local viewer each and uplinks of 20 Mbit/s. Every other one is
// behind NAT. All round trips take 40 ms and lose 1% each way. Then a relay with children loses power.
func TestThirtyRelays(t *testing.T) {
	if !testenv.Bench() {
		testenv.SoakOnly(t)
	}
	const relays, linkDelay = 30, 20 * time.Millisecond
	network := testnet.New(t, testenv.Seed(t, 1))
	hosts := []*testnet.Host{network.Host(t, "node")}
	for i := range relays {
		add := network.Host
		if i%2 == 1 {
			add = network.NAT
		}
		hosts = append(hosts, add(t, fmt.Sprint("relay", i)))
		network.LimitUplink(hosts[i+1], 20e6)
	}
	network.All(testnet.Rule{Delay: linkDelay, Loss: 0.01})
	origin, _ := shareFrom(t, hosts[0], noisyClip(t, "1M"), "--cluster.listen", hosts[0].Addr.String()+":4433")
	admin, servers := logInAsRoot(t, origin), []*node.Node{origin}
	for _, h := range hosts[1:] {
		_, invitation := admin.inviteRelay(h.Name)
		// The idle threads of thirty processes would spin on the few cores that they share.
		o := node.Options{HTTP: h.HTTP(), Args: []string{"--upload-limit", "15"}, Env: []string{"GOMAXPROCS=1"}}
		assert.NoError(t, h.Do(func() { servers = append(servers, node.StartRelay(t, invitation, o)) }))
	}
	playlist := fmt.Sprint("/static/streaming-playlists/hls/", origin.ID("stage"), "/main.m3u8")
	var times []*partTimes
	for _, n := range servers {
		times = append(times, recordParts(t, n, playlist))
		awaitBody(t, n, playlist, "#EXT-X-PART:")
	}
	time.Sleep(15 * time.Second) // for the tree to form

	// sample returns the bytes between all hosts, by receiver and sender, and the size of one copy.
	sample := func() (received [relays + 1][relays + 1]int64, media float64) {
		for to := range hosts {
			for from := range hosts {
				received[to][from] = network.Traffic(hosts[from], hosts[to]).Bytes
			}
		}
		media, err := servers[1].Metric(waitContext(t), "shoal_peer_received_bytes_total")
		assert.NoError(t, err)
		return received, media
	}
	start := time.Now()
	before, mediaBefore := sample()
	cpuBefore := totalCPU(t, servers)
	time.Sleep(20 * time.Second)
	after, media := sample()
	t.Logf("the node and the relays used %.2f cores", (totalCPU(t, servers)-cpuBefore).Seconds()/time.Since(start).Seconds())
	var sent int64
	parents := make([]int, len(hosts))
	for to := 1; to < len(hosts); to++ {
		sent += after[to][0] - before[to][0]
		for from := range hosts {
			if after[to][from]-before[to][from] > after[to][parents[to]]-before[to][parents[to]] {
				parents[to] = from
			}
		}
	}
	var added []time.Duration
	for i := 1; i < len(hosts); i++ {
		hops := 0
		for at := i; at != 0 && hops < relays; at = parents[at] {
			hops++
		}
		for _, delay := range times[i].behind(times[0], start) {
			added = append(added, delay-time.Duration(hops)*linkDelay)
		}
	}
	slices.Sort(added)
	copies := float64(sent) / (media - mediaBefore)
	t.Logf("the node sent %.2f copies; parents: %v", copies, parents[1:])
	for i, n := range servers {
		for _, line := range parentFailure.FindAllString(n.Log(), -1) {
			t.Logf("relay %d: %s", i, line)
		}
	}
	testenv.Within(t, "relaying a part, beyond the links' delay (95th percentile)", paint.Percentile(added, 95), 300*time.Millisecond)
	if testenv.Bench() && copies > 4 {
		t.Error("want at most 4 copies")
	}

	victim := cmp.Or(parents...)
	for hops := 0; parents[victim] != 0 && hops < relays; hops++ {
		victim = parents[victim]
	}
	if victim == 0 {
		t.Fatal("no relay feeds another")
	}
	start = time.Now()
	network.Isolate(hosts[victim])
	time.Sleep(8 * time.Second)
	var longest time.Duration
	for i := 1; i < len(hosts); i++ {
		if i != victim {
			longest = max(longest, slices.Max(times[i].behind(times[0], start)))
		}
	}
	testenv.Within(t, "the slowest part after a relay failed", longest, time.Second)
}
