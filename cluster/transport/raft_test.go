package transport

import (
	"errors"
	"io"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"shoal/internal/testkit/assert"
)

// raftBothWays opens a stream of raft's layer from each side.
func raftBothWays(t *testing.T, a, b *node) {
	t.Helper()
	for _, ends := range [][2]*node{{a, b}, {b, a}} {
		from, to := ends[0], ends[1]
		accepted := make(chan net.Conn, 1)
		go func() {
			c, err := to.RaftLayer().Accept()
			if err != nil {
				t.Error(err)
			}
			accepted <- c
		}()
		c, err := from.RaftLayer().Dial(raft.ServerAddress(to.id), 5*time.Second)
		assert.NoError(t, err)
		_, err = io.WriteString(c, "vote")
		assert.NoError(t, err)
		other := <-accepted
		if other == nil {
			return
		}
		got := make([]byte, 4)
		if _, err := io.ReadFull(other, got); err != nil || string(got) != "vote" || other.RemoteAddr().String() != from.id {
			t.Errorf("%q from %s: %v", got, other.RemoteAddr(), err)
		}
		_ = c.Close()
		_ = other.Close()
	}
}

// counter is a state machine that records applied entries.
type counter struct {
	mu      sync.Mutex
	entries []string
}

func (c *counter) Apply(l *raft.Log) any {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.entries = append(c.entries, string(l.Data))
	return len(c.entries)
}

func (c *counter) last() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.entries) == 0 {
		return ""
	}
	return c.entries[len(c.entries)-1]
}

func (c *counter) Snapshot() (raft.FSMSnapshot, error) { return nil, errors.New("no snapshots here") }
func (c *counter) Restore(io.ReadCloser) error         { return errors.New("no snapshots here") }

// voter is a node with raft.
type voter struct {
	*node
	raft    *raft.Raft
	machine *counter
	layer   *Layer
}

// voters starts a Raft cluster over connected nodes, with in-memory stores and a 500 ms heartbeat
// timeout.
func voters(t testing.TB, change func(*node), ids ...string) []*voter {
	t.Helper()
	nodes := mesh(t, func(n *node) {
		n.RaftLayer()
		if change != nil {
			change(n)
		}
	}, ids...)
	var conf raft.Configuration
	for _, id := range ids {
		conf.Servers = append(conf.Servers, raft.Server{ID: raft.ServerID(id), Address: raft.ServerAddress(id)})
	}
	var all []*voter
	for _, n := range nodes {
		v := &voter{node: n, machine: &counter{}, layer: n.RaftLayer()}
		trans := raft.NewNetworkTransportWithLogger(v.layer, 3, 5*time.Second, hclog.NewNullLogger())
		c := raft.DefaultConfig()
		c.LocalID = raft.ServerID(n.id)
		c.HeartbeatTimeout, c.ElectionTimeout, c.LeaderLeaseTimeout = 500*time.Millisecond, 500*time.Millisecond, 250*time.Millisecond
		c.Logger = hclog.NewNullLogger()
		store, snaps := raft.NewInmemStore(), raft.NewInmemSnapshotStore()
		assert.NoError(t, raft.BootstrapCluster(c, store, store, snaps, trans, conf))
		r, err := raft.NewRaft(c, v.machine, store, store, snaps, trans)
		assert.NoError(t, err)
		v.raft = r
		t.Cleanup(func() {
			if err := r.Shutdown().Error(); err != nil {
				t.Error(err)
			}
			_ = trans.Close()
		})
		all = append(all, v)
	}
	return all
}

// leader waits until a majority follows a leader other than except.
func leader(t testing.TB, all []*voter, except *voter) *voter {
	t.Helper()
	var found *voter
	eventually.True(t, "a leader", func() bool {
		for _, v := range all {
			if v != except && v.raft.State() == raft.Leader && v.raft.VerifyLeader().Error() == nil {
				found = v
				return true
			}
		}
		return false
	})
	return found
}

