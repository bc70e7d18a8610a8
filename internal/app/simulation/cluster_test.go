package simulation

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"shoal/cluster/fsm"
	"shoal/cluster/session"
	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/offline"
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/event/talks"
	"shoal/internal/storage/replica"
	"shoal/internal/testkit/assert"
)

var errNoQuorum = fmt.Errorf("%w: %w", state.ErrUnavailable, state.ErrNoQuorum)

// simulate is like synctest.Test, but runs one goroutine at a time. All timers of a bubble share one
// race detector context, and two threads that fire timers at once crash the detector
// (https://go.dev/issue/78156). It finds races without parallelism too.
func simulate(t *testing.T, f func(*testing.T)) {
	previous := runtime.GOMAXPROCS(1)
	defer runtime.GOMAXPROCS(previous)
	synctest.Test(t, f)
}

// cluster simulates Raft and the network. Nodes that are connected to a majority apply each command at once.
type cluster struct {
	t        *testing.T
	root     string // holds all files
	registry *state.Registry
	nodes    []*node
	ledger   *ledger
	stream   catalog.Video
	delay    atomic.Int64 // the stream's safety delay, a time.Duration

	mu       sync.Mutex
	log      [][]byte
	isolated *node // cannot reach the other nodes
	links    []link
	// isolateAt is a kind of command. The next node to propose one is isolated just before.
	isolateAt string
	// refusesPresses keeps every node from storing the start of a talk.
	refusesPresses atomic.Bool
}

// link is an open connection.
type link struct {
	from, to *process
	conn     net.Conn
}

func newCluster(t *testing.T, ids ...string) *cluster {
	c := &cluster{t: t, registry: state.NewRegistry(), ledger: newLedger(), root: t.TempDir()}
	// Prefer a file system in memory, because the nodes sync thousands of files.
	if dir, err := os.MkdirTemp("/dev/shm", "shoal-simulation-"); err == nil {
		c.root = dir
		t.Cleanup(func() { assert.NoError(c.t, os.RemoveAll(dir)) })
	}
	for _, register := range []func(*state.Registry){
		fsm.Register, catalog.Register, catalog.RegisterEvents, catalog.RegisterWithheld, streamconfig.Register,
		offline.Register, talks.Register, session.Register, replica.Register,
	} {
		register(c.registry)
	}
	for _, id := range ids {
		c.nodes = append(c.nodes, newNode(c, id))
	}
	for _, cmd := range c.nodes[0].db.SchemaBehind() {
		_, err := operator{c}.Propose(t.Context(), cmd)
		assert.NoError(c.t, err)
	}
	cat := catalog.New(operator{c}, c.nodes[0].db)
	_, err := cat.CreateUser(t.Context(), catalog.NewUser{Name: "root", Quota: catalog.Unlimited, DailyQuota: catalog.Unlimited})
	assert.NoError(c.t, err)
	c.stream, err = cat.CreateLive(t.Context(), catalog.NewLive{ChannelID: 1, Name: "Radio", Privacy: catalog.Public, SaveReplay: true, Permanent: true})
	assert.NoError(c.t, err)
	t.Cleanup(func() {
		for _, n := range c.nodes {
			n.kill()
		}
	})
	c.heal()
	return c
}

func (c *cluster) newDatabase() *fsm.Machine {
	db, err := fsm.Open(filepath.Join(c.tempDir(), "state.db"), c.registry, fsm.Options{})
	assert.NoError(c.t, err)
	return db
}

func (c *cluster) tempDir() string {
	dir, err := os.MkdirTemp(c.root, "")
	assert.NoError(c.t, err)
	return dir
}

// change applies a change to the topology, and then closes the broken links and lets nodes catch up.
func (c *cluster) change(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f()
	c.links = slices.DeleteFunc(c.links, func(l link) bool { return !c.connected(l.from, l.to) && l.conn.Close() == nil })
	c.replicate()
}

