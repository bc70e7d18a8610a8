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
	"shoal/internal/testkit/assert"
)

func (w *simulation) mustPublish(id string) *fakeEncoder {
	w.t.Helper()
	c, err := w.publish(id)
	assert.NoError(w.t, err)
	return c
}

// owner returns the stream's owner according to a node's state.
func (w *simulation) owner(id string) broadcast.Owner {
	w.t.Helper()
	o, err := w.node(id).store.Owner(w.t.Context(), w.live.LiveID())
	assert.NoError(w.t, err)
	return o
}

func (w *simulation) status(id string) broadcast.Status {
	s, _ := w.node(id).lives.Get(w.live.LiveID())
	return s
}

// countBroadcasts returns the numbers of open broadcasts, ended broadcasts and replays.
func (w *simulation) countBroadcasts(id string) (open, ended, replays int) {
	w.t.Helper()
	c := catalogOf(w.node(id))
	all, _, err := c.Sessions(w.t.Context(), w.live.UUID, page0)
	assert.NoError(w.t, err)
	for _, s := range all {
		if s.End.IsZero() {
			open++
			continue
		}
		ended++
		if s.Replay != "" {
			replays++
		}
	}
	return open, ended, replays
}

func TestEncoderMovesToAnotherNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newSimulation(t, time.Minute, "a", "b", "c")
		enc := w.mustPublish("a")
		time.Sleep(10 * time.Second)
		before := w.owner("b")
		if before.Node != "a" || before.Shadow == "" || before.Shadow == "a" {
			t.Fatalf("owner: %+v", before)
		}
		if _, err := w.publish("b"); !errors.Is(err, broadcast.ErrKeyInUse) {
			t.Errorf("a second encoder: %v", err)
		}
		enc.disconnect(broadcast.Lost)
		reached := w.reached("a")
		enc = w.mustPublish("b")
		time.Sleep(3 * time.Second)
		after := w.owner("c")
		if after.Node != "b" || after.Epoch.N != before.Epoch.N+1 {
			t.Errorf("owner: %+v after %+v", after, before)
		}
		if w.reached("b") != reached+2 {
			t.Errorf("continued to %d after %d", w.reached("b"), reached)
		}
		if s := w.status("a"); s.Node != "b" || s.State != broadcast.Running {
			t.Errorf("the first node reports %v at %s", s.State, s.Node)
		}
		if err := w.node("a").lives.End(t.Context(), w.live.LiveID()); !errors.Is(err, broadcast.RemoteNodeError{Node: "b"}) {
			t.Errorf("ending the broadcast on the former owner: %v", err)
		}
		enc.disconnect(broadcast.CleanStop)
		time.Sleep(time.Second)
		if open, ended, replays := w.countBroadcasts("c"); open != 0 || ended != 1 || replays != 1 {
			t.Errorf("%d open, %d ended, %d replays", open, ended, replays)
		}
	})
}

func TestTakeoverContinuesFromShadow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newSimulation(t, time.Minute, "a", "b", "c")
		enc := w.mustPublish("a")
		time.Sleep(20 * time.Second)
		shadow := w.owner("b").Shadow
		w.node("a").kill()
		<-enc.gone
		reached := w.reached(shadow)
		if reached < 8 {
			t.Fatalf("the shadow has %d", reached)
		}
		third := "c"
		if shadow == "c" {
			third = "b"
		}
		enc = w.mustPublish(third)
		time.Sleep(time.Second / 2)
		if w.reached(third) != reached+1 {
			t.Errorf("continued with %d after %d", w.reached(third), reached)
		}
		if o := w.owner(shadow); o.Node != third || o.Shadow != shadow {
			t.Errorf("owner: %+v; the shadow was %s", o, shadow)
		}
		enc.disconnect(broadcast.CleanStop)
		time.Sleep(time.Second)
		if open, ended, replays := w.countBroadcasts(third); open != 0 || ended != 1 || replays != 1 {
			t.Errorf("%d open, %d ended, %d replays", open, ended, replays)
		}
	})
}

func TestBroadcastEndsOnceAfterNodeLoss(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newSimulation(t, 30*time.Second, "a", "b", "c")
		enc := w.mustPublish("a")
		time.Sleep(10 * time.Second)
		w.node("a").kill()
		<-enc.gone
		time.Sleep(20 * time.Second)
		if open, _, _ := w.countBroadcasts("b"); open != 1 {
			t.Fatal("the broadcast ended too early")
		}
		time.Sleep(20 * time.Second)
		if open, ended, replays := w.countBroadcasts("b"); open != 0 || ended != 1 || replays != 1 {
			t.Errorf("%d open, %d ended, %d replays", open, ended, replays)
		}
	})
}

