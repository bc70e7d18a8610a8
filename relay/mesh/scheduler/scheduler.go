// Package scheduler decides how a mesh peer obtains and forwards each LL-HLS part. A part is
// normally pushed by the peer's parent. If it is late, the peer pulls it from another neighbor, and
// finally fetches it from the node (the server). The package has no I/O, clock or goroutines, so
// real and simulated peers run the same code.
//
// internal/web/ui/mesh/scheduler.ts is the browser's version. Both must pass the vectors in
// relay/mesh/testdata.
package scheduler

import (
	"math"
	"slices"
	"time"

	"shoal/relay/mesh/wire"
)

// The parts of a stream are spread over several trees of peers. A route gives this peer's parent
// and children in each tree, and a root is a peer without a parent. A slot is room for one child in
// one tree. A Pull frame asks a neighbor for a part, and a Miss frame says that the sender lacks
// it. A parent that sends a Miss has "promised" to push the part later. A parent gets a strike for
// each part that it fails to push.

const (
	// TickInterval is how often the host calls Tick.
	TickInterval = 50 * time.Millisecond
	// PlayoutDelay is how long after its announcement a part should start to play.
	PlayoutDelay = 2 * time.Second

	// A peer that lacks a part after noticeDelay notifies its children, who then wait until
	// lastFetchDelay. A peer that has no such notice fetches the part from the node after
	// fetchDelay. Only the first peer below a failed link thus fetches the part, and pushes it to
	// its whole subtree.
	noticeDelay    = 250 * time.Millisecond
	fetchDelay     = 850 * time.Millisecond
	lastFetchDelay = 1650 * time.Millisecond
	// pullLead is how long before a part is fetched from the node that neighbors are asked for it.
	pullLead   = 400 * time.Millisecond
	pushGrace  = 300 * time.Millisecond // a parent may push this long after the fetch time
	maxStrikes = 3                      // consecutive parts that a parent may fail to push
	// maxExcusedStrikes replaces maxStrikes if the node's uplink is slow and the parent has reported
	// the part as late. That uplink is then the likely cause, and negotiating a new link would load
	// it further.
	maxExcusedStrikes = 12

	retentionPeriod = 4 * time.Second
	connectTimeout  = 8 * time.Second
	joinTimeout     = 4 * time.Second // see AwaitParents
	reportInterval  = 2 * time.Second

	never time.Duration = math.MaxInt64
)

// Host performs a Scheduler's I/O. Its methods must not call the Scheduler.
type Host interface {
	// Connect starts to open a link. The host later calls Opened or Closed.
	Connect(wire.PeerID)
	Disconnect(wire.PeerID)
	Send(to wire.PeerID, frame []byte)
	// Fetch starts to download a part from the node. The host later calls Fetched.
	Fetch(wire.Part)
	// Deliver hands a verified part to the player, once per part. The sender's ID is zero if the
	// part came from the node.
	Deliver(part wire.Part, data []byte, from wire.PeerID)
	// Request sends a message to the node.
	Request(wire.Request)
}

// Scheduler is one peer's state. All times are durations since the Scheduler was created. It is not
// safe for concurrent use.
type Scheduler struct {
	dueAt            time.Duration // earliest time at which any part's timer can expire
	reportAt         time.Duration
	parts            []part // consecutive, oldest first
	settledParts     int    // number of leading parts whose only remaining timer is retention
	nextSeq          uint32 // sequence number of the next announcement
	earlyParts       uint32 // number of upcoming parts whose data may arrive before their announcement
	host             Host
	links            []*link
	linkIDs          []wire.PeerID // IDs of links, for fast search; a relay scans hundreds per frame
	route            wire.Route
	hasRoute         bool
	joiningUntil     time.Duration // see AwaitParents
	isNodeUplinkSlow bool          // set by AwaitParents
	banned           map[wire.PeerID]wire.Reason
	upload           upload
	receivedBytes    int
}

// part is an LL-HLS part that the node has announced, with the state of its download.
type part struct {
	wire.Part
	data        []byte // nil until verified
	announcedAt time.Duration
	fetchAt     time.Duration // when to fetch it from the node if it is still missing
	fetching    bool
	skipped     bool  // announced while the peer was joining; accepted, but never requested
	notified    bool  // the children know that it is late
	promised    bool  // the parent has reported that it is late
	refused     bool  // a neighbor has refused a Pull
	pullingFrom *link // the neighbor that has yet to answer a Pull for the part
	parent      *link // the neighbor that is expected to push the part
}