// TestRaft commits an entry, severs the leader, commits without it, and restores it.
func TestRaft(t *testing.T) {
	t.Parallel()
	all := voters(t, nil, "a", "b", "c")
	// A busy machine can cause an election at any time, so retry with the current leader.
	commit := func(what string, except *voter) {
		t.Helper()
		eventually.True(t, "a leader commits "+what, func() bool {
			return leader(t, all, except).raft.Apply([]byte(what), 5*time.Second).Error() == nil
		})
	}
	awaitApplied := func(what string, except *voter) {
		t.Helper()
		for _, v := range all {
			if v != except {
				eventually.True(t, v.id+" applies "+what, func() bool { return v.machine.last() == what })
			}
		}
	}
	commit("one", nil)
	awaitApplied("one", nil)

	first := leader(t, all, nil)
	start := time.Now()
	first.layer.Sever()
	first.layer.Sever() // idempotent
	if !first.layer.Severed() {
		t.Error("not severed")
	}
	if _, err := first.layer.Dial("b", time.Second); !errors.Is(err, ErrSevered) && first.id != "b" {
		t.Errorf("dialed while severed: %v", err)
	}
	if _, err := first.layer.Accept(); !errors.Is(err, ErrSevered) {
		t.Errorf("accepted while severed: %v", err)
	}
	leader(t, all, first)
	t.Logf("another leader %v after the first was severed", time.Since(start).Round(time.Millisecond))
	commit("two", first)
	awaitApplied("two", first)
	if first.machine.last() == "two" {
		t.Error("a severed node applied a later entry")
	}
	for _, v := range all {
		if v != first && (!v.Alive(first.id) || !first.Alive(v.id)) {
			t.Error("severing raft stopped the heartbeats")
		}
	}
	first.layer.Restore()
	first.layer.Restore()
	awaitApplied("two", nil)
	commit("three", nil)
	awaitApplied("three", nil)
}

// TestLayerClosed closes the Raft layer and creates a new one.
func TestLayerClosed(t *testing.T) {
	t.Parallel()
	nodes := mesh(t, func(n *node) { n.RaftLayer() }, "a", "b")
	a, b := nodes[0], nodes[1]
	raftBothWays(t, a, b)
	old := a.RaftLayer()
	accepted := make(chan error, 1)
	go func() { _, err := old.Accept(); accepted <- err }()
	_ = old.Close()
	if err := <-accepted; !errors.Is(err, net.ErrClosed) {
		t.Errorf("accepted after Close: %v", err)
	}
	if _, err := old.Dial("b", time.Second); !errors.Is(err, net.ErrClosed) {
		t.Errorf("dialed after Close: %v", err)
	}
	eventually.True(t, "the connection is closed on both sides", func() bool { return !a.Status()[0].Raft && !b.Status()[0].Raft })
	if _, err := b.RaftLayer().Dial("a", 10*time.Millisecond); !errors.Is(err, ErrUnreachable) {
		t.Errorf("dial a peer without a layer: %v", err)
	}
	if a.RaftLayer() == old {
		t.Fatal("the same layer after Close")
	}
	eventually.True(t, "connected again", func() bool { return a.Status()[0].Raft && b.Status()[0].Raft })
	raftBothWays(t, a, b)
	if addr := a.RaftLayer().Addr().String(); addr != "a" {
		t.Errorf("the address is %s", addr)
	}
	if _, err := a.RaftLayer().Dial("nobody", time.Second); !errors.Is(err, ErrUnreachable) {
		t.Errorf("dial an unknown peer: %v", err)
	}
}

func BenchmarkApply(b *testing.B) {
	all := voters(b, nil, "a", "b", "c")
	v := leader(b, all, nil)
	entry := make([]byte, 200)
	b.ReportAllocs()
	for b.Loop() {
		assert.NoError(b, v.raft.Apply(entry, 5*time.Second).Error())
	}
}
