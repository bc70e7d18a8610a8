package session

import (
	"context"
	"errors"
	"maps"
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
)

// must publishes.
func (w *world) must(id string) *camera {
	w.t.Helper()
	c, err := w.point(id)
	if err != nil {
		w.t.Fatal(err)
	}
	return c
}

// owner is what a node's state says.
func (w *world) owner(id string) broadcast.Owner {
	w.t.Helper()
	o, err := w.node(id).store.Owner(w.t.Context(), w.live.LiveID())
	if err != nil {
		w.t.Fatal(err)
	}
	return o
}

func (w *world) status(id string) broadcast.Status {
	s, _ := w.node(id).lives.Get(w.live.LiveID())
	return s
}

// ends counts broadcasts: how many are open and how many have ended, and how many replays there are.
func (w *world) ends(id string) (open, over, replays int) {
	w.t.Helper()
	c := catalogOf(w.node(id))
	all, _, err := c.Sessions(w.t.Context(), w.live.UUID, page0)
	if err != nil {
		w.t.Fatal(err)
	}
	for _, s := range all {
		if s.End.IsZero() {
			open++
			continue
		}
		over++
		if s.Replay != "" {
			replays++
		}
	}
	return open, over, replays
}

func TestAnEncoderMovesToAnotherNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, time.Minute, "a", "b", "c")
		cam := w.must("a")
		time.Sleep(10 * time.Second)
		before := w.owner("b")
		if before.Node != "a" || before.Shadow == "" || before.Shadow == "a" {
			t.Fatalf("owner: %+v", before)
		}
		if _, err := w.point("b"); !errors.Is(err, broadcast.ErrKeyInUse) {
			t.Errorf("a second encoder: %v", err)
		}
		cam.leave(broadcast.Lost)
		reached := w.reached("a")
		cam = w.must("b")
		time.Sleep(3 * time.Second)
		after := w.owner("c")
		if after.Node != "b" || after.Epoch.N != before.Epoch.N+1 {
			t.Errorf("owner: %+v after %+v", after, before)
		}
		if w.reached("b") != reached+2 {
			t.Errorf("goes on to %d after %d", w.reached("b"), reached)
		}
		if s := w.status("a"); s.Node != "b" || s.State != broadcast.Running {
			t.Errorf("the first node says %v at %s", s.State, s.Node)
		}
		if err := w.node("a").lives.End(t.Context(), w.live.LiveID()); !errors.Is(err, broadcast.RemoteNodeError{Node: "b"}) {
			t.Errorf("ending it there: %v", err)
		}
		cam.leave(broadcast.CleanStop)
		time.Sleep(time.Second)
		if open, over, replays := w.ends("c"); open != 0 || over != 1 || replays != 1 {
			t.Errorf("%d open, %d over, %d replays", open, over, replays)
		}
	})
}

func TestTheShadowGoesOnExactly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, time.Minute, "a", "b", "c")
		cam := w.must("a")
		time.Sleep(20 * time.Second)
		shadow := w.owner("b").Shadow
		w.node("a").kill()
		<-cam.gone
		reached := w.reached(shadow)
		if reached < 8 {
			t.Fatalf("the shadow has %d", reached)
		}
		third := "c"
		if shadow == "c" {
			third = "b"
		}
		cam = w.must(third)
		time.Sleep(time.Second / 2)
		if w.reached(third) != reached+1 {
			t.Errorf("goes on with %d after %d", w.reached(third), reached)
		}
		if o := w.owner(shadow); o.Node != third || o.Shadow != shadow {
			t.Errorf("owner: %+v; the shadow was %s", o, shadow)
		}
		cam.leave(broadcast.CleanStop)
		time.Sleep(time.Second)
		if open, over, replays := w.ends(third); open != 0 || over != 1 || replays != 1 {
			t.Errorf("%d open, %d over, %d replays", open, over, replays)
		}
	})
}

func TestABroadcastWhoseNodeIsLostEndsOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 30*time.Second, "a", "b", "c")
		cam := w.must("a")
		time.Sleep(10 * time.Second)
		w.node("a").kill()
		<-cam.gone
		time.Sleep(20 * time.Second)
		if open, _, _ := w.ends("b"); open != 1 {
			t.Fatal("it has ended too early")
		}
		time.Sleep(20 * time.Second)
		if open, over, replays := w.ends("b"); open != 0 || over != 1 || replays != 1 {
			t.Errorf("%d open, %d over, %d replays", open, over, replays)
		}
	})
}

