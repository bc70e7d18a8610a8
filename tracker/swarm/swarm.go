package swarm

import (
	"math/rand/v2"
	"slices"
	"time"

	"shoal/tracker/wire"
)

// This file matches the players of a video with each other, as a WebTorrent tracker does. A player
// regularly sends an "announce" with several WebRTC offers. The tracker passes each offer to another
// peer of the same swarm, and passes that peer's answer back. The two then connect directly. A "scrape"
// only asks for the number of peers. A seeder has the complete content, and a leecher does not.

// These limits bound memory use. A peer uses less than a kilobyte. Swarm IDs are not checked
// against an allowlist, because each player release derives them from different inputs (URLs, bit
// rates, sizes, codecs). Any client can therefore create a swarm, within these limits.
const (
	maxSwarms = 2000
	// maxPeers is the total number of peers. It is high enough for every connection of a node to
	// join maxSwarmsPerSocket swarms, so a few clients cannot exhaust it.
	maxPeers           = 32_000
	maxSwarmsPerSocket = 8  // swarms per connection; a player joins one per rendition that it tries
	maxPendingOffers   = 16 // offers that a peer may still answer
	// maxLinks is the number of connections after which a peer is no longer matched. A link is a
	// WebRTC connection between two peers. Peers do not report disconnects, so each peer's link
	// count is halved every linkTTL.
	maxLinks = 12
	linkTTL  = 5 * time.Minute
	// scanLimit is how many peers are scanned in the search for nearby peers.
	scanLimit = 1000
)

// Timing of announces. Interval is how often peers are told to announce themselves. A peer that
// stays silent for peerTimeout is removed.
const (
	Interval           = 30 * time.Second
	smallSwarmInterval = 20 * time.Second // for swarms with fewer than smallSwarmSize peers
	smallSwarmSize     = 10
	peerTimeout        = 75 * time.Second
)

// Socket identifies a peer's WebSocket connection within the cluster, by the ID of the node that
// accepted it and the connection's number on that node.
type Socket struct {
	Node   string
	Number uint64
}

// Envelope is an outgoing message and its recipient.
type Envelope struct {
	To   Socket
	Text []byte
}

// Swarms is the set of all swarms.
type Swarms struct {
	byID      map[wire.ID]*swarm
	bySocket  map[Socket][]*peer
	peerCount int
}

// New returns an empty set of swarms.
func New() *Swarms { return &Swarms{byID: map[wire.ID]*swarm{}, bySocket: map[Socket][]*peer{}} }

// swarm is the set of peers that share one rendition of a video.
type swarm struct {
	id          wire.ID
	peers       map[wire.ID]*peer
	list        []*peer // the same peers, unordered
	seederCount int     // number of peers that have the complete content
}

// peer is one player's membership of one swarm.
type peer struct {
	swarm    *swarm
	index    int // index in swarm.list
	id       wire.ID
	socket   Socket
	location Location
	isSeeder bool
	lastSeen time.Time

	linkCount int            // estimated number of connections to other peers; see maxLinks
	halvedAt  time.Time      // when linkCount was last halved
	pending   []pendingOffer // offers sent to this peer, oldest first
}

// pendingOffer is an offer that its receiver may answer.
type pendingOffer struct {
	from  *peer
	offer wire.ID
}

// Len returns the number of swarms and peers.
func (s *Swarms) Len() (swarms, peers int) { return len(s.byID), s.peerCount }

// Hear handles an incoming message from a peer, and returns the outgoing messages that the caller
// must send. The Socket and the Location are the sender's connection and network location. If
// localOnly is set, only peers on the same network are matched.
func (s *Swarms) Hear(now time.Time, from Socket, location Location, m *wire.Message, localOnly bool) []Envelope {
	if m.Scrape != nil {
		return []Envelope{{To: from, Text: wire.AppendScraped(nil, m.Scrape, s.count(m.Scrape))}}
	}
	p, refusal := s.findOrAddPeer(now, from, location, m)
	if refusal != "" {
		return []Envelope{{To: from, Text: wire.AppendFailure(nil, &m.Swarm, refusal)}}
	}
	switch {
	case p == nil:
		return nil
	case m.Gone: // the peer is leaving
		s.remove(p)
		return nil
	case m.Answer != nil:
		return p.forwardAnswer(now, m)
	}
	sw := p.swarm
	if m.Whole && !p.isSeeder { // the peer has become a seeder
		p.isSeeder = true
		sw.seederCount++
	}
	interval := Interval
	if len(sw.list) < smallSwarmSize {
		interval = smallSwarmInterval
	}
	messages := []Envelope{{To: from, Text: wire.AppendAnnounced(nil, sw.id, interval, sw.peerCounts())}}
	for i, recipient := range sw.chooseRecipients(now, p, len(m.Offers), localOnly) {
		recipient.addPending(pendingOffer{p, m.Offers[i].ID})
		messages = append(messages, Envelope{To: recipient.socket, Text: wire.AppendOffer(nil, sw.id, p.id, &m.Offers[i])})
	}
	return messages
}

