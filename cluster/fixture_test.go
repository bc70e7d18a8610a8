package cluster

import (
	"context"
	"log/slog"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"shoal/cluster/state"
	"shoal/internal/testkit/assert"
)

// testCluster is a cluster of several nodes in one process.
type testCluster struct {
	t      testing.TB
	net    *network
	folder func() string // creates a data folder
	config Config        // shared by all nodes
	tune   func(*raft.Config)
	log    *slog.Logger
	// program selects the release that a node runs.
	program func(i int) *state.Registry

	data  []string
	ids   []string
	links []*testLink
	nodes []*Node // nil for one that is stopped
}

// startCluster starts a cluster of voters. configure may change the defaults.
func startCluster(t testing.TB, voters int, configure func(*testCluster)) *testCluster {
	t.Helper()
	c := &testCluster{t: t, net: newNetwork(), tune: func(*raft.Config) {}, program: func(int) *state.Registry { return registry() }}
	// Clean-ups run in reverse order, so this folder is removed after the nodes have stopped.
	root := t.TempDir()
	c.folder = func() string {
		dir, err := os.MkdirTemp(root, "node")
		assert.NoError(t, err)
		return dir
	}
	c.log = slog.New(slog.DiscardHandler)
	if configure != nil {
		configure(c)
	}
	t.Cleanup(func() {
		for i := range c.nodes {
			c.stop(i)
		}
	})
	for range voters {
		if i := c.add(); i > 0 {
			c.promote(i)
		}
	}
	return c
}

// add starts an additional non-voter.
func (c *testCluster) add() int {
	c.t.Helper()
	c.data, c.ids, c.links, c.nodes = append(c.data, c.folder()), append(c.ids, ""), append(c.links, nil), append(c.nodes, nil)
	i := len(c.nodes) - 1
	c.join(i)
	return i
}

// join starts an empty node and adds it to the cluster.
func (c *testCluster) join(i int) {
	c.t.Helper()
	id, _, err := Identity(c.data[i])
	assert.NoError(c.t, err)
	c.ids[i] = id
	c.start(i)
	if i > 0 {
		ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
		defer cancel()
		assert.NoError(c.t, c.nodes[c.leader()].AddNonvoter(ctx, id))
	}
	awaitReady(c.t, c.nodes[i])
}

// promote makes a node a voter.
func (c *testCluster) promote(i int) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	assert.NoError(c.t, c.nodes[i].Promote(ctx, c.ids[i]))
}

// open opens a node that is stopped.
func (c *testCluster) open(i int) (*Node, error) {
	c.links[i] = newLink(c.t, c.net, c.ids[i])
	cfg := c.config
	cfg.Data, cfg.Link, cfg.Joined = c.data[i], c.links[i], i > 0
	self := c.ids[i]
	cfg.Reachable = func(node string) bool { return c.net.connected(self, node) }
	n, err := open(cfg, c.program(i), c.log, nil, c.tune)
	if err != nil {
		c.links[i].close()
	}
	return n, err
}

// start starts a node that is stopped.
func (c *testCluster) start(i int) {
	c.t.Helper()
	n, err := c.open(i)
	assert.NoError(c.t, err)
	c.nodes[i] = n
}

// stop stops a node without notifying the others, as if it were killed.
func (c *testCluster) stop(i int) {
	c.t.Helper()
	if c.nodes[i] == nil {
		return
	}
	c.links[i].close()
	if err := c.nodes[i].Close(); err != nil {
		c.t.Error(err)
	}
	c.nodes[i] = nil
}

// cut blocks or restores a node's outgoing traffic, incoming traffic, or both.
func (c *testCluster) cut(cut bool, i int, from, to bool) {
	c.net.set(cut, routes(c.ids[i], c.ids, from, to)...)
}

// leader waits for a leader that is not in except, and returns its index.
func (c *testCluster) leader(except ...int) int {
	c.t.Helper()
	at := -1
	eventually.True(c.t, "a node leads", func() bool {
		at = slices.IndexFunc(c.nodes, func(n *Node) bool { return n != nil && !slices.Contains(except, slices.Index(c.nodes, n)) && n.Leads() })
		return at >= 0
	})
	return at
}

// other returns a running node that is not in except.
func (c *testCluster) other(except ...int) int {
	c.t.Helper()
	for i, n := range c.nodes {
		if n != nil && !slices.Contains(except, i) {
			return i
		}
	}
	c.t.Fatal("no other node runs")
	return 0
}

// awaitConverged waits until all nodes that run have the same state.
func (c *testCluster) awaitConverged() {
	c.t.Helper()
	hashes := map[string][]int{}
	for i, n := range c.nodes {
		if n == nil {
			continue
		}
		ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
		err := n.Consistent(ctx)
		cancel()
		if err != nil {
			c.t.Fatalf("node %d: %v", i, err)
		}
		hash, _, err := n.Hash(context.Background())
		assert.NoError(c.t, err)
		hashes[hash] = append(hashes[hash], i)
	}
	if len(hashes) != 1 {
		c.t.Errorf("the nodes have different states: %v", hashes)
	}
}
