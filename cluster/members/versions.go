package members

import (
	"context"
	"encoding/json"

	"shoal/cluster/state"
)

// ErrBehind rejects a migration that some member's program does not support.
var ErrBehind = &state.Refusal{
	Code: "behind",
	Text: "Some nodes run a Shoal version that does not support this migration. " +
		"Upgrade them, or remove any that are permanently offline (shoal cluster remove).",
}

// supported returns the highest versions that the node has announced. A node that announces no
// versions supports the first command set.
func (n nodeInfo) supported() state.Versions {
	return state.Versions{Program: n.Version, Commands: max(n.Command[1], state.CommandSetFirstRelease), Schemas: n.Schemas}
}

// versionGuard is the state.Guard that requires every member to support the new versions.
// Non-voters count, and offline nodes count too, because they will come back with their old
// program. The proposer is assumed to support the new versions.
func versionGuard(tx *state.Tx, target state.Versions, proposerID string) error {
	if tx.Versions().Schemas["members"] == 0 {
		return nil // the member table does not exist yet
	}
	// The facts column holds a node's nodeInfo as JSON.
	const query = `SELECT facts FROM member WHERE id <> ? ORDER BY id`
	members, err := state.List(context.Background(), tx, "node versions", scanNodeInfo, query, proposerID)
	for _, info := range members {
		if !info.supported().Covers(target) {
			return ErrBehind
		}
	}
	return err
}

func scanNodeInfo(r state.Row) (info nodeInfo, err error) {
	text, err := state.ScanColumn[[]byte](r)
	if err == nil {
		err = json.Unmarshal(text, &info)
	}
	return info, err
}
