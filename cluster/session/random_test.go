package session

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/live/broadcast"
	"shoal/internal/testkit/testenv"
)

// TestRandomFaults moves encoders between nodes while links are cut and mended and processes are killed, stopped and started
// again. While it goes on, no epoch is used by two claims, and no node cuts or lists a number after a higher one; when all is well
// again and the encoders are gone, all nodes have the same state, and each broadcast has ended once.
func TestRandomFaults(t *testing.T) {
	seeds, steps := testenv.Scale(2, 200), testenv.Scale(50, 150)
	first := testenv.Seed(t, 0)
	for seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { faults(t, first+uint64(seed), steps) })
		})
	}
}

const patient = 20 * time.Second // the grace period

func faults(t *testing.T, seed uint64, steps int) {
	r := rand.New(rand.NewPCG(seed, 4))
	ids := []string{"a", "b", "c"}
	if seed%2 == 1 {
		ids = append(ids, "d", "e")
	}
	w := newWorld(t, patient, ids...)
	var cameras []*camera
	any := func() *node { return w.nodes[r.IntN(len(w.nodes))] }
	down := func(n *node) bool { w.mu.Lock(); defer w.mu.Unlock(); return w.down[n.id] }
	came, refused := 0, 0
	for range steps {
		n := any()
		switch r.IntN(12) {
		case 0, 1, 2, 3:
			if down(n) {
				break
			}
			if c, err := w.point(n.id); err == nil {
				cameras = append(cameras, c)
				came++
			} else {
				refused++
			}
		case 4, 5:
			if len(cameras) > 0 {
				i := r.IntN(len(cameras))
				cameras[i].leave([]broadcast.DisconnectReason{broadcast.Lost, broadcast.CleanStop}[r.IntN(2)])
				cameras = append(cameras[:i], cameras[i+1:]...)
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
			w.doubt++
			w.mu.Unlock()
		}
		if n := any(); down(n) && r.IntN(2) == 0 {
			n.start(patient)
			_, _ = n.catchUp()
		}
		time.Sleep(time.Duration(r.Int64N(int64(15 * time.Second))))
	}
	w.mu.Lock()
	w.doubt = 0
	w.mu.Unlock()
	for _, n := range w.nodes {
		if down(n) {
			n.start(patient)
		}
	}
	w.split()
	time.Sleep(15 * time.Second)
	on := 0
	for _, c := range cameras {
		if c.on() {
			on++
		}
		c.leave(broadcast.Lost)
	}
	if on > 1 {
		t.Errorf("%d encoders feed the live at once", on)
	}
	time.Sleep(3 * patient)
	w.settled(came, refused)
}

// settled looks at what is left.
func (w *world) settled(came, refused int) {
	t := w.t
	want, _, err := w.nodes[0].state.Hash(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for _, n := range w.nodes {
		if got, _, err := n.state.Hash(t.Context()); err != nil || got != want {
			t.Errorf("node %s has another state: %v", n.id, err)
		}
		if all := n.lives.Running(); len(all) != 0 {
			t.Errorf("node %s has %d lives on the air: %v at %q since %v", n.id, len(all), all[0].State, all[0].Node, time.Since(all[0].Since))
		}
		n.reels.mu.Lock()
		if n.reels.running != 0 {
			t.Errorf("node %s records %d lives yet", n.id, n.reels.running)
		}
		n.reels.mu.Unlock()
	}
	open, over, replays := w.ends(w.nodes[0].id)
	if open != 0 || replays != over || came > 0 && over == 0 {
		t.Errorf("%d open, %d over, %d replays", open, over, replays)
	}
	w.kept()
	settled, provisional := 0, 0
	for e := range w.epochs {
		if e.P > 0 {
			provisional++
		} else {
			settled++
		}
	}
	t.Logf("%d encoders, %d refused; %d settled and %d provisional epochs, %d broadcasts", came, refused, settled, provisional, over)
}

// kept holds that whatever was recorded is a replay's: of its own broadcast, or of the one that this was a part of.
func (w *world) kept() {
	all, _, err := catalogOf(w.nodes[0]).Sessions(w.t.Context(), w.live.UUID, page0)
	if err != nil {
		w.t.Fatal(err)
	}
	replays := map[string]bool{}
	for _, s := range all {
		replays[s.UUID] = s.Replay != ""
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for session := range w.taped {
		at, steps := session, 0
		for w.parts[at] != "" && steps < 10 {
			at, steps = w.parts[at], steps+1
		}
		if !replays[at] {
			w.t.Errorf("what was recorded of %s is in no replay (%s of %d broadcasts)", session, at, len(all))
		}
		if w.parts[session] != "" && replays[session] {
			w.t.Errorf("%s has a replay, and is a part of %s", session, at)
		}
	}
	w.t.Logf("%d broadcasts were recorded, %d are parts of others", len(w.taped), len(w.parts))
}
