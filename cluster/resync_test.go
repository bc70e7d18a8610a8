package cluster

import (
	"fmt"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"shoal/internal/sys/damage"
	"shoal/internal/testkit/assert"
)

func (c *testCluster) damage(t *testing.T, i int, h inject) {
	c.stop(i)
	h(t, filepath.Join(c.data[i], dirName))
}

func (c *testCluster) awaitRepair(i int) {
	c.t.Helper()
	repair := assert.Poller{Timeout: time.Minute, Interval: 100 * time.Millisecond}
	if !repair.Wait(func() bool { return len(damage.Repairs(c.data[i])) > 0 }) {
		c.t.Fatalf("node %d was not repaired: %+v", i, c.nodes[i].Status())
	}
	c.awaitConverged()
}

func TestMemberRepair(t *testing.T) {
	t.Parallel()
	for name, h := range map[string]inject{
		"entry":       flipText(logFile, lastValue),
		"row":         flipText(stateName, lastValue),
		"meta page 0": zeroSector(logFile, 0),
		"meta page 1": zeroSector(logFile, 4096),
		"both files":  removeFiles(logFile, stateName),
	} {
		for _, compact := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, compacted %v", name, compact), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					c := startCluster(t, 3, func(c *testCluster) { c.tune = func(c *raft.Config) { c.TrailingLogs = 3 } })
					set(t, c.nodes[0], "a", lastValue)
					c.awaitConverged()
					for _, n := range c.nodes {
						if compact {
							assert.NoError(t, n.raft.Snapshot().Error())
						}
					}
					// Each repair needs the vote of the node that was repaired before.
					for i := range 2 {
						c.damage(t, i, h)
						c.start(i)
						c.awaitRepair(i)
						if got := get(t, c.nodes[i], "a"); got != lastValue || c.nodes[i].Status().Stale {
							t.Errorf("node %d has %q and status %+v", i, got, c.nodes[i].Status())
						}
					}
					c.stop(2)
					set(t, c.nodes[c.leader()], "b", "1")
				})
			})
		}
	}
}

// A change is on two of three nodes. One loses it and the other is down, so a vote for the third
// would erase the change.
func TestMemberWithoutItsLogDoesNotVote(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := startCluster(t, 3, nil)
		c.stop(2)
		set(t, c.nodes[0], "a", lastValue)
		c.stop(1)
		c.damage(t, 0, removeFiles(logFile, stateName))
		c.start(2)
		for range 2 { // a restart does not end the abstention
			c.stop(0)
			c.start(0)
			time.Sleep(20 * time.Second)
			if c.nodes[0].Leads() || c.nodes[2].Leads() || !c.nodes[0].Status().Incomplete {
				t.Fatalf("statuses are %+v and %+v", c.nodes[0].Status(), c.nodes[2].Status())
			}
		}
		c.start(1)
		c.awaitRepair(0)
		if got := get(t, c.nodes[0], "a"); got != lastValue {
			t.Errorf("got %q", got)
		}
	})
}

func TestFilterRejectsReplacedLeader(t *testing.T) {
	var f rpcFilter
	f.active.Store(true)
	for _, tt := range []struct {
		minTerm uint64
		command any
		want    bool
	}{
		{0, &raft.AppendEntriesRequest{Term: 5}, true},
		{6, &raft.AppendEntriesRequest{Term: 5}, true},
		{6, &raft.InstallSnapshotRequest{Term: 5}, true},
		{6, &raft.RequestVoteRequest{Term: 7}, true},
		{6, &raft.TimeoutNowRequest{}, true},
		{6, &raft.AppendEntriesRequest{Term: 6}, false},
	} {
		f.minTerm.Store(tt.minTerm)
		if got := f.reject(raft.RPC{Command: tt.command, RespChan: make(chan raft.RPCResponse, 1)}); got != tt.want {
			t.Errorf("minimum term %d, %T: rejected = %v", tt.minTerm, tt.command, got)
		}
	}
}

func TestRepairWithStandby(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := startCluster(t, 1, nil)
		c.add()
		for i := range 2 {
			set(t, c.nodes[0], "a", lastValue)
			c.awaitConverged()
			c.damage(t, i, removeFiles(logFile))
			c.start(i)
			set(t, c.nodes[c.leader()], "b", "1")
			c.awaitRepair(i)
		}
		// Without its voter, a standby that has lost its log can still be promoted.
		c.stop(0)
		c.damage(t, 1, removeFiles(logFile))
		c.start(1)
		c.stop(1)
		c.config.Promote = true
		c.start(1)
		awaitReady(t, c.nodes[1])
		if times := set(t, c.nodes[1], "b", "1"); times != 3 {
			t.Errorf("the key was set %d times, want 3", times)
		}
	})
}