// New returns a Scheduler that fetches from the node until it has a route.
func New(host Host) *Scheduler {
	return &Scheduler{host: host, banned: map[wire.PeerID]wire.Reason{}, upload: upload{slots: initialSlots, maxSlots: wire.MaxSlots}}
}

// AllowUpload sets whether parts may be sent to other peers. The default is false.
func (s *Scheduler) AllowUpload(allow bool) { s.upload.allowed = allow }

// AwaitParents makes a new peer skip the parts that are announced before the links to its parents are
// open, instead of fetching them from the node. The peer starts later, but its arrival costs the
// node no media. The wait ends after joinTimeout. AwaitParents is meant for a node with a slow uplink,
// so it also makes the peer more patient with late parents (see maxExcusedStrikes).
func (s *Scheduler) AwaitParents(now time.Duration) {
	s.joiningUntil = now + joinTimeout
	s.isNodeUplinkSlow = true
}

// ExpectAudio makes a new peer offer more slots before it has measured its uplink. Audio has too few
// parts for a quick measurement, and the node would send several copies meanwhile.
func (s *Scheduler) ExpectAudio() { s.upload.slots = initialAudioSlots }

// hasParents reports whether the peer has a route, and an open link to each parent in it.
func (s *Scheduler) hasParents() bool {
	for _, position := range s.route {
		if l := s.link(position.Parent); position.Parent != 0 && (l == nil || !l.open) {
			return false
		}
	}
	return s.hasRoute
}

// LimitSlots marks the peer as a relay and sets its maximum number of slots, in place of
// wire.MaxSlots. A slot is one child in one tree. The relay offers all of its slots for as long as
// transfers are acknowledged in time.
func (s *Scheduler) LimitSlots(n int) {
	u := &s.upload
	// Offer all n slots, unless late transfers have recently cut the slots below their maximum.
	wasCutRecently := u.probeDelay != 0 // a cut sets the delay, and prompt transfers reduce it to 0
	if !wasCutRecently || u.slots >= u.maxSlots {
		u.slots = n
	}
	u.slots, u.maxSlots, u.isRelay = min(u.slots, n), n, true
}

// SetRoute applies a route from the node, opening and closing links to match it.
func (s *Scheduler) SetRoute(now time.Duration, route wire.Route) {
	s.route, s.hasRoute = route, true
	neighbors := route.Neighbors()
	for _, l := range slices.Clone(s.links) {
		if _, kept := slices.BinarySearch(neighbors, l.id); !kept {
			s.remove(l)
		}
	}
	for _, id := range neighbors {
		if reason, banned := s.banned[id]; banned {
			s.host.Request(wire.Request{Drop: &wire.Drop{Peer: id, Reason: reason}})
		} else if s.link(id) == nil {
			s.links = append(s.links, &link{id: id, createdAt: now})
			s.linkIDs = append(s.linkIDs, id)
			s.host.Connect(id)
		}
	}
}

// Announce records that the node has announced a new part, and schedules its download.
func (s *Scheduler) Announce(now time.Duration, announced wire.Part) {
	s.parts = append(s.parts, part{Part: announced, announcedAt: now, fetchAt: now})
	s.nextSeq = announced.Seq + 1
	p := &s.parts[len(s.parts)-1]
	if now < s.joiningUntil && s.hasParents() {
		s.joiningUntil = 0
	}
	p.skipped = now < s.joiningUntil
	position := s.position(p)
	// A root (Parent 0) or a peer without open links fetches from the node at once. Any other peer
	// first gives its neighbors time to supply the part.
	if position.Parent != 0 && slices.ContainsFunc(s.links, func(l *link) bool { return l.open }) {
		p.fetchAt += fetchDelay
	}
	if l := s.link(position.Parent); l != nil && l.open && !p.skipped {
		p.parent = l
		if l.transfer(p.Seq).hasEarlyMiss { // the parent's Miss has arrived before this announcement
			p.promise()
		}
	}
	// A neighbor may have sent the part before this announcement. Its hash can be checked now.
	if s.earlyParts > 0 {
		s.earlyParts--
		for _, l := range slices.Clone(s.links) {
			s.verify(now, l, p)
		}
	}
	s.repair(now, p)
	s.dueAt = min(s.dueAt, p.dueAt())
}

