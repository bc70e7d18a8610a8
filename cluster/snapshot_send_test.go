package cluster

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"shoal/internal/testkit/assert"
)

// TestWipedNodeReceivesSnapshot checks that a node gets a copy of the state when the log is too
// short.
func TestWipedNodeReceivesSnapshot(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := startCluster(t, 3, func(c *testCluster) {
			c.tune = func(c *raft.Config) {
				c.TrailingLogs, c.SnapshotThreshold, c.SnapshotInterval = 8, 64, 50*time.Millisecond
			}
		})
		i := c.other(c.leader())
		c.stop(i)
		n := c.nodes[c.leader()]
		_, err := n.Propose(t.Context(), fill{0, 1000})
		assert.NoError(t, err)
		for k := range 100 {
			set(t, n, fmt.Sprint("key", k%7), fmt.Sprint(k))
		}
		eventually.True(t, "the log is compacted", func() bool {
			first, err := n.store.FirstIndex()
			return err == nil && first > 20
		})
		assert.NoError(t, os.RemoveAll(filepath.Join(c.data[i], dirName)))
		// A node that has lost its log must not vote under its old ID.
		assert.NoError(t, n.Remove(t.Context(), c.ids[i]))
		began := time.Now()
		c.join(i)
		t.Logf("rejoined after %v", time.Since(began))
		c.awaitConverged()
		fresh := c.nodes[i]
		if k, err := (snapshotStore{fresh}).last(); err != nil || k == nil {
			t.Errorf("the node has no snapshot of its own (%v)", err)
		}
		c.promote(i)
		set(t, fresh, "after", "1")
		// The node restarts from its own data.
		c.stop(i)
		set(t, n, "after", "2")
		c.start(i)
		awaitReady(t, c.nodes[i])
		c.awaitConverged()
		left, err := filepath.Glob(filepath.Join(c.data[i], dirName, "*.copy"))
		if err != nil || len(left) > 0 {
			t.Errorf("copies are left: %v %v", left, err)
		}
	})
}

// TestSnapshotTransferDoesNotBlock checks that writes and snapshots continue while a copy is being
// read.
func TestSnapshotTransferDoesNotBlock(t *testing.T) {
	t.Parallel()
	n := start(t, t.TempDir())
	set(t, n, "a", "1")
	assert.NoError(t, n.raft.Snapshot().Error())
	all, err := snapshotStore{n}.List()
	if err != nil || len(all) != 1 {
		t.Fatalf("the snapshots are %v (%v)", all, err)
	}
	meta, copied, err := snapshotStore{n}.Open(all[0].ID)
	assert.NoError(t, err)
	head := make([]byte, 4)
	_, err = io.ReadFull(copied, head)
	assert.NoError(t, err)
	set(t, n, "a", "2")
	if err := n.raft.Snapshot().Error(); err != nil {
		t.Errorf("snapshot during the transfer: %v", err)
	}
	rest, err := io.Copy(io.Discard, copied)
	if err != nil || meta.Size != rest+4 || !bytes.Equal(head, zstdMagic) {
		t.Errorf("read %d of %d bytes, starting with %q (%v)", rest+4, meta.Size, head, err)
	}
	if err := copied.Close(); err != nil {
		t.Error(err)
	}
	// The copy is reused until there is a newer snapshot.
	copies := func(want string) string {
		t.Helper()
		all, err := snapshotStore{n}.List()
		if err != nil || len(all) != 1 {
			t.Fatalf("the snapshots are %v (%v)", all, err)
		}
		_, again, err := snapshotStore{n}.Open(all[0].ID)
		assert.NoError(t, err)
		defer again.Close()
		found, err := filepath.Glob(filepath.Join(n.dir, "*.copy"))
		if err != nil || len(found) != 1 || want != "" && found[0] != want {
			t.Errorf("the copies are %v (%v), want %q", found, err, want)
		}
		return found[0]
	}
	first := copies("") // for the snapshot taken during the previous transfer
	copies(first)
	set(t, n, "a", "3")
	copies(first)
	assert.NoError(t, n.raft.Snapshot().Error())
	if second := copies(""); second == first {
		t.Error("the copy is older than its snapshot")
	}
	if err := n.Close(); err != nil {
		t.Error(err)
	}
	if left, _ := filepath.Glob(filepath.Join(n.dir, "*.copy")); len(left) > 0 {
		t.Errorf("copies are left: %v", left)
	}
}

