package cluster

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"shoal/cluster/state"
	"shoal/internal/sys/effect"
	"shoal/internal/testkit/assert"
)

// slowMigration is a log handler that delays the state machine when it begins a migration.
type slowMigration struct{ slog.Handler }

func (slowMigration) Enabled(context.Context, slog.Level) bool { return true }

func (slowMigration) Handle(_ context.Context, r slog.Record) error {
	if strings.HasPrefix(r.Message, "migrating schema") {
		time.Sleep(2 * proposeTimeout)
	}
	return nil
}

func TestSlowMigrationKeepsLeader(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newRolling(t, 3)
		r.log = slog.New(slowMigration{slog.DiscardHandler})
		for i := range r.nodes {
			r.upgrade(i)
		}
		leader := r.nodes[r.leader()]
		term := leader.Status().Term
		assert.NoError(t, leader.Migrate(t.Context()))
		r.awaitConverged()
		r.checkHealthy(2)
		if now := leader.Status().Term; now != term {
			t.Errorf("the migration caused an election: term %d, was %d", now, term)
		}
	})
}

// lengthy stands for the offline queue of a long event.
type lengthy struct{}

func (lengthy) Kind() string { return "kv.pair.lengthy/1" }

func (lengthy) Declare() effect.Declaration { return effect.Declaration{Lengthy: true} }

func (lengthy) Apply(*state.Tx) (any, error) {
	time.Sleep(2 * proposeTimeout)
	return nil, nil
}

func TestLengthyCommandKeepsLeader(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := startCluster(t, 3, nil)
		leader := c.nodes[c.leader()]
		term := leader.Status().Term
		_, err := leader.Propose(t.Context(), lengthy{})
		assert.NoError(t, err)
		c.awaitConverged()
		if now := leader.Status().Term; now != term {
			t.Errorf("the command caused an election: term %d, was %d", now, term)
		}
	})
}

// TestOnlyVoterWaitsForDisk is not parallel, because it sets the global gate.
func TestOnlyVoterWaitsForDisk(t *testing.T) {
	for name, standbys := range map[string]int{"alone": 0, "with a standby": 1} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := startCluster(t, 1, nil)
				for range standbys {
					c.stop(c.add()) // so that only the voter passes the gate
				}
				n := c.nodes[0]
				defer applying.Store(nil)

				// The last of these proposals waits longer than patience, while writes keep finishing.
				applying.Store(&gate{func() { time.Sleep(DefaultStall + time.Second) }})
				var writers sync.WaitGroup
				for range 2 {
					writers.Go(func() {
						if _, err := n.Propose(t.Context(), slow{}); err != nil {
							t.Errorf("slow disk: %v", err)
						}
					})
					time.Sleep(time.Millisecond)
				}
				time.Sleep(DefaultStall + 100*time.Millisecond)
				if s := n.Status(); s.Severed || !s.Stalled || s.Leader != s.ID {
					t.Errorf("status during a slow write: %+v", s)
				}
				writers.Wait()

				applying.Store(&gate{func() { time.Sleep(proposeTimeout + time.Second) }})
				if _, err := n.Propose(WithoutDiskTimeout(t.Context()), slow{}); err != nil {
					t.Errorf("hung disk with WaitForDisk: %v", err)
				}
				if _, err := n.Propose(t.Context(), slow{}); !errors.Is(err, state.ErrUnknownOutcome) || !errors.Is(err, errDiskStalled) {
					t.Errorf("hung disk: %v", err)
				}
				time.Sleep(proposeTimeout)
			})
		})
	}
}

func TestIsolatedNodeFailsFast(t *testing.T) {
	t.Parallel()
	for name, pick := range map[string]func(*testCluster) int{
		"leader":   func(c *testCluster) int { return c.leader() },
		"follower": func(c *testCluster) int { return c.other(c.leader()) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := startCluster(t, 3, nil)
				i := pick(c)
				n := c.nodes[i]
				c.cut(true, i, true, true)
				// The first request begins before the node has noticed the partition.
				for k, request := range []func() error{
					func() error { _, err := n.Propose(t.Context(), put{"a", "1"}); return err },
					func() error { return n.Consistent(t.Context()) },
					func() error {
						ctx, cancel := context.WithTimeout(t.Context(), quorumGrace/2)
						defer cancel()
						return n.Consistent(ctx)
					},
					func() error { return n.Demote(t.Context(), c.ids[c.other(i)]) },
				} {
					start := time.Now()
					if err := request(); !errors.Is(err, state.ErrNoQuorum) || time.Since(start) > 2*time.Second {
						t.Errorf("request %d: %v after %v", k, err, time.Since(start))
					}
				}
				c.cut(false, i, true, true)
				set(t, n, "a", "2")
			})
		})
	}
}

func TestSlowElectionIsNoError(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := startCluster(t, 3, func(c *testCluster) { c.config.Timing = WAN })
		lost := c.leader()
		n := c.nodes[c.other(lost)]
		c.cut(true, lost, true, true)
		time.Sleep(time.Second)
		start := time.Now()
		set(t, n, "a", "1")
		if took := time.Since(start); took < 2*time.Second {
			t.Errorf("the election took only %v", took)
		}
	})
}
