package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"shoal/cluster/fsm"
	"shoal/cluster/state"
	"shoal/internal/testkit/assert"
)

// label is a command that version 2 adds, with its own table.
type label struct{ Name string }

func (label) Kind() string { return "kv.label.put/1" }

func (l label) Apply(tx *state.Tx) (any, error) {
	return tx.Exec(`INSERT INTO label (name) VALUES (?)`, l.Name)
}

// registryOf returns the registry of version 1 or 2.
func registryOf(version int) *state.Registry {
	if version == 1 {
		r := registry()
		r.Program = "v1.0"
		return r
	}
	r := state.NewRegistry()
	r.Program = "v2.0"
	r.Add(put{}, fill{}, broken{}, slow{}, compareAndSwap{})
	r.AddSince(2, label{})
	s := registry().Schemas()[0]
	s.Steps = append(s.Steps, `CREATE TABLE label (name TEXT PRIMARY KEY) STRICT, WITHOUT ROWID`)
	r.AddSchema(s)
	return r
}

// rolling is a cluster whose nodes are upgraded one by one.
type rolling struct {
	*testCluster
	versions []int // each node's binary version
}

func newRolling(t *testing.T, voters int) *rolling {
	r := &rolling{versions: slices.Repeat([]int{1}, 8)}
	r.testCluster = startCluster(t, voters, func(c *testCluster) {
		c.program = func(i int) *state.Registry { return registryOf(r.versions[i]) }
	})
	return r
}

// upgrade stops a node cleanly and starts it with the new version.
func (r *rolling) upgrade(i int) {
	r.t.Helper()
	closeNode(r.t, r.nodes[i]) // transfers leadership
	r.links[i].close()
	r.nodes[i] = nil
	r.versions[i] = 2
	r.start(i)
	awaitReady(r.t, r.nodes[i])
}

// raise activates the highest version that all nodes support, as the autopilot does on the leader.
func (r *rolling) raise() error {
	r.t.Helper()
	var all []state.Versions
	for i := range r.nodes {
		all = append(all, registryOf(r.versions[i]).Versions())
	}
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	return r.nodes[r.leader()].Migrate(ctx, all...)
}

// checkHealthy checks that all nodes are running with the given command set.
func (r *rolling) checkHealthy(commands int) {
	r.t.Helper()
	for i, n := range r.nodes {
		if s := n.Status(); s.Err != nil || s.Severed || n.Versions().Commands != commands {
			r.t.Errorf("node %d with program %d: %+v, commands of version %d", i, r.versions[i], s, n.Versions().Commands)
		}
	}
}

// roundRobinWriter writes continuously, to each node in turn.
type roundRobinWriter struct {
	mu    sync.Mutex
	acked []string
	nodes func() []*Node
}

// run writes until ctx ends. It completes the last write, so that none is in flight when states are
// compared.
func (w *roundRobinWriter) run(ctx context.Context) {
	for k := 0; ctx.Err() == nil; k++ {
		all := w.nodes()
		key := fmt.Sprint("key", k)
		_, err := all[k%len(all)].Propose(context.Background(), put{key, key}) // times out after ten seconds
		w.mu.Lock()
		if err == nil {
			w.acked = append(w.acked, key)
		}
		w.mu.Unlock()
		select {
		case <-time.After(5 * time.Millisecond):
		case <-ctx.Done():
		}
	}
}

