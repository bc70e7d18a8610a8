package transport

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/http3"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
)

// public makes a node serve HTTP/3 on its cluster socket.
func public(t testing.TB) func(*node) {
	cert := newAuthority(t).issue(t, "public").cert
	return func(n *node) {
		n.opts.Public = &tls.Config{GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
			return &tls.Config{Certificates: []tls.Certificate{*cert}, NextProtos: []string{"h3"}}, nil
		}}
		n.opts.ServePublic = func(c *quic.Conn) {
			s := http3.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				_, _ = io.Copy(io.Discard, r.Body)
				_, _ = io.WriteString(w, "part")
			})}
			_ = s.ServeQUICConn(c)
			_ = c.CloseWithError(0, "")
		}
	}
}

// sendOnlyConn discards incoming packets, so that its handshakes stay half open.
type sendOnlyConn struct{ net.PacketConn }

func (d sendOnlyConn) ReadFrom(b []byte) (int, net.Addr, error) {
	for {
		if _, _, err := d.PacketConn.ReadFrom(b); err != nil {
			return 0, nil, err
		}
	}
}

// crowd is a group of unauthenticated clients, each with its own socket at a non-member address.
type crowd struct {
	t          testing.TB
	to         *net.UDPAddr
	socks      []io.Closer
	quics      []*quic.Transport
	handshakes chan struct{} // limits concurrent handshakes
	wg         sync.WaitGroup
}

func newCrowd(t testing.TB, n *node) *crowd {
	to, err := net.ResolveUDPAddr("udp4", n.addr)
	assert.NoError(t, err)
	return &crowd{t: t, to: to, handshakes: make(chan struct{}, 8)}
}

func (c *crowd) newSocket(i int) *net.UDPConn {
	pc := socket(c.t, fmt.Sprintf("127.0.1.%d:0", 1+i%4))
	c.socks = append(c.socks, pc)
	return pc
}

func (c *crowd) dialer(pc net.PacketConn) *quic.Transport {
	tr := &quic.Transport{Conn: pc}
	c.quics = append(c.quics, tr)
	return tr
}

func (c *crowd) dial(ctx context.Context, tr *quic.Transport) (*quic.Conn, error) {
	return tr.Dial(ctx, c.to, &tls.Config{InsecureSkipVerify: true, NextProtos: []string{"h3"}}, &quic.Config{
		HandshakeIdleTimeout: 20 * time.Second,
		MaxIdleTimeout:       5 * time.Second, // otherwise a lost close is noticed only after 30 s
		KeepAlivePeriod:      time.Second,
	})
}

// halfOpen starts a handshake and never completes it.
func (c *crowd) halfOpen(ctx context.Context, i int) {
	tr := c.dialer(sendOnlyConn{c.newSocket(i)})
	c.wg.Go(func() {
		if _, err := c.dial(ctx, tr); err == nil {
			c.t.Error("a send-only client connected")
		}
	})
}

// greedy opens as many requests and sends as much as it can, and finishes none. It increments in
// once connected.
func (c *crowd) greedy(ctx context.Context, i int, in *atomic.Int32) {
	tr := c.dialer(c.newSocket(i))
	c.wg.Go(func() {
		c.handshakes <- struct{}{}
		conn, err := c.dial(ctx, tr)
		<-c.handshakes
		if err != nil {
			if ctx.Err() == nil {
				c.t.Errorf("a client failed to connect: %v", err)
			}
			return
		}
		in.Add(1)
		opened := 0
		for {
			s, err := conn.OpenStream()
			if err != nil {
				break
			}
			_, _ = s.Write([]byte{1, 0x80, 0, 0x40, 0}) // HEADERS of 16 KiB
			opened++
		}
		if opened > maxGuestStreams {
			c.t.Errorf("a client opened %d requests", opened)
		}
		if s, err := conn.OpenUniStream(); err == nil && i%6 == 0 { // all of them would overrun a busy test's sockets
			_ = s.SetWriteDeadline(time.Now().Add(200 * time.Millisecond))
			junk := make([]byte, 8*guestWindow)
			rand.Read(junk)
			if n, err := s.Write(append([]byte{0x21}, junk...)); err == nil { // an unknown stream type
				c.t.Errorf("an unread stream accepted %d bytes", n)
			}
		}
		<-ctx.Done()
		_ = conn.CloseWithError(0, "")
	})
}

// noise sends datagrams that are not QUIC packets.
func (c *crowd) noise(i int) {
	pc := c.newSocket(i)
	c.wg.Go(func() {
		b := make([]byte, 1200)
		for k := range 50 {
			rand.Read(b)
			b[0] |= 0x80 * byte(k%2) // a long header, or a short one
			_, _ = pc.WriteTo(b, c.to)
		}
	})
}

