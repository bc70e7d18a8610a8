package recovery

import (
	"context"
	"io"
	"log/slog"
	"os"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"shoal/cluster/backup"
	"shoal/internal/sys/health"
	"shoal/internal/testkit/assert"
)

// testNode is a source of backups with a state that the test controls.
type testNode struct {
	*Scheduler
	index, writes           atomic.Uint64
	isNew, corrupted, hangs atomic.Bool
}

func startNode(t *testing.T, dir, id string, now func() time.Time) *testNode {
	n := &testNode{}
	n.index.Store(1)
	n.Scheduler = NewScheduler(NewStore(backup.Target{Data: dir}, nil, slog.New(slog.DiscardHandler)), Source{
		Node: id, Index: n.index.Load, IsNew: func(context.Context) (bool, error) { return n.isNew.Load(), nil },
		DiskErr: func() error { return nil },
		Write: func(ctx context.Context, w io.Writer) error {
			n.writes.Add(1)
			for n.hangs.Load() {
				time.Sleep(time.Minute)
			}
			_, err := backup.Write(ctx, w, backup.Source{Now: now(), State: func(io.Writer) (uint64, error) { return n.index.Load(), nil }})
			if n.corrupted.Load() {
				_, err = w.Write([]byte{0})
			}
			return err
		},
	})
	go n.Run(t.Context())
	time.Sleep(time.Second) // keeps the test's steps apart from the scheduler's
	return n
}

// changeFor changes the state every hour.
func (n *testNode) changeFor(hours int) {
	for range hours {
		n.index.Add(1)
		time.Sleep(time.Hour)
	}
}

func (n *testNode) stored(t *testing.T) []entry {
	all, err := n.Store.list(t.Context())
	assert.NoError(t, err)
	return all
}

func TestSchedule(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		n := startNode(t, dir, "a", time.Now)
		if n.changeFor(3); n.stored(t)[0].index != n.index.Load() {
			t.Error("the changes of a three-hour event were not saved")
		}
		n.changeFor(3 * 24)
		n.writes.Store(0)
		if n.changeFor(5 * 24); n.writes.Load() != 5 || len(n.stored(t)) != keepTotal {
			t.Errorf("five busy days: wrote %d backups and kept %d", n.writes.Load(), len(n.stored(t)))
		}
		time.Sleep(maxInterval)
		n.writes.Store(0)
		restart := func() uint64 {
			restarted := startNode(t, dir, "a", time.Now)
			restarted.index.Store(n.index.Load())
			time.Sleep(3 * maxInterval)
			return restarted.writes.Load()
		}
		if got := restart() + n.writes.Load(); got != 0 {
			t.Errorf("an idle node wrote %d backups", got)
		}
		newest := n.stored(t)[0]
		assert.NoError(t, os.Truncate(newest.location.(diskLocation).path(newest), 20))
		if got := restart(); got != 1 {
			t.Errorf("wrote %d backups to replace a damaged one, want 1", got)
		}
	})
}

func TestNewCardWithoutClockKeepsOldBackups(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		old := startNode(t, dir, "old", time.Now)
		old.changeFor(2)
		want := old.stored(t)
		n := startNode(t, dir, "new", func() time.Time { return time.Unix(0, 0) })
		n.isNew.Store(true)
		if n.changeFor(24); n.writes.Load() != 0 {
			t.Error("a node that is not set up made a backup")
		}
		n.isNew.Store(false)
		n.changeFor(5 * 24)
		if got := n.stored(t); got[0].node != "new" || !slices.Equal(got[keepNewest:], want) {
			t.Errorf("got %v, want the new card's backups followed by %v", got, want)
		}
	})
}

func TestFailedVerificationIsReportedAndRetried(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := startNode(t, t.TempDir(), "a", time.Now)
		n.changeFor(2)
		want := n.stored(t)
		n.corrupted.Store(true)
		if n.changeFor(2); n.Err() == nil || !slices.Equal(n.stored(t), want) {
			t.Errorf("got %v and error %v, want %v and an error", n.stored(t), n.Err(), want)
		}
		n.corrupted.Store(false)
		if time.Sleep(retryInterval); n.Err() != nil || n.stored(t)[0].index != n.index.Load() {
			t.Errorf("after the retry: got %v and error %v", n.stored(t), n.Err())
		}
	})
}

func TestHungBackupIsOverdue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := startNode(t, t.TempDir(), "a", time.Now)
		if r := n.result(); r.State == health.Good || r.IsProblem() {
			t.Errorf("before the first backup: got %+v", r)
		}
		n.hangs.Store(true)
		n.changeFor(3)
		if r := n.result(); r.Reason != backupFailed.Code {
			t.Errorf("while the backup hangs: got %+v", r)
		}
		n.hangs.Store(false)
		time.Sleep(2 * time.Minute)
		if r := n.result(); r.State != health.Good {
			t.Errorf("after the backup: got %+v", r)
		}
	})
}

func FuzzParseName(f *testing.F) {
	f.Add("000001_20260102T030405Z_a_7.backup")
	f.Add("000001_20260102T030405Z_/../a_7.backup")
	f.Add(stagingFile)
	f.Fuzz(func(t *testing.T, name string) {
		if e, ok := parseName(name); ok && (diskLocation("dir").path(e) != "dir/"+name || e.sequence+1 == 0) {
			t.Errorf("accepted %q as %+v", name, e)
		}
	})
}
