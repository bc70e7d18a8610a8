package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"time"

	"shoal/internal/network/control"
)

// testCluster is a cluster of voters, usually three. By default its nodes are not pinned to a CPU,
// because each would normally have its own machine.
type testCluster struct {
	b      *bench
	nodes  []*node
	pinned bool
}

// clusterSpec describes a cluster to start.
type clusterSpec struct {
	streamCount int // streams of the first node, saved as replays
	args        []string
	prepare     func(data string) error // fills the first node's data directory; may be nil
	roles       []string                // roles of the joining nodes: "media", "witness"
	pinned      bool                    // run all nodes on the servers' CPU
}

// settleDelay is the time allowed for background work after a change, such as writes and elections.
const settleDelay = 5 * time.Second

// withCluster runs f with a new cluster and then stops its nodes.
func (b *bench) withCluster(ctx context.Context, s clusterSpec, f func(*testCluster) error) (err error) {
	c := &testCluster{b: b, pinned: s.pinned}
	defer func() {
		for _, n := range c.nodes {
			// After a failure other than an interruption, attach the node's log to the error.
			if err != nil && ctx.Err() == nil {
				err = errors.Join(err, n.logTail())
			}
		}
		for _, n := range slices.Backward(c.nodes) {
			if stopErr := n.stop(); err == nil {
				err = stopErr
			}
		}
	}()
	// The first node founds the cluster instead of joining it, so it needs no role.
	if err := c.add(ctx, nodeSpec{streamCount: s.streamCount, prepare: s.prepare, args: s.args}, ""); err != nil {
		return err
	}
	for _, role := range s.roles {
		if err := c.add(ctx, nodeSpec{args: s.args}, role); err != nil {
			return err
		}
	}
	if err := c.promoteAll(ctx); err != nil {
		return err
	}
	return f(c)
}

// add starts a node. Every node except the first joins the cluster in the given role.
// All nodes save their streams as replays.
func (c *testCluster) add(ctx context.Context, s nodeSpec, role string) error {
	s.replay, s.unpinned = true, !c.pinned
	s.args = append([]string{"--cluster.name", fmt.Sprint("n", len(c.nodes))}, s.args...)
	n, err := c.b.launch(ctx, s)
	if err != nil {
		return err
	}
	c.nodes = append(c.nodes, n)
	if len(c.nodes) == 1 {
		return nil
	}
	return c.join(ctx, n, role)
}

// withoutChecksum requests a node's status without the slow checksum of its state.
const withoutChecksum = false

// control returns a client for the node's control socket.
func (n *node) control() *control.Client { return control.Dial(n.data) }

// join adds n to the first node's cluster and waits until it listens again.
func (c *testCluster) join(ctx context.Context, n *node, role string) error {
	token, err := c.nodes[0].control().Token(ctx, control.TokenRequest{Role: role})
	if err != nil {
		return err
	}
	// Joining makes the node listen anew and rewrite its addresses file. Remember the old content,
	// so that awaitListening can tell when that has happened.
	before := n.addresses()
	if err := n.control().Join(ctx, control.JoinRequest{Token: token.Token, Addresses: []string{c.nodes[0].cluster}}); err != nil {
		return err
	}
	return n.awaitListening(ctx, before, time.Minute) // it listens once it has replicated the state
}

// promoteAll promotes all nodes to voters. The cluster does not allow exactly two voters, so it may
// promote two nodes together. promoteAll therefore polls the status until every node votes.
func (c *testCluster) promoteAll(ctx context.Context) error {
	return await(ctx, time.Minute, "all nodes are voters", func(ctx context.Context) error {
		s, err := c.nodes[0].control().Status(ctx, withoutChecksum)
		if err != nil {
			return err
		}
		voters := 0
		for _, m := range s.Nodes {
			if m.Voter {
				voters++
			} else if err := c.nodes[0].control().Promote(ctx, m.ID); err != nil {
				return err
			}
		}
		if voters != len(c.nodes) {
			return fmt.Errorf("%d of %d nodes are voters", voters, len(c.nodes))
		}
		return nil
	})
}

// await polls the check function until it returns nil or the time limit passes.
func await(ctx context.Context, limit time.Duration, condition string, check func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for {
		checkErr := check(ctx)
		if checkErr == nil {
			return nil
		}
		if err := sleep(ctx, 20*time.Millisecond); err != nil {
			return fmt.Errorf("wait until %s: %w: %w", condition, err, checkErr)
		}
	}
}

// leader returns the index of the leader in c.nodes.
func (c *testCluster) leader(ctx context.Context) (index int, err error) {
	err = await(ctx, time.Minute, "a leader is elected", func(ctx context.Context) error {
		for i, n := range c.nodes {
			if s, err := n.control().Status(ctx, withoutChecksum); err == nil && s.Leader == s.Node {
				index = i
				return nil
			}
		}
		return errors.New("no leader")
	})
	return index, err
}

// awaitSameState waits until all nodes have the same state.
func (c *testCluster) awaitSameState(ctx context.Context) error {
	return await(ctx, time.Minute, "the states are equal", func(ctx context.Context) error {
		var statuses []control.Status
		// The first pass compares only the applied log indexes. The second also requests a
		// checksum, which is slow because each node reads its whole state.
		for _, withChecksum := range []bool{false, true} {
			statuses = statuses[:0]
			for _, n := range c.nodes {
				s, err := n.control().Status(ctx, withChecksum)
				if err != nil {
					return err
				}
				statuses = append(statuses, s)
			}
			if err := checkSameState(statuses); err != nil {
				return err
			}
		}
		return nil
	})
}

// checkSameState returns an error if the nodes' states differ.
func checkSameState(statuses []control.Status) error {
	for _, s := range statuses {
		switch first := statuses[0]; {
		case s.Error != "":
			return errors.New(s.Error)
		case s.Applied != first.Applied || s.Hash != first.Hash:
			return fmt.Errorf("states differ: index %d with checksum %.8s, index %d with checksum %.8s",
				s.Applied, s.Hash, first.Applied, first.Hash)
		}
	}
	return nil
}

// clients returns a client for each node, logged in as root.
func (c *testCluster) clients(ctx context.Context) ([]*client, error) {
	var all []*client
	for _, n := range c.nodes {
		admin := n.client()
		if err := admin.logIn(ctx); err != nil {
			return nil, err
		}
		all = append(all, admin)
	}
	return all, nil
}

// rename changes the user's display name. It serves as a small write that a majority of nodes has
// stored by the time rename returns.
func (c *client) rename(ctx context.Context, name string) error {
	return c.call(ctx, http.MethodPut, "/api/v1/users/me", map[string]any{"displayName": name}, nil)
}

// term returns the Raft term, which counts elections. A busy machine can cause spurious elections.
func (c *testCluster) term(ctx context.Context) (int64, error) {
	s, err := c.nodes[0].control().Status(ctx, withoutChecksum)
	return int64(s.Term), err
}

// wipe stops a node, deletes its directory and removes it from the cluster.
func (c *testCluster) wipe(ctx context.Context, i int) error {
	s, err := c.nodes[i].control().Status(ctx, withoutChecksum)
	if err != nil {
		return err
	}
	n := c.nodes[i]
	c.nodes = slices.Delete(c.nodes, i, i+1)
	if err := errors.Join(n.stop(), os.RemoveAll(n.dir)); err != nil {
		return err
	}
	return c.nodes[0].control().Remove(ctx, s.Node)
}
