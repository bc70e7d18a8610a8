package cluster

import (
	"context"
	"log/slog"
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"shoal/cluster/state"
)

// trio is a cluster of several nodes in one process.
type trio struct {
	t      testing.TB
	w      *network
	folder func() string // makes a data folder
	config Config        // what all have in common
	tune   func(*raft.Config)
	log    *slog.Logger
	// program is what a node runs.
	program func(i int) *state.Registry

	data  []string
	ids   []string
	links []*testLink
	nodes []*Node // nil for one that is stopped
}

// several starts a cluster of so many voters. How may change what trio starts with.
func several(t testing.TB, voters int, how func(*trio)) *trio {
	t.Helper()
	c := &trio{t: t, w: newNetwork(), folder: t.TempDir, tune: func(*raft.Config) {}, program: func(int) *state.Registry { return registry() }}
	c.log = slog.New(slog.DiscardHandler)
	if how != nil {
		how(c)
	}
	t.Cleanup(func() {
		for i := range c.nodes {
			c.stop(i)
		}
	})
	for range voters {
		if i := c.add(); i > 0 {
			c.vote(i)
		}
	}
	return c
}

// add starts one node more, which has no vote.
func (c *trio) add() int {
	c.t.Helper()
	c.data, c.ids, c.links, c.nodes = append(c.data, c.folder()), append(c.ids, ""), append(c.links, nil), append(c.nodes, nil)
	i := len(c.nodes) - 1
	c.join(i)
	return i
}

// join starts a node that has nothing yet.
func (c *trio) join(i int) {
	c.t.Helper()
	id, _, err := Identity(c.data[i])
	if err != nil {
		c.t.Fatal(err)
	}
	c.ids[i] = id
	c.start(i)
	if i > 0 {
		ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
		defer cancel()
		if err := c.nodes[c.leader()].AddNonvoter(ctx, id); err != nil {
			c.t.Fatal(err)
		}
	}
	ready(c.t, c.nodes[i])
}

// vote gives a node a vote.
func (c *trio) vote(i int) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	if err := c.nodes[i].Promote(ctx, c.ids[i]); err != nil {
		c.t.Fatal(err)
	}
}

// open opens a node that is stopped.
func (c *trio) open(i int) (*Node, error) {
	c.links[i] = newLink(c.t, c.w, c.ids[i])
	cfg := c.config
	cfg.Data, cfg.Link, cfg.Joined = c.data[i], c.links[i], i > 0
	self := c.ids[i]
	cfg.Reachable = func(node string) bool { return c.w.connected(self, node) }
	n, err := open(cfg, c.program(i), c.log, nil, c.tune)
	if err != nil {
		c.links[i].close()
	}
	return n, err
}

// start starts a node that is stopped.
func (c *trio) start(i int) {
	c.t.Helper()
	n, err := c.open(i)
	if err != nil {
		c.t.Fatal(err)
	}
	c.nodes[i] = n
}

// stop stops a node in the way of a killed one: the others hear nothing of it.
func (c *trio) stop(i int) {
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

// cut cuts a node off from the others, or joins it again: what it sends, what is sent to it, or both.
func (c *trio) cut(cut bool, i int, from, to bool) { c.w.set(cut, ways(c.ids[i], c.ids, from, to)...) }

// leader waits for a leader that is not one of those, and gives its number.
func (c *trio) leader(but ...int) int {
	c.t.Helper()
	at := -1
	waitFor(c.t, func() bool {
		at = slices.IndexFunc(c.nodes, func(n *Node) bool { return n != nil && !slices.Contains(but, slices.Index(c.nodes, n)) && n.Leads() })
		return at >= 0
	})
	return at
}

// other gives a node that runs and is not one of those.
func (c *trio) other(but ...int) int {
	c.t.Helper()
	for i, n := range c.nodes {
		if n != nil && !slices.Contains(but, i) {
			return i
		}
	}
	c.t.Fatal("no other node runs")
	return 0
}

// same waits until all nodes that run have the same state.
func (c *trio) same() {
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
		if err != nil {
			c.t.Fatal(err)
		}
		hashes[hash] = append(hashes[hash], i)
	}
	if len(hashes) != 1 {
		c.t.Errorf("the nodes have different states: %v", hashes)
	}
}
