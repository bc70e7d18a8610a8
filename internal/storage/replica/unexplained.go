package replica

import (
	"context"

	"shoal/cluster/state"
)

// Until every node runs Shoal 0.6.0, deleting a stream also records the deletion of each of its
// broadcasts that still lacks a replay, such as one that a venue's node has recorded offline. Nobody
// meant to delete that media, so this file calls such a deletion "unexplained". The only difference
// from the intended deletion of a replay is that the intended one also gets a tombstone.

// unexplainedQuery selects the deleted recordings that have neither a row in the table session nor
// a tombstone, which is a row in copy_gone.
const unexplainedQuery = `SELECT session FROM deleted_recording
	WHERE session NOT IN (SELECT uuid FROM session) AND session NOT IN (SELECT uuid FROM copy_gone)`

// unexplainedTable keeps the query's result from the time of the migration, because a node that
// has such a recording may still be offline. Later deletions are all intended.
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
	// A single node normally writes no tombstones, so a missing one means nothing there.
	isSingle, err := m.isSingleNode(ctx)
	return !isSingle, err
}
