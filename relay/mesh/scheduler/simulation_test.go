//shoal:test norace

package scheduler

import (
	"slices"
	"testing"
	"time"

	"shoal/internal/testkit/testenv"
	"shoal/relay/mesh/wire"
)

// simulate lets peers join over 20 s and settle for 20 s, then measures a minute in which a tenth of
// them are replaced. A fifth cannot upload, and a tenth behave as given.
func simulate(t *testing.T, peers int, tenth behavior, minOffload float64) *network {
	n := newNetwork(testenv.Seed(t, 1))
	mix := [10]behavior{0: tenth, 3: downloadOnly, 7: downloadOnly}
	join := func() { n.join(mix[len(n.peers)%len(mix)]) }
	for i := range peers {
		n.after(20*time.Second*time.Duration(i)/time.Duration(peers), join)
	}
	n.run(40 * time.Second)
	n.totals = totals{}
	for i, victim := range n.random.Perm(peers)[:peers/10] {
		n.after(time.Minute*time.Duration(i)/time.Duration(peers/10), func() {
			n.peers[victim].leave()
			join()
		})
	}
	n.run(time.Minute)

	slices.Sort(n.latencies)
	p95 := n.latencies[len(n.latencies)*95/100]
	offload := 100 * (1 - float64(n.nodeBytes)/float64(n.playedBytes))
	stalled := 100 * n.stalled.Minutes() / float64(peers)
	t.Logf("simulation of %d peers: offload %.1f%%, latency p95 %v, stalled %.3f%%, dropped links %v", peers, offload, p95, stalled, n.drops)
	if offload < minOffload || p95 > 4*time.Second || stalled >= 0.5 || n.corrupt > 0 {
		t.Errorf("want offload >= %v%%, p95 <= 4s, stalled < 0.5%% and no corrupt parts (got %d)", minOffload, n.corrupt)
	}
	return n
}

//shoal:test delivery
func TestSimulation(t *testing.T) {
	if testenv.Bench() || testenv.Soak() {
		simulate(t, 5000, honest, 90)
	} else {
		simulate(t, 100, honest, 88)
	}
}

func TestSimulatedFaults(t *testing.T) {
	for reason, b := range map[wire.Reason]behavior{
		wire.Corrupt: lying, wire.Stalled: stalling, wire.Flood: flooding, wire.Unreachable: firewalled,
	} {
		t.Run(string(reason), func(t *testing.T) {
			if n := simulate(t, testenv.Scale(30, 500), b, 65); n.drops[reason] == 0 {
				t.Error("no link was dropped for this reason")
			}
		})
	}
}

// TestSimulatedArrivals lets fifty viewers arrive in two minutes, while a tenth are replaced each minute.
// Half of them cannot upload, and the node may send three copies of the stream.
func TestSimulatedArrivals(t *testing.T) {
	const (
		viewers  = 50
		interval = 2400 * time.Millisecond
		steps    = 70
	)
	for _, tc := range []struct {
		name       string
		minUplink  int64
		maxStalled float64 // percent
	}{
		{"enough upload", 10e6, 2},
		// Some viewers must stall, but the others must not follow them to the node.
		{"too little upload", 1e6, 40},
	} {
		t.Run(tc.name, func(t *testing.T) {
			n := newNetwork(testenv.Seed(t, 1))
			n.nodeUplink = 3 * bitRate
			var present []*simPeer
			join := func() {
				p := n.joinFromPeers([]behavior{honest, downloadOnly}[len(n.peers)%2])
				p.uplink = max(p.uplink, tc.minUplink)
				present = append(present, p)
			}
			var watched time.Duration
			for step := range steps {
				if step < viewers {
					join()
				}
				if step > viewers/2 && step%5 == 0 {
					i := n.random.IntN(len(present))
					present[i].leave()
					present = slices.Delete(present, i, i+1)
					join()
				}
				n.run(interval)
				watched += time.Duration(len(present)) * interval
			}
			copies := float64(8*n.nodeBytes) / (steps * interval).Seconds() / bitRate
			stalled := 100 * n.stalled.Seconds() / watched.Seconds()
			t.Logf("the node sends %.1f copies; stalled %.2f%%; dropped links %v", copies, stalled, n.drops)
			if copies > 4 || stalled > tc.maxStalled {
				t.Errorf("want at most 4 copies and %v%% stalled", tc.maxStalled)
			}
		})
	}
}
