package replica

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog"
	broadcasts "shoal/internal/live/broadcast"
	"shoal/internal/storage/lifecycle"
	"shoal/internal/storage/recording"
	"shoal/internal/testkit/assert"
)

func (n *node) enableRecovery() {
	n.Lifecycle.Recovery = &lifecycle.Recovery{
		Ready: func(context.Context) (bool, error) { return true, nil }, Uncommitted: func(string) bool { return false },
		ReplayName: func(context.Context, string) string { return "" }, OnVideo: func(string) {},
	}
}

func TestDeletionNeedsDecision(t *testing.T) {
	c := newCluster(t, "a")
	n, b := c.nodes["a"], c.begin()
	c.record(n, b.session, 7, 0, length)
	onlyFirstRun := must(n.listings(b.session))(t)
	c.record(n, b.session, 8, 0, length)
	c.end(b, 4*length*time.Second)
	whole := must(n.listings(b.session))(t)
	deleteDuplicate := func(copies ...[]recording.Listing) error { return n.Lifecycle.DeleteDuplicate(b.session, copies, nil) }
	check := func(what string, err, want error) {
		t.Helper()
		if !errors.Is(err, want) || len(c.segmentsOn(n, b.session)) == 0 {
			t.Fatalf("%s: error = %v, want %v and the files kept", what, err, want)
		}
	}
	check("Remove", n.Remove(b.session), lifecycle.ErrInUse)
	check("DiscardAttempt", n.Lifecycle.DiscardAttempt(t.Context(), b.session), lifecycle.ErrInUse)
	check("Purge", n.purge(t.Context(), b.session), nil)
	check("no copy", deleteDuplicate(), lifecycle.ErrNoCopy)
	check("one partial copy", deleteDuplicate(onlyFirstRun, whole), lifecycle.ErrNoCopy)
	assert.NoError(t, os.Truncate(filepath.Join(must(n.store.Recording(b.session))(t), "main-8-init0.idx"), 10))
	check("unreadable run that the copy lacks", deleteDuplicate(onlyFirstRun), lifecycle.ErrNoCopy)
	if err := deleteDuplicate(whole); err != nil || len(c.segmentsOn(n, b.session)) > 0 {
		t.Errorf("with a whole copy: error = %v, want the files deleted", err)
	}
}

func TestUnreadableTailIsKept(t *testing.T) {
	for name, deleteNext := range map[string]bool{"next replay exists": false, "next replay is deleted": true} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, "a")
			ctx, n, b := t.Context(), c.nodes["a"], c.begin()
			next := broadcast{broadcasts.NextSession(b.session), b.video}
			c.record(n, b.session, 7, 0, 5)
			replay := must(c.catalog.RollOver(ctx, catalog.Rollover{
				Session: b.session, Next: next.session, Segment: 702, At: c.state.Now(), Recording: catalog.Recording{Duration: 4 * time.Second},
			}))(t)
			c.end(next, 6*time.Second)
			n.openErr = syscall.EIO
			c.delete(n, broadcast{b.session, replay.UUID})
			if deleteNext {
				must(c.catalog.DeleteVideo(ctx, must(c.catalog.VideoOfRecording(ctx, next.session))(t).UUID))(t)
			}
			if err := n.Lifecycle.Sweep(ctx); err != nil || (n.store.Size(b.session) == 0) != deleteNext {
				t.Fatalf("the unreadable recording has %d bytes (%v)", n.store.Size(b.session), err)
			}
			n.openErr = nil
			err := n.Lifecycle.Sweep(ctx)
			if got := c.segmentsOn(n, next.session); err != nil || n.store.Size(b.session) > 0 || !deleteNext && len(got) != 3 {
				t.Errorf("the next session has segments %v, and the deleted one %d bytes (%v)", got, n.store.Size(b.session), err)
			}
		})
	}
}

