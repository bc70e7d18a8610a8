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
)

const (
	// patience is how long a claim waits for a majority: an encoder gives up after some seconds, and without a majority there
	// is another way.
	patience = time.Second
	// tries is how often a claim is made anew because another one came first.
	tries = 3
)

// Claim implements broadcast.Claimer: it takes a live for this node, the next epoch, and where the live goes on. The claim is
// on disk when it returns. Errors are those of state.Proposer; after any of them nothing was claimed, or an epoch that
// nobody uses.
func (s *Store) Claim(ctx context.Context, live media.LiveID) (media.Epoch, media.Position, error) {
	return s.Take(ctx, live, broadcast.Terms{})
}

// Take implements broadcast.Cluster. A node that is alone asks nobody and waits as long as the context does.
func (s *Store) Take(ctx context.Context, live media.LiveID, t broadcast.Terms) (media.Epoch, media.Position, error) {
	nonce := uuid.NewString()
	if s.Alone() && t.Last == nil {
		c := take{Live: live, Node: s.self, Nonce: nonce, Spare: spare}
		s.mu.Lock()
		if h := s.lives[live]; h != nil {
			own := markOf("", h.epoch.N, h.at)
			// What a provisional epoch has used is above the reserve. It is told, though other nodes may know better.
			c.Cursor, c.Exact = &own, h.epoch.P == 0
		}
		s.mu.Unlock()
		return s.propose(ctx, c)
	}
	for n := 1; ; n++ {
		c, omitted, err := s.prepare(ctx, live, t)
		if err != nil {
			return media.Epoch{}, media.Position{}, err
		}
		c.Nonce = nonce
		e, at, err := s.insist(ctx, c)
		at.Omitted = omitted
		switch {
		case errors.Is(err, errSuperseded) && t.Last == nil && n < tries:
			continue // this node's state was behind, or another node was quicker
		case errors.Is(err, errSuperseded):
			err = broadcast.ErrSuperseded
		case errors.Is(err, state.ErrUnknownOutcome):
			s.expect(live, nonce)
		}
		return e, at, err
	}
}

// prepare makes a claim of what this node and the others know of a live. It also returns their
// Position.Omitted, which is not part of the claim.
func (s *Store) prepare(ctx context.Context, live media.LiveID, t broadcast.Terms) (take, media.Omitted, error) {
	r, err := s.row(ctx, live)
	if err != nil {
		return take{}, media.Omitted{}, err
	}
	if t.Last != nil && t.Last.N != r.Epoch {
		return take{}, media.Omitted{}, broadcast.ErrSuperseded
	}
	v := s.look(ctx, question{Live: live}, r.owner, r.shadow)
	if t.May != nil {
		if err := t.May(v.encoders); err != nil {
			return take{}, media.Omitted{}, err
		}
	}
	c := take{Live: live, Node: s.self, Last: &r.Epoch, Spare: spare, Shadow: s.shadowOf(live, &r)}
	return c, v.at.Omitted, s.cursor(&c, &r, &v)
}

// cursor puts into a claim how far the live has got.
func (s *Store) cursor(c *take, r *row, v *survey) error {
	_, at, seen := s.seen(c.Live)
	if v.seen {
		at, seen = further(at, v.at), true
	}
	// What a process before this one has used without a majority nobody else need know.
	b, err := s.book.read(c.Live)
	if err != nil {
		return err
	}
	if b.Segment > at.Segment {
		at, seen = further(at, b.position()), true
	}
	if !seen {
		return nil
	}
	own := markOf("", r.Epoch, at)
	c.Cursor = &own
	// The owner has all of its epoch, and so has the shadow, but for what it was not sent any more. What others have may have
	// ended long ago, when nobody watched there any more.
	c.Exact = v.knows(r.owner, r.Epoch) || v.knows(r.shadow, r.Epoch) || s.knows(c.Live, r)
	return nil
}

// knows says whether this node has all of the last epoch.
func (s *Store) knows(live media.LiveID, r *row) bool {
	if r.owner == s.self {
		s.mu.Lock()
		defer s.mu.Unlock()
		h := s.lives[live]
		return h != nil && h.epoch.N == r.Epoch
	}
	l := s.attended()
	if r.shadow != s.self || l == nil {
		return false
	}
	epoch, _, ok := l.Seen(live)
	return ok && epoch.N == r.Epoch
}

// insist proposes a claim until its outcome is known, for as long as it waits for a majority.
func (s *Store) insist(ctx context.Context, c take) (media.Epoch, media.Position, error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for {
		e, at, err := s.propose(ctx, c)
		if !errors.Is(err, state.ErrUnknownOutcome) || ctx.Err() != nil {
			if err != nil && ctx.Err() != nil && !errors.Is(err, state.ErrUnavailable) && !errors.Is(err, state.ErrUnknownOutcome) {
				err = fmt.Errorf("%w: %w", state.ErrUnavailable, err) // it was not even begun
			}
			return e, at, err
		}
		select {
		case <-ctx.Done():
		case <-time.After(50 * time.Millisecond):
		}
	}
}

// propose makes a claim. Numbers are reserved by the same write: whoever claims is about to use them.
func (s *Store) propose(ctx context.Context, c take) (media.Epoch, media.Position, error) {
	m, err := state.Do[mark](ctx, s.proposer, c)
	if err != nil {
		return media.Epoch{}, media.Position{}, fmt.Errorf("claim stream: %w", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	h := s.hold(c.Live)
	if e := (media.Epoch{N: m.Epoch}); h.epoch.Compare(e) < 0 {
		h.epoch, h.reserved, h.nonce = e, m.Segment+spare, ""
	}
	if h.at.Segment < m.Segment { // an encoder that is being replaced may have got further meanwhile
		h.at = m.position()
	}
	if h.low() {
		s.ring()
	}
	return media.Epoch{N: m.Epoch}, m.position(), nil
}

// hold gives what is held of a live. The caller has the lock.
func (s *Store) hold(live media.LiveID) *held {
	h := s.lives[live]
	if h == nil {
		h = &held{}
		s.lives[live] = h
	}
	return h
}

// expect remembers a claim that may yet be made: settling it goes on with it.
func (s *Store) expect(live media.LiveID, nonce string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.hold(live).nonce = nonce
}
