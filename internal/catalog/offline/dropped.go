package offline

import (
	"context"
	"time"

	"shoal/cluster/state"
	"shoal/internal/sys/effect"
)

// Dropped describes the changes to one stream that the cluster has refused after one outage.
type Dropped struct {
	Queue        string // identifies the outage
	Video, Title string
	Reasons      string // in English
	IsEdit       bool   // they are edits of its timeline, whose videos are now private
}

// recordDropped keeps a refusal in the state, so that users can see it after the node is off again.
func (b *batch) recordDropped(tx *state.Tx, c entry, reason error) error {
	// An empty label means that users need not know of the refusal.
	if c.Basis != nil && c.Label == "" {
		return nil
	}
	if c.Label == effect.TimelineLabel {
		if err := c.nameEditedStream(tx); err != nil {
			return err
		}
	}
	// A break is of no interest once its stream has become a replay.
	_, err := tx.Exec(`INSERT OR IGNORE INTO offline_dropped SELECT ?1, ?2, ?3, ?4, ?5, ?6
		WHERE ?2 <> '' AND (?3 <> 'break' OR EXISTS (SELECT 1 FROM video WHERE uuid = ?2 AND is_live))`,
		b.Queue, c.Video, c.Label, c.Title, reason.Error(), tx.Now().UnixMilli())
	return err
}

// nameEditedStream points an edit's entry to its stream, if that exists. The entry's own video may be the
// one whose deletion caused the conflict, and would then have no owner to notify.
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
