package titles

import (
	"context"
	"maps"
	"net"
	"sync"
	"time"

	"shoal/internal/media"
	"shoal/internal/network/rpc"
)

// Service is the name of the node-to-node service. Each connection carries one JSON update.
const Service = "titles"

// resendInterval is how often the ingest node resends each history, so that a node that restarted
// or missed an update catches up.
const resendInterval = 10 * time.Second

var service = rpc.Service{Name: Service, Timeout: 2 * time.Second, MaxSize: 64 << 10}

// update carries a new title to the ingest node, or the history from the ingest node to the other
// nodes.
type update struct {
	Stream  media.LiveID `json:"stream"`
	Title   *string      `json:"title,omitempty"`
	History *history     `json:"history,omitempty"`

	track Track // of Title; only the ingest node plays tracks
}

// Run applies and distributes titles, and forgets streams that have ended, until ctx ends.
func (s *Store) Run(ctx context.Context) error {
	resend := time.NewTicker(resendInterval)
	defer resend.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-s.wake:
			s.mu.Lock()
			updates := s.pending
			s.pending = nil
			s.mu.Unlock()
			s.distribute(ctx, updates)
		case <-resend.C:
			s.distribute(ctx, s.sweep())
		}
	}
}

// sweep drops the streams that have ended, and returns an update for each stream that this node
// ingests.
func (s *Store) sweep() (updates []update) {
	s.mu.Lock()
	streams := maps.Clone(s.streams)
	s.mu.Unlock()
	for id, h := range streams {
		owner, live := s.opts.Owner(id)
		if live && owner == s.opts.Self {
			updates = append(updates, update{Stream: id}) // without a title, it only resends the history
		}
		s.mu.Lock()
		// Drop the history of a stream that is not live, unless it has changed since the copy
		// above. A new history may also arrive before this node learns that its stream is live, so
		// it is kept until it is resendInterval old. Version is a Unix time in nanoseconds.
		isUnchanged := s.streams[id].Version == h.Version
		isOld := time.Since(time.Unix(0, h.Version)) > resendInterval
		if !live && isUnchanged && isOld {
			delete(s.streams, id)
		}
		s.mu.Unlock()
	}
	return updates
}

// distribute sends each new title to its stream's ingest node. If this node is the ingest node,
// distribute applies the title and sends the stream's history to all peers.
func (s *Store) distribute(ctx context.Context, updates []update) {
	var sending sync.WaitGroup
	defer sending.Wait()
	for _, u := range updates {
		if u.Title != nil {
			stream, owner, ok := s.target(u.Stream)
			if !ok {
				continue
			}
			u.Stream = stream
			if owner != s.opts.Self {
				sending.Go(func() { s.send(ctx, owner, u) })
				continue
			}
			s.apply(u.Stream, *u.Title, u.track)
			if s.opts.OnSet != nil {
				s.opts.OnSet(u.Stream, *u.Title)
			}
		}
		h := s.refreshProgram(ctx, u.Stream)
		for _, peer := range s.opts.Peers() {
			sending.Go(func() { s.send(ctx, peer, update{Stream: u.Stream, History: &h}) })
		}
	}
}

func (s *Store) send(ctx context.Context, node string, u update) {
	if err := service.Call(ctx, s.opts.Open, node, u, nil); err != nil {
		// A failure is expected if the node runs an older release.
		s.opts.Log.Debug("failed to send titles", "node", node, "error", err)
	}
}

// Serve receives an update from another node.
func (s *Store) Serve(_ string, c net.Conn) {
	var u update
	if service.Accept(c, &u) != nil {
		return
	}
	if u.Title != nil {
		// Nodes may briefly disagree about the owner, so the title is never forwarded twice.
		if owner, live := s.opts.Owner(u.Stream); live && owner == s.opts.Self {
			s.Set(u.Stream, *u.Title)
		}
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if u.History != nil && u.History.Version > s.streams[u.Stream].Version {
		u.History.markReceived(s.streams[u.Stream])
		s.streams[u.Stream] = *u.History
	}
}
