package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"shoal/cluster/state"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
)

// TestLeaderFailoverTime measures the time from losing the leader until a former follower accepts a
// write.
func TestLeaderFailoverTime(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := startCluster(t, 3, nil)
		rounds := testenv.Scale(8, 20)
		var times []time.Duration
		for round := range rounds {
			lost := c.leader()
			n := c.nodes[c.other(lost)]
			began := time.Now()
			var stopped sync.WaitGroup
			stopped.Go(func() { c.stop(lost) })
			_, err := n.Propose(t.Context(), put{"a", fmt.Sprint(round)})
			assert.NoError(t, err)
			times = append(times, time.Since(began))
			stopped.Wait()
			c.start(lost)
			awaitReady(t, c.nodes[lost])
			if v := get(t, c.nodes[lost], "a"); v != fmt.Sprint(round) {
				t.Errorf("the node that was lost reads %q", v)
			}
		}
		c.awaitConverged()
		slices.Sort(times)
		p50, worst := times[(len(times)-1)/2], times[len(times)-1]
		t.Logf("time to the next write: p50 %v, max %v in %d rounds", p50, worst, len(times))
		if p50 > 1500*time.Millisecond || worst > 3*time.Second {
			t.Errorf("failover is too slow: %v", times)
		}
	})
}

// TestWritersThroughFaults writes on all nodes while leaders are partitioned in one or both
// directions. Every acknowledged write must be applied exactly once.
func TestWritersThroughFaults(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := startCluster(t, 3, nil)
		ctx, cancel := context.WithCancel(t.Context())
		var wg sync.WaitGroup
		var done, unknown [3]atomic.Int64
		for i, n := range c.nodes {
			wg.Go(func() {
				for ctx.Err() == nil {
					time.Sleep(time.Millisecond) // lets the fake clock advance
					// Each put increments the key's counter.
					_, err := n.Propose(context.Background(), put{fmt.Sprint(i), "v"})
					switch {
					case err == nil:
						done[i].Add(1)
					case errors.Is(err, state.ErrUnknownOutcome):
						unknown[i].Add(1)
					}
				}
			})
		}
		for round := range testenv.Scale(3, 15) {
			time.Sleep(30 * time.Millisecond) // until changes are in flight
			i := c.leader()
			// A leader that receives nothing steps down. One that cannot send is replaced.
			from, to := round%3 != 1, round%3 != 2
			c.cut(true, i, from, to)
			before := done[(i+1)%3].Load() + done[(i+2)%3].Load()
			eventually.True(t, "the other nodes write", func() bool { return done[(i+1)%3].Load()+done[(i+2)%3].Load() > before+5 })
			c.cut(false, i, true, true)
			c.leader()
		}
		cancel()
		wg.Wait()
		c.awaitConverged()
		for i := range c.nodes {
			var times int64
			err := c.nodes[0].Read(t.Context(), func(q state.Querier) error {
				return q.QueryRowContext(t.Context(), `SELECT coalesce(max(times), 0) FROM pair WHERE key = ?`, fmt.Sprint(i)).Scan(&times)
			})
			assert.NoError(t, err)
			if lo, hi := done[i].Load(), done[i].Load()+unknown[i].Load(); times < lo || times > hi {
				t.Errorf("node %d: applied %d times, acknowledged %d, unknown %d", i, times, lo, unknown[i].Load())
			}
			t.Logf("node %d: acknowledged %d, unknown %d", i, done[i].Load(), unknown[i].Load())
		}
	})
}
