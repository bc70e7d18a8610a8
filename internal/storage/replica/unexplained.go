package replica

import (
	"context"

	"shoal/cluster/state"
)

// Until every node runs Shoal 0.6.0, deleting a room also records the deletion of each broadcast that
// still lacks its replay, such as one that a board has recorded offline. Only a tombstone tells that
// from the deletion of a replay.

// unexplainedQuery selects the deletions that may be of that kind.
const unexplainedQuery = `SELECT session FROM deleted_recording
	WHERE session NOT IN (SELECT uuid FROM session) AND session NOT IN (SELECT uuid FROM copy_gone)`

// unexplainedTable keeps the query's result when the cluster migrates, because a board may still be away.
const unexplainedTable = "unexplained_deletion"

// RegisterUnexplained adds the list of the deletions that Shoal 0.5.0 may have recorded by mistake.
// Register and catalog.Register must be called first.
func RegisterUnexplained(reg *state.Registry) {
	reg.AddSchema(state.Schema{Package: unexplainedTable, Steps: []string{`
CREATE TABLE unexplained_deletion (session TEXT PRIMARY KEY) STRICT, WITHOUT ROWID;
INSERT INTO unexplained_deletion ` + unexplainedQuery}})
}

// isUnexplained implements lifecycle.Options.IsUnexplained.
func (m *Manager) isUnexplained(ctx context.Context, session string) (bool, error) {
	isListed, err := state.Get(ctx, state.TableReader(m.state, "deleted_recording"), func(q state.Querier) (bool, error) {
		migrated, err := state.HasTable(ctx, q, unexplainedTable)
		if err != nil {
			return false, err
		}
		query := unexplainedQuery + ` AND session = ?`
		if migrated {
			query += ` AND session IN unexplained_deletion`
		}
		return state.Value[bool](ctx, q, "the cause of a deletion", `SELECT EXISTS (`+query+`)`, session)
	})
	if err != nil {
		return false, err
	}
	if !isListed {
		return false, nil
	}
	isSingle, err := m.isSingleNode(ctx) // it writes no tombstones
	return !isSingle, err
}
