package offline

import (
	"context"
	"time"

	"shoal/cluster/state"
	"shoal/internal/sys/effect"
)

// Dropped describes the changes to one stream that a node queued while it had no quorum, and that
// the cluster refused afterwards.
type Dropped struct {
	Queue        string // ID of the node's queue, which identifies the outage
	Video, Title string
	Reasons      string // in English
	IsEdit       bool   // the changes are edits of the stream's timeline; the edited videos are now private
}

// recordDropped stores the refusal of entry c in the replicated state, so that users can see it
// even after the node that queued c has been switched off.
func (b *batch) recordDropped(tx *state.Tx, c entry, reason error) error {
	// An empty label means that users need not know of the refusal. That rule does not apply to the
	// entries of older releases, which have no Basis.
	if c.Basis != nil && c.Label == "" {
		return nil
	}
	if c.Label == effect.TimelineLabel {
		if err := c.nameEditedStream(tx); err != nil {
			return err
		}
	}
	// Skip an entry without a video (?2). Also skip a refused break in a broadcast (label ?3) if
	// its stream has since become a replay, because the break no longer matters.
	_, err := tx.Exec(`INSERT OR IGNORE INTO offline_dropped SELECT ?1, ?2, ?3, ?4, ?5, ?6
		WHERE ?2 <> '' AND (?3 <> 'break' OR EXISTS (SELECT 1 FROM video WHERE uuid = ?2 AND is_live))`,
		b.Queue, c.Video, c.Label, c.Title, reason.Error(), tx.Now().UnixMilli())
	return err
}

// nameEditedStream replaces the Video and Title of a timeline edit with those of the edited stream,
// if that stream exists. The edit may have been refused because its own video was deleted, and a
// deleted video has no owner to notify.
func (e *entry) nameEditedStream(q state.Querier) error {
	return state.Each(context.Background(), q, "edited stream", func(row state.Row) error { return row.Scan(&e.Video, &e.Title) },
		`SELECT v.uuid, v.name FROM session s CROSS JOIN video v ON v.id = s.video_id WHERE s.uuid = ?`,
		effect.Of(e.command).Offline.EditedSession)
}

// DroppedSince lists the queued changes of any node that were refused after the given time.
func DroppedSince(ctx context.Context, r state.Reader, since time.Time) ([]Dropped, error) {
	return state.Get(ctx, state.TableReader(r, "offline_dropped"), func(q state.Querier) ([]Dropped, error) {
		return state.List(ctx, q, "dropped changes", func(r state.Row) (d Dropped, err error) {
			err = r.Scan(&d.Queue, &d.Video, &d.Title, &d.Reasons, &d.IsEdit)
			return d, err
		}, `SELECT queue, video, max(title), group_concat(label || ': ' || reason, ' '), label = ? AS is_edit
			FROM offline_dropped WHERE at > ? GROUP BY queue, video, is_edit ORDER BY max(at) DESC LIMIT 20`,
			effect.TimelineLabel, since.UnixMilli())
	})
}