// TestSnapshotRateLimit checks the transfer rate in virtual time, including after a pause.
func TestSnapshotRateLimit(t *testing.T) {
	f, err := os.Create(filepath.Join(t.TempDir(), "copy"))
	assert.NoError(t, err)
	assert.NoError(t, f.Truncate(4<<20))
	synctest.Test(t, func(t *testing.T) {
		o := newOutgoingReader(f, 1<<20)
		began := time.Now()
		_, err := io.CopyN(io.Discard, o, 2<<20)
		assert.NoError(t, err)
		time.Sleep(10 * time.Second)
		held := time.Now()
		if n, err := io.Copy(io.Discard, o); err != nil || n != 2<<20 {
			t.Fatalf("%d bytes more (%v)", n, err)
		}
		for what, took := range map[string]time.Duration{"the first half": held.Sub(began) - 10*time.Second, "the second half": time.Since(held)} {
			if took < 1500*time.Millisecond || took > 2500*time.Millisecond {
				t.Errorf("%s took %v, at a MiB per second", what, took)
			}
		}
		if err := o.Close(); err != nil {
			t.Error(err)
		}
	})
}

// TestStandbyPromotion promotes a standby by force after losing the only voter, which starts a new
// generation.
func TestStandbyPromotion(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := startCluster(t, 1, nil)
		i := c.add()
		standby := c.nodes[i]
		set(t, standby, "a", "1")
		// The only voter elects itself at once, even with a non-voter present.
		c.stop(0)
		c.start(0)
		awaitReady(t, c.nodes[0])
		set(t, standby, "a", "2")
		c.stop(0)
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		defer cancel()
		if _, err := standby.Propose(ctx, put{"a", "x"}); err == nil {
			t.Error("a standby accepted a write on its own")
		}
		c.stop(i)
		c.config.Promote = true
		c.start(i)
		c.config.Promote = false
		standby = c.nodes[i]
		awaitReady(t, standby)
		if v := get(t, standby, "a"); v != "2" {
			t.Errorf("value = %q", v)
		}
		set(t, standby, "a", "3")
		if _, g, err := Identity(c.data[i]); err != nil || g != 1 || standby.Status().Generation != 1 || standby.Generation() != 1 {
			t.Errorf("the generation is %d (%v)", g, err)
		}
		// The promotion persists, and other nodes can join.
		c.stop(i)
		c.start(i)
		awaitReady(t, c.nodes[i])
		if v := get(t, c.nodes[i], "a"); v != "3" || c.nodes[i].Generation() != 1 {
			t.Errorf("value = %q", v)
		}
		j := c.add()
		c.promote(j)
		set(t, c.nodes[j], "a", "4")
		c.awaitConverged()
	})
}

// TestEmptyNodeIsNotPromoted checks that a node without state is refused and keeps its generation.
func TestEmptyNodeIsNotPromoted(t *testing.T) {
	data := t.TempDir()
	id, _, err := Identity(data)
	assert.NoError(t, err)
	link := newLink(t, newNetwork(), id)
	defer link.close()
	_, err = Open(Config{Data: data, Link: link, Joined: true, Promote: true}, registry(), slog.New(slog.DiscardHandler), nil)
	if err == nil || !strings.Contains(err.Error(), "Promote another node") {
		t.Errorf("got %v", err)
	}
	if _, g, err := Identity(data); err != nil || g != 0 {
		t.Errorf("the generation is %d (%v)", g, err)
	}
}