// TestFormerOwnerEndsBroadcast moves the encoder to node b just before the grace period expires on
// node a, which therefore leaves the broadcast open. When node b is lost, node a must end it.
func TestFormerOwnerEndsBroadcast(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const grace = 20 * time.Second
		w := newWorld(t, grace, "a", "b", "c")
		w.split([]string{"a", "b"}) // so that nodes a and b are each other's shadow
		cam := w.must("a")
		time.Sleep(10*time.Second + 10*time.Millisecond)
		cam.leave(broadcast.Lost)
		time.Sleep(grace - time.Millisecond)
		cam = w.must("b")
		w.split()
		time.Sleep(5 * time.Second)
		if o := w.owner("c"); o.Node != "b" || o.Shadow != "a" {
			t.Fatalf("owner: %+v; want node b and shadow a", o)
		}
		w.node("b").quit()
		<-cam.gone
		time.Sleep(grace + 5*time.Second)
		if open, over, replays := w.ends("c"); open != 0 || over != 1 || replays != 1 {
			t.Errorf("%d open, %d over, %d replays; want 0, 1 and 1", open, over, replays)
		}
	})
}

func TestAnOwnerThatComesBackIsGivenItsBroadcast(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 30*time.Second, "a", "b", "c")
		cam := w.must("a")
		time.Sleep(10 * time.Second)
		a := w.node("a")
		a.kill()
		<-cam.gone
		time.Sleep(10 * time.Second)
		a.start(30 * time.Second)
		a.catchUp()
		time.Sleep(25 * time.Second)
		if open, _, _ := w.ends("b"); open != 1 {
			t.Fatal("whoever looked after it has not let go")
		}
		cam = w.must("a")
		time.Sleep(5 * time.Second)
		if s := w.status("b"); s.Node != "a" || s.State != broadcast.Running {
			t.Errorf("%v at %s", s.State, s.Node)
		}
		cam.leave(broadcast.CleanStop)
		time.Sleep(time.Second)
		if open, over, _ := w.ends("b"); open != 0 || over != 1 {
			t.Errorf("%d open, %d over", open, over)
		}
	})
}

func TestACleanStopLeavesNoJump(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, time.Minute, "a", "b", "c")
		cam := w.must("a")
		time.Sleep(10*time.Second + time.Second/2) // between two of the camera's frames
		w.node("a").quit()
		<-cam.gone
		reached := w.reached("a")
		if o := w.owner("b"); o.Node != "" {
			t.Errorf("it was not given back: %+v", o)
		}
		cam = w.must("b")
		time.Sleep(time.Second / 2)
		if w.reached("b") != reached+1 {
			t.Errorf("goes on with %d after %d", w.reached("b"), reached)
		}
		cam.leave(broadcast.CleanStop)
		time.Sleep(time.Second)
	})
}

func TestALiveWithoutAMajorityIsSettledUnderItsEncoder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, time.Minute, "a", "b", "c")
		w.split([]string{"a"}, []string{"b", "c"})
		began := time.Now()
		cam := w.must("a")
		if d := time.Since(began); d > 2*time.Second {
			t.Errorf("the encoder waited %v", d)
		}
		time.Sleep(20 * time.Second)
		e, _, _ := w.node("a").lives.Seen(w.live.LiveID())
		if e != (media.Epoch{N: 0, P: 1, Node: "a"}) {
			t.Fatalf("epoch %v", e)
		}
		if open, _, _ := w.ends("b"); open != 0 {
			t.Error("a broadcast was opened without a majority")
		}
		name := w.status("a").Session
		w.split()
		time.Sleep(5 * time.Second)
		if !cam.on() {
			t.Fatal("the encoder was sent away")
		}
		if e, _, _ := w.node("a").lives.Seen(w.live.LiveID()); e != (media.Epoch{N: 1}) {
			t.Errorf("epoch %v", e)
		}
		if o := w.owner("c"); o.Node != "a" || o.Epoch.N != 1 {
			t.Errorf("owner: %+v", o)
		}
		if open, _, _ := w.ends("b"); open != 1 || w.status("b").Session != name {
			t.Errorf("%d open, %s; want %s", open, w.status("b").Session, name)
		}
		cam.leave(broadcast.CleanStop)
		time.Sleep(time.Second)
		if open, over, replays := w.ends("b"); open != 0 || over != 1 || replays != 1 {
			t.Errorf("%d open, %d over, %d replays", open, over, replays)
		}
	})
}