func TestCorruptTailIsSetAside(t *testing.T) {
	c := newCluster(t, "a")
	ctx, n, b := t.Context(), c.nodes["a"], c.begin()
	next := broadcast{broadcasts.NextSession(b.session), b.video}
	c.record(n, b.session, 7, 0, 5)
	dir := must(n.store.Recording(b.session))(t)
	path := filepath.Join(dir, "main-7-init0.idx")
	index := must(os.ReadFile(path))(t)
	index[len(index)-400] ^= 1
	assert.NoError(t, os.WriteFile(path, index, 0o600))
	replay := must(c.catalog.RollOver(ctx, catalog.Rollover{
		Session: b.session, Next: next.session, Segment: 702, At: c.state.Now(), Recording: catalog.Recording{Duration: 4 * time.Second},
	}))(t)
	c.end(next, 6*time.Second)
	c.delete(n, broadcast{b.session, replay.UUID})
	err := n.Lifecycle.Sweep(ctx)
	kept := must(filepath.Glob(filepath.Join(filepath.Dir(dir), ".damaged", next.session, "*/*/main-7-*.mp4")))(t)
	if err != nil || len(kept) != 1 || n.store.Size(b.session) > 0 {
		t.Errorf("kept %v, and the deleted session has %d bytes (%v); want one file and none", kept, n.store.Size(b.session), err)
	}
}

func TestDamagedPartIsDeletedWithReplay(t *testing.T) {
	c := newCluster(t, "a")
	n, b := c.nodes["a"], c.begin()
	part := broadcasts.NextSession(b.session)
	c.record(n, b.session, 7, 0, length)
	c.record(n, part, 8, 0, length)
	dir := must(n.store.Recording(part))(t)
	c.record(n, part, 9, 0, length)
	assert.NoError(t, os.Truncate(filepath.Join(dir, "main-9-init0.idx"), 10))
	assert.NoError(t, n.Join(t.Context(), part, b.session))
	expectCopies := func(want int) {
		t.Helper()
		err := n.Lifecycle.Sweep(t.Context())
		if got := must(filepath.Glob(filepath.Join(filepath.Dir(dir), ".damaged/*/*/*/main-9-*.mp4")))(t); err != nil || len(got) != want {
			t.Fatalf("damaged files = %v (%v), want %d", got, err, want)
		}
	}
	c.end(b, 4*length*time.Second)
	expectCopies(1)
	c.delete(n, b)
	expectCopies(0)
}

//shoal:test ci
func TestRecoverFromBucket(t *testing.T) {
	a := newArchiveCluster(t, "a")
	b := a.begin()
	a.record(a.nodes["a"], b.session, 7, 0, length)
	a.end(b, 2*length*time.Second)
	assert.NoError(t, a.rounds(3))
	// A new card, with a catalog from before the broadcast.
	a.state = fsmtest.New(t, register)
	a.catalog = catalog.New(a.state, a.state)
	must(a.catalog.CreateUser(t.Context(), catalog.NewUser{Name: "root"}))(t)
	n := a.restart("a", true)
	n.enableRecovery()
	assert.NoError(t, a.rounds(3))
	v := must(a.catalog.VideoOfRecording(t.Context(), b.session))(t)
	if got := a.segmentsOn(n, b.session); v.Privacy != catalog.Private || len(got) != length {
		t.Errorf("privacy %v, segments %v; want a private video with %d segments", v.Privacy, got, length)
	}
}

func TestFallbackIsReportedBeforeMerge(t *testing.T) {
	for name, tt := range map[string]struct {
		cataloged time.Duration
		held      bool
	}{
		"new to the replay":     {6 * time.Second, true},
		"already in the replay": {12 * time.Second, false},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, "a", "b")
			b := c.begin()
			c.record(c.nodes["a"], b.session, 7, 0, 3)
			c.record(c.nodes["b"], b.session, fallbackEpoch, 0, 3)
			c.end(b, tt.cataloged)
			for _, n := range c.nodes {
				n.fallbackErr = errors.New("no quorum")
			}
			c.rounds(4)
			if got := c.segmentsOn(c.nodes["a"], b.session); (len(got) == 3) != tt.held {
				t.Errorf("segments after the report failed: %v", got)
			}
		})
	}
}

