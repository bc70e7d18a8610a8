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
)

// cutAt is a connection that breaks after so many writes or reads of its end, or so many bytes of the last one.
type cutAt struct {
	tlsConn
	writes, reads int // calls that work; -1: all
}

var errCut = errors.New("the cable is pulled")

func (c *cutAt) Write(b []byte) (int, error) {
	if c.writes == 0 {
		_, _ = c.tlsConn.Write(b[:len(b)/2])
		_ = c.Close()
		return 0, errCut
	}
	c.writes--
	return c.tlsConn.Write(b)
}

func (c *cutAt) Read(b []byte) (int, error) {
	if c.reads == 0 {
		_ = c.Close()
		return 0, errCut
	}
	c.reads--
	return c.tlsConn.Read(b)
}

// TestALostAnswer cuts the connection at each step of the talk; then the node starts anew and asks again: it is in, once, under
// its first name, and the token was used once.
func TestALostAnswer(t *testing.T) {
	for name, cut := range map[string]cutAt{
		"before the question":   {writes: 0, reads: -1},
		"before the answer":     {writes: -1, reads: 0},
		"in the answer's head":  {writes: -1, reads: 1},
		"in the midst of it":    {writes: -1, reads: 2},
		"not at all, but twice": {writes: -1, reads: -1},
	} {
		t.Run(name, func(t *testing.T) {
			h := start(t)
			k := h.token(1)
			dir, id := t.TempDir(), uuid.NewString()
			once := func(through func(tlsConn) Conn) (Credentials, error) {
				key, err := Apply(dir, k)
				if err != nil {
					t.Fatal(err)
				}
				c, err := h.dial(k)
				if err != nil {
					t.Fatal(err)
				}
				defer c.Close()
				return Ask(t.Context(), through(c), k, key, Self{ID: id, Name: "two"})
			}
			if Asked(dir, k) {
				t.Error("it has asked before it has")
			}
			_, err := once(func(c tlsConn) Conn { return &cutAt{c, cut.writes, cut.reads} })
			if whole := cut.writes < 0 && cut.reads < 0; (err == nil) != whole {
				t.Fatalf("the first time: %v", err)
			}
			if !Asked(dir, k) {
				t.Error("it does not know that it has asked")
			}
			if _, _, err := h.server.Token(t.Context(), members.Media, time.Hour, 1); err != nil {
				t.Fatal(err)
			}
			got, err := once(func(c tlsConn) Conn { return c })
			if err != nil {
				t.Fatalf("the second time: %v", err)
			}
			s := open(t, dir)
			if err := s.Save(got); err != nil {
				t.Fatal(err)
			}
			if Asked(dir, k) {
				t.Error("it asks yet")
			}
			all, err := h.members.Nodes(t.Context())
			if err != nil || len(all) != 2 {
				t.Errorf("%d members (%v)", len(all), err)
			}
			if _, err := h.ask(k, Self{ID: uuid.NewString(), Name: "three"}); err == nil || !strings.Contains(err.Error(), "usage limit") {
				t.Errorf("another node by the same token: %v", err)
			}
			if _, err := h.ask(k, Self{ID: id, Name: "thief"}); err == nil || !strings.Contains(err.Error(), "already") {
				t.Errorf("another node by the same name: %v", err)
			}
		})
	}
}

// TestAnotherWish is not the one before.
func TestAnotherWish(t *testing.T) {
	dir := t.TempDir()
	one, two := ca.NewToken([16]byte{1}), ca.NewToken([16]byte{2})
	a, err := Apply(dir, one)
	if err != nil {
		t.Fatal(err)
	}
	same, err := Apply(dir, one)
	if err != nil || !same.Equal(a) {
		t.Errorf("the same token gives another key (%v)", err)
	}
	b, err := Apply(dir, two)
	if err != nil || b.Equal(a) || Asked(dir, one) || !Asked(dir, two) {
		t.Errorf("another token gives the same key (%v)", err)
	}
}

// TestManyPlaces floods the count of wrong tokens from many addresses.
func TestManyPlaces(t *testing.T) {
	w := newThrottle()
	now := time.Now()
	at := func(s string) netip.Prefix { return listen.ClientPrefix(netip.MustParseAddr(s), listen.MachineBits) }
	bad, good := at("192.0.2.1"), at("192.0.2.2")
	for range maxFailures {
		if !w.allow(bad, now) {
			t.Fatal("too early")
		}
		w.recordFailure(bad, now)
	}
	if w.allow(bad, now) || w.allow(at("::ffff:192.0.2.1"), now) || !w.allow(good, now) {
		t.Error("an address is mistaken for another")
	}
	// A host has all addresses of its network.
	for i := range maxFailures {
		w.recordFailure(at(fmt.Sprintf("2001:db8:1:1::%x", i+1)), now)
	}
	if w.allow(at("2001:db8:1:1:ffff::1"), now) || !w.allow(at("2001:db8:1:2::1"), now) {
		t.Error("of IPv6, 64 bits are not a place")
	}
	// Whoever goes on is remembered, however many others there are.
	for i := range 4 * maxNetworks {
		if i%(maxNetworks/2) == 0 {
			w.recordFailure(bad, now)
		}
		w.recordFailure(at(fmt.Sprintf("10.%d.%d.%d", i>>16, i>>8&255, i&255)), now)
	}
	if w.networks.Len() != maxNetworks {
		t.Errorf("%d are remembered", w.networks.Len())
	}
	if w.allow(bad, now) {
		t.Error("the flood has hidden one")
	}
	if !w.allow(good, now) {
		t.Error("the flood keeps out who has done nothing")
	}
	if !w.allow(bad, now.Add(failureWindow)) {
		t.Error("it is never forgotten")
	}
	w.recordFailure(bad, now.Add(failureWindow))
	if !w.allow(bad, now.Add(failureWindow)) {
		t.Error("the count does not begin anew")
	}
}

// TestTheLogIsNotFlooded by those who are not let in.
func TestTheLogIsNotFlooded(t *testing.T) {
	w := newThrottle()
	now := time.Now()
	told := 0
	for i := range 1000 {
		if _, ok := w.shouldLog(now.Add(time.Duration(i) * time.Millisecond)); ok {
			told++
		}
	}
	more, ok := w.shouldLog(now.Add(time.Second))
	if told != 1 || !ok || more != 999 {
		t.Errorf("told %d times, then of %d more", told, more)
	}
}

// slow is a stranger that says nothing, or more than it may.
type slow struct {
	net.Conn
	until atomic.Int64
}

func (s *slow) Export(string, int) ([]byte, error) { return make([]byte, bindingSize), nil }

func (s *slow) SetReadDeadline(t time.Time) error {
	s.until.Store(time.Until(t).Milliseconds())
	return s.Conn.SetReadDeadline(t)
}

func TestAStrangerIsBounded(t *testing.T) {
	h := start(t)
	ours, theirs := net.Pipe()
	done := make(chan struct{})
	s := &slow{Conn: theirs}
	go func() {
		defer close(done)
		h.server.Serve(s)
	}()
	if _, err := ours.Write([]byte{0, 1, 0, 0}); err != nil { // 64 KiB
		t.Fatal(err)
	}
	var a response
	if err := receive(ours, &a, maxMessageSize); err != nil || a.Error == "" {
		t.Errorf("%+v, %v", a, err)
	}
	_ = ours.Close()
	<-done
	if got := time.Duration(s.until.Load()) * time.Millisecond; got <= 0 || got > requestTimeout {
		t.Errorf("it is waited for for %v", got)
	}
}
