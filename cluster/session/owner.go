package session

import (
	"context"
	"slices"
	"time"

	"shoal/cluster/state"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
	"shoal/internal/network/rendezvous"
)

// shadowGrace is how long a stream's shadow must be unreachable before it is replaced. The shadow
// is the standby node that receives all of the stream's media. The delay exists because a shadow
// that is only restarting still has most of the stream.
const shadowGrace = 5 * time.Second

const (
	// leadCheckInterval is the interval at which a stream's owner, which is the node that receives its
	// source, checks whether another node is ahead of it in the stream's segment numbers.
	leadCheckInterval = 10 * time.Second
	// maxPeerLead is the number of segments by which another node may be ahead of the owner. That
	// node's playlist stalls until the owner catches up. For a small lead, that wait is shorter than
	// claiming the stream again in order to continue at the higher segment number.
	maxPeerLead = 5
)

// rowCache caches claim rows until the state's index changes.
type rowCache struct {
	index    uint64
	byStream map[media.LiveID]claimRow
}

// cachedClaim returns a stream's claim row from the local state.
func (s *Store) cachedClaim(ctx context.Context, live media.LiveID) (claimRow, error) {
	index := s.reader.Index()
	s.mu.Lock()
	row, ok := s.rows.byStream[live]
	ok = ok && s.rows.index == index
	s.mu.Unlock()
	if ok {
		return row, nil
	}
	err := s.reader.Read(ctx, func(q state.Querier) (err error) {
		row, err = readClaim(ctx, q, live)
		return err
	})
	if err != nil {
		return claimRow{}, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.rows.index != index || s.rows.byStream == nil {
		s.rows = rowCache{index, map[media.LiveID]claimRow{}}
	}
	s.rows.byStream[live] = row
	return row, nil
}

// Owner returns a stream's owner, shadow and epoch from the local state. It implements
// broadcast.Cluster.
func (s *Store) Owner(ctx context.Context, live media.LiveID) (broadcast.Owner, error) {
	r, err := s.cachedClaim(ctx, live)
	if err != nil {
		return broadcast.Owner{}, err
	}
	return broadcast.Owner{Node: r.owner, Shadow: r.shadow, Epoch: media.Epoch{N: r.Epoch}}, nil
}

// Index returns the index of the last command applied to the local state.
func (s *Store) Index() uint64 { return s.reader.Index() }

// ReadBarrier returns once the local state includes every change acknowledged
// before the call.
func (s *Store) ReadBarrier(ctx context.Context) error { return s.readBarrier(ctx) }

// Self returns this node's ID.
func (s *Store) Self() string { return s.self }

// Alone reports whether the cluster has no other nodes.
func (s *Store) Alone() bool { return s.peers == nil || !s.peers.Several() }

// Alive reports whether node is this node or a reachable peer.
func (s *Store) Alive(node string) bool {
	return node == s.self || s.peers != nil && s.peers.Alive(node)
}

// Media returns the sorted IDs of the available media nodes. The list contains the other media
// nodes that are reachable and not draining. It also contains this node, unless this node is a
// witness.
func (s *Store) Media() []string {
	ids := s.shadowCandidates()
	if s.peers == nil || s.peers.Carries() {
		ids = append(ids, s.self)
	}
	slices.Sort(ids)
	return ids
}

// shadowCandidates lists the reachable nodes that can be a shadow for this node's streams.
func (s *Store) shadowCandidates() []string {
	if s.peers == nil {
		return nil
	}
	var ids []string
	for _, node := range s.peers.Nodes() {
		if node != s.self && s.peers.Alive(node) {
			ids = append(ids, node)
		}
	}
	return ids
}

// Dead reports whether node is unreachable from this node and from every peer that responds.
func (s *Store) Dead(ctx context.Context, node string) bool {
	return !s.Alive(node) && !s.queryAll(ctx, query{Node: node}).reachable
}

// chooseShadow chooses the shadow for a stream that this node owns or is about to claim. It prefers
// nodes that already have the stream: the current shadow, then the previous owner.
func (s *Store) chooseShadow(live media.LiveID, row *claimRow) string {
	nodes := s.shadowCandidates()
	for _, node := range []string{row.shadow, row.owner} {
		if slices.Contains(nodes, node) {
			return node
		}
	}
	if len(nodes) == 0 {
		return ""
	}
	// Otherwise choose by hashing the stream's ID, which spreads the streams over the nodes.
	return rendezvous.Rank(string(live), nodes)[0]
}

// AssignShadow assigns a new shadow (standby node) to a stream that this node owns. It does so only
// if the stream has no shadow, or if the shadow is draining or has been unreachable for 5 s.
func (s *Store) AssignShadow(ctx context.Context, live media.LiveID) error {
	row, err := s.cachedClaim(ctx, live)
	if err != nil {
		return err
	}
	if row.owner != s.self {
		return nil
	}
	nodes := s.shadowCandidates()
	// Keep the shadow if it is still usable, if no node could replace it, or if it has been
	// unreachable for less than shadowGrace.
	if slices.Contains(nodes, row.shadow) || len(nodes) == 0 || s.shouldWaitForShadow(live, row.shadow) {
		return nil
	}
	_, err = s.proposer.Propose(ctx, setShadow{Live: live, Epoch: row.Epoch, Shadow: s.chooseShadow(live, &row)})
	return err
}

// IsPeerAhead reports whether another node is more than five segments ahead in a stream that this
// node owns. It asks the other nodes only once in 10 s, and returns false in between.
func (s *Store) IsPeerAhead(ctx context.Context, live media.LiveID) bool {
	row, err := s.cachedClaim(ctx, live)
	if err != nil {
		return false
	}
	if row.owner != s.self {
		return false
	}
	s.mu.Lock()
	held := s.held[live]
	due := held != nil && time.Since(held.leadCheckedAt) >= leadCheckInterval
	if due {
		held.leadCheckedAt = time.Now()
	}
	s.mu.Unlock()
	if !due {
		return false
	}
	peers := s.queryAll(ctx, query{Live: live})
	_, local, _ := s.localPosition(live)
	return peers.position.Segment > local.Segment+maxPeerLead
}

// shouldWaitForShadow reports whether to keep waiting for an unreachable shadow.
func (s *Store) shouldWaitForShadow(live media.LiveID, shadow string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	// There is nothing to wait for if the stream has no shadow, or if the shadow is reachable. A
	// reachable shadow is being replaced because it is draining.
	if shadow == "" || s.peers.Alive(shadow) {
		delete(s.shadowDownSince, live)
		return false
	}
	since, ok := s.shadowDownSince[live]
	if !ok {
		s.shadowDownSince[live] = time.Now()
		return true
	}
	if time.Since(since) < shadowGrace {
		return true
	}
	delete(s.shadowDownSince, live)
	return false
}
