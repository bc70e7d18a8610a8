package transport

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
)

// ask sends a word to the echo service and checks the reply.
func ask(t testing.TB, from *node, to, word string) error {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	c, err := from.Open(ctx, to, "echo")
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }()
	if err := c.SetDeadline(time.Now().Add(5 * time.Second)); err != nil {
		return err
	}
	if _, err := io.WriteString(c, word); err != nil {
		return err
	}
	got := make([]byte, len(from.id)+1+len(word))
	if _, err := io.ReadFull(c, got); err != nil {
		return err
	}
	if want := from.id + ":" + word; string(got) != want {
		t.Errorf("echo = %q, want %q", got, want)
	}
	if c.RemoteAddr().String() != to || c.LocalAddr().String() != from.id {
		t.Errorf("a connection from %s to %s", c.LocalAddr(), c.RemoteAddr())
	}
	return nil
}

// TestBothWays checks that both sides can open streams when only one knows an address, as behind
// NAT, whichever has the lower ID.
func TestBothWays(t *testing.T) {
	t.Parallel()
	for name, ids := range map[string][2]string{"the lower ID dials": {"a", "b"}, "the higher ID dials": {"b", "a"}} {
		t.Run(name, func(t *testing.T) {
			ca := newAuthority(t)
			inside, outside := prepare(t, ca, ids[0], nil), prepare(t, ca, ids[1], nil)
			for _, n := range []*node{inside, outside} {
				echo(n)
				n.RaftLayer()
			}
			inside.SetPeers([]Peer{peerOf(outside)})
			outside.SetPeers([]Peer{{ID: inside.id}})
			inside.run(t)
			outside.run(t)
			eventually.True(t, "alive on both sides, with raft's connection", func() bool {
				a, b := inside.Status()[0], outside.Status()[0]
				return a.Alive && b.Alive && a.Raft && b.Raft
			})
			for _, err := range []error{ask(t, inside, outside.id, "hello"), ask(t, outside, inside.id, "hello")} {
				if err != nil {
					t.Error(err)
				}
			}
			raftBothWays(t, inside, outside)
			if s := outside.Status()[0]; s.Address != inside.addr || s.RTT <= 0 || s.SentBytes == 0 || s.ReceivedBytes == 0 || s.Err != nil {
				t.Errorf("status %+v", s)
			}
		})
	}
}

// TestDuplicates checks that simultaneous dials leave the same single connection of each kind on
// both sides.
func TestDuplicates(t *testing.T) {
	t.Parallel()
	nodes := mesh(t, func(n *node) { echo(n); n.RaftLayer() }, "a", "b")
	count := func(n *node, other string) int {
		p := n.peer(other)
		p.mu.Lock()
		defer p.mu.Unlock()
		return len(p.links)
	}
	eventually.True(t, "one connection of each kind", func() bool { return count(nodes[0], "b") == 2 && count(nodes[1], "a") == 2 })

	// A second connection loses if the higher ID dialed it, and wins otherwise. Streams on the
	// first one continue.
	busy, err := nodes[0].Open(t.Context(), "b", "echo")
	assert.NoError(t, err)
	defer func() { _ = busy.Close() }()
	for _, dialer := range []int{1, 0} {
		n, other := nodes[dialer], nodes[1-dialer]
		p := n.peer(other.id)
		before, _ := nodes[0].peer("b").activeLink(kindPeer)
		l, err := p.dial(t.Context(), kindPeer, []string{other.addr})
		assert.NoError(t, err)
		n.wg.Go(func() { p.run(context.Background(), l) })
		<-l.added
		eventually.True(t, "both see the second", func() bool {
			return count(nodes[0], "b") == 3+1-dialer && count(nodes[1], "a") == 3+1-dialer
		})
		after, _ := nodes[0].peer("b").activeLink(kindPeer)
		if dialer == 1 && after != before || dialer == 0 && after == before {
			t.Errorf("after %s dialed, the active connection changed: %v", n.id, after != before)
		}
		if dialer == 0 && nodes[1].usableLink("a", kindPeer).isDialer {
			t.Error("the sides do not prefer the same connection")
		}
	}
	eventually.True(t, "the unused duplicate is closed", func() bool { return count(nodes[0], "b") == 3 && count(nodes[1], "a") == 3 })
	_, err = io.WriteString(busy, "still")
	assert.NoError(t, err)
	got := make([]byte, len("a:still"))
	if _, err := io.ReadFull(busy, got); err != nil || string(got) != "a:still" {
		t.Errorf("a stream in use was cut: %q %v", got, err)
	}
	_ = busy.Close()
	eventually.True(t, "the other one is closed too", func() bool { return count(nodes[0], "b") == 2 && count(nodes[1], "a") == 2 })
}