// TestFormerOwnerEndsBroadcast moves the encoder to node b just before the grace period expires on
// node a, which therefore leaves the broadcast open. When node b is lost, node a must end it.
func TestFormerOwnerEndsBroadcast(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const grace = 20 * time.Second
		w := newSimulation(t, grace, "a", "b", "c")
		w.split([]string{"a", "b"}) // so that nodes a and b are each other's shadow
		enc := w.mustPublish("a")
		time.Sleep(10*time.Second + 10*time.Millisecond)
		enc.disconnect(broadcast.Lost)
		time.Sleep(grace - time.Millisecond)
		enc = w.mustPublish("b")
		w.split()
		time.Sleep(5 * time.Second)
		if o := w.owner("c"); o.Node != "b" || o.Shadow != "a" {
			t.Fatalf("owner: %+v; want node b and shadow a", o)
		}
		w.node("b").quit()
		<-enc.gone
		time.Sleep(grace + 5*time.Second)
		if open, ended, replays := w.countBroadcasts("c"); open != 0 || ended != 1 || replays != 1 {
			t.Errorf("%d open, %d ended, %d replays; want 0, 1 and 1", open, ended, replays)
		}
	})
}

func TestRestartedOwnerResumesBroadcast(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newSimulation(t, 30*time.Second, "a", "b", "c")
		enc := w.mustPublish("a")
		time.Sleep(10 * time.Second)
		a := w.node("a")
		a.kill()
		<-enc.gone
		time.Sleep(10 * time.Second)
		a.start(30 * time.Second)
		a.catchUp()
		time.Sleep(25 * time.Second)
		if open, _, _ := w.countBroadcasts("b"); open != 1 {
			t.Fatal("another node ended the resumed broadcast")
		}
		enc = w.mustPublish("a")
		time.Sleep(5 * time.Second)
		if s := w.status("b"); s.Node != "a" || s.State != broadcast.Running {
			t.Errorf("%v at %s", s.State, s.Node)
		}
		enc.disconnect(broadcast.CleanStop)
		time.Sleep(time.Second)
		if open, ended, _ := w.countBroadcasts("b"); open != 0 || ended != 1 {
			t.Errorf("%d open, %d ended", open, ended)
		}
	})
}

func TestCleanStopLeavesNoGap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newSimulation(t, time.Minute, "a", "b", "c")
		enc := w.mustPublish("a")
		time.Sleep(10*time.Second + time.Second/2) // between two frames
		w.node("a").quit()
		<-enc.gone
		reached := w.reached("a")
		if o := w.owner("b"); o.Node != "" {
			t.Errorf("the claim was not released: %+v", o)
		}
		enc = w.mustPublish("b")
		time.Sleep(time.Second / 2)
		if w.reached("b") != reached+1 {
			t.Errorf("continued with %d after %d", w.reached("b"), reached)
		}
		enc.disconnect(broadcast.CleanStop)
		time.Sleep(time.Second)
	})
}

func TestProvisionalStreamSettlesWithoutDisconnect(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newSimulation(t, time.Minute, "a", "b", "c")
		w.split([]string{"a"}, []string{"b", "c"})
		began := time.Now()
		enc := w.mustPublish("a")
		if d := time.Since(began); d > 2*time.Second {
			t.Errorf("the encoder waited %v", d)
		}
		time.Sleep(20 * time.Second)
		e, _, _ := w.node("a").lives.Seen(w.live.LiveID())
		if e != (media.Epoch{N: 0, P: 1, Node: "a"}) {
			t.Fatalf("epoch %v", e)
		}
		if open, _, _ := w.countBroadcasts("b"); open != 0 {
			t.Error("a broadcast was opened without a majority")
		}
		name := w.status("a").Session
		w.split()
		time.Sleep(5 * time.Second)
		if !enc.connected() {
			t.Fatal("the encoder was disconnected")
		}
		if e, _, _ := w.node("a").lives.Seen(w.live.LiveID()); e != (media.Epoch{N: 1}) {
			t.Errorf("epoch %v", e)
		}
		if o := w.owner("c"); o.Node != "a" || o.Epoch.N != 1 {
			t.Errorf("owner: %+v", o)
		}
		if open, _, _ := w.countBroadcasts("b"); open != 1 || w.status("b").Session != name {
			t.Errorf("%d open, %s; want %s", open, w.status("b").Session, name)
		}
		enc.disconnect(broadcast.CleanStop)
		time.Sleep(time.Second)
		if open, ended, replays := w.countBroadcasts("b"); open != 0 || ended != 1 || replays != 1 {
			t.Errorf("%d open, %d ended, %d replays", open, ended, replays)
		}
	})
}

