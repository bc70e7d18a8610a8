package cluster

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"shoal/cluster/fsm"
	"shoal/internal/testkit/assert"
)

// backupFile writes a copy of a node's state to a new file.
func backupFile(t *testing.T, n *Node) (path string, index uint64) {
	t.Helper()
	f, err := os.CreateTemp(t.TempDir(), "copy")
	assert.NoError(t, err)
	index, err = n.WriteCopy(f)
	assert.NoError(t, errors.Join(err, f.Close()))
	return f.Name(), index
}

// TestRestore restores a node from a copy. It must continue from the copy's index and replicate
// everything to a new node.
func TestRestore(t *testing.T) {
	old := start(t, t.TempDir())
	for _, k := range []string{"a", "b", "c"} {
		set(t, old, k, "old")
	}
	path, index := backupFile(t, old)
	set(t, old, "a", "later")
	data := t.TempDir()
	id, at, err := Restore(data, path, 7, registry())
	assert.NoError(t, err)
	if at != index || id == old.id {
		t.Errorf("node %s at %d, the copy is at %d", id, at, index)
	}
	if got, generation, err := Identity(data); err != nil || got != id || generation != 7 {
		t.Errorf("node %s of generation %d (%v)", got, generation, err)
	}
	w := newNetwork()
	open := func(data, id string, joined bool) (*Node, *testLink) {
		t.Helper()
		link := newLink(t, w, id)
		// Snapshot early, so that the second node receives one.
		n, err := open(Config{Data: data, Link: link, Joined: joined}, registry(), slog.New(slog.DiscardHandler), nil, func(c *raft.Config) {
			c.TrailingLogs, c.SnapshotThreshold, c.SnapshotInterval = 8, 64, 50*time.Millisecond
		})
		assert.NoError(t, err)
		if !joined {
			awaitReady(t, n)
		}
		return n, link
	}
	n, link := open(data, id, false)
	if v := get(t, n, "a"); v != "old" {
		t.Errorf("value = %q", v)
	}
	if times := set(t, n, "a", "new"); times != 2 {
		t.Errorf("set %d times, want 2", times)
	}
	for range 100 {
		set(t, n, "c", "new")
	}
	eventually.True(t, "the log is compacted", func() bool {
		first, err := n.store.FirstIndex()
		return err == nil && first > index+1
	})
	second := t.TempDir()
	secondID, _, err := Identity(second)
	assert.NoError(t, err)
	m, secondLink := open(second, secondID, true)
	assert.NoError(t, n.AddNonvoter(t.Context(), secondID))
	awaitReady(t, m)
	if a, b := get(t, m, "a"), get(t, m, "c"); a != "new" || b != "new" {
		t.Errorf("the second reads %q and %q", a, b)
	}
	set(t, m, "b", "by the second")
	for _, l := range []*testLink{secondLink, link} {
		l.close()
	}
	closeNode(t, m)
	closeNode(t, n)
	// Restart the node.
	n, link = open(data, id, true)
	defer link.close()
	defer closeNode(t, n)
	eventually.True(t, "the write is applied", func() bool { return get(t, n, "b") == "by the second" })
}

// TestRestoreRefuses covers invalid copies and folders that already hold a node.
func TestRestoreRefuses(t *testing.T) {
	n := start(t, t.TempDir())
	set(t, n, "a", "a value that can be found")
	path, _ := backupFile(t, n)
	if _, _, err := Restore(filepath.Dir(n.dir), path, 1, registry()); !errors.Is(err, ErrNotEmpty) {
		t.Errorf("restore over an existing node: %v", err)
	}
	whole, err := os.ReadFile(path)
	assert.NoError(t, err)
	at := strings.LastIndex(string(whole), "a value that can be found")
	if at < 0 {
		t.Fatal("the copy lacks the written value")
	}
	damaged := append([]byte(nil), whole...)
	damaged[at] ^= 1
	for what, content := range map[string][]byte{"a bit": damaged, "half": whole[:len(whole)/2], "nothing": nil, "text": []byte("no state")} {
		path := filepath.Join(t.TempDir(), "copy")
		assert.NoError(t, os.WriteFile(path, content, 0o600))
		if _, _, err := Restore(t.TempDir(), path, 1, registry()); !errors.Is(err, fsm.ErrDamaged) {
			t.Errorf("%s: %v", what, err)
		}
	}
}
