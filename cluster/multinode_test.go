package cluster

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"shoal/cluster/state"
	"shoal/internal/testkit/assert"
)

func TestEveryNodeAcceptsWrites(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := startCluster(t, 3, nil)
		for i, n := range c.nodes {
			for j := range 3 {
				if times := set(t, n, "a", fmt.Sprint(i, j)); times != int64(3*i+j+1) {
					t.Errorf("node %d: the key was set %d times", i, times)
				}
				if v := get(t, n, "a"); v != fmt.Sprint(i, j) { // a node reads its own writes
					t.Errorf("node %d reads %q", i, v)
				}
			}
			var refusal *state.Refusal
			if _, err := n.Propose(t.Context(), put{"a", ""}); !errors.As(err, &refusal) || refusal.Code != "empty" {
				t.Errorf("node %d: %v", i, err)
			}
		}
		for i, n := range c.nodes {
			if err := n.Consistent(t.Context()); err != nil {
				t.Error(err)
			}
			if v := get(t, n, "a"); v != "2 2" {
				t.Errorf("node %d reads %q", i, v)
			}
			if s := n.Status(); !s.Quorum || len(s.Servers) != 3 || s.Leader == "" {
				t.Errorf("node %d: %+v", i, s)
			}
		}
		c.awaitConverged()
	})
}

// TestForwardedWriteIsVisibleAtOnce checks that a write through a follower does not wait for the
// leader's periodic commit notification.
func TestForwardedWriteIsVisibleAtOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := startCluster(t, 3, func(c *testCluster) {
			c.tune = func(r *raft.Config) { r.CommitTimeout = 3 * time.Second }
		})
		leader := c.leader()
		for i, n := range c.nodes {
			if i == leader {
				continue
			}
			for j := range 3 {
				began := time.Now()
				set(t, n, "a", fmt.Sprint(i, j))
				if took := time.Since(began); took > 2*time.Second {
					t.Errorf("node %d: a write took %v", i, took)
				}
			}
		}
		c.awaitConverged()
	})
}

// TestWithoutQuorum checks that one node of three serves local reads and refuses writes.
func TestWithoutQuorum(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := startCluster(t, 3, nil)
		set(t, c.nodes[0], "a", "1")
		c.awaitConverged()
		i := c.leader()
		c.stop(c.other(i))
		c.stop(c.other(i))
		n := c.nodes[i]
		eventually.True(t, "the quorum is lost", func() bool { return !n.Quorum() })
		ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
		defer cancel()
		if _, err := n.Propose(ctx, put{"a", "2"}); !errors.Is(err, state.ErrUnavailable) {
			t.Errorf("Propose = %v, want ErrUnavailable", err)
		}
		ctx, cancel = context.WithTimeout(t.Context(), 300*time.Millisecond)
		defer cancel()
		if err := n.Consistent(ctx); !errors.Is(err, state.ErrUnavailable) {
			t.Errorf("consistent read = %v, want ErrUnavailable", err)
		}
		if v := get(t, n, "a"); v != "1" {
			t.Errorf("value = %q", v)
		}
	})
}

// TestLeadershipMoves checks that leadership moves on request and when the leader is removed.
func TestLeadershipMoves(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := startCluster(t, 3, nil)
		i := c.leader()
		follower := c.nodes[c.other(i)]
		assert.NoError(t, follower.TransferLeadership(t.Context(), ""))
		j := c.leader(i)
		assert.NoError(t, c.nodes[i].Demote(t.Context(), c.ids[i]))
		if err := c.nodes[i].Remove(t.Context(), c.ids[i]); err != nil && !errors.Is(err, state.ErrUnknownOutcome) {
			t.Fatal(err)
		}
		eventually.True(t, "two servers remain", func() bool { return len(c.nodes[j].Servers()) == 2 })
		set(t, c.nodes[j], "a", "1")
	})
}