// heal starts and reconnects all nodes.
func (c *cluster) heal() {
	c.change(func() { c.isolated = nil })
	for _, n := range c.nodes {
		n.start()
	}
}

// The next four methods require c.mu.

func (c *cluster) connected(a, b *process) bool {
	return a != nil && b != nil && a.node.process == a && b.node.process == b && (a == b || a.node != c.isolated && b.node != c.isolated)
}

func (c *cluster) hasQuorum(p *process) bool {
	reachable := 0
	for _, n := range c.nodes {
		if c.connected(p, n.process) {
			reachable++
		}
	}
	return 2*reachable > len(c.nodes)
}

func (c *cluster) replicate() {
	for _, n := range c.nodes {
		if c.hasQuorum(n.process) {
			c.apply(n)
		}
	}
}

// apply brings a node up to date, and returns the result of the last command.
func (c *cluster) apply(n *node) (last fsm.Result) {
	for ; n.applied < len(c.log); n.applied++ {
		last = n.db.Apply(&raft.Log{Index: uint64(n.applied + 1), Type: raft.LogCommand, Data: c.log[n.applied]}).(fsm.Result)
	}
	return last
}

// operator changes the state while all nodes are stopped.
type operator struct{ *cluster }

func (c operator) Propose(_ context.Context, cmd state.Command) (any, error) {
	data, err := c.registry.Encode(cmd, time.Now())
	assert.NoError(c.t, err)
	c.log = append(c.log, data)
	var result fsm.Result
	for _, n := range c.nodes {
		result = c.apply(n)
	}
	return result.Value, result.Err
}

// The remaining methods are a process's view of the cluster.

func (p *process) Propose(ctx context.Context, cmd state.Command) (any, error) {
	c := p.node.cluster
	data, err := c.registry.Encode(cmd, time.Now())
	if err = errors.Join(err, ctx.Err()); err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if cmd.Kind() == c.isolateAt {
		c.isolated, c.isolateAt = p.node, ""
	}
	if !c.hasQuorum(p) {
		return nil, errNoQuorum
	}
	c.log = append(c.log, data)
	result := c.apply(p.node)
	c.replicate()
	return result.Value, result.Err
}

func (p *process) barrier(context.Context) error {
	c := p.node.cluster
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.hasQuorum(p) {
		return errNoQuorum
	}
	return nil
}

func (p *process) Several() bool { return len(p.node.cluster.nodes) > 1 }
func (p *process) Carries() bool { return true }

func (p *process) Nodes() (others []string) {
	for _, n := range p.node.cluster.nodes {
		if n != p.node {
			others = append(others, n.id)
		}
	}
	return others
}

func (p *process) members(context.Context) (all []replica.Node, _ error) {
	for _, n := range p.node.cluster.nodes {
		all = append(all, replica.Node{ID: n.id, Media: true})
	}
	return all, nil
}

// peer returns a reachable node's process, or nil. The caller must hold the cluster's mutex.
func (p *process) peer(id string) *process {
	for _, n := range p.node.cluster.nodes {
		if n.id == id && n.cluster.connected(p, n.process) {
			return n.process
		}
	}
	return nil
}

func (p *process) Alive(id string) bool {
	p.node.cluster.mu.Lock()
	defer p.node.cluster.mu.Unlock()
	return p.peer(id) != nil
}

func (p *process) Handle(service string, f func(string, net.Conn)) { p.handlers[service] = f }

func (p *process) Open(_ context.Context, id, service string) (net.Conn, error) {
	c := p.node.cluster
	c.mu.Lock()
	defer c.mu.Unlock()
	to := p.peer(id)
	if to == nil {
		return nil, errors.New("node is unreachable")
	}
	client, server := net.Pipe()
	c.links = append(c.links, link{p, to, client})
	to.running.Go(func() { to.handlers[service](p.node.id, server) })
	return client, nil
}