func TestWhoeverSettlesLastIsSentAway(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, time.Minute, "a", "b", "c", "d", "e")
		first := w.must("a")
		time.Sleep(10 * time.Second)
		w.split([]string{"a"}, []string{"b", "c", "d"}, []string{"e"})
		first.leave(broadcast.Lost)
		lost := w.must("a") // a second encoder there
		kept := w.must("b") // with the majority
		time.Sleep(20 * time.Second)
		w.split()
		time.Sleep(5 * time.Second)
		if lost.on() || !kept.on() {
			t.Errorf("without a majority: %v, with it: %v", lost.on(), kept.on())
		}
		if open, over, _ := w.ends("e"); open != 1 || over != 0 {
			t.Errorf("%d open, %d over", open, over)
		}
		kept.leave(broadcast.CleanStop)
		time.Sleep(time.Second)
		if open, over, replays := w.ends("c"); open != 0 || over != 1 || replays != 1 {
			t.Errorf("%d open, %d over, %d replays", open, over, replays)
		}
	})
}

// TestOwnerSkipsAheadOfReturningNode checks that a node's playlist resumes soon after a partition
// in which it listed higher sequence numbers than the node that keeps the stream.
func TestOwnerSkipsAheadOfReturningNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, time.Minute, "a", "b", "c")
		first := w.must("a")
		time.Sleep(10 * time.Second)
		w.split([]string{"a"}, []string{"b", "c"})
		first.leave(broadcast.Lost)
		w.must("a") // starts after the reserved numbers
		kept := w.must("b")
		time.Sleep(20 * time.Second)
		ahead, epoch := w.reached("a"), w.owner("b").Epoch.N
		if behind := w.reached("b"); ahead < behind+reservationSize/2 {
			t.Fatalf("a lists %d and b lists %d, want a far ahead", ahead, behind)
		}
		w.split()
		w.node("a").Hold(w.live.LiveID())
		time.Sleep(leadCheckInterval + 5*time.Second)
		for _, n := range w.nodes {
			if got := w.reached(n.id); got <= ahead && n.holding(w.live.LiveID()) {
				t.Errorf("%s lists %d, want more than %d", n.id, got, ahead)
			}
		}
		time.Sleep(time.Minute)
		if got := w.owner("b"); got.Node != "b" || got.Epoch.N != epoch+1 || !kept.on() {
			t.Errorf("owner %+v, encoder connected: %v; want b in epoch %d", got, kept.on(), epoch+1)
		}
		if open, over, _ := w.ends("c"); open != 1 || over != 0 {
			t.Errorf("%d open and %d ended broadcasts, want 1 and 0", open, over)
		}
	})
}

// TestAnEndThatCouldNotBeWritten has a node end a broadcast that goes on elsewhere meanwhile.
func TestAnEndThatCouldNotBeWritten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 10*time.Second, "a", "b", "c")
		first := w.must("a")
		time.Sleep(10 * time.Second)
		w.split([]string{"a"}, []string{"b", "c"})
		first.leave(broadcast.Lost)
		second := w.must("b")
		time.Sleep(time.Minute) // its grace is over at a
		w.split()
		time.Sleep(20 * time.Second)
		if open, over, _ := w.ends("c"); open != 1 || over != 0 || !second.on() {
			t.Errorf("%d open, %d over, encoder %v", open, over, second.on())
		}
		second.leave(broadcast.CleanStop)
		time.Sleep(time.Second)
	})
}

// parted lists the broadcasts that are parts of others.
func (w *world) parted() map[string]string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return maps.Clone(w.parts)
}

// alike holds that all nodes have one state.
func (w *world) alike() {
	w.t.Helper()
	want, _, err := w.nodes[0].state.Hash(w.t.Context())
	if err != nil {
		w.t.Fatal(err)
	}
	for _, n := range w.nodes {
		if got, _, err := n.state.Hash(w.t.Context()); err != nil || got != want {
			w.t.Errorf("node %s has another state: %v", n.id, err)
		}
	}
}

func TestANodeIsKilledBeforeTheOthersKnow(t *testing.T) {
	for name, heals := range map[string]time.Duration{"the cable is back first": 0, "the node is back first": 40 * time.Second} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, 20*time.Second, "a", "b", "c")
				w.split([]string{"a"}, []string{"b", "c"})
				cam := w.must("a")
				time.Sleep(30 * time.Second)
				session := w.status("a").Session
				a := w.node("a")
				a.kill()
				<-cam.gone
				if heals == 0 {
					w.split()
				}
				a.start(20 * time.Second)
				a.catchUp()
				time.Sleep(heals)
				w.split()
				time.Sleep(time.Minute)
				if open, over, replays := w.ends("b"); open != 0 || over != 1 || replays != 1 {
					t.Errorf("%d open, %d over, %d replays", open, over, replays)
				}
				if s, err := catalogOf(w.node("b")).Session(t.Context(), session); err != nil || s.Replay == "" {
					t.Errorf("it is another broadcast: %v", err)
				}
				w.kept()
				w.alike()
			})
		})
	}
}

