package swarm

import (
	"math/rand/v2"
	"slices"
	"time"

	"shoal/tracker/wire"
)

// Bounds. A peer here takes less than a kilobyte. Swarms are not held against a list of names: each release of a player makes its
// names of other things (URLs, bit rates, sizes, codecs), and a list would shut out the next one. What a stranger gets here by a
// name of his own is a place to meet, within these bounds.
const (
	maxSwarms   = 2000
	maxPeers    = 32_000 // as many as the connections that a node takes may be: a few of them cannot keep others out
	maxOfSocket = 8      // swarms of one page: a player is in one for each rendition that it has tried
	maxPending  = 16     // offers that a peer may still answer
	// maxLinks is how many connections a peer gets by way of us before it is left alone; they are forgotten by half every
	// linksFor, since nobody says when one ends.
	maxLinks = 12
	linksFor = 5 * time.Minute
	// look is how many peers are looked at for near ones.
	look = 1000
)

// How often peers are to announce themselves, and for how long one counts that says nothing.
const (
	Interval      = 30 * time.Second
	smallInterval = 20 * time.Second // while there are less than small
	small         = 10
	silence       = 75 * time.Second
)

// Socket is a peer's connection, wherever in the cluster it ends.
type Socket struct {
	Node   string
	Number uint64
}

// Letter is what somebody is to be told.
type Letter struct {
	To   Socket
	Text []byte
}

// Swarms are all there are.
type Swarms struct {
	all     map[wire.ID]*swarm
	sockets map[Socket][]*peer
	peers   int
}

// New makes room for swarms.
func New() *Swarms { return &Swarms{all: map[wire.ID]*swarm{}, sockets: map[Socket][]*peer{}} }

type swarm struct {
	id    wire.ID
	peers map[wire.ID]*peer
	list  []*peer // the same, in no order
	whole int     // that have all there is
}

type peer struct {
	swarm  *swarm
	at     int // in its list
	id     wire.ID
	socket Socket
	place  Place
	whole  bool
	seen   time.Time

	links   int
	since   time.Time // links were halved last
	pending []pending // offers that it was given, the newest last
}

// pending is an offer that its receiver may answer.
type pending struct {
	from  *peer
	offer wire.ID
}

// Len is how many swarms and peers there are.
func (s *Swarms) Len() (swarms, peers int) { return len(s.all), s.peers }

// Hear takes what a peer says, and gives what is to be told to whom. With local, nobody is told of a peer that is on another
// network.
func (s *Swarms) Hear(now time.Time, from Socket, place Place, m *wire.Message, local bool) []Letter {
	if m.Scrape != nil {
		return []Letter{{from, wire.AppendScraped(nil, m.Scrape, s.count(m.Scrape))}}
	}
	p, refused := s.peer(now, from, place, m)
	if refused != "" {
		return []Letter{{from, wire.AppendFailure(nil, &m.Swarm, refused)}}
	}
	switch {
	case p == nil:
		return nil
	case m.Gone:
		s.remove(p)
		return nil
	case m.Answer != nil:
		return p.answer(now, m)
	}
	w := p.swarm
	if m.Whole && !p.whole {
		p.whole = true
		w.whole++
	}
	again := Interval
	if len(w.list) < small {
		again = smallInterval
	}
	letters := []Letter{{from, wire.AppendAnnounced(nil, w.id, again, wire.Count{Whole: w.whole, Partial: len(w.list) - w.whole})}}
	for i, q := range w.choose(now, p, len(m.Offers), local) {
		q.given(pending{p, m.Offers[i].ID})
		letters = append(letters, Letter{q.socket, wire.AppendOffer(nil, w.id, p.id, &m.Offers[i])})
	}
	return letters
}

func (s *Swarms) count(ids []wire.ID) []wire.Count {
	counts := make([]wire.Count, len(ids))
	for i, id := range ids {
		if w := s.all[id]; w != nil {
			counts[i] = wire.Count{Whole: w.whole, Partial: len(w.list) - w.whole}
		}
	}
	return counts
}

// peer finds or makes who speaks; nil if he was not here and has nothing to say that would make him a peer.
func (s *Swarms) peer(now time.Time, from Socket, place Place, m *wire.Message) (p *peer, refused string) {
	w := s.all[m.Swarm]
	if w != nil {
		p = w.peers[m.Peer]
	}
	switch {
	case p != nil && p.socket != from:
		// Everybody learns the identifiers of others: nobody gets answers by giving another's for his own.
		return nil, "peer_id is in use by another connection: generate a new one or try again in a minute"
	case p != nil:
		p.seen = now
		return p, ""
	case m.Gone || m.Answer != nil:
		return nil, ""
	case s.peers >= maxPeers || len(s.sockets[from]) >= maxOfSocket:
		return nil, "too many peers: try again in a minute"
	}
	if w == nil {
		if len(s.all) >= maxSwarms {
			s.makeRoom()
		}
		w = &swarm{id: m.Swarm, peers: map[wire.ID]*peer{}}
		s.all[m.Swarm] = w
	}
	p = &peer{swarm: w, at: len(w.list), id: m.Peer, socket: from, place: place, seen: now, since: now}
	w.peers[p.id], w.list = p, append(w.list, p)
	s.sockets[from] = append(s.sockets[from], p)
	s.peers++
	return p, ""
}