// TestUpgradeInEveryOrder upgrades three voters and a non-voter under writes, in every order of the
// voters. New commands must wait for the last upgrade, no node may stop, and no write may be lost.
func TestUpgradeInEveryOrder(t *testing.T) {
	t.Parallel()
	for _, order := range [][]int{{0, 1, 2}, {0, 2, 1}, {1, 0, 2}, {1, 2, 0}, {2, 0, 1}, {2, 1, 0}} {
		t.Run(fmt.Sprint(order), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				r := newRolling(t, 3)
				standby := r.add()
				var mu sync.Mutex // guards r.nodes
				w := &roundRobinWriter{nodes: func() []*Node {
					mu.Lock()
					defer mu.Unlock()
					return slices.DeleteFunc(slices.Clone(r.nodes), func(n *Node) bool { return n == nil })
				}}
				ctx, cancel := context.WithCancel(t.Context())
				var writing sync.WaitGroup
				writing.Go(func() { w.run(ctx) })
				t.Cleanup(func() { cancel(); writing.Wait() })

				for step, i := range append([]int{standby}, order...) {
					mu.Lock()
					n := r.nodes[i]
					r.nodes[i] = nil
					mu.Unlock()
					closeNode(t, n)
					r.links[i].close()
					r.versions[i] = 2
					started, err := r.open(i)
					assert.NoError(t, err)
					mu.Lock()
					r.nodes[i] = started
					mu.Unlock()
					awaitReady(t, started)
					if step == 3 {
						break
					}
					assert.NoError(t, r.raise())
					if _, err := started.Propose(t.Context(), label{"too early"}); !errors.Is(err, state.ErrNotYet) {
						t.Errorf("after %d nodes the new command gives %v", step+1, err)
					}
					if v, err := state.Newest(t.Context(), started, label{"too early"}, put{"instead", fmt.Sprint(step)}); err != nil || v != int64(step+1) {
						t.Errorf("fallback command: %v, %v", v, err)
					}
					r.checkHealthy(1)
				}
				eventually.True(t, "the command set is raised", func() bool { return r.raise() == nil })
				for i, n := range r.nodes {
					eventually.True(t, "the new command set is active", func() bool { return n.Versions().Commands == 2 })
					if _, err := n.Propose(t.Context(), label{fmt.Sprint(i)}); err != nil {
						t.Errorf("node %d: %v", i, err)
					}
				}
				cancel()
				writing.Wait()
				r.checkHealthy(2)
				r.awaitConverged()
				if len(w.acked) < 5 {
					t.Errorf("only %d writes succeeded during the upgrade", len(w.acked))
				}
				for _, key := range w.acked {
					for i, n := range r.nodes {
						if got := get(t, n, key); got != key {
							t.Errorf("node %d has %q for the acknowledged key %s", i, got, key)
						}
					}
				}
			})
		})
	}
}

// TestOldBinaryAfterUpgrade checks that an old binary refuses upgraded state with advice. On older
// state it stops and isolates itself before the first unknown command. The new binary must then run
// on the same data.
func TestOldBinaryAfterUpgrade(t *testing.T) {
	t.Parallel()
	for _, seen := range []bool{true, false} {
		t.Run(fmt.Sprint("upgrade applied: ", seen), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				r := newRolling(t, 3)
				for i := range r.nodes {
					r.upgrade(i)
				}
				i := r.other(r.leader())
				if !seen {
					r.stop(i)
				}
				assert.NoError(t, r.raise())
				if seen {
					eventually.True(t, "the new command set is active", func() bool { return r.nodes[i].Versions().Commands == 2 })
					r.stop(i)
				}
				r.versions[i] = 1
				set(t, r.nodes[r.leader()], "meanwhile", "1")
				n, err := r.open(i)
				if seen {
					if !errors.Is(err, fsm.ErrTooNew) || !strings.Contains(err.Error(), "Install Shoal v2.0") {
						t.Fatalf("Open = %v, want ErrTooNew", err)
					}
				} else {
					assert.NoError(t, err)
					r.nodes[i] = n
					eventually.True(t, "the node is severed with an error", func() bool {
						s := n.Status()
						return s.Err != nil && s.Severed
					})
					if err := n.Err(); !errors.Is(err, state.ErrUnknownKind) || !strings.Contains(err.Error(), "Install Shoal v2.0") {
						t.Errorf("error = %v, want ErrUnknownKind", err)
					}
					if _, err := n.Propose(t.Context(), put{"a", "1"}); !errors.Is(err, state.ErrUnavailable) {
						t.Errorf("Propose = %v, want ErrUnavailable", err)
					}
					r.stop(i)
				}
				set(t, r.nodes[r.leader()], "meanwhile", "2")
				r.versions[i] = 2
				r.start(i)
				awaitReady(t, r.nodes[i])
				if got := get(t, r.nodes[i], "meanwhile"); got != "2" {
					t.Errorf("value = %q", got)
				}
				r.checkHealthy(2)
				r.awaitConverged()
			})
		})
	}
}

// TestSingleNodeUpgrade checks that a single node activates its binary's version at startup.
func TestSingleNodeUpgrade(t *testing.T) {
	t.Parallel()
	r := newRolling(t, 1)
	set(t, r.nodes[0], "a", "1")
	if v := r.nodes[0].Versions(); v.Commands != 1 || v.Program != "v1.0" {
		t.Errorf("%+v", v)
	}
	r.upgrade(0)
	if _, err := r.nodes[0].Propose(t.Context(), label{"at once"}); err != nil {
		t.Error(err)
	}
	if v, supported := r.nodes[0].Versions(), r.nodes[0].SupportedVersions(); v.Commands != 2 || v.Program != "v2.0" || !v.Covers(supported) {
		t.Errorf("active versions %+v, supported %+v", v, supported)
	}
}
