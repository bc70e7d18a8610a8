package scheduler

import (
	"slices"
	"time"

	"shoal/relay/mesh/wire"
)

// Neighbors exchange four kinds of frames. Data carries one fragment of a part, and Ack confirms a
// complete part. Pull asks a neighbor for a part. Miss says that the sender does not have a part.
// The node (the server) announces each part with its sequence number and hash. A part is "early" if
// its data arrives from a neighbor before that announcement.

// Limits on what one neighbor may send.
const (
	maxEarlyParts    = 16                   // parts ahead of the node's announcements
	maxBufferedBytes = 2 * wire.MaxPartSize // unverified bytes
	maxWastedFrames  = 200                  // useless frames per report interval
)

// link is the state of the connection to one neighbor, a parent or child in any of the trees.
type link struct {
	id            wire.PeerID
	createdAt     time.Duration
	heardAt       time.Duration // when the last frame arrived
	open          bool
	strikes       int // consecutive parts that this parent has failed to push
	wastedFrames  int
	bufferedBytes int
	transfers     []transfer // oldest part first
}

// transfer is the state of one part on one link. Fragments from different links are never mixed, so
// a hash mismatch identifies the neighbor that sent bad data.
type transfer struct {
	seq          uint32
	complete     bool // all fragments have arrived
	hasEarlyMiss bool // a Miss has arrived before the announcement
	pullSent     bool // a Pull was sent
	pullReceived bool // a Pull was received
	sent         bool // this peer has sent the part to the neighbor
	sampled      bool // counted in the upload measurement
	sentAt       time.Duration
	size         int // of the whole incoming part; 0 until a fragment is stored
	fragments    [][]byte
}

// transfer returns a part's state on this link, creating it if necessary. The pointer is valid
// until a transfer is added to or removed from the link.
func (l *link) transfer(seq uint32) *transfer {
	// Search from the newest transfer. The signed difference allows for numbers that wrap around.
	i := len(l.transfers)
	for ; i > 0 && int32(l.transfers[i-1].seq-seq) >= 0; i-- {
		if l.transfers[i-1].seq == seq {
			return &l.transfers[i-1]
		}
	}
	l.transfers = slices.Insert(l.transfers, i, transfer{seq: seq})
	return &l.transfers[i]
}

// keepTransfers deletes the transfers for which the keep function returns false.
func (l *link) keepTransfers(keep func(seq uint32) bool) {
	l.transfers = slices.DeleteFunc(l.transfers, func(t transfer) bool {
		if keep(t.seq) {
			return false
		}
		if t.fragments != nil {
			l.bufferedBytes -= t.size
		}
		return true
	})
}

// Opened records that the link to a peer is ready to carry frames.
func (s *Scheduler) Opened(id wire.PeerID) {
	if l := s.link(id); l != nil {
		l.open = true
	}
}

// Closed records that a link has failed.
func (s *Scheduler) Closed(id wire.PeerID) {
	if l := s.link(id); l != nil {
		s.drop(l, wire.Unreachable)
	}
}

// Receive handles a message from a neighbor. It keeps the message's bytes, so the caller must not
// reuse them.
func (s *Scheduler) Receive(now time.Duration, from wire.PeerID, message []byte) {
	l := s.link(from)
	if l == nil {
		return
	}
	l.heardAt = now
	f, err := wire.ParseFrame(message)
	if err != nil {
		s.drop(l, wire.Malformed)
		return
	}
	if s.handle(now, l, f) {
		return
	}
	l.wastedFrames++
	if l.wastedFrames > maxWastedFrames {
		s.drop(l, wire.Flood)
	}
}

// handle processes a frame, and reports whether it was useful. Only a few frames per part can be
// useful, so a neighbor that floods the link is detected by counting the useless frames.
func (s *Scheduler) handle(now time.Duration, l *link, f wire.Frame) bool {
	if !s.accepts(f.Seq) { // the part is too old, or too far ahead
		return false
	}
	p := s.part(f.Seq) // nil if the part is early
	t := l.transfer(f.Seq)
	switch f.Kind {
	case wire.Data:
		return s.handleData(now, l, p, t, f)
	case wire.Ack:
		return s.upload.sample(now, t)
	case wire.Pull:
		return s.handlePull(now, l, p, t)
	case wire.Miss:
		return s.handleMiss(now, l, p, t)
	}
	return true
}