// count returns the number of seeders (Whole) and leechers (Partial) in each of the given swarms.
func (s *Swarms) count(ids []wire.ID) []wire.Count {
	counts := make([]wire.Count, len(ids))
	for i, id := range ids {
		if sw := s.byID[id]; sw != nil {
			counts[i] = sw.peerCounts()
		}
	}
	return counts
}

func (sw *swarm) peerCounts() wire.Count {
	return wire.Count{Whole: sw.seederCount, Partial: len(sw.list) - sw.seederCount}
}

// findOrAddPeer finds or creates the sender of m. It returns nil for an unknown sender that is only
// leaving or answering.
func (s *Swarms) findOrAddPeer(now time.Time, from Socket, location Location, m *wire.Message) (p *peer, refusal string) {
	sw := s.byID[m.Swarm]
	if sw != nil {
		p = sw.peers[m.Peer]
	}
	switch {
	case p != nil && p.socket != from:
		// Peer IDs are public. Do not let a client receive answers by using another peer's ID.
		return nil, "peer_id is in use by another connection: generate a new one or try again in a minute"
	case p != nil:
		p.lastSeen = now
		return p, ""
	case m.Gone || m.Answer != nil:
		return nil, ""
	case s.peerCount >= maxPeers || len(s.bySocket[from]) >= maxSwarmsPerSocket:
		return nil, "too many peers: try again in a minute"
	}
	if sw == nil {
		if len(s.byID) >= maxSwarms {
			s.evictSmallSwarm()
		}
		sw = &swarm{id: m.Swarm, peers: map[wire.ID]*peer{}}
		s.byID[m.Swarm] = sw
	}
	p = &peer{swarm: sw, index: len(sw.list), id: m.Peer, socket: from, location: location, lastSeen: now, halvedAt: now}
	sw.peers[p.id] = p
	sw.list = append(sw.list, p)
	s.bySocket[from] = append(s.bySocket[from], p)
	s.peerCount++
	return p, ""
}

// evictSmallSwarm evicts the smallest of a sample of swarms. Its peers rejoin with their next
// announce, if there is room.
func (s *Swarms) evictSmallSwarm() {
	var smallest *swarm
	sampledCount := 0
	for _, sw := range s.byID { // map order is random
		if smallest == nil || len(sw.list) < len(smallest.list) {
			smallest = sw
		}
		// Stop after the sample, or at a swarm with one peer, because no swarm can be smaller.
		const sampleSize = 50
		sampledCount++
		if sampledCount == sampleSize || len(smallest.list) == 1 {
			break
		}
	}
	for _, p := range slices.Clone(smallest.list) {
		s.remove(p)
	}
}

// remove deletes a peer. Answers to its outstanding offers will be dropped.
func (s *Swarms) remove(p *peer) {
	sw := p.swarm
	if sw.peers[p.id] != p {
		return
	}
	delete(sw.peers, p.id)
	// Fill p's slot in the unordered list with the last peer.
	last := sw.list[len(sw.list)-1]
	sw.list[p.index], last.index = last, p.index
	sw.list[len(sw.list)-1] = nil
	sw.list = sw.list[:len(sw.list)-1]
	if p.isSeeder {
		sw.seederCount--
	}
	s.peerCount--
	if len(sw.list) == 0 {
		delete(s.byID, sw.id)
	}
	rest := slices.DeleteFunc(s.bySocket[p.socket], func(o *peer) bool { return o == p })
	s.bySocket[p.socket] = rest
	if len(rest) == 0 {
		delete(s.bySocket, p.socket)
	}
	p.pending = nil
}

