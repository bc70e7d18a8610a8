package join

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/uuid"

	"shoal/cluster/ca"
	"shoal/cluster/members"
	"shoal/internal/network/listen"
	"shoal/internal/testkit/assert"
)

// breakingConn fails after a number of writes or reads, possibly partway through the last one.
type breakingConn struct {
	tlsConn
	writes, reads int // calls that succeed; -1 for all
}

var errCut = errors.New("the cable is pulled")

func (c *breakingConn) Write(b []byte) (int, error) {
	if c.writes == 0 {
		_, _ = c.tlsConn.Write(b[:len(b)/2])
		_ = c.Close()
		return 0, errCut
	}
	c.writes--
	return c.tlsConn.Write(b)
}

func (c *breakingConn) Read(b []byte) (int, error) {
	if c.reads == 0 {
		_ = c.Close()
		return 0, errCut
	}
	c.reads--
	return c.tlsConn.Read(b)
}

// TestLostResponse breaks the connection at each step of a join, restarts the node and retries. The
// node must join once, under its original ID, and use the token once.
func TestLostResponse(t *testing.T) {
	for name, cut := range map[string]breakingConn{
		"before the request":         {writes: 0, reads: -1},
		"before the response":        {writes: -1, reads: 0},
		"in the response header":     {writes: -1, reads: 1},
		"in the response body":       {writes: -1, reads: 2},
		"repeated without a failure": {writes: -1, reads: -1},
	} {
		t.Run(name, func(t *testing.T) {
			h := start(t)
			k := h.token(1)
			dir, id := t.TempDir(), uuid.NewString()
			once := func(through func(tlsConn) Conn) (Credentials, error) {
				key, err := Apply(dir, k)
				assert.NoError(t, err)
				c, err := h.dial(k)
				assert.NoError(t, err)
				defer c.Close()
				return Ask(t.Context(), through(c), k, key, Self{ID: id, Name: "two"})
			}
			if Asked(dir, k) {
				t.Error("Asked is true before the request")
			}
			_, err := once(func(c tlsConn) Conn { return &breakingConn{c, cut.writes, cut.reads} })
			if whole := cut.writes < 0 && cut.reads < 0; (err == nil) != whole {
				t.Fatalf("the first time: %v", err)
			}
			if !Asked(dir, k) {
				t.Error("Asked is false after the request")
			}
			_, _, err = h.server.Token(t.Context(), members.Media, time.Hour, 1)
			assert.NoError(t, err)
			got, err := once(func(c tlsConn) Conn { return c })
			if err != nil {
				t.Fatalf("the second time: %v", err)
			}
			s := open(t, dir)
			assert.NoError(t, s.Save(got))
			if Asked(dir, k) {
				t.Error("Asked is still true after joining")
			}
			all, err := h.members.Nodes(t.Context())
			if err != nil || len(all) != 2 {
				t.Errorf("%d members (%v)", len(all), err)
			}
			if _, err := h.requestJoin(k, Self{ID: uuid.NewString(), Name: "three"}); err == nil || !strings.Contains(err.Error(), "usage limit") {
				t.Errorf("another node by the same token: %v", err)
			}
			if _, err := h.requestJoin(k, Self{ID: id, Name: "thief"}); err == nil || !strings.Contains(err.Error(), "already") {
				t.Errorf("another node by the same name: %v", err)
			}
		})
	}
}

// TestKeyDependsOnToken checks that a pending request's key is reused only for the same token.
func TestKeyDependsOnToken(t *testing.T) {
	dir := t.TempDir()
	one, two := ca.NewToken([16]byte{1}), ca.NewToken([16]byte{2})
	a, err := Apply(dir, one)
	assert.NoError(t, err)
	same, err := Apply(dir, one)
	if err != nil || !same.Equal(a) {
		t.Errorf("the same token gives another key (%v)", err)
	}
	b, err := Apply(dir, two)
	if err != nil || b.Equal(a) || Asked(dir, one) || !Asked(dir, two) {
		t.Errorf("another token gives the same key (%v)", err)
	}
}

