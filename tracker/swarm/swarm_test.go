package swarm

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"testing"
	"time"

	"shoal/tracker/wire"
)

var start = time.Date(2026, 12, 1, 12, 0, 0, 0, time.UTC)

func id(format string, args ...any) (id wire.ID) {
	copy(id[:], fmt.Sprintf(format, args...))
	return id
}

// crowd is peers of one swarm, each with a connection of its own.
type crowd struct {
	t     *testing.T
	all   *Swarms
	now   time.Time
	local bool
	at    map[int]Place
}

func newCrowd(t *testing.T) *crowd { return &crowd{t: t, all: New(), now: start, at: map[int]Place{}} }

func (c *crowd) socket(n int) Socket { return Socket{Node: "a", Number: uint64(n)} }

// come announces a peer with some offers and gives who was offered what.
func (c *crowd) come(n int, address string, offers int) map[int]wire.ID {
	c.t.Helper()
	c.at[n] = PlaceOf(netip.MustParseAddr(address))
	m := &wire.Message{Swarm: id("s"), Peer: id("p%d", n)}
	for i := range offers {
		m.Offers = append(m.Offers, wire.Offer{ID: id("o%d.%d", n, i), Offer: wire.Description{Type: "offer", SDP: "v=0"}})
	}
	letters := c.all.Hear(c.now, c.socket(n), c.at[n], m, c.local)
	if len(letters) == 0 || letters[0].To != c.socket(n) {
		c.t.Fatalf("peer %d is told nothing: %v", n, letters)
	}
	got := map[int]wire.ID{}
	for _, l := range letters[1:] {
		var offer struct {
			ID wire.ID `json:"offer_id"`
		}
		if err := json.Unmarshal(l.Text, &offer); err != nil {
			c.t.Fatal(err)
		}
		if _, twice := got[int(l.To.Number)]; twice || l.To == c.socket(n) {
			c.t.Errorf("peer %d has two offers of %d, or its own", l.To.Number, n)
		}
		got[int(l.To.Number)] = offer.ID
	}
	return got
}

// answer gives how many are told of an answer.
func (c *crowd) answer(from, to int, offer wire.ID) int {
	return len(c.all.Hear(c.now, c.socket(from), c.at[from], &wire.Message{
		Swarm: id("s"), Peer: id("p%d", from), To: id("p%d", to), OfferID: offer, Answer: &wire.Description{Type: "answer", SDP: "v=0"},
	}, c.local))
}

func TestNearestFirst(t *testing.T) {
	c := newCrowd(t)
	for n := range 200 {
		c.come(n, fmt.Sprintf("198.%d.100.7", n%250), 0)
	}
	for n := 200; n < 203; n++ {
		c.come(n, "203.0.113.5", 0)
	}
	near, far := 0, 0
	for n := 300; n < 340; n++ {
		for to := range c.come(n, "203.0.113.5", 5) {
			if to < 200 {
				far++
			} else {
				near++
			}
		}
		c.all.Leave(c.socket(n))
	}
	if near+far != 200 || near < 120 || far < 60 {
		t.Errorf("%d offers to the same network, %d elsewhere", near, far)
	}
}

// TestNobodyIsToldElsewhere is the default: an offer has its sender's addresses in it.
func TestNobodyIsToldElsewhere(t *testing.T) {
	places := []string{"203.0.113.5", "203.0.113.6", "10.0.0.4", "192.168.1.7", "2001:db8:1:2::1", "2001:db8:1:3::1", "203.0.113.5", "2001:db8:1:2::ffff", "10.0.0.4", "127.0.0.1", "127.0.0.1"}
	with := [][]int{{6}, {}, {3}, {2, 8}, {7}, {}, {0}, {4}, {3}, {}, {}}
	c := newCrowd(t)
	c.local = true
	for n, at := range places {
		c.come(n, at, 0)
	}
	unknown := &wire.Message{Swarm: id("s"), Peer: id("x"), Offers: []wire.Offer{{Offer: wire.Description{Type: "offer", SDP: "v=0"}}}}
	for range 2 {
		if letters := c.all.Hear(c.now, Socket{"b", 1}, Place{}, unknown, true); len(letters) != 1 {
			t.Errorf("a peer whose place is not known meets others: %v", letters)
		}
	}
	for n, at := range places {
		got := c.come(n, at, 5)
		for _, to := range with[n] {
			if _, ok := got[to]; !ok || len(got) != len(with[n]) {
				t.Errorf("%s is offered to %v", at, got)
			}
		}
		if len(got) != len(with[n]) {
			t.Errorf("%s is offered to %v", at, got)
		}
	}
}

