package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"shoal/cluster/state"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/smalldisk"
)

// checkIsolated checks that a node reports no role and refuses writes and consistent reads.
func checkIsolated(t *testing.T, n *Node) {
	t.Helper()
	if s := n.Status(); n.Leads() || n.Quorum() || n.Leader() != "" || !s.Severed || s.Quorum || s.Leader != "" {
		t.Errorf("the node does not report isolation: %+v", s)
	}
	if _, err := n.Propose(t.Context(), put{"a", "never"}); !errors.Is(err, state.ErrUnavailable) {
		t.Errorf("Propose = %v, want ErrUnavailable", err)
	}
	if err := n.Consistent(t.Context()); !errors.Is(err, state.ErrUnavailable) {
		t.Errorf("consistent read = %v, want ErrUnavailable", err)
	}
}

// TestStalledDisk checks that a leader isolates itself and is replaced until its stalled write
// returns.
func TestStalledDisk(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := startCluster(t, 3, func(c *testCluster) { c.config.Stall = 2 * time.Second })
		i := c.leader()
		n := c.nodes[i]
		set(t, n, "a", "1")
		stalled := make(chan struct{})
		applying.Store(&gate{func() { <-stalled }}) // a slow commit on all nodes
		defer applying.Store(nil)
		unknown := make(chan error, 1)
		go func() {
			_, err := n.Propose(context.Background(), slow{})
			unknown <- err
		}()
		eventually.True(t, "all nodes are severed", func() bool {
			return c.nodes[0].Status().Severed && c.nodes[1].Status().Severed && c.nodes[2].Status().Severed
		})
		for _, n := range c.nodes {
			checkIsolated(t, n)
		}
		close(stalled)
		eventually.True(t, "the node has a leader again", func() bool {
			s := n.Status()
			return !s.Severed && s.Leader != ""
		})
		if err := <-unknown; err != nil {
			t.Errorf("the change that stalled: %v", err)
		}
		set(t, n, "a", "2")
		// Now stall only the leader.
		i = c.leader()
		n = c.nodes[i]
		done := n.watchdog.watch("log")
		eventually.True(t, "the node is severed", func() bool { return n.Status().Severed })
		checkIsolated(t, n)
		set(t, c.nodes[c.leader(i)], "a", "3")
		done()
		eventually.True(t, "the node is reconnected", func() bool { return !n.Status().Severed })
		set(t, n, "a", "4")
		c.awaitConverged()
	})
}

// TestFailedLeaderStepsDown checks that a leader with a fatal error gives up leadership
// permanently.
func TestFailedLeaderStepsDown(t *testing.T) {
	t.Parallel()
	for name, inject := range map[string]func(t *testing.T, n, other *Node){
		"its state": func(t *testing.T, n, other *Node) { // diverges from the others
			data, err := n.reg.Encode(put{"a", "of its own"}, time.Now())
			assert.NoError(t, err)
			n.machine.Apply(&raft.Log{Index: n.machine.Applied() + 1, Type: raft.LogCommand, Data: data})
			set(t, other, "b", "1")
			if err := other.Compare(t.Context()); err != nil {
				t.Error(err)
			}
		},
		"its log": func(t *testing.T, n, other *Node) {
			if err := os.Truncate(filepath.Join(n.dir, logFile), 8192); err != nil {
				t.Error(err)
			}
			set(t, other, "b", "1")
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				c := startCluster(t, 3, nil)
				i := c.leader()
				n := c.nodes[i]
				set(t, n, "a", "1")
				c.awaitConverged()
				inject(t, n, c.nodes[c.other(i)])
				eventually.True(t, "the node is severed with an error", func() bool { return n.Status().Severed && n.Err() != nil })
				checkIsolated(t, n)
				n.updateIsolation() // a second update changes nothing
				checkIsolated(t, n)
				j := c.leader(i)
				set(t, c.nodes[j], "a", "2")
				c.stop(i)
				set(t, c.nodes[j], "a", "3")
			})
		})
	}
}

// TestLeaderWithFullDisk checks that leadership moves to a voter with free space, both before and
// after the disk fills.
func TestLeaderWithFullDisk(t *testing.T) {
	onSmallDisk(t, 48<<20, func(t *testing.T, folder string) {
		small := true
		c := startCluster(t, 3, func(c *testCluster) {
			ordinaryFolder := c.folder
			c.folder = func() string {
				if small {
					small = false
					return folder
				}
				return ordinaryFolder()
			}
		})
		lead := func() {
			t.Helper()
			if c.leader() != 0 {
				assert.NoError(t, c.nodes[1].TransferLeadership(t.Context(), c.ids[0]))
			}
			eventually.True(t, "the first node leads", c.nodes[0].Leads)
		}
		lead()
		n := c.nodes[1]
		set(t, n, "a", "0")
		freeSpace := smalldisk.Fill(t, folder)
		began := time.Now()
		set(t, n, "a", "1")
		t.Logf("next write after %v", time.Since(began))
		eventually.True(t, "the first node steps down", func() bool { return !c.nodes[0].Leads() })
		if c.leader() == 0 {
			t.Error("the node with the full disk is still the leader")
		}
		if _, err := c.nodes[0].Propose(t.Context(), put{"a", "x"}); !errors.Is(err, ErrDiskFull) {
			t.Errorf("write on the node with the full disk: %v", err)
		}
		freeSpace()
		eventually.True(t, "the disk has space", func() bool { return !c.nodes[0].Status().DiskFull })
		set(t, c.nodes[0], "a", "2")

		// Without the free space check, the node fills the disk.
		lead()
		c.nodes[0].reserve = 0
		freeSpace = smalldisk.Fill(t, folder)
		big := strings.Repeat("x", 100_000)
		for k := 0; c.nodes[0].Leads(); k++ {
			if k == 1000 {
				t.Fatal("the disk does not fill up")
			}
			_, err := n.Propose(t.Context(), put{"b", fmt.Sprint(k, big)})
			assert.NoError(t, err)
		}
		set(t, n, "a", "3")
		freeSpace()
		eventually.True(t, "the disk has space", func() bool { return !c.nodes[0].Status().DiskFull })
		set(t, c.nodes[0], "a", "4")
		c.awaitConverged()
	})
}

// TestIdentityRecordsThatLogExists checks that the flag survives a promotion.
func TestIdentityRecordsThatLogExists(t *testing.T) {
	c := startCluster(t, 1, nil)
	hasLog := func() bool {
		t.Helper()
		raw, err := os.ReadFile(filepath.Join(c.data[0], dirName, identityFile))
		var f identityRecord
		assert.NoError(t, errors.Join(err, json.Unmarshal(raw, &f)))
		return f.Begun
	}
	if !hasLog() {
		t.Error("a node that has started has no log")
	}
	c.stop(0)
	c.config.Promote = true
	c.start(0)
	awaitReady(t, c.nodes[0])
	if !hasLog() || c.nodes[0].Generation() != 1 {
		t.Error("a node that was promoted has no log")
	}
}
