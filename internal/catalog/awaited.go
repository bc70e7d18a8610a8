package catalog

import (
	"context"
	"slices"

	"shoal/cluster/state"
)

// watchAwaited must be called before a deletion. The returned function lists the sessions that were
// waiting for their replay and have been deleted since. The caller must remove their media, or the
// cluster would later recover it as a private video.
//
// This is needed only during a rolling upgrade. Afterwards, a trigger records such sessions in the
// table deleted_recording, and the list is empty.
func (c *Catalog) watchAwaited(ctx context.Context) (deleted func() []string) {
	// After a read error, the media is kept and becomes a private video.
	awaited, _ := state.Get(ctx, c.reader, func(q state.Querier) ([]string, error) {
		migrated, err := state.HasTable(ctx, q, "deleted_recording")
		if err != nil {
			return nil, err
		}
		if migrated {
			return nil, nil
		}
		return list(ctx, q, "awaited replays", state.ScanColumn[string],
			`SELECT uuid FROM session WHERE end_at <> 0 AND save_replay AND replay = ''`)
	})
	return func() []string {
		// Keep only the sessions that the catalog is certain not to know any more.
		return slices.DeleteFunc(awaited, func(session string) bool {
			status, err := c.RecordingStatus(ctx, session)
			wasDeleted := err == nil && status.State == RecordingUnknown
			return !wasDeleted
		})
	}
}

// deleteOwner proposes a command that deletes a channel or a user. The result also lists the
// recordings of the deleted sessions that were still waiting for their replay.
func (c *Catalog) deleteOwner(ctx context.Context, cmd state.Command) (Removed, error) {
	deleted := c.watchAwaited(ctx)
	removed, err := state.Do[Removed](ctx, c.proposer, cmd)
	removed.Recordings = append(removed.Recordings, deleted()...)
	return removed, err
}