// handleData stores a fragment, and acknowledges and verifies the part once it is complete.
func (s *Scheduler) handleData(now time.Duration, l *link, p *part, t *transfer, f wire.Frame) (useful bool) {
	if !l.assemble(t, f) {
		return false
	}
	if t.complete {
		s.sendControl(l, wire.Ack, f.Seq)
	}
	if p != nil {
		s.verify(now, l, p)
	} else {
		// The node has not announced the part yet, so its hash is unknown. Announce verifies it.
		// Record how many upcoming announcements must check for data that has already arrived.
		s.earlyParts = max(s.earlyParts, f.Seq-s.nextSeq+1)
	}
	return true
}

// handlePull answers a neighbor's first Pull for a part, with the part or with a Miss.
func (s *Scheduler) handlePull(now time.Duration, l *link, p *part, t *transfer) (useful bool) {
	if t.pullReceived {
		return false
	}
	t.pullReceived = true
	if p != nil && p.data != nil && s.upload.admitPull() {
		s.send(now, l, p)
	} else {
		s.sendControl(l, wire.Miss, t.seq)
	}
	return true
}

// handleMiss handles both meanings of a Miss. From the parent, it says that the part is late but
// will still be pushed. From a neighbor that was sent a Pull, it refuses that Pull.
func (s *Scheduler) handleMiss(now time.Duration, l *link, p *part, t *transfer) (useful bool) {
	if p != nil && p.parent == l && !p.promised {
		p.promise() // postpones fetching the part from the node
		return true
	}
	// If the node's uplink is full, the parent's Miss can arrive before the part's announcement.
	// Remember it for Announce.
	if p == nil && !t.hasEarlyMiss {
		t.hasEarlyMiss = true
		return true
	}
	if p == nil || p.pullingFrom != l {
		return false
	}
	p.pullingFrom, p.refused = nil, true
	s.repair(now, p)
	return true
}

// assemble stores a fragment, unless it is repeated, inconsistent or over the memory limit.
func (l *link) assemble(t *transfer, f wire.Frame) bool {
	// The first fragment reserves room for the whole part. Without room, t.size stays 0, and the size
	// check below rejects the fragment.
	if t.size == 0 && l.bufferedBytes+f.Size <= maxBufferedBytes {
		t.size, t.fragments = f.Size, make([][]byte, wire.Fragments(f.Size))
		l.bufferedBytes += f.Size
	}
	if t.complete || t.size != f.Size || t.fragments[f.Index] != nil {
		return false
	}
	t.fragments[f.Index] = f.Payload
	t.complete = !slices.ContainsFunc(t.fragments, func(b []byte) bool { return b == nil })
	return true
}

// verify checks a part against the node's hash once all its fragments have arrived on a link.
func (s *Scheduler) verify(now time.Duration, l *link, p *part) {
	t := l.transfer(p.Seq)
	if !t.complete {
		return
	}
	data := slices.Concat(t.fragments...)
	t.fragments = nil
	l.bufferedBytes -= t.size
	if wire.Hash(data) != p.Hash {
		s.drop(l, wire.Corrupt)
	} else if p.data == nil {
		s.accept(now, p, data, l.id)
	}
}

// send sends a part to a neighbor. It does nothing if the part was already sent on this link, or if
// uploading is not allowed.
func (s *Scheduler) send(now time.Duration, l *link, p *part) {
	t := l.transfer(p.Seq)
	if t.sent || !s.upload.allowed {
		return
	}
	t.sent, t.sentAt = true, now
	for _, frame := range wire.Split(p.Seq, p.data) {
		s.host.Send(l.id, frame)
	}
}

func (s *Scheduler) sendControl(l *link, kind wire.Kind, seq uint32) {
	s.host.Send(l.id, wire.Frame{Kind: kind, Seq: seq}.Encode())
}

// drop closes a link and reports that to the node. A neighbor that misbehaved is also banned.
func (s *Scheduler) drop(l *link, reason wire.Reason) {
	if reason != wire.Unreachable && reason != wire.Stalled {
		s.banned[l.id] = reason
	}
	s.host.Request(wire.Request{Drop: &wire.Drop{Peer: l.id, Reason: reason}})
	s.remove(l)
}

func (s *Scheduler) remove(l *link) {
	l.open = false
	if i := slices.Index(s.links, l); i >= 0 {
		s.links, s.linkIDs = slices.Delete(s.links, i, i+1), slices.Delete(s.linkIDs, i, i+1)
	}
	s.host.Disconnect(l.id)
}

func (s *Scheduler) link(id wire.PeerID) *link {
	if i := slices.Index(s.linkIDs, id); i >= 0 {
		return s.links[i]
	}
	return nil
}