// Hurry fetches a missing part from the node now, because playback is about to need it.
func (s *Scheduler) Hurry(seq uint32) {
	if p := s.part(seq); p != nil && p.data == nil && !p.fetching {
		p.fetching = true
		s.host.Fetch(p.Part)
	}
}

// Fetched accepts a part that was downloaded from the node.
func (s *Scheduler) Fetched(now time.Duration, seq uint32, data []byte) {
	if p := s.part(seq); p != nil && p.data == nil && wire.Hash(data) == p.Hash {
		s.accept(now, p, data, 0) // peer ID 0 stands for the node
	}
}

// Tick runs the timers.
func (s *Scheduler) Tick(now time.Duration) {
	if now >= s.dueAt {
		s.checkParts(now)
	}
	if now >= s.reportAt {
		s.report(now)
	}
}

// checkParts discards expired parts and runs the timers of the remaining parts.
func (s *Scheduler) checkParts(now time.Duration) {
	for len(s.parts) > 0 && now-s.parts[0].announcedAt >= retentionPeriod {
		s.parts[0] = part{}
		s.parts, s.settledParts = s.parts[1:], max(s.settledParts-1, 0)
	}
	if len(s.parts) == 0 {
		return
	}
	s.dueAt = s.parts[0].announcedAt + retentionPeriod
	for i := s.settledParts; i < len(s.parts); i++ {
		p := &s.parts[i]
		s.checkParent(now, p)
		s.notify(now, p)
		s.repair(now, p)
		if due := p.dueAt(); due != never {
			s.dueAt = min(s.dueAt, due)
		} else if i == s.settledParts {
			s.settledParts++
		}
	}
}

// promise records that the parent has reported the part as late.
func (p *part) promise() {
	p.promised = true
	p.fetchAt = p.announcedAt + lastFetchDelay
}

// dueAt returns when repair or checkParent may next have something to do.
func (p *part) dueAt() time.Duration {
	switch {
	case p.data == nil && !p.notified && !p.skipped:
		return p.announcedAt + noticeDelay
	case p.data == nil && !p.fetching && !p.skipped:
		return p.fetchAt - pullLead
	case p.parent != nil:
		return p.fetchAt + pushGrace
	}
	return never
}

// report ends a report interval. It cleans up the links, adjusts the upload slots and sends a
// Report to the node.
func (s *Scheduler) report(now time.Duration) {
	for _, l := range slices.Clone(s.links) {
		l.wastedFrames = 0
		l.keepTransfers(s.accepts)
		if !l.open && now-l.createdAt >= connectTimeout {
			s.drop(l, wire.Unreachable)
		}
		for i := range l.transfers {
			// Count an unacknowledged transfer as late only if the child was still heard from after
			// the timeout. A child that has fallen silent has probably lost its own connection, which
			// says nothing about this peer's uplink.
			t := &l.transfers[i]
			if l.heardAt-t.sentAt > s.upload.ackTimeout() {
				s.upload.sample(now, t)
			}
		}
	}
	usedSlots := 0
	for _, position := range s.route {
		usedSlots += len(position.Children)
	}
	s.host.Request(wire.Request{Report: &wire.Report{Slots: s.upload.adjust(now, usedSlots), Received: s.receivedBytes}})
	s.receivedBytes, s.reportAt = 0, now+reportInterval
}

// accept delivers and forwards a part. The caller has checked its hash.
func (s *Scheduler) accept(now time.Duration, p *part, data []byte, from wire.PeerID) {
	p.data = data
	if from != 0 { // count only bytes from peers; 0 is the node
		s.receivedBytes += len(data)
	}
	for _, id := range s.position(p).Children {
		if l := s.link(id); l != nil && l.open && id != from {
			s.send(now, l, p)
		}
	}
	s.host.Deliver(p.Part, data, from)
}

// position returns this peer's place in the tree that carries p.
func (s *Scheduler) position(p *part) *wire.Position { return &s.route[p.Seq%wire.Trees] }

// part returns a retained part, or nil. For a part older than the first, the unsigned difference
// wraps around and is out of range too.
func (s *Scheduler) part(seq uint32) *part {
	if len(s.parts) == 0 || seq-s.parts[0].Seq >= uint32(len(s.parts)) {
		return nil
	}
	return &s.parts[seq-s.parts[0].Seq]
}

// accepts reports whether a part is retained, or will be announced soon.
func (s *Scheduler) accepts(seq uint32) bool {
	return s.part(seq) != nil || seq-s.nextSeq < maxEarlyParts
}