func TestLastToSettleIsDisconnected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newSimulation(t, time.Minute, "a", "b", "c", "d", "e")
		first := w.mustPublish("a")
		time.Sleep(10 * time.Second)
		w.split([]string{"a"}, []string{"b", "c", "d"}, []string{"e"})
		first.disconnect(broadcast.Lost)
		lost := w.mustPublish("a") // a second encoder, on the isolated node
		kept := w.mustPublish("b") // with the majority
		time.Sleep(20 * time.Second)
		w.split()
		time.Sleep(5 * time.Second)
		if lost.connected() || !kept.connected() {
			t.Errorf("minority encoder connected = %v, majority encoder connected = %v", lost.connected(), kept.connected())
		}
		if open, ended, _ := w.countBroadcasts("e"); open != 1 || ended != 0 {
			t.Errorf("%d open, %d ended", open, ended)
		}
		kept.disconnect(broadcast.CleanStop)
		time.Sleep(time.Second)
		if open, ended, replays := w.countBroadcasts("c"); open != 0 || ended != 1 || replays != 1 {
			t.Errorf("%d open, %d ended, %d replays", open, ended, replays)
		}
	})
}

// TestOwnerSkipsAheadOfReturningNode checks that a node's playlist resumes soon after a partition
// in which it listed higher sequence numbers than the node that keeps the stream.
func TestOwnerSkipsAheadOfReturningNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newSimulation(t, time.Minute, "a", "b", "c")
		first := w.mustPublish("a")
		time.Sleep(10 * time.Second)
		w.split([]string{"a"}, []string{"b", "c"})
		first.disconnect(broadcast.Lost)
		w.mustPublish("a") // starts after the reserved numbers
		kept := w.mustPublish("b")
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
		if got := w.owner("b"); got.Node != "b" || got.Epoch.N != epoch+1 || !kept.connected() {
			t.Errorf("owner %+v, encoder connected: %v; want b in epoch %d", got, kept.connected(), epoch+1)
		}
		if open, ended, _ := w.countBroadcasts("c"); open != 1 || ended != 0 {
			t.Errorf("%d open and %d ended broadcasts, want 1 and 0", open, ended)
		}
	})
}

// TestUncommittedEnd has an isolated node end a broadcast that has continued on another node.
func TestUncommittedEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newSimulation(t, 10*time.Second, "a", "b", "c")
		first := w.mustPublish("a")
		time.Sleep(10 * time.Second)
		w.split([]string{"a"}, []string{"b", "c"})
		first.disconnect(broadcast.Lost)
		second := w.mustPublish("b")
		time.Sleep(time.Minute) // the grace period expires on node a
		w.split()
		time.Sleep(20 * time.Second)
		if open, ended, _ := w.countBroadcasts("c"); open != 1 || ended != 0 || !second.connected() {
			t.Errorf("%d open, %d ended, encoder %v", open, ended, second.connected())
		}
		second.disconnect(broadcast.CleanStop)
		time.Sleep(time.Second)
	})
}

// merged lists the broadcasts that were merged into others.
func (w *simulation) merged() map[string]string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return maps.Clone(w.parts)
}

// checkConverged checks that all nodes have the same state.
func (w *simulation) checkConverged() {
	w.t.Helper()
	want, _, err := w.nodes[0].state.Hash(w.t.Context())
	assert.NoError(w.t, err)
	for _, n := range w.nodes {
		if got, _, err := n.state.Hash(w.t.Context()); err != nil || got != want {
			w.t.Errorf("node %s has a different state: %v", n.id, err)
		}
	}
}

func TestNodeKilledBeforeSettling(t *testing.T) {
	for name, heals := range map[string]time.Duration{"the partition heals first": 0, "the node restarts first": 40 * time.Second} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newSimulation(t, 20*time.Second, "a", "b", "c")
				w.split([]string{"a"}, []string{"b", "c"})
				enc := w.mustPublish("a")
				time.Sleep(30 * time.Second)
				session := w.status("a").Session
				a := w.node("a")
				a.kill()
				<-enc.gone
				if heals == 0 {
					w.split()
				}
				a.start(20 * time.Second)
				a.catchUp()
				time.Sleep(heals)
				w.split()
				time.Sleep(time.Minute)
				if open, ended, replays := w.countBroadcasts("b"); open != 0 || ended != 1 || replays != 1 {
					t.Errorf("%d open, %d ended, %d replays", open, ended, replays)
				}
				if s, err := catalogOf(w.node("b")).Session(t.Context(), session); err != nil || s.Replay == "" {
					t.Errorf("the original broadcast has no replay: %v", err)
				}
				w.checkRecordingsKept()
				w.checkConverged()
			})
		})
	}
}

