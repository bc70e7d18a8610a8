package catalog

import (
	"context"
	"slices"

	"shoal/cluster/state"
)

// watchAwaited covers a deletion during a rolling upgrade, when no trigger records it. The returned
// function lists the sessions that were waiting for their replay and have been deleted since. Unless
// the caller removes their media, the upgraded cluster recovers it.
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
		return slices.DeleteFunc(awaited, func(session string) bool {
			status, err := c.RecordingStatus(ctx, session)
			if err != nil {
				return true
			}
			return status.State != RecordingUnknown
		})
	}
}

// deleteOwner proposes a command that deletes a channel or a user.
func (c *Catalog) deleteOwner(ctx context.Context, cmd state.Command) (Removed, error) {
	deleted := c.watchAwaited(ctx)
	removed, err := state.Do[Removed](ctx, c.proposer, cmd)
	removed.Recordings = append(removed.Recordings, deleted()...)
	return removed, err
}