func (c *cluster) wantPrivateVideo(n *node, session string) {
	c.t.Helper()
	v, err := c.catalog.VideoOfRecording(c.t.Context(), session)
	if got := c.segmentsOn(n, session); err != nil || v.Privacy != catalog.Private || len(got) != length {
		c.t.Errorf("the recording has the segments %v, and its video the privacy %v (%v)", got, v.Privacy, err)
	}
}

func TestDeletionSparesUncommittedRollover(t *testing.T) {
	c := newCluster(t, "a")
	n, b := c.nodes["a"], c.begin()
	n.enableRecovery()
	next := broadcasts.NextSession(b.session)
	c.record(n, b.session, 7, 0, length)
	c.record(n, next, 8, 0, length)
	c.end(b, 2*length*time.Second)
	c.delete(n, b)
	if err := n.Lifecycle.Sweep(t.Context()); err != nil || n.store.Size(b.session) > 0 {
		t.Errorf("the deleted recording has %d bytes (%v)", n.store.Size(b.session), err)
	}
	c.wantPrivateVideo(n, next)
}

// Shoal 0.5.0 records the deletion of a room as that of each broadcast that still lacks its replay.
func TestRoomDeletedDuringUpgrade(t *testing.T) {
	for name, finishesUpgrade := range map[string]bool{"still mixed": false, "upgraded since": true} {
		t.Run(name, func(t *testing.T) {
			old := state.NewRegistry()
			register(old)
			versions := old.Versions()
			delete(versions.Schemas, unexplainedTable)
			t.Parallel()
			c := newClusterOn(t, fsmtest.NewAt(t, register, versions), "board", "server")
			ctx, n := t.Context(), c.nodes["board"]
			n.enableRecovery()
			room, deleted := c.begin(), c.begin()
			for _, b := range []broadcast{room, deleted} {
				c.record(n, b.session, 7, 0, length)
			}
			c.end(room, 0)
			c.end(deleted, 2*length*time.Second)
			for _, b := range []broadcast{room, deleted} {
				must(c.catalog.DeleteVideo(ctx, b.video))(t)
			}
			if finishesUpgrade {
				must(c.state.Propose(ctx, c.state.Machine().SchemaBehind()[0]))(t)
			}
			sweep := func() {
				assert.NoError(t, errors.Join(n.purge(ctx, room.session), n.Lifecycle.Sweep(ctx)))
			}
			sweep()
			assert.NoError(t, c.nodes["server"].Remove(deleted.session)) // its tombstone comes late
			c.now = c.now.Add(time.Hour)
			sweep()
			sweep()
			recovered := must(n.store.Sessions())(t)
			if len(recovered) != 1 {
				t.Fatalf("the board has the recordings %v, want only the room's", recovered)
			}
			c.wantPrivateVideo(n, recovered[0])
		})
	}
}

func TestRecoveryWhenDiskReturns(t *testing.T) {
	c := newCluster(t, "a")
	ctx, n := t.Context(), c.nodes["a"]
	n.enableRecovery()
	const session = "3b0f4ab3-e25c-4014-af3a-9045214f8985"
	c.record(n, session, 7, 0, length)
	mountPoint := filepath.Dir(must(n.store.Recording(session))(t))
	away, marker := mountPoint+"-away", filepath.Join(filepath.Dir(mountPoint), "recordings-disk")
	assert.NoError(t, errors.Join(os.Rename(mountPoint, away), os.Mkdir(mountPoint, 0o750), os.WriteFile(marker, nil, 0o600)))
	assert.NoError(t, n.Lifecycle.Sweep(ctx))
	assert.NoError(t, errors.Join(os.Remove(marker), os.Remove(mountPoint), os.Rename(away, mountPoint), n.Lifecycle.Sweep(ctx)))
	c.wantPrivateVideo(n, session)
}