func TestSoftState(t *testing.T) {
	t.Parallel()
	nodes := mesh(t, func(n *node) { n.SetSoft([]byte("first of " + n.id)) }, "a", "b")
	a, b := nodes[0], nodes[1]
	sees := func(n *node, from, what string) func() bool {
		return func() bool {
			got, at := n.Soft(from)
			return string(got) == what && !at.IsZero()
		}
	}
	eventually.True(t, "a sees b's", sees(a, "b", "first of b"))
	eventually.True(t, "b sees a's", sees(b, "a", "first of a"))
	large := strings.Repeat("x", MaxSoft)
	a.SetSoft([]byte(large))
	eventually.True(t, "b sees the largest", sees(b, "a", large))
	a.SetSoft(make([]byte, MaxSoft+1))
	if got := a.softState.Load(); string(got.bytes) != large {
		t.Error("oversized soft state was accepted")
	}
	version := a.softState.Load().version
	a.SetSoft([]byte(large))
	if a.softState.Load().version != version {
		t.Error("unchanged soft state is sent again")
	}
	if got, _ := a.Soft("nobody"); got != nil {
		t.Errorf("soft state of an unknown peer = %q", got)
	}
}

// TestNonMembers checks that each kind of non-member is refused on both sides.
func TestNonMembers(t *testing.T) {
	t.Parallel()
	ca, other := newAuthority(t), newAuthority(t)
	for name, c := range map[string]struct {
		ca    *authority
		clock time.Duration // offset of the dialed node's clock
		err   error
	}{
		"another cluster's CA":  {ca: other},
		"no member":             {ca: ca, err: ErrNotMember},
		"a certificate too old": {ca: ca, clock: 2 * time.Hour},
	} {
		t.Run(name, func(t *testing.T) {
			home := prepare(t, ca, "home", func(o *Options) {
				o.Credentials.(*credentials).now.Store(int64(c.clock))
			})
			called := make(chan string, 1)
			home.Handle("echo", func(from string, c net.Conn) { called <- from; _ = c.Close() })
			if name != "no member" {
				home.SetPeers([]Peer{{ID: "guest"}})
			}
			home.run(t)
			guest := prepare(t, c.ca, "guest", nil)
			guest.SetPeers([]Peer{peerOf(home)})
			guest.run(t)
			eventually.True(t, "the guest is refused", func() bool {
				s := guest.Status()[0]
				return s.Err != nil && !s.Alive
			})
			if err := guest.Status()[0].Err; c.err != nil && !errors.Is(err, c.err) {
				t.Errorf("refused with %v, want %v", err, c.err)
			}
			if home.Alive("guest") {
				t.Error("a non-member is reported as alive")
			}
			if _, err := guest.Open(t.Context(), "home", "echo"); !errors.Is(err, ErrUnreachable) {
				t.Errorf("opened: %v", err)
			}
			select {
			case from := <-called:
				t.Errorf("a service was called by %s", from)
			default:
			}
		})
	}
}

func TestGeneration(t *testing.T) {
	t.Parallel()
	for name, olderDials := range map[string]bool{"the older dials": true, "the newer dials": false} {
		t.Run(name, func(t *testing.T) {
			ca := newAuthority(t)
			var behind, wrong atomic.Uint64
			var generation atomic.Uint64
			generation.Store(3)
			older := prepare(t, ca, "older", func(o *Options) {
				o.Generation = generation.Load
				o.Behind = behind.Store
			})
			newer := prepare(t, ca, "newer", func(o *Options) {
				o.Generation = func() uint64 { return 5 }
				o.Behind = wrong.Store
			})
			if olderDials {
				older.SetPeers([]Peer{peerOf(newer)})
				newer.SetPeers([]Peer{{ID: "older"}})
			} else {
				newer.SetPeers([]Peer{peerOf(older)})
				older.SetPeers([]Peer{{ID: "newer"}})
			}
			older.run(t)
			newer.run(t)
			eventually.True(t, "the older node is notified", func() bool {
				return behind.Load() == 5 && errors.Is(older.Status()[0].Err, ErrOldGeneration)
			})
			if older.Alive("newer") || newer.Alive("older") || wrong.Load() != 0 {
				t.Error("nodes of different generations are connected")
			}
			generation.Store(5)
			eventually.True(t, "nodes of the same generation connect", func() bool { return older.Alive("newer") && newer.Alive("older") })
			generation.Store(4)
			eventually.True(t, "a generation change disconnects them", func() bool {
				return !older.Alive("newer") && !newer.Alive("older")
			})
		})
	}
}