func TestPartitionedBroadcastsMerge(t *testing.T) {
	for name, ended := range map[string]bool{"still running": false, "already ended": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newSimulation(t, 20*time.Second, "a", "b", "c")
				w.split([]string{"a"}, []string{"b", "c"})
				lost, kept := w.mustPublish("a"), w.mustPublish("b")
				time.Sleep(30 * time.Second)
				part, whole := w.status("a").Session, w.status("b").Session
				if ended {
					lost.disconnect(broadcast.CleanStop)
					kept.disconnect(broadcast.CleanStop)
					time.Sleep(20 * time.Second)
				}
				w.split()
				time.Sleep(20 * time.Second)
				if lost.connected() {
					t.Error("both encoders are still connected")
				}
				if !ended {
					if !kept.connected() {
						t.Error("no encoder is connected")
					}
					kept.disconnect(broadcast.CleanStop)
					time.Sleep(10 * time.Second)
				}
				if open, ended, replays := w.countBroadcasts("a"); open != 0 || ended != 1 || replays != 1 {
					t.Errorf("%d open, %d ended, %d replays", open, ended, replays)
				}
				if got := w.merged(); len(got) != 1 || got[part] != whole {
					t.Errorf("parts: %v; want %s of %s", got, part, whole)
				}
				w.checkRecordingsKept()
				w.checkConverged()
			})
		})
	}
}

// TestOnlyEncoderStaysConnected heals a partition after the majority's encoder has left.
func TestOnlyEncoderStaysConnected(t *testing.T) {
	for name, reason := range map[string]broadcast.DisconnectReason{"clean stop": broadcast.CleanStop, "lost": broadcast.Lost} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newSimulation(t, time.Minute, "a", "b", "c")
				w.split([]string{"a"}, []string{"b", "c"})
				minority, majority := w.mustPublish("a"), w.mustPublish("b")
				time.Sleep(20 * time.Second)
				majority.disconnect(reason)
				time.Sleep(5 * time.Second)
				w.split()
				time.Sleep(10 * time.Second)
				if !minority.connected() {
					t.Fatal("the only encoder was disconnected")
				}
				if o := w.owner("c"); o.Node != "a" {
					t.Errorf("owner: %+v", o)
				}
				if e, _, _ := w.node("a").lives.Seen(w.live.LiveID()); e.P != 0 {
					t.Errorf("epoch = %v, want a settled one", e)
				}
				want := 1 // the encoder continues the interrupted broadcast
				if reason == broadcast.CleanStop {
					want = 2
				}
				minority.disconnect(broadcast.CleanStop)
				time.Sleep(10 * time.Second)
				if open, ended, replays := w.countBroadcasts("b"); open != 0 || ended != want || replays != want {
					t.Errorf("%d open, %d ended, %d replays; want %d", open, ended, replays, want)
				}
				w.checkRecordingsKept()
				w.checkConverged()
			})
		})
	}
}

// TestAccessRevokedDuringPartition changes the key, blocks the owner or deletes the stream while
// its encoder is on an isolated node.
func TestAccessRevokedDuringPartition(t *testing.T) {
	for name, tc := range map[string]struct {
		early   bool // the broadcast started before the partition
		forbid  func(ctx context.Context, c *catalog.Catalog, w *simulation) error
		replays int
	}{
		"key revoked": {forbid: func(ctx context.Context, c *catalog.Catalog, w *simulation) error {
			_, err := c.RotateKey(ctx, w.live.UUID)
			return err
		}, replays: 1},
		"key of a settled broadcast revoked": {early: true, forbid: func(ctx context.Context, c *catalog.Catalog, w *simulation) error {
			_, err := c.RotateKey(ctx, w.live.UUID)
			return err
		}, replays: 1},
		"its owner is blocked": {forbid: func(ctx context.Context, c *catalog.Catalog, w *simulation) error {
			yes := true
			_, err := c.UpdateUser(ctx, w.live.Channel.Account.UserID, catalog.UserChange{Blocked: &yes})
			return err
		}},
		"stream deleted": {forbid: func(ctx context.Context, c *catalog.Catalog, w *simulation) error {
			_, err := c.DeleteVideo(ctx, w.live.UUID)
			return err
		}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newSimulation(t, 20*time.Second, "a", "b", "c")
				partition := func() { w.split([]string{"a"}, []string{"b", "c"}) }
				if !tc.early {
					partition()
				}
				enc := w.mustPublish("a")
				time.Sleep(10 * time.Second)
				partition()
				assert.NoError(t, tc.forbid(t.Context(), catalogOf(w.node("b")), w))
				time.Sleep(5 * time.Second)
				w.split()
				time.Sleep(5 * time.Second)
				if enc.connected() {
					t.Error("the encoder is still connected")
				}
				time.Sleep(time.Minute)
				if open, _, replays := w.countBroadcasts("b"); open != 0 || replays != tc.replays {
					t.Errorf("%d open, %d replays", open, replays)
				}
				if n := w.node("a").lives.Pending(); n != 0 {
					t.Errorf("%d are pending", n)
				}
				w.checkConverged()
			})
		})
	}
}
