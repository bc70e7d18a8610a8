package cluster

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"shoal/cluster/state"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
)

// TestPartitionsInVirtualTime partitions one leader after another, in one or both directions. Every
// acknowledged write must be applied once on all nodes, and elections must finish within a bound.
func TestPartitionsInVirtualTime(t *testing.T) {
	t.Parallel()
	rounds := testenv.Scale(24, 200)
	base := t.TempDir()
	if shm, err := os.MkdirTemp("/dev/shm", "shoal-test-*"); err == nil { // syncs cost wall time
		t.Cleanup(func() { _ = os.RemoveAll(shm) })
		base = shm
	}
	wall := time.Now()
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		r := rand.New(rand.NewPCG(testenv.Seed(t, 8), 15))
		folders := 0
		c := startCluster(t, 3, func(c *testCluster) {
			c.folder = func() string {
				folders++
				f := fmt.Sprintf("%s/%d", base, folders)
				assert.NoError(t, os.Mkdir(f, 0o700))
				return f
			}
		})
		var worst time.Duration
		var done, unknown atomic.Int64
		propose := func(n *Node) bool {
			_, err := n.Propose(context.Background(), put{"a", "v"})
			switch {
			case err == nil:
				done.Add(1)
			case errors.Is(err, state.ErrUnknownOutcome):
				unknown.Add(1)
			}
			return err == nil
		}
		for round := range rounds {
			i := c.leader()
			if !propose(c.nodes[r.IntN(3)]) {
				t.Fatalf("round %d: the cluster accepts no writes", round)
			}
			var others sync.WaitGroup // writes in flight during the partition
			for _, n := range c.nodes {
				others.Go(func() { propose(n) })
			}
			for range r.IntN(50) {
				runtime.Gosched()
			}
			c.cut(true, i, round%3 != 1, round%3 != 2)
			began := time.Now()
			if !propose(c.nodes[c.other(i)]) {
				t.Fatalf("round %d: no other leader", round)
			}
			worst = max(worst, time.Since(began))
			c.cut(false, i, true, true)
			others.Wait()
			time.Sleep(time.Duration(r.IntN(1500)) * time.Millisecond)
		}
		c.awaitConverged()
		var times int64
		err := c.nodes[0].Read(context.Background(), func(q state.Querier) error {
			return q.QueryRowContext(context.Background(), `SELECT times FROM pair WHERE key = 'a'`).Scan(&times)
		})
		assert.NoError(t, err)
		if times < done.Load() || times > done.Load()+unknown.Load() {
			t.Errorf("applied %d times, acknowledged %d, unknown %d", times, done.Load(), unknown.Load())
		}
		if worst > 5*time.Second {
			t.Errorf("slowest failover = %v", worst)
		}
		t.Logf("%d partitions in %v of virtual time: %d acknowledged, %d unknown, slowest failover %v", rounds, time.Since(start), done.Load(), unknown.Load(), worst)
	})
	t.Logf("%v of wall time", time.Since(wall))
}
