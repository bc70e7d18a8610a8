package members

import (
	"context"
	"encoding/json"

	"shoal/cluster/state"
)

// ErrBehind rejects a migration that some member's program does not support.
var ErrBehind = &state.Refusal{
	Code: "behind",
	Text: "Some nodes run a Shoal version that does not support this migration. Upgrade them, or remove any that are permanently offline (shoal cluster remove).",
}

// can returns the highest versions that the node has announced. A node that announces none supports
// command set 1.
func (f facts) can() state.Versions {
	return state.Versions{Program: f.Version, Commands: max(f.Command[1], 1), Schemas: f.Schemas}
}

// guard is the state.Guard that requires every member to support the new versions. That includes
// non-voters, and offline nodes, which will return with their old program. The proposer is assumed
// to support them.
func guard(tx *state.Tx, to state.Versions, by string) error {
	if tx.Versions().Schemas["members"] == 0 {
		return nil // the member table does not exist yet
	}
	members, err := state.List(context.Background(), tx, "node versions", scanFacts, `SELECT facts FROM member WHERE id <> ? ORDER BY id`, by)
	for _, f := range members {
		if !f.can().Covers(to) {
			return ErrBehind
		}
	}
	return err
}

func scanFacts(r state.Row) (f facts, err error) {
	text, err := state.Column[[]byte](r)
	if err == nil {
		err = json.Unmarshal(text, &f)
	}
	return f, err
}
