//go:build linux

package acceptance

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"shoal/internal/network/control"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/node"
)

// cluster is a group of nodes that form one instance.
type cluster struct {
	t     *testing.T
	nodes []*node.Node // nil for a stopped node
	data  []string
	ids   map[string]string // the first node's stream IDs, by name
	keys  map[string]string
	first node.Options  // includes the streams
	root  *node.Account // see rootAt
}

// startCluster starts n voters. The first node declares the streams.
func startCluster(t *testing.T, n int, o node.Options) *cluster {
	t.Helper()
	c := &cluster{t: t, ids: map[string]string{}, keys: map[string]string{}, first: o}
	lives := o.Lives
	for i := range n {
		if i > 0 {
			o = node.Options{Binary: o.Binary}
		}
		o.Args = append(o.Args, "--cluster.name", fmt.Sprint("n", i))
		c.nodes = append(c.nodes, node.Start(t, o))
		c.data = append(c.data, c.nodes[i].Data)
	}
	for _, l := range lives {
		c.ids[l], c.keys[l] = c.nodes[0].ID(l), c.nodes[0].Key(l)
	}
	c.joinAll()
	return c
}

// joinAll joins all nodes to the first, and waits until all are voters.
func (c *cluster) joinAll() {
	c.t.Helper()
	ctx := c.within(60 * time.Second)
	for i := range c.nodes[1:] {
		c.nodes[1+i].Join(ctx, c.nodes[0], "media")
	}
	for i := 1; i < len(c.nodes); i++ {
		c.promote(ctx, 0, i)
	}
	c.await(ctx, "all nodes are voters", func() error { return c.checkVoters(len(c.nodes)) })
}

// promote makes node i a voter through another node.
func (c *cluster) promote(ctx context.Context, via, i int) {
	c.t.Helper()
	c.await(ctx, "the node is promoted", func() error {
		_, err := c.nodes[via].Shoal(ctx, "cluster", "promote", fmt.Sprint("n", i))
		return err
	})
}

// within returns a context that expires after d in the bench suite. Elsewhere it only guards
// against a hang.
func (c *cluster) within(d time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(c.t.Context(), benchOr(d, d+waitTimeout))
	c.t.Cleanup(cancel)
	return ctx
}

func (c *cluster) await(ctx context.Context, what string, cond func() error) {
	c.t.Helper()
	assert.NoError(c.t, assert.Await(ctx, what, cond))
}

// running returns the indexes of the running nodes.
func (c *cluster) running() (all []int) {
	for i, n := range c.nodes {
		if n != nil {
			all = append(all, i)
		}
	}
	return all
}

func (c *cluster) status(i int) control.Status {
	c.t.Helper()
	s, err := c.nodes[i].ClusterStatus(c.within(10 * time.Second))
	assert.NoError(c.t, err)
	return s
}

func (c *cluster) checkVoters(want int) error {
	n := 0
	for _, m := range c.status(c.running()[0]).Nodes {
		if m.Voter {
			n++
		}
	}
	if n != want {
		return fmt.Errorf("%d voters", n)
	}
	return nil
}

// leader waits for a leader and returns its index.
func (c *cluster) leader() (at int) {
	c.t.Helper()
	c.await(c.within(20*time.Second), "a leader is elected", func() error {
		for _, i := range c.running() {
			if s := c.status(i); s.Node == s.Leader {
				at = i
				return nil
			}
		}
		return errors.New("no leader")
	})
	return at
}

func (c *cluster) other(except ...int) int {
	for _, i := range c.running() {
		eligible := true
		for _, b := range except {
			eligible = eligible && b != i
		}
		if eligible {
			return i
		}
	}
	c.t.Fatal("no other node is running")
	return 0
}

func (c *cluster) kill(i int) {
	c.nodes[i].Kill()
	c.nodes[i] = nil
}

// restart starts a node that was killed.
func (c *cluster) restart(i int, args ...string) {
	c.nodes[i] = node.Start(c.t, c.restartOptions(i, append(args, "--cluster.name", fmt.Sprint("n", i))...))
}

// restartOptions returns options that restart node i with its data and configuration.
func (c *cluster) restartOptions(i int, args ...string) node.Options {
	o := node.Options{Data: c.data[i], Args: args, Binary: c.first.Binary}
	if i == 0 {
		o.Lives, o.Replay = c.first.Lives, c.first.Replay
	}
	return o
}

// awaitConverged waits until all nodes have the same state.
func (c *cluster) awaitConverged() {
	c.t.Helper()
	c.await(c.within(20*time.Second), "the states are equal", func() error {
		var first control.Status
		for k, i := range c.running() {
			s := c.status(i)
			if k == 0 {
				first = s
			}
			if s.Hash != first.Hash || s.Applied != first.Applied || s.Error != "" {
				return fmt.Errorf("n%d is at %d with %.8s, the first at %d with %.8s %s", i, s.Applied, s.Hash, first.Applied, first.Hash, s.Error)
			}
		}
		return nil
	})
}

// rootAt returns root's session at node i. It logs in once, because hashing a password is too
// expensive to repeat while polling.
func (c *cluster) rootAt(ctx context.Context, i int) (_ *node.Account, err error) {
	if c.root == nil {
		if c.root, err = c.nodes[i].LogIn(ctx, "root", node.RootPassword); err != nil {
			return nil, err
		}
	}
	return c.root.At(c.nodes[i]), nil
}

// setDisplayName changes root's display name through node i.
func (c *cluster) setDisplayName(i int, name string) error {
	ctx := c.within(15 * time.Second)
	root, err := c.nodes[i].LogIn(ctx, "root", node.RootPassword)
	if err != nil {
		return err
	}
	return root.Call(ctx, http.MethodPut, "/api/v1/users/me", map[string]any{"displayName": name}, nil)
}

