package session

import (
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/testkit/assert"
)

// TestTakeoverWithOutdatedClaim changes a stream's claim while node b holds the broadcast open for
// the unreachable node a. Node b remains responsible for the broadcast, and must end it.
func TestTakeoverWithOutdatedClaim(t *testing.T) {
	const grace = 20 * time.Second
	restartOwner := func(w *simulation) {
		w.node("a").quit() // releases the claim
		w.node("a").start(grace)
	}
	claim := func(w *simulation, id string) {
		_, _, err := w.node(id).store.Claim(w.t.Context(), w.live.LiveID())
		assert.NoError(w.t, err)
	}
	for name, change := range map[string]func(*simulation){
		"released": restartOwner,
		"claimed again and released": func(w *simulation) {
			claim(w, "a")
			restartOwner(w)
		},
		// For example, node b's own claim was committed after it had stopped waiting.
		"claimed by the same node": func(w *simulation) { claim(w, "b") },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newSimulation(t, grace, "a", "b", "c")
				w.split([]string{"a", "b"}) // so that node b is the shadow
				enc := w.mustPublish("a")
				time.Sleep(10 * time.Second)
				w.split([]string{"a", "c"})
				time.Sleep(2500 * time.Millisecond) // between two of node b's checks
				w.split()
				change(w)
				<-enc.gone
				if o := w.owner("c"); o.Node != "b" && (o.Node != "" || o.Shadow != "b") {
					t.Fatalf("owner: %+v; want node b to be responsible", o)
				}
				time.Sleep(2*grace + 5*time.Second)
				if open, ended, replays := w.countBroadcasts("c"); open != 0 || ended != 1 || replays != 1 {
					t.Errorf("%d open, %d ended, %d replays; want 0, 1 and 1", open, ended, replays)
				}
				w.checkRecordingsKept()
			})
		})
	}
}

// TestClaimByReplacedShadow claims a stream on a former shadow that has just rejoined the cluster,
// and has not yet applied its own replacement. Its position is far behind and must not be used.
func TestClaimByReplacedShadow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newSimulation(t, time.Minute, "a", "b", "c")
		w.split([]string{"a", "b"}) // so that node b is the shadow
		enc := w.mustPublish("a")
		time.Sleep(10 * time.Second)
		w.split([]string{"a", "c"})
		time.Sleep(20 * time.Second)
		if shadow := w.owner("c").Shadow; shadow != "c" {
			t.Fatalf("shadow = %q, want c", shadow)
		}
		last := w.reached("a")
		// Neither node remembers the stream's position after a restart.
		for _, id := range []string{"a", "c"} {
			w.node(id).kill()
			w.node(id).start(time.Minute)
		}
		<-enc.gone
		w.mu.Lock()
		clear(w.group) // unlike split, this leaves node b's state behind
		w.mu.Unlock()

		_, start, err := w.node("b").store.Claim(t.Context(), w.live.LiveID())
		if err != nil || start.Segment <= last {
			t.Errorf("Claim = segment %d, %v; want a segment after %d", start.Segment, err, last)
		}
	})
}

// TestClaimAfterRelease claims a stream on a shadow that missed the last segments before the owner
// stopped cleanly. The stream must continue from the position that the owner committed.
func TestClaimAfterRelease(t *testing.T) {
	for name, caughtUp := range map[string]bool{"release applied": true, "release not applied": false} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newSimulation(t, time.Minute, "a", "b", "c")
				w.split([]string{"a", "b"}) // so that node b is the shadow
				enc := w.mustPublish("a")
				time.Sleep(10 * time.Second)
				w.split([]string{"a", "c"})
				time.Sleep(shadowGrace - 500*time.Millisecond)
				w.node("a").quit()
				<-enc.gone
				last := w.reached("a")
				if shadow := w.owner("c").Shadow; shadow != "b" || w.reached("b") >= last {
					t.Fatalf("shadow = %q and node b is at %d; want b, before %d", shadow, w.reached("b"), last)
				}
				w.node("c").kill() // so that it forgets the stream's position
				w.node("c").start(time.Minute)
				w.mu.Lock()
				clear(w.group)
				w.mu.Unlock()
				if caughtUp {
					w.split()
				}

				_, start, err := w.node("b").store.Claim(t.Context(), w.live.LiveID())
				if err != nil || start.Segment != last+1 {
					t.Errorf("Claim = segment %d, %v; want segment %d", start.Segment, err, last+1)
				}
			})
		})
	}
}
