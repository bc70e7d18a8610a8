package session

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/live/broadcast"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
)

// TestRandomFaults moves encoders between nodes during partitions, kills and restarts. No two
// claims may share an epoch, and no node's sequence numbers may decrease. Afterwards all nodes must
// have the same state, and each broadcast must have ended once.
func TestRandomFaults(t *testing.T) {
	seeds, steps := testenv.Scale(2, 200), testenv.Scale(50, 150)
	first := testenv.Seed(t, 0)
	for seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { runFaults(t, first+uint64(seed), steps) })
		})
	}
}

const gracePeriod = 20 * time.Second

func runFaults(t *testing.T, seed uint64, steps int) {
	r := rand.New(rand.NewPCG(seed, 4))
	ids := []string{"a", "b", "c"}
	if seed%2 == 1 {
		ids = append(ids, "d", "e")
	}
	w := newSimulation(t, gracePeriod, ids...)
	var encoders []*fakeEncoder
	randomNode := func() *node { return w.nodes[r.IntN(len(w.nodes))] }
	down := func(n *node) bool { w.mu.Lock(); defer w.mu.Unlock(); return w.down[n.id] }
	connected, refused := 0, 0
	for range steps {
		n := randomNode()
		switch r.IntN(12) {
		case 0, 1, 2, 3:
			if down(n) {
				break
			}
			if c, err := w.publish(n.id); err == nil {
				encoders = append(encoders, c)
				connected++
			} else {
				refused++
			}
		case 4, 5:
			if len(encoders) > 0 {
				i := r.IntN(len(encoders))
				encoders[i].disconnect([]broadcast.DisconnectReason{broadcast.Lost, broadcast.CleanStop}[r.IntN(2)])
				encoders = append(encoders[:i], encoders[i+1:]...)
			}
		case 6, 7:
			var one, two []string
			for _, id := range ids {
				if r.IntN(2) == 0 {
					one = append(one, id)
				} else {
					two = append(two, id)
				}
			}
			w.split(one, two)
		case 8:
			w.split()
		case 9:
			if !down(n) {
				n.kill()
			}
		case 10:
			if !down(n) {
				n.quit()
			}
		case 11:
			w.mu.Lock()
			w.unknownOutcomes++
			w.mu.Unlock()
		}
		if n := randomNode(); down(n) && r.IntN(2) == 0 {
			n.start(gracePeriod)
			_, _ = n.catchUp()
		}
		time.Sleep(time.Duration(r.Int64N(int64(15 * time.Second))))
	}
	w.mu.Lock()
	w.unknownOutcomes = 0
	w.mu.Unlock()
	for _, n := range w.nodes {
		if down(n) {
			n.start(gracePeriod)
		}
	}
	w.split()
	time.Sleep(15 * time.Second)
	on := 0
	for _, c := range encoders {
		if c.connected() {
			on++
		}
		c.disconnect(broadcast.Lost)
	}
	if on > 1 {
		t.Errorf("%d encoders are publishing at once", on)
	}
	time.Sleep(3 * gracePeriod)
	w.checkFinalState(connected, refused)
}

// checkFinalState checks the invariants after the faults have ended.
func (w *simulation) checkFinalState(connected, refused int) {
	t := w.t
	want, _, err := w.nodes[0].state.Hash(t.Context())
	assert.NoError(t, err)
	for _, n := range w.nodes {
		if got, _, err := n.state.Hash(t.Context()); err != nil || got != want {
			t.Errorf("node %s has a different state: %v", n.id, err)
		}
		if all := n.lives.Running(); len(all) != 0 {
			t.Errorf("node %s has %d running streams: %v at %q since %v", n.id, len(all), all[0].State, all[0].Node, time.Since(all[0].Since))
		}
		n.recorder.mu.Lock()
		if n.recorder.running != 0 {
			t.Errorf("node %s is still recording %d streams", n.id, n.recorder.running)
		}
		n.recorder.mu.Unlock()
	}
	open, ended, replays := w.countBroadcasts(w.nodes[0].id)
	if open != 0 || replays != ended || connected > 0 && ended == 0 {
		t.Errorf("%d open, %d ended, %d replays", open, ended, replays)
	}
	w.checkRecordingsKept()
	settled, provisional := 0, 0
	for e := range w.epochs {
		if e.P > 0 {
			provisional++
		} else {
			settled++
		}
	}
	t.Logf("%d encoders, %d refused; %d settled and %d provisional epochs, %d broadcasts", connected, refused, settled, provisional, ended)
}

// checkRecordingsKept checks that every recording belongs to the replay of its broadcast, or of the
// one that it was merged into.
func (w *simulation) checkRecordingsKept() {
	all, _, err := catalogOf(w.nodes[0]).Sessions(w.t.Context(), w.live.UUID, page0)
	assert.NoError(w.t, err)
	replays := map[string]bool{}
	for _, s := range all {
		replays[s.UUID] = s.Replay != ""
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for session := range w.recorded {
		at, steps := session, 0
		for w.parts[at] != "" && steps < 10 {
			at, steps = w.parts[at], steps+1
		}
		if !replays[at] {
			w.t.Errorf("the recording of %s is in no replay (%s of %d broadcasts)", session, at, len(all))
		}
		if w.parts[session] != "" && replays[session] {
			w.t.Errorf("%s has a replay, but was merged into %s", session, at)
		}
	}
	w.t.Logf("%d broadcasts were recorded, %d were merged", len(w.recorded), len(w.parts))
}