// awaitLoss calls stop, and waits until n announces through Changed that the peer is not alive.
// The first announcement may still be that of the peer's arrival, which Alive reports earlier.
func awaitLoss(t *testing.T, n *node, peer string, stop func()) {
	t.Helper()
	changed := n.Changed()
	stop()
	timeout := time.After(10 * time.Second)
	for {
		select {
		case <-changed:
		case <-timeout:
			t.Fatalf("%s did not announce the loss of %s", n.id, peer)
		}
		if changed = n.Changed(); !n.Alive(peer) {
			return
		}
	}
}

// TestDeadPeer closes a node's socket without notice. Its peer must detect that within two seconds.
func TestDeadPeer(t *testing.T) {
	t.Parallel()
	nodes := mesh(t, nil, "a", "b")
	a, b := nodes[0], nodes[1]
	start := time.Now()
	awaitLoss(t, a, "b", b.silence)
	testenv.Within(t, "detecting a dead node", time.Since(start), 2*time.Second)
	if _, err := a.Open(t.Context(), "b", "echo"); !errors.Is(err, ErrUnreachable) {
		t.Errorf("opened: %v", err)
	}
	s := a.Status()[0]
	if s.Alive || s.Since.Before(start) || s.LastHeard.IsZero() {
		t.Errorf("status %+v", s)
	}
}

// TestPeerRestart checks that both sides reconnect after a node restarts at the same address.
func TestPeerRestart(t *testing.T) {
	t.Parallel()
	ca := newAuthority(t)
	a, b := prepare(t, ca, "a", nil), prepare(t, ca, "b", nil)
	echo(a)
	echo(b)
	a.SetPeers([]Peer{peerOf(b)})
	b.SetPeers([]Peer{{ID: "a"}})
	a.run(t)
	b.run(t)
	eventually.True(t, "alive", func() bool { return a.Alive("b") && b.Alive("a") })
	awaitLoss(t, a, "b", b.stop)
	again := prepareAt(t, ca, "b", b.addr, nil)
	echo(again)
	again.SetPeers([]Peer{{ID: "a"}})
	again.run(t)
	eventually.True(t, "found again", func() bool { return a.Alive("b") && again.Alive("a") })
	if err := ask(t, a, "b", "again"); err != nil {
		t.Error(err)
	}
	// The node moves. Its new address is dialed as soon as it is known.
	again.stop()
	moved := prepare(t, ca, "b", nil)
	echo(moved)
	moved.SetPeers([]Peer{{ID: "a"}})
	moved.run(t)
	a.SetPeers([]Peer{{ID: "b", Addresses: []string{again.addr, moved.addr}}}) // a dead address and the working one
	eventually.True(t, "found at its new address", func() bool { return a.Alive("b") && a.Status()[0].Address == moved.addr })
	a.SetPeers(nil)
	eventually.True(t, "removed on the other side too", func() bool { return !moved.Alive("a") })
	if a.Alive("b") || len(a.Status()) != 0 {
		t.Error("a removed peer is still there")
	}
}

// TestSlowReader checks that many stalled streams do not delay another.
func TestSlowReader(t *testing.T) {
	t.Parallel()
	release := make(chan struct{})
	nodes := mesh(t, func(n *node) {
		echo(n)
		n.Handle("stall", func(_ string, c net.Conn) { <-release; _ = c.Close() })
	}, "a", "b")
	defer close(release)
	a := nodes[0]
	for range 24 {
		c, err := a.Open(t.Context(), "b", "stall")
		assert.NoError(t, err)
		defer func() { _ = c.Close() }()
		_ = c.SetWriteDeadline(time.Now().Add(50 * time.Millisecond))
		if n, err := c.Write(make([]byte, 1<<20)); !errors.Is(err, context.DeadlineExceeded) && !isTimeout(err) {
			t.Fatalf("wrote %d bytes to a stalled stream: %v", n, err)
		}
	}
	start := time.Now()
	assert.NoError(t, ask(t, a, "b", "quick"))
	testenv.Within(t, "an echo beside stalled streams", time.Since(start), time.Second)
	if !a.Alive("b") {
		t.Error("stalled streams stop the heartbeats")
	}
}

