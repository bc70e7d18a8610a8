package swarm

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
	"shoal/tracker/wire"
)

var start = time.Date(2026, 12, 1, 12, 0, 0, 0, time.UTC)

func id(format string, args ...any) (id wire.ID) {
	copy(id[:], fmt.Sprintf(format, args...))
	return id
}

// testSwarm has the peers of one swarm, each on its own connection.
type testSwarm struct {
	t     *testing.T
	all   *Swarms
	now   time.Time
	local bool
	at    map[int]Location
}

func newTestSwarm(t *testing.T) *testSwarm {
	return &testSwarm{t: t, all: New(), now: start, at: map[int]Location{}}
}

func (c *testSwarm) socket(n int) Socket { return Socket{Node: "a", Number: uint64(n)} }

// announce adds a peer with some offers and returns the offer IDs by recipient.
func (c *testSwarm) announce(n int, address string, offers int) map[int]wire.ID {
	c.t.Helper()
	c.at[n] = LocationOf(netip.MustParseAddr(address))
	m := &wire.Message{Swarm: id("s"), Peer: id("p%d", n)}
	for i := range offers {
		m.Offers = append(m.Offers, wire.Offer{ID: id("o%d.%d", n, i), Offer: wire.Description{Type: "offer", SDP: "v=0"}})
	}
	messages := c.all.Hear(c.now, c.socket(n), c.at[n], m, c.local)
	if len(messages) == 0 || messages[0].To != c.socket(n) {
		c.t.Fatalf("peer %d got no reply: %v", n, messages)
	}
	got := map[int]wire.ID{}
	for _, l := range messages[1:] {
		var offer struct {
			ID wire.ID `json:"offer_id"`
		}
		assert.NoError(c.t, json.Unmarshal(l.Text, &offer))
		if _, twice := got[int(l.To.Number)]; twice || l.To == c.socket(n) {
			c.t.Errorf("peer %d got two offers from %d, or its own", l.To.Number, n)
		}
		got[int(l.To.Number)] = offer.ID
	}
	return got
}

// answer sends an answer and returns the number of recipients.
func (c *testSwarm) answer(from, to int, offer wire.ID) int {
	return len(c.all.Hear(c.now, c.socket(from), c.at[from], &wire.Message{
		Swarm: id("s"), Peer: id("p%d", from), To: id("p%d", to), OfferID: offer, Answer: &wire.Description{Type: "answer", SDP: "v=0"},
	}, c.local))
}

func TestNearestFirst(t *testing.T) {
	c := newTestSwarm(t)
	for n := range 200 {
		c.announce(n, fmt.Sprintf("198.%d.100.7", n%250), 0)
	}
	for n := 200; n < 203; n++ {
		c.announce(n, "203.0.113.5", 0)
	}
	sameNetwork, otherNetwork := 0, 0
	for n := 300; n < 340; n++ {
		for to := range c.announce(n, "203.0.113.5", 5) {
			if to < 200 {
				otherNetwork++
			} else {
				sameNetwork++
			}
		}
		c.all.Leave(c.socket(n))
	}
	if sameNetwork+otherNetwork != 200 || sameNetwork < 120 || otherNetwork < 60 {
		t.Errorf("%d offers to the same network, %d elsewhere", sameNetwork, otherNetwork)
	}
}

// TestOffersStayOnTheNetwork checks the default policy. An offer contains its sender's addresses.
func TestOffersStayOnTheNetwork(t *testing.T) {
	addrs := []string{"203.0.113.5", "203.0.113.6", "10.0.0.4", "192.168.1.7", "2001:db8:1:2::1", "2001:db8:1:3::1", "203.0.113.5", "2001:db8:1:2::ffff", "10.0.0.4", "127.0.0.1", "127.0.0.1"}
	neighbors := [][]int{{6}, {}, {3}, {2, 8}, {7}, {}, {0}, {4}, {3}, {}, {}}
	c := newTestSwarm(t)
	c.local = true
	for n, at := range addrs {
		c.announce(n, at, 0)
	}
	unknown := &wire.Message{Swarm: id("s"), Peer: id("x"), Offers: []wire.Offer{{Offer: wire.Description{Type: "offer", SDP: "v=0"}}}}
	for range 2 {
		if messages := c.all.Hear(c.now, Socket{"b", 1}, Location{}, unknown, true); len(messages) != 1 {
			t.Errorf("a peer with an unknown location was matched: %v", messages)
		}
	}
	for n, at := range addrs {
		got := c.announce(n, at, 5)
		for _, to := range neighbors[n] {
			if _, ok := got[to]; !ok || len(got) != len(neighbors[n]) {
				t.Errorf("%s is offered to %v", at, got)
			}
		}
		if len(got) != len(neighbors[n]) {
			t.Errorf("%s is offered to %v", at, got)
		}
	}
}

