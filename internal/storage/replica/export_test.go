package replica

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
)

// interrupted returns a broadcast that b recorded whole, and a only until it crashed.
func interrupted(c *cluster) broadcast {
	b := c.begin()
	c.record(c.nodes["a"], b.session, 1, 0, 2)
	c.record(c.nodes["b"], b.session, 1, 0, length)
	c.end(b, length*2*time.Second)
	return b
}

func TestTruncated(t *testing.T) {
	c := newCluster(t, "a", "b")
	session := interrupted(c).session
	a := c.nodes["a"]
	if !a.Truncated(session) || c.nodes["b"].Truncated(session) {
		t.Error("before replicas are registered, only a's should be truncated")
	}
	c.setUnreachable("a", true)
	c.rounds(2)
	c.setUnreachable("a", false)
	c.setUnreachable("b", true)
	c.rounds(2)
	if a.Better(session) || !a.Truncated(session) {
		t.Error("a's replica should be truncated while the complete one is offline")
	}
	c.setUnreachable("b", false)
	c.rounds(4)
	if a.Truncated(session) {
		t.Error("a's replica is still truncated after replication")
	}
}

// After a failover, the catalog first has the duration of the part on the node that ended the broadcast.
func TestTruncatedAfterFailover(t *testing.T) {
	const failover = 3
	for name, prepare := range map[string]func(c *cluster, session string){
		"nothing is registered": func(*cluster, string) {},
		"the other node was offline": func(c *cluster, _ string) {
			c.setUnreachable("a", true)
			c.rounds(1)
			c.setUnreachable("a", false)
		},
		"the other node is still writing": func(c *cluster, session string) {
			_, err := c.nodes["a"].store.Begin(session)
			assert.NoError(c.t, err)
			c.rounds(1)
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, "a", "b", "c")
			b := c.begin()
			c.record(c.nodes["a"], b.session, 1, 0, failover)
			c.record(c.nodes["b"], b.session, 1, failover, length)
			c.end(b, (length-failover)*2*time.Second)
			prepare(c, b.session)
			for round := range 4 {
				for id, n := range c.nodes {
					if have := len(c.segmentsOn(n, b.session)); n.Truncated(b.session) != (have < length) {
						t.Errorf("round %d: %s has %d of %d segments, and Truncated is %v", round, id, have, length, have == length)
					}
				}
				c.rounds(1)
				assert.NoError(t, c.nodes["a"].store.MarkFinished(b.session))
			}
			if c.nodes["a"].Truncated(b.session) && c.nodes["b"].Truncated(b.session) {
				t.Error("no node can serve the download")
			}
		})
	}
}

func TestTruncatedIgnoresUnrelatedChanges(t *testing.T) {
	c := newCluster(t, "a", "b")
	session := interrupted(c).session
	c.rounds(4)
	a := c.nodes["a"]
	counted := &countingNetwork{network: network{c, "a"}}
	a.network = counted
	for i := range 3 {
		if a.Truncated(session) {
			t.Fatal("a complete replica is truncated")
		}
		if asked := counted.opened.Swap(0) > 0; asked != (i == 0) {
			t.Errorf("after %d unrelated changes, the other node was asked: %v", i, asked)
		}
		c.begin()
	}
}

type countingNetwork struct {
	network
	opened atomic.Int32
}

func (n *countingNetwork) Open(ctx context.Context, id, service string) (net.Conn, error) {
	n.opened.Add(1)
	return n.network.Open(ctx, id, service)
}

func TestNotTruncatedIfTheRestIsLost(t *testing.T) {
	c := newCluster(t, "a", "b")
	b := c.begin()
	c.record(c.nodes["a"], b.session, 1, 0, 2)
	c.end(b, time.Minute)
	c.rounds(4)
	for id, n := range c.nodes {
		if n.Truncated(b.session) {
			t.Errorf("%s waits for segments that no node has", id)
		}
	}
}

func TestExports(t *testing.T) {
	c := newCluster(t, "a", "b", "c")
	session := interrupted(c).session
	c.end(c.begin(), time.Minute) // stored nowhere, which must not block backups
	if all, err := c.nodes["b"].Exports(t.Context(), nil); err != nil || len(all) != 0 {
		t.Errorf("b, which has everything: %v, %v", all, err)
	}
	for _, id := range []string{"a", "c"} {
		all, err := c.nodes[id].Exports(t.Context(), nil)
		if err != nil || len(all) != 1 {
			t.Fatalf("%s: %v, %v", id, all, err)
		}
		data := c.folder()
		var files []File
		err = all[0].Fetch(t.Context(), func(name string, write func(io.Writer) error) error {
			path := filepath.Join(data, "recordings", name)
			if err := os.MkdirAll(filepath.Dir(path), 0o750); err != nil {
				return err
			}
			f, err := os.Create(path)
			if err != nil {
				return err
			}
			err = write(f)
			size, _ := f.Seek(0, io.SeekCurrent)
			files = append(files, File{name, size})
			return errors.Join(err, f.Close())
		})
		if err != nil || !slices.Equal(files, all[0].Files) {
			t.Fatalf("%s fetched %v, listed %v: %v", id, files, all[0].Files, err)
		}
		if got := c.segmentsOn(c.open("restored", data), session); len(got) != length {
			t.Errorf("%s exported segments %v, want %d", id, got, length)
		}
	}

	c.setUnreachable("b", true)
	var offline *OfflineError
	if _, err := c.nodes["c"].Exports(t.Context(), nil); !errors.As(err, &offline) || !slices.Equal(offline.Nodes, []string{"b"}) {
		t.Errorf("with b offline: %v", err)
	}
}