// displayName returns root's display name as node i reports it.
func (c *cluster) displayName(i int) string {
	var me struct {
		Account struct {
			DisplayName string `json:"displayName"`
		} `json:"account"`
	}
	ctx := c.within(15 * time.Second)
	root, err := c.nodes[i].LogIn(ctx, "root", node.RootPassword)
	if err == nil {
		err = root.Call(ctx, http.MethodGet, "/api/v1/users/me", nil, &me)
	}
	if err != nil {
		return err.Error()
	}
	return me.Account.DisplayName
}

// TestThreeNodes checks that a write through any node reaches all nodes, even if the leader or a
// follower is killed.
func TestThreeNodes(t *testing.T) {
	parallel(t, 10*time.Second)
	c := startCluster(t, 3, node.Options{})
	for i := range c.nodes {
		name := fmt.Sprint("root by way of n", i)
		assert.NoError(t, c.setDisplayName(i, name))
		if got := c.displayName(i); got != name { // a node reads its own writes
			t.Errorf("display name on n%d = %q", i, got)
		}
	}
	c.awaitConverged()
	var printed control.Status
	out, err := c.nodes[1].Shoal(waitContext(t), "cluster", "status", "--json", "--hash")
	if err := errors.Join(err, json.Unmarshal([]byte(out), &printed)); err != nil || len(printed.Nodes) != 3 || printed.Hash == "" {
		t.Errorf("cluster status --json --hash printed %s (%v)", out, err)
	}
	for _, lost := range []string{"leader", "follower"} {
		i := c.leader()
		if lost == "follower" {
			i = c.other(i)
		}
		c.kill(i)
		began := time.Now()
		j := c.other()
		c.await(c.within(10*time.Second), "writes succeed again", func() error { return c.setDisplayName(j, lost) })
		t.Logf("%s killed: next write after %v", lost, time.Since(began).Round(10*time.Millisecond))
		c.restart(i)
		c.await(c.within(20*time.Second), "the restarted node catches up", func() error {
			if got := c.displayName(i); got != lost {
				return errors.New(got)
			}
			return nil
		})
		c.awaitConverged()
	}
}

// TestJoinWithOwnVideos checks that a node gives up its own catalog only with --discard.
func TestJoinWithOwnVideos(t *testing.T) {
	parallel(t, 3*time.Second)
	a, b := node.Start(t, node.Options{}), node.Start(t, node.Options{Lives: []string{"mine"}})
	ctx := longContext(t)
	token, err := a.Shoal(ctx, "cluster", "token")
	assert.NoError(t, err)
	join := []string{"cluster", "join", strings.TrimSpace(token), a.Cluster}
	if _, err := b.Shoal(ctx, join...); err == nil || !strings.Contains(err.Error(), "has its own videos") {
		t.Errorf("join without --discard: %v", err)
	}
	_, err = b.Shoal(ctx, append(join, "--discard")...)
	assert.NoError(t, err)
	assert.NoError(t, assert.Await(ctx, "both nodes are online", func() error {
		s, err := a.ClusterStatus(ctx)
		if err != nil || len(s.Nodes) != 2 || !s.Nodes[0].Alive || !s.Nodes[1].Alive {
			return fmt.Errorf("%+v, %w", s, err)
		}
		return nil
	}))
}

// TestStandby kills the only voter of two nodes and promotes the standby by force. The old voter
// must stay out of the new cluster.
func TestStandby(t *testing.T) {
	parallel(t, 10*time.Second)
	a, b := node.Start(t, node.Options{}), node.Start(t, node.Options{})
	ctx := longContext(t)
	b.Join(ctx, a, "media")
	c := &cluster{t: t, nodes: []*node.Node{a, b}, data: []string{a.Data, b.Data}}
	assert.NoError(t, c.setDisplayName(1, "before"))
	c.awaitConverged()
	if _, err := b.Shoal(ctx, "cluster", "promote", "--force"); err == nil || !strings.Contains(err.Error(), "has a quorum") {
		t.Errorf("forced promotion in a healthy cluster: %v", err)
	}
	oldAddr := a.Cluster
	c.kill(0)
	c.await(ctx, "the standby loses its quorum", func() error {
		if c.status(1).Quorum {
			return errors.New("the node still reports a quorum")
		}
		return nil
	})
	assert.NoError(t, b.PromoteAlone(ctx))
	if got := c.displayName(1); got != "before" {
		t.Errorf("display name = %q", got)
	}
	assert.NoError(t, c.setDisplayName(1, "after"))
	if s := c.status(1); s.Generation != 1 || s.Leader != s.Node {
		t.Errorf("%+v", s)
	}
	// New nodes can join the new generation, but the restarted old voter is not part of it.
	d := node.Start(t, node.Options{})
	d.Join(ctx, b, "media")
	c.nodes, c.data = append(c.nodes, d), append(c.data, d.Data)
	c.restart(0, "--cluster.listen", oldAddr) // the address that its peers know
	assert.NoError(t, c.setDisplayName(2, "later"))
	if got := c.displayName(1); got != "later" {
		t.Errorf("display name = %q", got)
	}
	c.await(ctx, "the old voter detects the promotion", func() error {
		if !strings.Contains(c.nodes[0].Log(), "a standby was promoted") {
			return errors.New("not logged yet")
		}
		return nil
	})
	if got := c.displayName(0); got != "before" {
		t.Errorf("display name on the old voter = %q", got)
	}
}
