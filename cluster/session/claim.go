package session

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/google/uuid"

	"shoal/cluster/state"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
	"shoal/internal/sys/retry"
)

const (
	// claimTimeout is how long a claim waits for quorum. Encoders give up after a few seconds, and
	// a provisional claim is possible without quorum.
	claimTimeout = time.Second
	// claimAttempts is how many times a claim is attempted if it keeps losing races with other
	// claims.
	claimAttempts = 3
)

// Claim implements broadcast.Claimer. It claims a stream for this node, and returns the new epoch
// and the position at which the stream continues. The claim is on disk when Claim returns. It
// returns the errors of state.Proposer. After an error, the claim may still have been committed,
// but this node does not use its epoch.
func (s *Store) Claim(ctx context.Context, live media.LiveID) (media.Epoch, media.Position, error) {
	return s.Take(ctx, live, broadcast.Terms{})
}

// Take claims a stream like Claim, but only if the given conditions hold. It first asks the other
// nodes for the stream's position. On a single node there are no peers to ask, and Take waits for
// as long as ctx allows. Take implements broadcast.Cluster.
func (s *Store) Take(ctx context.Context, live media.LiveID, t broadcast.Terms) (media.Epoch, media.Position, error) {
	nonce := uuid.NewString()
	if s.Alone() && t.Last == nil {
		c := claimCommand{Live: live, Node: s.self, Nonce: nonce, Spare: reservationSize}
		s.mu.Lock()
		if h := s.held[live]; h != nil {
			own := newMark("", h.epoch.N, h.position)
			// A provisional epoch (P > 0) may have used sequence numbers above the reservation. Its
			// position is included but is not marked as exact, because other nodes may have
			// advanced further.
			c.Cursor, c.Exact = &own, h.epoch.P == 0
		}
		s.mu.Unlock()
		return s.propose(ctx, c)
	}
	for n := 1; ; n++ {
		c, omitted, err := s.prepareClaim(ctx, live, t)
		if err != nil {
			return media.Epoch{}, media.Position{}, err
		}
		c.Nonce = nonce
		e, at, err := s.proposeClaim(ctx, c)
		at.Omitted = omitted
		switch {
		case errors.Is(err, errSuperseded) && t.Last == nil && n < claimAttempts:
			continue // the local state was stale, or another node claimed first
		case errors.Is(err, errSuperseded):
			err = broadcast.ErrSuperseded
		case errors.Is(err, state.ErrUnknownOutcome):
			s.rememberNonce(live, nonce)
		}
		return e, at, err
	}
}

// prepareClaim builds a claim from what this node and its peers know about a stream. It also
// returns the Omitted field of the peers' position, which is not part of the claim.
func (s *Store) prepareClaim(ctx context.Context, live media.LiveID, t broadcast.Terms) (claimCommand, media.Omitted, error) {
	r, err := s.cachedClaim(ctx, live)
	if err != nil {
		return claimCommand{}, media.Omitted{}, err
	}
	if t.Last != nil && t.Last.N != r.Epoch {
		return claimCommand{}, media.Omitted{}, broadcast.ErrSuperseded
	}
	peers := s.queryAll(ctx, query{Live: live}, r.owner, r.shadow)
	if t.May != nil {
		if err := t.May(peers.encoders); err != nil { // let the caller veto the claim
			return claimCommand{}, media.Omitted{}, err
		}
	}
	c := claimCommand{Live: live, Node: s.self, Last: &r.Epoch, Spare: reservationSize, Shadow: s.chooseShadow(live, &r)}
	return c, peers.position.Omitted, s.setCursor(&c, &r, &peers)
}

// setCursor sets the claim's Cursor to the furthest known position of the stream.
func (s *Store) setCursor(c *claimCommand, r *claimRow, peers *peerResponses) error {
	_, at, seen := s.localPosition(c.Live)
	if peers.hasPosition {
		at, seen = maxPosition(at, peers.position), true
	}
	// Sequence numbers that a previous process used without quorum may be recorded only in the
	// local file.
	record, err := s.provisional.read(c.Live)
	if err != nil {
		return err
	}
	if record.Segment > at.Segment {
		at, seen = maxPosition(at, record.position()), true
	}
	if !seen {
		return nil
	}
	own := newMark("", r.Epoch, at)
	c.Cursor = &own
	// The position is exact if it comes from the last epoch's owner or from its standby node (the
	// shadow). The owner has seen the whole epoch, and the standby has seen every chunk that was
	// sent to it. Other nodes may have stopped relaying long ago.
	c.Exact = peers.sawEpoch(r.owner, r.Epoch) || peers.sawEpoch(r.shadow, r.Epoch) || s.sawLastEpoch(c.Live, r)
	return nil
}

// sawLastEpoch reports whether this node has seen the whole last epoch, as its owner or its standby
// node.
func (s *Store) sawLastEpoch(live media.LiveID, r *claimRow) bool {
	if r.owner == s.self {
		s.mu.Lock()
		defer s.mu.Unlock()
		h := s.held[live]
		return h != nil && h.epoch.N == r.Epoch
	}
	l := s.localSource()
	if r.shadow != s.self || l == nil {
		return false
	}
	epoch, _, ok := l.Seen(live)
	return ok && epoch.N == r.Epoch
}

// proposeClaim proposes a claim, and retries an unknown outcome until claimTimeout has elapsed.
func (s *Store) proposeClaim(ctx context.Context, c claimCommand) (media.Epoch, media.Position, error) {
	ctx, cancel := context.WithTimeout(ctx, claimTimeout)
	defer cancel()
	for {
		e, at, err := s.propose(ctx, c)
		if !errors.Is(err, state.ErrUnknownOutcome) || ctx.Err() != nil {
			if err != nil && ctx.Err() != nil && !errors.Is(err, state.ErrUnavailable) && !errors.Is(err, state.ErrUnknownOutcome) {
				err = fmt.Errorf("%w: %w", state.ErrUnavailable, err) // the proposal never started
			}
			return e, at, err
		}
		_ = retry.Sleep(ctx, 50*time.Millisecond)
	}
}

// propose commits a claim. The same command reserves sequence numbers, which the claimant is about
// to use.
func (s *Store) propose(ctx context.Context, c claimCommand) (media.Epoch, media.Position, error) {
	m, err := state.Do[streamMark](ctx, s.proposer, c)
	if err != nil {
		return media.Epoch{}, media.Position{}, fmt.Errorf("claim stream: %w", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	h := s.heldClaimFor(c.Live)
	if e := (media.Epoch{N: m.Epoch}); h.epoch.Compare(e) < 0 {
		h.epoch, h.reservedBelow, h.nonce = e, m.Segment+reservationSize, ""
	}
	if h.position.Segment < m.Segment { // the encoder being replaced may have advanced in the meantime
		h.position = m.position()
	}
	if h.needsReservation() {
		s.wakeUp()
	}
	return media.Epoch{N: m.Epoch}, m.position(), nil
}

// heldClaimFor returns the stream's entry in s.held, creating it if necessary. The caller must hold
// s.mu.
func (s *Store) heldClaimFor(live media.LiveID) *heldClaim {
	h := s.held[live]
	if h == nil {
		h = &heldClaim{}
		s.held[live] = h
	}
	return h
}

// rememberNonce remembers the nonce of a claim that may still commit, so that Settle and
// adoptLateClaim can recognize it.
func (s *Store) rememberNonce(live media.LiveID, nonce string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.heldClaimFor(live).nonce = nonce
}
