package members

import (
	"encoding/json"
	"fmt"

	"shoal/cluster/state"
)

// ErrBehind refuses to raise the versions of the state while a member's program cannot go on then.
var ErrBehind = &state.Refusal{
	Code: "behind",
	Text: "Some nodes run a Shoal version that does not support this migration. Upgrade them, or remove any that are permanently offline (shoal cluster remove).",
}

// can is how far a node's program can go, in its own words. One that does not say knows what was there from the beginning.
func (f facts) can() state.Versions {
	return state.Versions{Program: f.Version, Commands: max(f.Command[1], 1), Schemas: f.Schemas}
}

// guard is the state.Guard of the members: the program of each of them must be able to go on, whether it has a vote or not,
// and whether it is there or not: one that is switched off comes back with the program that it had. Who proposes can.
func guard(tx *state.Tx, to state.Versions, by string) error {
	if tx.Versions().Schemas["members"] == 0 {
		return nil // there is no table of members yet
	}
	rows, err := tx.Query(`SELECT facts FROM member WHERE id <> ? ORDER BY id`, by)
	if err != nil {
		return fmt.Errorf("read node versions: %w", err)
	}
	defer func() { _ = rows.Close() }()
	for rows.Next() {
		var text string
		var f facts
		if err := rows.Scan(&text); err != nil {
			return fmt.Errorf("read node versions: %w", err)
		}
		if err := json.Unmarshal([]byte(text), &f); err != nil {
			return fmt.Errorf("read node versions: %w", err)
		}
		if !f.can().Covers(to) {
			return ErrBehind
		}
	}
	if err := rows.Err(); err != nil {
		return fmt.Errorf("read node versions: %w", err)
	}
	return nil
}
