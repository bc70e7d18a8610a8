package talks

import (
	"context"
	"errors"

	"shoal/cluster/state"
	"shoal/internal/catalog"
)

// Hold records that a session may contain an unrecorded talk that has no mark. Its replay is made or
// created private, and CheckMove keeps its media out of other replays. An unknown session is ignored.
func (s *Store) Hold(ctx context.Context, session string) error {
	_, err := s.proposer.Propose(ctx, holdSession{session})
	return err
}

type holdSession struct {
	Session string `json:"session"`
}

func (holdSession) Kind() string { return "talks.session.hold/1" }

func (c holdSession) Apply(tx *state.Tx) (any, error) {
	if err := tx.RequireTable("talk_session"); err != nil {
		return nil, err
	}
	if err := catalog.WithdrawReplayTx(tx, c.Session); err != nil && !errors.Is(err, catalog.ErrNotFound) {
		return nil, err
	}
	_, err := tx.Exec(`UPDATE talk_session SET held = 1 WHERE session = ?`, c.Session)
	return nil, err
}

// HiddenFrom calls the function HiddenFrom with the current state.
func (s *Store) HiddenFrom(ctx context.Context, session string) (*uint64, error) {
	return state.Get(ctx, s.reader, func(q state.Querier) (*uint64, error) { return HiddenFrom(ctx, q, session) })
}