// TestFailureLimitPerNetwork floods the failure counter from many addresses.
func TestFailureLimitPerNetwork(t *testing.T) {
	w := newThrottle()
	now := time.Now()
	at := func(s string) netip.Prefix { return listen.ClientPrefix(netip.MustParseAddr(s), listen.MachineBits) }
	bad, good := at("192.0.2.1"), at("192.0.2.2")
	for range maxFailures {
		if !w.allow(bad, now) {
			t.Fatal("blocked too early")
		}
		w.recordFailure(bad, now)
	}
	if w.allow(bad, now) || w.allow(at("::ffff:192.0.2.1"), now) || !w.allow(good, now) {
		t.Error("an address is mistaken for another")
	}
	// An IPv6 host can use every address in its network.
	for i := range maxFailures {
		w.recordFailure(at(fmt.Sprintf("2001:db8:1:1::%x", i+1)), now)
	}
	if w.allow(at("2001:db8:1:1:ffff::1"), now) || !w.allow(at("2001:db8:1:2::1"), now) {
		t.Error("IPv6 addresses are not grouped by /64")
	}
	// An address that keeps failing is not evicted.
	for i := range 4 * maxNetworks {
		if i%(maxNetworks/2) == 0 {
			w.recordFailure(bad, now)
		}
		w.recordFailure(at(fmt.Sprintf("10.%d.%d.%d", i>>16, i>>8&255, i&255)), now)
	}
	if w.networks.Len() != maxNetworks {
		t.Errorf("%d networks are tracked", w.networks.Len())
	}
	if w.allow(bad, now) {
		t.Error("the flood evicted a blocked address")
	}
	if !w.allow(good, now) {
		t.Error("the flood blocked an unrelated address")
	}
	if !w.allow(bad, now.Add(failureWindow)) {
		t.Error("the block did not expire")
	}
	w.recordFailure(bad, now.Add(failureWindow))
	if !w.allow(bad, now.Add(failureWindow)) {
		t.Error("the counter was not reset")
	}
}

func TestRefusalLogIsRateLimited(t *testing.T) {
	w := newThrottle()
	now := time.Now()
	logged := 0
	for i := range 1000 {
		if _, ok := w.shouldLog(now.Add(time.Duration(i) * time.Millisecond)); ok {
			logged++
		}
	}
	more, ok := w.shouldLog(now.Add(time.Second))
	if logged != 1 || !ok || more != 999 {
		t.Errorf("logged %d times, then reported %d more", logged, more)
	}
}

// deadlineConn is the connection of a client that sends nothing or too much.
type deadlineConn struct {
	net.Conn
	until atomic.Int64
}

func (s *deadlineConn) Export(string, int) ([]byte, error) { return make([]byte, bindingSize), nil }

func (s *deadlineConn) SetReadDeadline(t time.Time) error {
	s.until.Store(time.Until(t).Milliseconds())
	return s.Conn.SetReadDeadline(t)
}

func TestUnauthenticatedClientLimits(t *testing.T) {
	h := start(t)
	ours, theirs := net.Pipe()
	done := make(chan struct{})
	s := &deadlineConn{Conn: theirs}
	go func() {
		defer close(done)
		h.server.Serve(s)
	}()
	_, err := ours.Write([]byte{0, 1, 0, 0}) // 64 KiB
	assert.NoError(t, err)
	var a response
	if err := receive(ours, &a, maxMessageSize); err != nil || a.Error == "" {
		t.Errorf("%+v, %v", a, err)
	}
	_ = ours.Close()
	<-done
	if got := time.Duration(s.until.Load()) * time.Millisecond; got <= 0 || got > requestTimeout {
		t.Errorf("read timeout = %v", got)
	}
}