// Leave removes the peers of a closed connection.
func (s *Swarms) Leave(from Socket) {
	for _, p := range slices.Clone(s.bySocket[from]) {
		s.remove(p)
	}
}

// LeaveAll removes all peers that are connected through node.
func (s *Swarms) LeaveAll(node string) {
	for from := range s.bySocket {
		if from.Node == node {
			s.Leave(from)
		}
	}
}

// Expire removes peers that have stopped announcing.
func (s *Swarms) Expire(now time.Time) {
	for _, sw := range s.byID {
		for _, p := range slices.Clone(sw.list) {
			if now.Sub(p.lastSeen) > peerTimeout {
				s.remove(p)
			}
		}
	}
}

// atLinkLimit halves p's link count for each linkTTL that has passed, and reports whether it is
// still at least maxLinks.
func (p *peer) atLinkLimit(now time.Time) bool {
	for p.linkCount > 0 && now.Sub(p.halvedAt) >= linkTTL {
		p.linkCount /= 2
		p.halvedAt = p.halvedAt.Add(linkTTL)
	}
	return p.linkCount >= maxLinks
}

// addPending records an offer that p may answer, and drops the oldest offer if p already has
// maxPendingOffers.
func (p *peer) addPending(o pendingOffer) {
	if len(p.pending) == maxPendingOffers {
		p.pending = slices.Delete(p.pending, 0, 1)
	}
	p.pending = append(p.pending, o)
}

// forwardAnswer forwards an answer to the peer that made the offer. It does so only once, and only
// if the offer was sent to p.
func (p *peer) forwardAnswer(now time.Time, m *wire.Message) []Envelope {
	i := slices.IndexFunc(p.pending, func(o pendingOffer) bool { return o.from.id == m.To && o.offer == m.OfferID })
	if i < 0 {
		return nil
	}
	offerer := p.pending[i].from
	p.pending = slices.Delete(p.pending, i, i+1)
	if p.swarm.peers[offerer.id] != offerer {
		return nil // the offering peer has left
	}
	// Assume that the two peers now connect. A peer's first link starts its period of linkTTL.
	for _, each := range []*peer{p, offerer} {
		if each.linkCount == 0 {
			each.halvedAt = now
		}
		each.linkCount++
	}
	return []Envelope{{To: offerer.socket, Text: wire.AppendAnswer(nil, m)}}
}

// chooseRecipients selects up to n recipients for the sender's offers. It picks two fifths of them at
// random, and fills the remaining slots with the nearest peers.
func (sw *swarm) chooseRecipients(now time.Time, sender *peer, n int, localOnly bool) []*peer {
	n = min(n, len(sw.list)-1)
	if n <= 0 || sender.atLinkLimit(now) {
		return nil
	}
	chosen := make([]*peer, 0, n)
	eligible := func(candidate *peer) bool {
		if candidate.socket == sender.socket || candidate.atLinkLimit(now) {
			return false
		}
		if localOnly && !sameNetwork(&sender.location, &candidate.location) {
			return false
		}
		return !slices.Contains(chosen, candidate)
	}
	// Pick the random share first. A random pick may be ineligible, so allow four tries for each
	// slot.
	randomCount := (2*n + 2) / 5 // two fifths of n, rounded to the nearest whole number
	for range 4 * randomCount {
		candidate := sw.list[rand.IntN(len(sw.list))]
		if len(chosen) < randomCount && eligible(candidate) {
			chosen = append(chosen, candidate)
		}
	}
	// Group the other eligible peers by proximity, scanning from a random position.
	var byTier [numTiers][]*peer
	start := rand.IntN(len(sw.list))
	for i := range min(len(sw.list), scanLimit) {
		candidate := sw.list[(start+i)%len(sw.list)]
		tier := proximity(&sender.location, &candidate.location)
		if len(byTier[tier]) < n && eligible(candidate) {
			byTier[tier] = append(byTier[tier], candidate)
		}
	}
	for _, tier := range byTier {
		chosen = append(chosen, tier[:min(len(tier), n-len(chosen))]...)
	}
	return chosen
}