// TestFollowerRestartKeepsLeader checks that the leader and the term do not change.
func TestFollowerRestartKeepsLeader(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := startCluster(t, 3, nil)
		i := c.leader()
		term := c.nodes[i].Status().Term
		for range 2 {
			j := c.other(i)
			c.stop(j)
			set(t, c.nodes[i], "a", "1")
			c.start(j)
			awaitReady(t, c.nodes[j])
			if v := get(t, c.nodes[j], "a"); v != "1" { // ready means caught up
				t.Errorf("value = %q", v)
			}
		}
		if s := c.nodes[i].Status(); s.Leader != s.ID || s.Term != term {
			t.Errorf("the leader was %s in term %d and the status is %+v", c.ids[i], term, s)
		}
	})
}

// TestCloseTransfersLeadership checks that the others need not wait for a timeout when the leader
// closes.
func TestCloseTransfersLeadership(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := startCluster(t, 3, func(c *testCluster) { c.config.Timing = WAN }) // an election would take about six seconds
		i := c.leader()
		began := time.Now()
		closeNode(t, c.nodes[i])
		c.links[i].close()
		c.nodes[i] = nil
		set(t, c.nodes[c.other(i)], "a", "1")
		if took := time.Since(began); took > 3*time.Second {
			t.Errorf("the next write took %v", took)
		}
	})
}

// TestConsistentEndsOnClose closes a node while its read barrier waits for a leader.
func TestConsistentEndsOnClose(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := startCluster(t, 3, nil)
		i := c.other(c.leader())
		n := c.nodes[i]
		c.cut(true, i, true, true)
		eventually.True(t, "the node has no leader", func() bool { return n.Leader() == "" })
		result := make(chan error, 1)
		go func() { result <- n.consistent(t.Context()) }() // Consistent would give up on an isolated node
		synctest.Wait()
		c.stop(i)
		if err := <-result; !errors.Is(err, errClosing) || !errors.Is(err, state.ErrUnavailable) {
			t.Errorf("got %v, want %v and %v", err, state.ErrUnavailable, errClosing)
		}
	})
}

// While leadership moves, Raft can report the old leader together with the new term. The proposal
// is then abandoned on its way, and must be retried without waiting for yet another term.
func TestProposalToFormerLeaderIsRetried(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := startCluster(t, 3, nil)
		leader := c.leader()
		former := c.other(leader)
		for _, i := range []int{leader, c.other(leader, former)} {
			n := c.nodes[i]
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			_, err := n.sendToLeader(ctx, c.ids[former], entry(t, n, 0, 0, 0, put{"a", "1"}).Data)
			cancel()
			if !errors.Is(err, errNotAccepted) {
				t.Errorf("node %d: got %v, want %v", i, err, errNotAccepted)
			}
		}
	})
}

// TestRemovedNode checks that a removed node reports its removal and refuses requests.
func TestRemovedNode(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := startCluster(t, 3, nil)
		i := c.other(c.leader())
		assert.NoError(t, c.nodes[i].Remove(t.Context(), c.ids[i]))
		check := func() {
			t.Helper()
			eventually.True(t, "the node is removed", func() bool { return c.nodes[i].Status().Removed })
			if _, err := c.nodes[i].Propose(t.Context(), put{"a", "1"}); !errors.Is(err, state.ErrUnavailable) || !errors.Is(err, ErrRemoved) {
				t.Errorf("Propose on a removed node: %v", err)
			}
			if err := c.nodes[i].Consistent(t.Context()); !errors.Is(err, ErrRemoved) {
				t.Errorf("consistent read = %v, want ErrRemoved", err)
			}
		}
		check()
		c.stop(i)
		set(t, c.nodes[c.leader()], "a", "2")
		c.start(i)
		check()
		// The node rejoins with its existing data.
		assert.NoError(t, c.nodes[c.leader()].AddNonvoter(t.Context(), c.ids[i]))
		eventually.True(t, "the node is a member again", func() bool { return !c.nodes[i].Status().Removed })
		c.awaitConverged()
	})
}
