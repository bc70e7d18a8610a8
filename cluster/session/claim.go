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

// A claim makes a node the owner of a live stream, and starts a new epoch, which is a numbered period
// of ownership. HLS players need media sequence numbers that never go back, so the new owner must
// continue after the last number that any node has used. For that purpose, each claim reserves a
// block of numbers in the replicated state. The next claim skips the whole block, unless it can find
// out exactly where the stream stopped. The other terms are:
//
//   - The cursor is the furthest position that the stream is known to have reached. It is "exact" if
//     it comes from a node that has seen the whole last epoch.
//   - The shadow is the standby node, which receives all of the stream's media.
//   - A provisional claim is one that was made without quorum.
//   - The nonce identifies a claim, so that a repeated proposal is recognized.
//   - A row is the stream's last committed claim, as this node's copy of the state has it.
//   - s.held has an entry for each stream that this process has claimed or tried to claim.

const (
	// claimTimeout limits each of a claim's waits for quorum: the read barrier, if it needs one, and
	// the proposal. Encoders give up after a few seconds, and a provisional claim needs no quorum.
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
	return s.ClaimIf(ctx, live, broadcast.ClaimConditions{})
}

// ClaimIf claims a stream like Claim, but only if the given conditions hold. It first asks the
// other nodes for the stream's position. On a single node there are no peers to ask, and ClaimIf
// waits for as long as ctx allows. ClaimIf implements broadcast.Cluster.
func (s *Store) ClaimIf(
	ctx context.Context,
	live media.LiveID,
	conditions broadcast.ClaimConditions,
) (media.Epoch, media.Position, error) {
	nonce := uuid.NewString()
	// conditions.Last, if set, is the epoch that the caller expects to be the current one. The shortcut
	// for a single node does not check it, so such a claim takes the general path below.
	if s.Alone() && conditions.Last == nil {
		return s.claimAlone(ctx, live, nonce)
	}
	for attempt := 1; ; attempt++ {
		c, omitted, err := s.prepareClaim(ctx, live, conditions)
		if err != nil {
			return media.Epoch{}, media.Position{}, err
		}
		c.Nonce = nonce
		epoch, pos, err := s.proposeClaim(ctx, c)
		pos.Omitted = omitted
		switch {
		case errors.Is(err, errSuperseded) && conditions.Last == nil && attempt < claimAttempts:
			continue // the local state was stale, or another node claimed first
		case errors.Is(err, errSuperseded):
			err = broadcast.ErrSuperseded
		case errors.Is(err, state.ErrUnknownOutcome):
			s.rememberNonce(live, nonce)
		}
		return epoch, pos, err
	}
}

// claimAlone claims a stream on a single node, which has no peers to ask for the position.
func (s *Store) claimAlone(ctx context.Context, live media.LiveID, nonce string) (media.Epoch, media.Position, error) {
	c := claimCommand{Live: live, Node: s.self, Nonce: nonce, Spare: reservationSize}
	s.mu.Lock()
	if h := s.held[live]; h != nil { // this process has claimed the stream before
		cursor := newMark(impliedStream, h.epoch.N, h.position)
		// A provisional epoch (P > 0) may have used sequence numbers above the reservation. Its
		// position is included but is not marked as exact, because other nodes may have advanced
		// further.
		c.Cursor, c.Exact = &cursor, h.epoch.P == 0
	}
	s.mu.Unlock()
	epoch, pos, err := s.propose(ctx, c)
	if errors.Is(err, state.ErrUnknownOutcome) {
		s.rememberNonce(live, nonce)
	}
	return epoch, pos, err
}

// NextSegment returns the media sequence number at which a claim would now continue a stream that
// has no source. It needs no quorum.
func (s *Store) NextSegment(ctx context.Context, live media.LiveID) (uint64, error) {
	c, _, err := s.prepareClaim(ctx, live, broadcast.ClaimConditions{})
	if err != nil {
		return 0, err
	}
	row, err := s.cachedClaim(ctx, live)
	if err != nil {
		return 0, err
	}
	return c.start(&row).Segment, nil
}

// prepareClaim builds a claim from what this node and its peers know about a stream. It also returns
// the peers' counts of the segments that some playlists have left out (media.Omitted). Those counts
// are not replicated, so the caller adds them to the claim's result.
func (s *Store) prepareClaim(
	ctx context.Context,
	live media.LiveID,
	conditions broadcast.ClaimConditions,
) (claimCommand, media.Omitted, error) {
	row, err := s.cachedClaim(ctx, live)
	if err != nil {
		return claimCommand{}, media.Omitted{}, err
	}
	if conditions.Last != nil && conditions.Last.N != row.Epoch {
		return claimCommand{}, media.Omitted{}, broadcast.ErrSuperseded
	}
	peers := s.queryAll(ctx, query{Live: live}, row.owner, row.shadow)
	if conditions.May != nil {
		if err := conditions.May(peers.encoders); err != nil { // let the caller veto the claim
			return claimCommand{}, media.Omitted{}, err
		}
	}
	c := claimCommand{Live: live, Node: s.self, Last: &row.Epoch, Spare: reservationSize, Shadow: s.chooseShadow(live, &row)}
	if err := s.setCursor(&c, &row, &peers); err != nil {
		return claimCommand{}, media.Omitted{}, err
	}
	c.Exact, err = s.isCursorExact(ctx, &row, &peers)
	return c, peers.position.Omitted, err
}

