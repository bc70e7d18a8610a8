package transport

import (
	"context"
	"slices"
	"time"

	"shoal/internal/network/carrier"
)

// Two nodes normally send media over their main QUIC connection (the "peer connection", kindPeer),
// which also carries their heartbeats. If UDP is blocked, or if the network path between them (the
// "line") loses so many packets that QUIC cannot keep up, media moves to lanes. A lane is an extra TCP
// connection for one class of media: live streams or bulk transfers. A link is a connection of any kind.

// lossyFor is how long a line still counts as lossy after its lanes were last used.
const lossyFor = 10 * time.Minute

func (k linkKind) isLane() bool { return k == kindLive || k == kindBulk }

// kindOf returns the kind of link that a new stream prefers.
func (t *Transport) kindOf(ctx context.Context, service string) linkKind {
	switch {
	case carrier.IsBulk(ctx) || slices.Contains(t.opts.BulkServices, service):
		return kindBulk
	case slices.Contains(t.opts.LiveServices, service):
		return kindLive
	}
	return kindPeer
}

// linkFor returns the link for a new stream that prefers lane k. That is the lane if it is connected,
// and otherwise the peer connection if that uses QUIC. Media on a TCP peer connection would delay the
// heartbeats, so in that case linkFor waits up to dialTimeout for the lane. It returns nil if the
// wait fails or the peer is not connected.
func (p *peer) linkFor(ctx context.Context, k linkKind) *link {
	for deadline := time.Now().Add(dialTimeout); ; {
		_, changed := p.activeLink(k) // get the channel first, so as not to miss a new lane
		peerConn := p.usableLink(kindPeer)
		if peerConn == nil {
			return nil
		}
		if lane := p.usableLink(k); lane != nil {
			return lane
		}
		if !carrier.IsTCP(peerConn.conn) {
			return peerConn
		}
		select {
		case <-changed:
		case <-time.After(time.Until(deadline)):
			return nil
		case <-ctx.Done():
			return nil
		}
	}
}

// Superseded reports whether this stream prefers a lane, runs on the peer connection instead, and the
// lane is now available. The stream keeps working, so the service can choose when to reopen it.
func (c *stream) Superseded() bool {
	return c.preferred.isLane() && !c.link.kind.isLane() && c.link.peer.usableLink(c.preferred) != nil
}

// Switching reports whether the stream uses QUIC on a line that has just turned out to be lossy, so
// that its opener will probably move to a lane.
func (c *stream) Switching() bool {
	p := c.link.peer
	p.mu.Lock()
	defer p.mu.Unlock()
	// Allow time for two attempts to dial the lane.
	return !c.link.kind.isLane() && time.Since(p.lossySince) < 2*dialTimeout
}

// markLossy records that one side's QUIC connection cannot keep up because of packet loss. The line
// then counts as lossy for lossyFor. If it did not already, markLossy starts the dialing of lanes.
func (p *peer) markLossy() {
	now := time.Now()
	p.mu.Lock()
	wasLossy := now.Before(p.lossyUntil)
	p.lossyUntil = now.Add(lossyFor)
	if !wasLossy {
		p.lossySince = now
	}
	p.mu.Unlock()
	if !wasLossy {
		p.t.opts.Log.Info("packet loss limits QUIC; trying TCP for media", "node", p.id)
		p.wakeDialers()
		time.AfterFunc(dialBackDelay, p.wakeDialers) // again when mayDialBack turns true
	}
}

// dialBackDelay is how long the side that accepted the peer connection waits for lanes.
const dialBackDelay = 2 * time.Second

// mayDialBack reports whether this node may dial a link of kind k although it accepted the peer
// connection. Normally the other side dials the lanes, but that fails if this node's web port is
// closed. After dialBackDelay, this node therefore tries the opposite direction. That is unnecessary
// if the peer connection uses TCP, which shows that the port is open. The caller must hold p.mu.
func (p *peer) mayDialBack(k linkKind) bool {
	return k.isLane() && !p.onTCP() && time.Since(p.lossySince) >= dialBackDelay
}

// needsLanes reports whether media should use TCP. The caller must hold p.mu.
func (p *peer) needsLanes(now time.Time) bool { return p.onTCP() || now.Before(p.lossyUntil) }

// inUse reports whether the active link of kind k has open streams. The caller must hold p.mu.
func (p *peer) inUse(k linkKind) bool {
	return p.active[k] != nil && p.active[k].openStreams.Load() > 0
}

// reviewLanes returns the lanes that this node has dialed and no longer needs. It also extends
// p.lossyUntil while a lane is in use. The caller must hold p.mu.
func (p *peer) reviewLanes(now time.Time) (unneeded []*link) {
	for _, k := range []linkKind{kindLive, kindBulk} {
		switch l := p.active[k]; {
		case p.inUse(k):
			// QUIC carries no media now, so it cannot measure the loss. Assume that the loss continues.
			if now.Before(p.lossyUntil) {
				p.lossyUntil = now.Add(lossyFor)
			}
		case l != nil && l.isDialer && p.alive && !p.needsLanes(now):
			unneeded = append(unneeded, l)
		}
	}
	return unneeded
}
