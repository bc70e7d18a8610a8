package scheduler

import (
	"slices"
	"time"

	"shoal/relay/mesh/wire"
)

// This file handles a part that the parent has not pushed in time. A Pull frame asks a neighbor for
// a part, and a Miss frame says that the sender lacks it. A parent that sends a Miss has "promised"
// to push the part later. A parent gets a strike for each part that it fails to push. The node is
// the server, from which Hurry fetches a part.

// notify sends a Miss to the children if a part is late, so that they do not repair it too.
func (s *Scheduler) notify(now time.Duration, p *part) {
	// A skipped part was announced while this peer was joining, and is never requested.
	if p.data != nil || p.notified || p.skipped || now < p.announcedAt+noticeDelay {
		return
	}
	p.notified = true
	for _, id := range s.position(p).Children {
		if l := s.link(id); l != nil && l.open {
			s.sendControl(l, wire.Miss, p.Seq)
		}
	}
}

// repair requests an overdue part from one neighbor at a time, and finally from the node.
func (s *Scheduler) repair(now time.Duration, p *part) {
	if p.data != nil || p.fetching || p.skipped {
		return
	}
	if now >= p.fetchAt {
		s.Hurry(p.Seq)
		return
	}
	awaitsAnswer := p.pullingFrom != nil && p.pullingFrom.open
	// Neighbors are asked only during the last pullLead before p.fetchAt, when the node is asked.
	if now < p.fetchAt-pullLead || awaitsAnswer {
		return
	}
	if s.pullFromNextNeighbor(p) {
		return
	}
	// No neighbor is left to ask. If one has refused a Pull, the part was probably lost near the root,
	// and many peers lack it. Fetch it at once, unless the parent has promised it or begun to send it.
	if p.refused && !p.promised && !p.isArrivingFromParent() {
		s.Hurry(p.Seq)
	}
}

// pullFromNextNeighbor asks one more neighbor for a part. It returns false if none is left to ask.
func (s *Scheduler) pullFromNextNeighbor(p *part) bool {
	for _, l := range s.links {
		// The parent pushes the part anyway, and this tree's children expect it from this peer.
		if !l.open || l == p.parent || slices.Contains(s.position(p).Children, l.id) {
			continue
		}
		t := l.transfer(p.Seq)
		if t.pullSent {
			continue
		}
		t.pullSent = true
		p.pullingFrom = l
		s.sendControl(l, wire.Pull, p.Seq)
		return true
	}
	return false
}

func (p *part) isArrivingFromParent() bool {
	return p.parent != nil && p.parent.transfer(p.Seq).size != 0
}

// checkParent drops a parent that has stopped pushing. An honest parent pushes even when its own
// parent fails, because it falls back to the node before its children do.
func (s *Scheduler) checkParent(now time.Duration, p *part) {
	l := p.parent
	if l == nil || now < p.fetchAt+pushGrace {
		return
	}
	if p.data == nil {
		return // the parent is to blame only if someone else can supply the part
	}
	p.parent = nil // check each part only once
	if !l.open || l.id != s.position(p).Parent {
		return // the neighbor is no longer this peer's parent
	}
	limit := maxStrikes
	if s.isNodeUplinkSlow && p.promised {
		limit = maxExcusedStrikes
	}
	// The parent has done its job if it pushed the part, or if this peer sent the part to the parent.
	if t := l.transfer(p.Seq); t.complete || t.sent {
		l.strikes = 0
		return
	}
	l.strikes++
	if l.strikes >= limit {
		s.drop(l, wire.Stalled)
	}
}
