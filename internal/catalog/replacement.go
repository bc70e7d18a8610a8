package catalog

import (
	"context"

	"shoal/cluster/state"
)

// replacementTable tells where the media of a deleted recording now belongs, as after a user has cut
// replays anew. A row never expires, because a disk with the old recording can return after years.
const replacementTable = `
CREATE TABLE replacement (
	session TEXT NOT NULL,
	successor TEXT NOT NULL,
	from_segment INTEGER NOT NULL,
	to_segment INTEGER NOT NULL, -- -1 is NoEndSegment
	PRIMARY KEY (session, successor)
) STRICT, WITHOUT ROWID;`

// RegisterReplacements adds the table for AddReplacement.
func RegisterReplacements(reg *state.Registry) {
	reg.AddSchema(state.Schema{Package: "replacement", Steps: []string{replacementTable}})
}

// Replacement records that the segments of Session numbered in [From, To) have moved to the recording
// Successor, which may have been replaced or deleted in turn.
type Replacement struct {
	Session   string `json:"session"`
	Successor string `json:"successor"`
	From      uint64 `json:"from"`
	To        uint64 `json:"to"`
}

// AddReplacement is a step of a Raft command that deletes r.Session.
func AddReplacement(tx *state.Tx, r Replacement) error {
	_, err := tx.Exec(`INSERT INTO replacement VALUES (?, ?, ?, ?)`, r.Session, r.Successor, int64(r.From), int64(r.To))
	return err
}

// Replacements returns where a session's media has moved. It is empty for most sessions.
func (c *Catalog) Replacements(ctx context.Context, session string) ([]Replacement, error) {
	return state.Get(ctx, state.TableReader(c.reader, "replacement"), func(q state.Querier) ([]Replacement, error) {
		return state.List(ctx, q, "replacements", scanReplacement, selectReplacements+` WHERE session = ?`, session)
	})
}

// AllReplacements returns the Replacements of all sessions in a stable order. Their table must exist.
func AllReplacements(ctx context.Context, q state.Querier) ([]Replacement, error) {
	return state.List(ctx, q, "replacements", scanReplacement, selectReplacements+` ORDER BY session, successor`)
}

const selectReplacements = `SELECT session, successor, from_segment, to_segment FROM replacement`

func scanReplacement(row state.Row) (r Replacement, err error) {
	var from, to int64
	err = row.Scan(&r.Session, &r.Successor, &from, &to)
	// SQLite's integers are signed, so NoEndSegment is stored as -1 and converts back here.
	r.From, r.To = uint64(from), uint64(to)
	return r, err
}

// ReplacedSessions lists the sessions that have Replacements.
func (c *Catalog) ReplacedSessions(ctx context.Context) ([]string, error) {
	return state.Get(ctx, state.TableReader(c.reader, "replacement"), func(q state.Querier) ([]string, error) {
		return state.List(ctx, q, "replaced recordings", state.ScanColumn[string], `SELECT DISTINCT session FROM replacement`)
	})
}
