package volunteer

import (
	"context"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"shoal/internal/media"
	"shoal/internal/sys/retry"
	"shoal/relay/peer"
	"shoal/relay/volunteer/link"
)

// Relays pass a stream on to each other along a tree that the relay's primary node plans. That
// node's directive names this relay's parent and children for each stream. The parent supplies the
// stream's chunks, while a node sends only a digest (a hash) of each chunk, to verify it.

const (
	// failureTTL is how long a failed parent is avoided, and reported to the node.
	failureTTL = 2 * time.Minute
	// A chunk must arrive within parentTimeout of its digest, plus levelTimeout for each level of
	// depth in the tree. The child of a slow relay therefore falls back to the node before the
	// deeper descendants time out.
	parentTimeout = 600 * time.Millisecond
	levelTimeout  = 200 * time.Millisecond
)

// parents holds the connections to the parent relays, which supply chunks to this relay. It
// implements peer.Parents.
type parents struct {
	relay *Relay

	mu     sync.Mutex
	conns  map[string]link.Conn // by ID; the zero Conn while dialing
	failed map[string]time.Time
}

// Parent implements peer.Parents.
func (p *parents) Parent(id media.LiveID) (peer.Parent, bool) {
	s, _ := p.relay.stream(id)
	if s.Parent == nil {
		return peer.Parent{}, false
	}
	conn, connected := p.conn(s.Parent.ID)
	if !connected {
		return peer.Parent{}, false
	}
	return peer.Parent{
		ID:        s.Parent.ID,
		Timeout:   parentTimeout + time.Duration(s.Depth)*levelTimeout,
		RTT:       conn.ConnectionStats().SmoothedRTT,
		Forwarded: len(s.Children) > 0,
	}, true
}

// Failed implements peer.Parents.
func (p *parents) Failed(id string, reason error) {
	p.mu.Lock()
	_, known := p.failed[id]
	p.failed[id] = time.Now()
	p.mu.Unlock()
	if !known {
		p.relay.opts.Log.Info("stopped receiving from another relay", "relay", id, "reason", fmt.Sprintf("%.200s", reason))
	}
}

func (p *parents) conn(id string) (link.Conn, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	_, failed := p.failed[id]
	return p.conns[id], p.conns[id].Conn != nil && !failed
}

// failures lists the parents that have failed recently.
func (p *parents) failures() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	maps.DeleteFunc(p.failed, func(_ string, at time.Time) bool { return time.Since(at) > failureTTL })
	return slices.Sorted(maps.Keys(p.failed))
}

// dial connects to a parent in the background, unless it is connected or has failed.
func (p *parents) dial(ctx context.Context, parent link.Peer) {
	p.mu.Lock()
	defer p.mu.Unlock()
	_, known := p.conns[parent.ID]
	_, failed := p.failed[parent.ID]
	if known || failed {
		return
	}
	p.conns[parent.ID] = link.Conn{}
	p.relay.tasks.Go(func() {
		if err := p.stayConnected(ctx, parent); err != nil && ctx.Err() == nil {
			p.Failed(parent.ID, err)
		}
		p.mu.Lock()
		defer p.mu.Unlock()
		delete(p.conns, parent.ID)
	})
}

// stayConnected connects to a parent, and keeps the connection until it breaks or the parent is no
// longer assigned. A broken connection is dialed again and does not count as a failure, because
// package peer detects any missing chunk itself.
func (p *parents) stayConnected(ctx context.Context, parent link.Peer) error {
	config, err := p.relay.opts.Invitation.Secret.TLS(parent.ID)
	if err != nil {
		return err
	}
	const noNodeID = "" // the parent is not a node; config checks its key
	conn, err := link.Dial(ctx, p.relay.transport, config, noNodeID, parent.Addresses)
	if err != nil {
		return err
	}
	defer conn.Close(link.CodeNoError, "")
	p.mu.Lock()
	p.conns[parent.ID] = conn
	p.mu.Unlock()
	for range retry.Every(ctx, time.Second) {
		assigned := slices.ContainsFunc(p.relay.streams(), func(s link.Stream) bool { return s.Parent != nil && s.Parent.ID == parent.ID })
		if !assigned || conn.Context().Err() != nil {
			break
		}
	}
	return nil
}

// streams returns the streams in the primary node's directive.
func (r *Relay) streams() []link.Stream {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.nodes) == 0 {
		return nil
	}
	return r.nodes[0].directive.Streams
}

// maintainTree keeps the relay connected to its assigned parents and reachable by its assigned
// children, until ctx ends.
func (r *Relay) maintainTree(ctx context.Context) {
	for range retry.Every(ctx, checkInterval) {
		for _, s := range r.streams() {
			r.maintainLinks(ctx, s)
		}
	}
}

// maintainLinks dials a stream's parent, and lets its unconnected children reach this relay.
func (r *Relay) maintainLinks(ctx context.Context, s link.Stream) {
	if s.Parent != nil {
		r.parents.dial(ctx, *s.Parent)
	}
	for _, child := range s.Children {
		if _, connected := r.children.Load(child.ID); !connected {
			r.punchHole(child)
		}
	}
}

// punchHole sends a child a packet that QUIC ignores, so that a home router lets the child's
// packets in.
func (r *Relay) punchHole(child link.Peer) {
	for _, address := range child.Addresses {
		if to, err := netip.ParseAddrPort(address); err == nil {
			// The error is ignored, because the packet is sent again shortly.
			_, _ = r.transport.WriteTo([]byte{0}, net.UDPAddrFromAddrPort(to))
		}
	}
}

// places returns a placement request for each stream that the relay receives, with the number of
// child relays that it can feed. Up to half of the upload limit is available for feeding other
// relays.
func (r *Relay) places() (all []link.Place) {
	following := r.Streams.Following()
	ids := slices.Sorted(maps.Keys(following))
	for _, id := range ids[:min(len(ids), link.MaxPlaces)] {
		place := link.Place{Stream: id}
		if rate := r.peakRate(id); rate > 0 {
			place.Slots = link.ChildSlots(r.opts.UploadLimit/2/int64(len(ids)), rate)
		}
		all = append(all, place)
	}
	return all
}

// peakRate returns the peak bandwidth needed to feed a stream to another relay, in bit/s.
func (r *Relay) peakRate(id media.LiveID) (total int64) {
	if s, ok := r.Streams.Hub.Stream(id); ok {
		for rendition, rate := range s.Info().Rates {
			if rendition != media.AudioOnly { // the main rendition already includes the audio
				total += int64(rate.Peak)
			}
		}
	}
	return total
}

// meshBudget returns the upload bandwidth that remains for viewers after feeding other relays, in
// bit/s.
func (r *Relay) meshBudget() int64 {
	budget := r.opts.UploadLimit
	for _, s := range r.streams() {
		if len(s.Children) > 0 {
			budget -= int64(len(s.Children)) * r.peakRate(s.ID)
		}
	}
	return max(budget, 0)
}