// makeRoom gives up a swarm for a new one: the smallest of some, in which there is the least to lose. Its peers are back with their
// next announcement, if there is room.
func (s *Swarms) makeRoom() {
	var least *swarm
	seen := 0
	for _, w := range s.all { // in another order each time
		if least == nil || len(w.list) < len(least.list) {
			least = w
		}
		if seen++; seen == 50 || len(least.list) == 1 {
			break
		}
	}
	for _, p := range slices.Clone(least.list) {
		s.remove(p)
	}
}

// remove forgets a peer. Offers of his that others have are not answered any more.
func (s *Swarms) remove(p *peer) {
	w := p.swarm
	if w.peers[p.id] != p {
		return
	}
	delete(w.peers, p.id)
	last := w.list[len(w.list)-1]
	w.list[p.at], last.at = last, p.at
	w.list[len(w.list)-1] = nil
	w.list = w.list[:len(w.list)-1]
	if p.whole {
		w.whole--
	}
	if s.peers--; len(w.list) == 0 {
		delete(s.all, w.id)
	}
	rest := slices.DeleteFunc(s.sockets[p.socket], func(o *peer) bool { return o == p })
	if s.sockets[p.socket] = rest; len(rest) == 0 {
		delete(s.sockets, p.socket)
	}
	p.pending = nil
}

// Leave forgets the peers of a connection that has ended.
func (s *Swarms) Leave(from Socket) {
	for _, p := range slices.Clone(s.sockets[from]) {
		s.remove(p)
	}
}

// LeaveAll forgets the peers of all connections to a node.
func (s *Swarms) LeaveAll(node string) {
	for from := range s.sockets {
		if from.Node == node {
			s.Leave(from)
		}
	}
}

// Expire forgets peers that have said nothing for long.
func (s *Swarms) Expire(now time.Time) {
	for _, w := range s.all {
		for _, p := range slices.Clone(w.list) {
			if now.Sub(p.seen) > silence {
				s.remove(p)
			}
		}
	}
}

// full says whether a peer has connections enough.
func (p *peer) full(now time.Time) bool {
	for ; p.links > 0 && now.Sub(p.since) >= linksFor; p.since = p.since.Add(linksFor) {
		p.links /= 2
	}
	return p.links >= maxLinks
}

// given notes an offer that a peer may answer, in place of the oldest where there are many.
func (p *peer) given(o pending) {
	if len(p.pending) == maxPending {
		p.pending = slices.Delete(p.pending, 0, 1)
	}
	p.pending = append(p.pending, o)
}

// answer passes an answer on, once, to whoever made the offer, if the peer was given that.
func (p *peer) answer(now time.Time, m *wire.Message) []Letter {
	i := slices.IndexFunc(p.pending, func(o pending) bool { return o.from.id == m.To && o.offer == m.OfferID })
	if i < 0 {
		return nil
	}
	to := p.pending[i].from
	p.pending = slices.Delete(p.pending, i, i+1)
	if p.swarm.peers[to.id] != to {
		return nil // he is gone
	}
	for _, one := range []*peer{p, to} {
		if one.links == 0 {
			one.since = now
		}
		one.links++
	}
	return []Letter{{to.socket, wire.AppendAnswer(nil, m)}}
}

// choose finds who gets a peer's offers: two of five go to whoever it is, the others to the nearest.
func (w *swarm) choose(now time.Time, p *peer, n int, local bool) []*peer {
	n = min(n, len(w.list)-1)
	if n <= 0 || p.full(now) {
		return nil
	}
	chosen := make([]*peer, 0, n)
	fits := func(q *peer) bool {
		return q.socket != p.socket && !q.full(now) && (!local || together(&p.place, &q.place)) && !slices.Contains(chosen, q)
	}
	strangers := (2*n + 2) / 5
	for range 4 * strangers {
		if q := w.list[rand.IntN(len(w.list))]; len(chosen) < strangers && fits(q) {
			chosen = append(chosen, q)
		}
	}
	var near [tiers][]*peer
	start := rand.IntN(len(w.list))
	for i := range min(len(w.list), look) {
		q := w.list[(start+i)%len(w.list)]
		if tier := nearness(&p.place, &q.place); len(near[tier]) < n && fits(q) {
			near[tier] = append(near[tier], q)
		}
	}
	for _, tier := range near {
		chosen = append(chosen, tier[:min(len(tier), n-len(chosen))]...)
	}
	return chosen
}