func TestAnswers(t *testing.T) {
	c := newCrowd(t)
	c.come(1, "10.0.0.1", 0)
	c.come(3, "10.0.0.3", 0)
	offers := c.come(2, "10.0.0.2", 1)
	to, other := 1, 3
	if _, ok := offers[3]; ok {
		to, other = 3, 1
	}
	offer := offers[to]
	if c.answer(other, 2, offer) != 0 || c.answer(to, other, offer) != 0 || c.answer(to, 2, id("another")) != 0 || c.answer(9, 2, offer) != 0 {
		t.Error("an answer is passed on to what was not offered")
	}
	if c.answer(to, 2, offer) != 1 {
		t.Error("an answer is not passed on")
	}
	if c.answer(to, 2, offer) != 0 {
		t.Error("an answer is passed on twice")
	}
	offers = c.come(2, "10.0.0.2", 2)
	c.all.Leave(c.socket(2))
	if c.answer(1, 2, offers[1]) != 0 {
		t.Error("an answer is passed on to who is gone")
	}
}

func TestFullPeersAreLeftAlone(t *testing.T) {
	c := newCrowd(t)
	c.come(0, "10.0.0.1", 0)
	for n := 1; n <= maxLinks; n++ {
		offers := c.come(n, "10.0.0.2", 1)
		if c.answer(0, n, offers[0]) != 1 {
			t.Fatalf("peer %d is offered to %v", n, offers)
		}
		c.all.Leave(c.socket(n))
	}
	if got := c.come(99, "10.0.0.2", 5); len(got) != 0 {
		t.Errorf("it gets %v", got)
	}
	c.now = c.now.Add(linkTTL)
	if got := c.come(99, "10.0.0.2", 5); len(got) != 1 {
		t.Errorf("later it gets %v", got)
	}
}

func TestAPeerBelongsToItsConnection(t *testing.T) {
	c := newCrowd(t)
	c.come(1, "10.0.0.1", 0)
	m := &wire.Message{Swarm: id("s"), Peer: id("p1")}
	refused := string(wire.AppendFailure(nil, &m.Swarm, "peer_id is in use by another connection: generate a new one or try again in a minute"))
	if l := c.all.Hear(c.now, c.socket(2), Place{}, m, false); len(l) != 1 || string(l[0].Text) != refused {
		t.Errorf("got %s", l[0].Text)
	}
	c.all.Leave(c.socket(1))
	if l := c.all.Hear(c.now, c.socket(2), Place{}, m, false); len(l) != 1 || string(l[0].Text) == refused {
		t.Errorf("got %v", l)
	}
}

func TestWhoIsGoneIsForgotten(t *testing.T) {
	c := newCrowd(t)
	for n := range 20 {
		c.come(n, "10.0.0.1", 3)
	}
	c.all.Hear(c.now, c.socket(0), Place{}, &wire.Message{Swarm: id("s"), Peer: id("p0"), Gone: true}, false)
	c.all.Leave(c.socket(1))
	if _, peers := c.all.Len(); peers != 18 {
		t.Errorf("%d peers", peers)
	}
	c.now = c.now.Add(peerTimeout)
	c.come(2, "10.0.0.1", 3)
	c.now = c.now.Add(time.Second)
	c.all.Expire(c.now)
	if _, peers := c.all.Len(); peers != 1 {
		t.Errorf("%d peers", peers)
	}
	c.all.LeaveAll("a")
	if swarms, peers := c.all.Len(); swarms != 0 || peers != 0 || len(c.all.bySocket) != 0 {
		t.Errorf("%d swarms, %d peers", swarms, peers)
	}
}

func TestBounds(t *testing.T) {
	all := New()
	for n := range 3 * maxSwarms {
		all.Hear(start, Socket{"a", uint64(n / 20)}, Place{}, &wire.Message{Swarm: id("%d", n), Peer: id("p")}, false)
	}
	if swarms, _ := all.Len(); swarms != maxSwarms {
		t.Errorf("%d swarms", swarms)
	}
	if all.byID[id("%d", 3*maxSwarms-1)] != nil {
		t.Error("a connection is in more swarms than it may")
	}
	for n := range maxPeers + 100 {
		all.Hear(start, Socket{"b", uint64(n)}, Place{}, &wire.Message{Swarm: id("%d", n%10), Peer: id("p%d", n)}, false)
	}
	if _, peers := all.Len(); peers != maxPeers {
		t.Errorf("%d peers", peers)
	}
}

// BenchmarkAnnounce is one more in a crowd.
func BenchmarkAnnounce(b *testing.B) {
	all := New()
	m := &wire.Message{Swarm: id("s"), Offers: make([]wire.Offer, 5)}
	for n := range 3000 {
		m.Peer = id("p%d", n)
		all.Hear(start, Socket{"a", uint64(n)}, PlaceOf(netip.AddrFrom4([4]byte{198, byte(n), byte(n >> 8), 1})), m, false)
	}
	n := 0
	for b.Loop() {
		m.Peer = id("p%d", n)
		all.Hear(start, Socket{"a", uint64(n)}, Place{}, m, false)
		n = (n + 1) % 3000
	}
}