func TestTwoSidesAreOneBroadcast(t *testing.T) {
	for name, over := range map[string]bool{"that goes on": false, "that was over before": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, 20*time.Second, "a", "b", "c")
				w.split([]string{"a"}, []string{"b", "c"})
				lost, kept := w.must("a"), w.must("b")
				time.Sleep(30 * time.Second)
				part, whole := w.status("a").Session, w.status("b").Session
				if over {
					lost.leave(broadcast.CleanStop)
					kept.leave(broadcast.CleanStop)
					time.Sleep(20 * time.Second)
				}
				w.split()
				time.Sleep(20 * time.Second)
				if lost.on() {
					t.Error("two encoders feed the live")
				}
				if !over {
					if !kept.on() {
						t.Error("nobody feeds the live")
					}
					kept.leave(broadcast.CleanStop)
					time.Sleep(10 * time.Second)
				}
				if open, over, replays := w.ends("a"); open != 0 || over != 1 || replays != 1 {
					t.Errorf("%d open, %d over, %d replays", open, over, replays)
				}
				if got := w.parted(); len(got) != 1 || got[part] != whole {
					t.Errorf("parts: %v; want %s of %s", got, part, whole)
				}
				w.kept()
				w.alike()
			})
		})
	}
}

// TestTheOnlyEncoderStays has the majority's encoder be gone when the cable is back.
func TestTheOnlyEncoderStays(t *testing.T) {
	for name, how := range map[string]broadcast.DisconnectReason{"by a goodbye": broadcast.CleanStop, "lost": broadcast.Lost} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, time.Minute, "a", "b", "c")
				w.split([]string{"a"}, []string{"b", "c"})
				here, there := w.must("a"), w.must("b")
				time.Sleep(20 * time.Second)
				there.leave(how)
				time.Sleep(5 * time.Second)
				w.split()
				time.Sleep(10 * time.Second)
				if !here.on() {
					t.Fatal("the only encoder was sent away")
				}
				if o := w.owner("c"); o.Node != "a" {
					t.Errorf("owner: %+v", o)
				}
				if e, _, _ := w.node("a").lives.Seen(w.live.LiveID()); e.P != 0 {
					t.Errorf("it is in epoch %v", e)
				}
				want := 1 // it goes on with the one that waits for an encoder
				if how == broadcast.CleanStop {
					want = 2
				}
				here.leave(broadcast.CleanStop)
				time.Sleep(10 * time.Second)
				if open, over, replays := w.ends("b"); open != 0 || over != want || replays != want {
					t.Errorf("%d open, %d over, %d replays; want %d", open, over, replays, want)
				}
				w.kept()
				w.alike()
			})
		})
	}
}

// TestWhatWasForbiddenMeanwhile has a live's key be changed, its owner be blocked, or the live be deleted while its encoder is at a
// node that is cut off.
func TestWhatWasForbiddenMeanwhile(t *testing.T) {
	for name, tc := range map[string]struct {
		early   bool // the broadcast began before the cable was pulled
		forbid  func(ctx context.Context, c *catalog.Catalog, w *world) error
		replays int
	}{
		"the key is void": {forbid: func(ctx context.Context, c *catalog.Catalog, w *world) error {
			_, err := c.RotateKey(ctx, w.live.UUID)
			return err
		}, replays: 1},
		"the key of one that the others know is void": {early: true, forbid: func(ctx context.Context, c *catalog.Catalog, w *world) error {
			_, err := c.RotateKey(ctx, w.live.UUID)
			return err
		}, replays: 1},
		"its owner is blocked": {forbid: func(ctx context.Context, c *catalog.Catalog, w *world) error {
			yes := true
			_, err := c.UpdateUser(ctx, w.live.Channel.Account.UserID, catalog.UserChange{Blocked: &yes})
			return err
		}},
		"the live is deleted": {forbid: func(ctx context.Context, c *catalog.Catalog, w *world) error {
			_, err := c.DeleteVideo(ctx, w.live.UUID)
			return err
		}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, 20*time.Second, "a", "b", "c")
				apart := func() { w.split([]string{"a"}, []string{"b", "c"}) }
				if !tc.early {
					apart()
				}
				cam := w.must("a")
				time.Sleep(10 * time.Second)
				apart()
				if err := tc.forbid(t.Context(), catalogOf(w.node("b")), w); err != nil {
					t.Fatal(err)
				}
				time.Sleep(5 * time.Second)
				w.split()
				time.Sleep(5 * time.Second)
				if cam.on() {
					t.Error("the encoder is there yet")
				}
				time.Sleep(time.Minute)
				if open, _, replays := w.ends("b"); open != 0 || replays != tc.replays {
					t.Errorf("%d open, %d replays", open, replays)
				}
				if n := w.node("a").lives.Pending(); n != 0 {
					t.Errorf("%d are pending", n)
				}
				w.alike()
			})
		})
	}
}
