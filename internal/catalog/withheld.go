package catalog

import (
	"context"

	"shoal/cluster/state"
)

// withheldTable lists the sessions whose replays must be created private. The column
// session.replay_privacy cannot say this, because it follows the stream's setting, and is copied to
// the next session when a long broadcast is split (see RollOver).
const withheldTable = `
CREATE TABLE withheld_session (
	session TEXT PRIMARY KEY REFERENCES session (uuid) ON DELETE CASCADE
) STRICT, WITHOUT ROWID;`

// RegisterWithheld adds the table and the command for WithholdReplay. Register must be called first.
func RegisterWithheld(reg *state.Registry) {
	reg.AddSchema(state.Schema{Package: "withheld", Steps: []string{withheldTable}})
	reg.AddSince(state.CommandSet040, withholdReplay{})
}

// WithholdReplay causes a session's replay to be created Private, whatever the stream's settings
// and however the session ends. It does not change an existing replay, and ignores an unknown
// session. It returns state.ErrNotYet during a rolling upgrade.
func (c *Catalog) WithholdReplay(ctx context.Context, session string) error {
	_, err := c.proposer.Propose(ctx, withholdReplay{session})
	return err
}

// WithholdReplayTx is WithholdReplay as a step of a Raft command.
func WithholdReplayTx(tx *state.Tx, session string) error {
	if err := tx.RequireTable("withheld_session"); err != nil {
		return err
	}
	_, err := tx.Exec(`INSERT INTO withheld_session SELECT uuid FROM session WHERE uuid = ? ON CONFLICT DO NOTHING`, session)
	return err
}

// WithdrawReplayTx is like WithholdReplayTx, and also makes an existing replay Private.
func WithdrawReplayTx(tx *state.Tx, session string) error {
	s, err := sessionBy(context.Background(), tx, `s.uuid = ?`, session)
	if err == nil && s.Replay != "" {
		_, err = updateVideo{UUID: s.Replay, Privacy: new(Private)}.Apply(tx)
	}
	if err != nil {
		return err
	}
	return WithholdReplayTx(tx, session)
}

type withholdReplay struct {
	Session string `json:"session"`
}

func (withholdReplay) Kind() string { return "catalog.session.withhold/1" }

func (w withholdReplay) Apply(tx *state.Tx) (any, error) { return nil, WithholdReplayTx(tx, w.Session) }

// IsWithheld reports whether a session's replay is created private, because of WithholdReplay or because
// it waits for a review.
func IsWithheld(ctx context.Context, q state.Querier, session string) (bool, error) {
	withheld, err := wasWithheld(ctx, q, session)
	if err != nil {
		return false, err
	}
	if withheld {
		return true, nil
	}
	return awaitsReview(ctx, q, session)
}

// wasWithheld reports whether WithholdReplay was called for a session, or its stream is unconfirmed.
// Commands of older releases may call it and still give the same result on every node: the tables do
// not exist until all nodes are upgraded, and until then the answer is false.
func wasWithheld(ctx context.Context, q state.Querier, session string) (bool, error) {
	migrated, err := state.HasTable(ctx, q, "withheld_session")
	if err != nil {
		return false, err
	}
	if !migrated {
		return false, nil
	}
	withheld, err := state.Value[bool](ctx, q, "withheld replay", `SELECT ? IN withheld_session`, session)
	if err != nil {
		return false, err
	}
	if withheld {
		return true, nil
	}
	return isOfUnconfirmedStream(ctx, q, session)
}