func (c *crowd) leave() {
	for _, tr := range c.quics {
		_ = tr.Close()
	}
	for _, s := range c.socks {
		_ = s.Close()
	}
	c.wg.Wait()
}

// TestHostile floods a leader's socket in waves while it carries Raft and heartbeats. Writes must
// continue, and each wave's resources must be released.
func TestHostile(t *testing.T) {
	all := voters(t, public(t), "a", "b", "c")
	leader := func() *voter {
		for _, v := range all {
			if v.raft.State() == raft.Leader {
				return v
			}
		}
		return nil
	}
	var attacked *voter
	eventually.True(t, "there is a leader", func() bool { attacked = leader(); return attacked != nil })

	ctx, cancel := context.WithCancel(t.Context())
	var watching sync.WaitGroup
	var applied atomic.Int32
	var longest atomic.Int64 // longest time between writes, including any election on a busy machine
	watching.Go(func() {
		last := time.Now()
		for ctx.Err() == nil {
			if l := leader(); l != nil && l.raft.Apply([]byte("x"), 2*time.Second).Error() == nil {
				applied.Add(1)
				longest.Store(max(longest.Load(), int64(time.Since(last))))
				last = time.Now()
			}
			select {
			case <-time.After(10 * time.Millisecond):
			case <-ctx.Done():
			}
		}
	})

	memory := func() int64 {
		runtime.GC()
		runtime.GC() // the second collection empties the pools
		var m runtime.MemStats
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc + m.StackInuse)
	}
	var after []int64
	size := testenv.Scale(18, 60) // more than unproven, so that address validation starts
	// A new leader opens connections with about 3 MB of buffers, so the last wave must have no election.
	var term uint64
	for wave := 0; wave < 3 || wave < 8 && attacked.raft.CurrentTerm() != term; wave++ {
		term = attacked.raft.CurrentTerm()
		c := newCrowd(t, attacked.node)
		wctx, end := context.WithCancel(t.Context())
		var in atomic.Int32
		for i := range size {
			c.greedy(wctx, i, &in)
		}
		eventually.True(t, "the clients are connected", func() bool { return in.Load() == int32(size) })
		for i := range size * 4 / 3 {
			c.halfOpen(wctx, i)
		}
		for i := range size {
			c.noise(i)
		}
		before := applied.Load()
		eventually.True(t, "writes continue", func() bool { return applied.Load() >= before+20 })
		if held := attacked.guestSlots.InUse(); held > maxConns {
			t.Errorf("%d clients are connected", held)
		}
		end()
		c.leave()
		eventually.True(t, "all connection slots are released", func() bool { return attacked.guestSlots.InUse() == 0 })
		after = append(after, memory())
		t.Logf("wave %d: %d changes so far, at most %v apart; %.1f MB are in use", wave, applied.Load(), time.Duration(longest.Load()), float64(after[wave])/1e6)
	}
	cancel()
	watching.Wait()
	testenv.Within(t, "the longest pause between changes", time.Duration(longest.Load()), 15*time.Second)
	for _, v := range all {
		for _, w := range all {
			if v != w {
				eventually.True(t, v.id+" sees "+w.id, func() bool { return v.Alive(w.id) })
			}
		}
	}
	// Closed connections hold memory until their timers expire. Leaked memory never comes back.
	deadline := time.Now().Add(30 * time.Second)
	previous, last := after[len(after)-2], after[len(after)-1]
	for growth := last - previous; growth > int64(size)*(4<<20)/60; growth = memory() - previous {
		if time.Now().After(deadline) {
			t.Fatalf("another wave left %.1f MB", float64(growth)/1e6)
		}
		time.Sleep(500 * time.Millisecond)
	}
}

// TestGuests checks that non-member addresses may open fewer streams than members.
func TestGuests(t *testing.T) {
	t.Parallel()
	ca := newAuthority(t)
	home := prepare(t, ca, "home", nil)
	public(t)(home)
	member := socket(t, "127.0.1.9:0")
	defer member.Close()
	home.SetPeers([]Peer{{ID: "other", Addresses: []string{member.LocalAddr().String()}}})
	home.run(t)
	for from, want := range map[string]int{"127.0.1.8:0": maxGuestStreams, "127.0.1.9:0": maxStreams} {
		pc := socket(t, from)
		tr := &quic.Transport{Conn: pc}
		c := newCrowd(t, home)
		conn, err := c.dial(t.Context(), tr)
		assert.NoError(t, err)
		opened := 0
		for {
			if _, err := conn.OpenStream(); err != nil {
				break
			}
			opened++
		}
		if opened != want {
			t.Errorf("from %s %d streams can be opened, want %d", from, opened, want)
		}
		_ = conn.CloseWithError(0, "")
		_ = tr.Close()
		_ = pc.Close()
	}
}
