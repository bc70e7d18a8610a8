package mesh

import (
	"math"
	"slices"
	"time"

	"shoal/internal/media"
	"shoal/relay"
	"shoal/relay/mesh/internal/ration"
	"shoal/relay/mesh/tree"
	"shoal/relay/mesh/wire"
)

// A swarm is the group of peers that share one rendition. The node announces each new part to them,
// and a peer that cannot get a part from other peers may fetch it over its WebSocket. This file
// queues those requests and limits the rate at which they are served. That limit is called the
// ration. A shortage means that requests have to wait because the ration is used up.

const (
	// fetchPeriod is how long after its announcement a part can be fetched over the socket.
	fetchPeriod = 3 * time.Second
	// excusePeriod is how long after a shortage of uplink bandwidth a timeout between two peers is
	// blamed on the node instead of the peers.
	excusePeriod = 10 * time.Second
	// minRationPercent is the lowest limit for sending parts, in percent of the stream's bit rate. It
	// ensures that the roots (the peers without a parent) always get the stream.
	minRationPercent = 130
)

// fetcher answers a swarm's Fetch requests as fast as the line (the node's uplink) allows. The
// swarm's goroutine owns it.
type fetcher struct {
	parts   []recentPart // consecutive, oldest first
	queue   ration.Queue
	due     <-chan time.Time // fires when more requests can be served
	shortAt time.Time        // when several requests last had to wait
	rate    int64            // the ration: the limit for sending parts, in bit/s
	// sent has the bytes of each plan interval in the last rateInterval, newest first.
	sent [rateInterval / tree.PlanInterval]int64
}

type recentPart struct {
	*media.Part
	seq      uint32
	deadline time.Duration
}

// remember keeps the parts that were just announced.
func (sw *swarm) remember(parts []wire.Part) {
	f, now := &sw.fetcher, time.Since(sw.started)
	f.parts = slices.DeleteFunc(f.parts, func(p recentPart) bool { return p.deadline < now })
	for i, part := range parts {
		f.parts = append(f.parts, recentPart{Part: sw.feed.announced[i], seq: part.Seq, deadline: now + fetchPeriod})
	}
}

func (f *fetcher) part(seq uint32) (recentPart, bool) {
	// For a part older than the first, the unsigned difference wraps around and is out of range too.
	if len(f.parts) == 0 || seq-f.parts[0].seq >= uint32(len(f.parts)) {
		return recentPart{}, false
	}
	return f.parts[seq-f.parts[0].seq], true
}

// fetch queues a peer's request for a part. It ignores a part that is unknown or too old.
func (sw *swarm) fetch(c *client, seq uint32) {
	part, ok := sw.fetcher.part(seq)
	if !ok {
		return
	}
	sw.fetcher.queue.Add(ration.Request{
		Peer:     c.id,
		Seq:      seq,
		Size:     part.Size,
		Audience: sw.planners[c.network].Audience(c.id, int(seq%wire.Trees)),
		Deadline: part.deadline,
	})
	sw.serveFetches()
}

// serveFetches sends the requested parts that the rate limit allows now, and sets a timer for the
// rest. It also records and reports a shortage if several requests have to wait.
func (sw *swarm) serveFetches() {
	f, now := &sw.fetcher, time.Since(sw.started)
	served, next := f.queue.Take(now, f.rate)
	for _, r := range served {
		part, ok := f.part(r.Seq)
		if c := sw.clients[r.Peer]; ok && c != nil {
			f.sent[0] += int64(r.Size)
			c.send(encodePart(r.Seq, part.Part))
		}
	}
	// There are two thresholds. The higher one makes wasShort excuse timeouts between peers, and the
	// lower one notifies the OnShortage callback.
	if f.queue.Len() > wire.Trees {
		f.shortAt = time.Now()
	}
	if onShortage := sw.server.opts.OnShortage; onShortage != nil && f.queue.Len() > 1 {
		onShortage()
	}
	f.due = nil
	if next > 0 {
		f.due = time.After(next - now)
	}
}

// wasShort reports whether the uplink has been too slow lately. A slow uplink delays parts and
// session descriptions, so links between peers time out although both peers work.
func (f *fetcher) wasShort() bool { return time.Since(f.shortAt) < excusePeriod }

func isTimeout(reason wire.Reason) bool { return reason == wire.Stalled || reason == wire.Unreachable }

// adjustRation sets the swarm's rate limit from the rate at which it has sent lately, and from its
// share of the unused uplink. It must be called every plan interval.
func (sw *swarm) adjustRation() {
	f := &sw.fetcher
	var sent int64
	for _, bytes := range f.sent {
		sent += bytes
	}
	copy(f.sent[1:], f.sent[:])
	f.sent[0] = 0

	spare, isLimited := sw.server.spareRate()
	if !isLimited {
		f.rate = math.MaxInt64
		return
	}
	current := sent * 8 / int64(rateInterval/time.Second)
	// The line's figures lag, and parts queue in the sockets once it is full. The rate therefore
	// rises cautiously and falls quickly.
	wanted := current + spare/2
	if spare < 0 {
		wanted = current/2 + spare
	}
	f.rate = max(wanted, relay.BitRate(sw.stream)*minRationPercent/100)
}

// spareRate returns one swarm's share of Options.SpareRate.
func (s *Server) spareRate() (bitRate int64, isLimited bool) {
	if s.opts.SpareRate == nil {
		return 0, false
	}
	bitRate, isLimited = s.opts.SpareRate()
	s.mu.Lock()
	defer s.mu.Unlock()
	return bitRate / int64(max(len(s.swarms), 1)), isLimited
}