// setCursor sets the claim's Cursor to the furthest known position of the stream.
func (s *Store) setCursor(c *claimCommand, row *claimRow, peers *peerResponses) error {
	_, pos, hasPosition := s.localPosition(c.Live)
	if peers.hasPosition {
		pos, hasPosition = maxPosition(pos, peers.position), true
	}
	// Sequence numbers that a previous process used without quorum may be recorded only in the
	// local file.
	record, err := s.provisional.read(c.Live)
	if err != nil {
		return err
	}
	if record.Segment > pos.Segment {
		pos, hasPosition = maxPosition(pos, record.position()), true
	}
	if !hasPosition {
		return nil
	}
	cursor := newMark(impliedStream, row.Epoch, pos)
	c.Cursor = &cursor
	return nil
}

// isCursorExact reports whether the stream can continue right at the cursor, instead of skipping the
// rest of the reserved block. It can if the cursor comes from the last epoch's owner, which has seen
// the whole epoch, or from the shadow, which has seen every chunk that was sent to it. Other nodes
// may have stopped relaying long ago.
func (s *Store) isCursorExact(ctx context.Context, row *claimRow, peers *peerResponses) (bool, error) {
	sawLocally := s.sawLastEpoch(row.Live, row) // as the owner or as the shadow
	switch {
	case row.owner == "":
		return false, nil // a release stored the owner's final position, and the shadow may lag
	case peers.sawEpoch(row.owner, row.Epoch), sawLocally && row.owner == s.self:
		return true, nil
	case peers.sawEpoch(row.shadow, row.Epoch), sawLocally:
		return s.isCurrentShadow(ctx, row.Live, row.shadow)
	}
	return false, nil
}

// isCurrentShadow reports, with a linearizable read, whether the stream still has an owner and node
// is still its shadow. The local state may predate a release or a new shadow, and the claim would
// not fail because of that: neither changes the epoch.
func (s *Store) isCurrentShadow(ctx context.Context, live media.LiveID, node string) (bool, error) {
	barrierCtx, cancel := context.WithTimeout(ctx, claimTimeout)
	defer cancel()
	if err := s.readBarrier(barrierCtx); err != nil {
		return false, fmt.Errorf("confirm the stream's shadow: %w", err)
	}
	row, err := s.cachedClaim(ctx, live)
	return row.owner != "" && row.shadow == node, err
}

// sawLastEpoch reports whether this node has seen the whole last epoch, as its owner or its shadow.
func (s *Store) sawLastEpoch(live media.LiveID, row *claimRow) bool {
	if row.owner == s.self {
		s.mu.Lock()
		defer s.mu.Unlock()
		h := s.held[live]
		return h != nil && h.epoch.N == row.Epoch
	}
	l := s.localSource()
	if row.shadow != s.self || l == nil {
		return false
	}
	epoch, _, ok := l.Seen(live)
	return ok && epoch.N == row.Epoch
}

// proposeClaim proposes a claim, and retries an unknown outcome until claimTimeout has elapsed.
func (s *Store) proposeClaim(ctx context.Context, c claimCommand) (media.Epoch, media.Position, error) {
	ctx, cancel := context.WithTimeout(ctx, claimTimeout)
	defer cancel()
	var unknownOutcome error // of an earlier attempt
	for {
		epoch, pos, err := s.propose(ctx, c)
		if errors.Is(err, state.ErrUnknownOutcome) {
			unknownOutcome = err
			if retry.Sleep(ctx, 50*time.Millisecond) == nil {
				continue
			}
			return epoch, pos, err
		}
		// If ctx ended before the proposal started, err is a plain context error. Mark it as
		// ErrUnavailable, which means that this attempt was definitely not committed.
		if err != nil && ctx.Err() != nil && !errors.Is(err, state.ErrUnavailable) {
			err = fmt.Errorf("%w: %w", state.ErrUnavailable, err)
		}
		// Such an attempt says nothing about an earlier one, which may still be committed.
		if unknownOutcome != nil && errors.Is(err, state.ErrUnavailable) {
			return epoch, pos, unknownOutcome
		}
		return epoch, pos, err
	}
}

// propose makes one attempt to commit a claim, and records the claim in s.held if it succeeds. The
// same command reserves sequence numbers, which the claimant is about to use.
func (s *Store) propose(ctx context.Context, c claimCommand) (media.Epoch, media.Position, error) {
	start, err := state.Do[streamMark](ctx, s.proposer, c)
	if err != nil {
		return media.Epoch{}, media.Position{}, fmt.Errorf("claim stream: %w", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	held := s.heldClaimFor(c.Live)
	// Adopt the new epoch, unless a concurrent claim on this node has already stored a later one.
	if e := (media.Epoch{N: start.Epoch}); held.epoch.Compare(e) < 0 {
		held.epoch, held.reservedBelow, held.nonce = e, start.Segment+reservationSize, ""
	}
	// Move this node's position to the start of the new epoch, but never backward: the encoder that is
	// being replaced may have advanced the position while the claim was being committed.
	if held.position.Segment < start.Segment {
		held.position = start.position()
	}
	// If the reserved sequence numbers are already running low, wake the loop that reserves more.
	if held.needsReservation() {
		s.wakeUp()
	}
	return media.Epoch{N: start.Epoch}, start.position(), nil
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

// rememberNonce remembers the nonce of a claim that may still commit, so that CommitClaim and
// adoptLateClaim can recognize it.
func (s *Store) rememberNonce(live media.LiveID, nonce string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.heldClaimFor(live).nonce = nonce
}