func TestAnswers(t *testing.T) {
	c := newTestSwarm(t)
	c.announce(1, "10.0.0.1", 0)
	c.announce(3, "10.0.0.3", 0)
	offers := c.announce(2, "10.0.0.2", 1)
	to, other := 1, 3
	if _, ok := offers[3]; ok {
		to, other = 3, 1
	}
	offer := offers[to]
	if c.answer(other, 2, offer) != 0 || c.answer(to, other, offer) != 0 || c.answer(to, 2, id("another")) != 0 || c.answer(9, 2, offer) != 0 {
		t.Error("an answer without a matching offer was forwarded")
	}
	if c.answer(to, 2, offer) != 1 {
		t.Error("an answer was not forwarded")
	}
	if c.answer(to, 2, offer) != 0 {
		t.Error("an answer was forwarded twice")
	}
	offers = c.announce(2, "10.0.0.2", 2)
	c.all.Leave(c.socket(2))
	if c.answer(1, 2, offers[1]) != 0 {
		t.Error("an answer was forwarded to a peer that left")
	}
}

func TestFullPeersGetNoOffers(t *testing.T) {
	c := newTestSwarm(t)
	c.announce(0, "10.0.0.1", 0)
	for n := 1; n <= maxLinks; n++ {
		offers := c.announce(n, "10.0.0.2", 1)
		if c.answer(0, n, offers[0]) != 1 {
			t.Fatalf("peer %d is offered to %v", n, offers)
		}
		c.all.Leave(c.socket(n))
	}
	if got := c.announce(99, "10.0.0.2", 5); len(got) != 0 {
		t.Errorf("offers = %v", got)
	}
	c.now = c.now.Add(linkTTL)
	if got := c.announce(99, "10.0.0.2", 5); len(got) != 1 {
		t.Errorf("later offers = %v", got)
	}
}

func TestAPeerBelongsToItsConnection(t *testing.T) {
	c := newTestSwarm(t)
	c.announce(1, "10.0.0.1", 0)
	m := &wire.Message{Swarm: id("s"), Peer: id("p1")}
	refused := string(wire.AppendFailure(nil, &m.Swarm, "peer_id is in use by another connection: generate a new one or try again in a minute"))
	if l := c.all.Hear(c.now, c.socket(2), Location{}, m, false); len(l) != 1 || string(l[0].Text) != refused {
		t.Errorf("got %s", l[0].Text)
	}
	c.all.Leave(c.socket(1))
	if l := c.all.Hear(c.now, c.socket(2), Location{}, m, false); len(l) != 1 || string(l[0].Text) == refused {
		t.Errorf("got %v", l)
	}
}

func TestDepartedPeersAreRemoved(t *testing.T) {
	c := newTestSwarm(t)
	for n := range 20 {
		c.announce(n, "10.0.0.1", 3)
	}
	c.all.Hear(c.now, c.socket(0), Location{}, &wire.Message{Swarm: id("s"), Peer: id("p0"), Gone: true}, false)
	c.all.Leave(c.socket(1))
	if _, peers := c.all.Len(); peers != 18 {
		t.Errorf("%d peers", peers)
	}
	c.now = c.now.Add(peerTimeout)
	c.announce(2, "10.0.0.1", 3)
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

func TestLimits(t *testing.T) {
	all := New()
	for n := range 3 * maxSwarms {
		all.Hear(start, Socket{"a", uint64(n / 20)}, Location{}, &wire.Message{Swarm: id("%d", n), Peer: id("p")}, false)
	}
	if swarms, _ := all.Len(); swarms != maxSwarms {
		t.Errorf("%d swarms", swarms)
	}
	if all.byID[id("%d", 3*maxSwarms-1)] != nil {
		t.Error("a connection exceeded its swarm limit")
	}
	for n := range maxPeers + 100 {
		all.Hear(start, Socket{"b", uint64(n)}, Location{}, &wire.Message{Swarm: id("%d", n%10), Peer: id("p%d", n)}, false)
	}
	if _, peers := all.Len(); peers != maxPeers {
		t.Errorf("%d peers", peers)
	}
}

// BenchmarkAnnounce adds a peer to a large swarm.
func BenchmarkAnnounce(b *testing.B) {
	all := New()
	m := &wire.Message{Swarm: id("s"), Offers: make([]wire.Offer, 5)}
	for n := range 3000 {
		m.Peer = id("p%d", n)
		all.Hear(start, Socket{"a", uint64(n)}, LocationOf(netip.AddrFrom4([4]byte{198, byte(n), byte(n >> 8), 1})), m, false)
	}
	n := 0
	for b.Loop() {
		m.Peer = id("p%d", n)
		all.Hear(start, Socket{"a", uint64(n)}, Location{}, m, false)
		n = (n + 1) % 3000
	}
}