func isTimeout(err error) bool {
	var timeout net.Error
	return errors.As(err, &timeout) && timeout.Timeout()
}

func TestStream(t *testing.T) {
	t.Parallel()
	got := make(chan []byte, 1)
	nodes := mesh(t, func(n *node) {
		n.Handle("all", func(_ string, c net.Conn) {
			defer func() { _ = c.Close() }()
			b, err := io.ReadAll(c)
			if err != nil {
				b = []byte(err.Error())
			}
			_, _ = c.Write(b) // the test detects missing bytes
			got <- b
		})
		n.Handle("hold", func(_ string, c net.Conn) {
			_, _ = io.Copy(io.Discard, c)
			_ = c.Close()
		})
	}, "a", "b")
	a := nodes[0]
	c, err := a.Open(t.Context(), "b", "all")
	assert.NoError(t, err)
	sent := bytes.Repeat([]byte("0123456789"), 100_000)
	echoed := make(chan error, 1)
	go func() {
		b, err := io.ReadAll(c)
		if err == nil && !bytes.Equal(b, sent) {
			err = errors.New("other bytes came back")
		}
		echoed <- err
	}()
	_, err = c.Write(sent)
	assert.NoError(t, err)
	assert.NoError(t, c.(interface{ CloseWrite() error }).CloseWrite())
	if b := <-got; !bytes.Equal(b, sent) {
		t.Errorf("%d bytes arrived, want %d", len(b), len(sent))
	}
	if err := <-echoed; err != nil {
		t.Error(err)
	}
	_ = c.Close()
	if _, err := c.Write([]byte("x")); !errors.Is(err, net.ErrClosed) {
		t.Errorf("written after Close: %v", err)
	}

	c, err = a.Open(t.Context(), "b", "hold")
	assert.NoError(t, err)
	_ = c.SetReadDeadline(time.Now().Add(time.Millisecond))
	if _, err := c.Read(make([]byte, 1)); !isTimeout(err) {
		t.Errorf("read past its deadline: %v", err)
	}
	_ = c.SetReadDeadline(time.Time{})
	read := make(chan error, 1)
	go func() { _, err := c.Read(make([]byte, 1)); read <- err }()
	_ = c.Close()
	if err := <-read; !errors.Is(err, net.ErrClosed) {
		t.Errorf("a read during Close ended with %v", err)
	}
	c, err = a.Open(t.Context(), "b", "unheard of")
	assert.NoError(t, err)
	if _, err := c.Read(make([]byte, 1)); !errors.Is(err, ErrService) {
		t.Errorf("unknown service: %v", err)
	}
	_ = c.Close()
	eventually.True(t, "all streams are released", func() bool { return a.usableLink("b", kindPeer).openStreams.Load() == 0 })
	for _, to := range []string{"nobody", "a"} {
		if _, err := a.Open(t.Context(), to, "all"); !errors.Is(err, ErrUnreachable) {
			t.Errorf("opened to %s: %v", to, err)
		}
	}
}

func TestMetrics(t *testing.T) {
	t.Parallel()
	ca := newAuthority(t)
	reg := prometheus.NewPedanticRegistry()
	a, b := prepare(t, ca, "a", func(o *Options) { o.Metrics = reg }), prepare(t, ca, "b", nil)
	a.SetPeers([]Peer{peerOf(b), {ID: "absent"}})
	b.SetPeers([]Peer{{ID: "a"}})
	a.run(t)
	b.run(t)
	eventually.True(t, "alive", func() bool { return a.Alive("b") })
	families, err := reg.Gather()
	assert.NoError(t, err)
	alive := map[string]float64{}
	for _, f := range families {
		if f.GetName() == "shoal_transport_peer_alive" {
			for _, m := range f.GetMetric() {
				alive[m.GetLabel()[0].GetValue()] = m.GetGauge().GetValue()
			}
		}
	}
	if len(alive) != 2 || alive["b"] != 1 || alive["absent"] != 0 {
		t.Errorf("alive: %v", alive)
	}
}

func TestNew(t *testing.T) {
	t.Parallel()
	pc := socket(t, "127.0.0.1:0")
	defer func() { _ = pc.Close() }()
	for name, o := range map[string]Options{
		"no ID": {Conn: pc, Credentials: &credentials{}}, "no socket": {ID: "a", Credentials: &credentials{}}, "no credentials": {ID: "a", Conn: pc},
	} {
		if _, err := New(o); err == nil {
			t.Errorf("%s: New succeeded", name)
		}
	}
}
