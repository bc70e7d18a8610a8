package catalog

import (
	"context"
	"time"

	"shoal/cluster/state"
)

// ReplayDate holds the times at which a replay was recorded and published, and its size.
type ReplayDate struct {
	Video     string // UUID
	Recorded  time.Time
	Published time.Time // later than Recorded if the replay was private at first
	Bytes     int64
}

// ReplayDates lists all replays, oldest first. Uploads are not included.
func (c *Catalog) ReplayDates(ctx context.Context) ([]ReplayDate, error) {
	return state.Get(ctx, c.reader, func(q state.Querier) ([]ReplayDate, error) {
		hasUploadTable, err := state.HasTable(ctx, q, "upload")
		if err != nil {
			return nil, err
		}
		query := `SELECT v.uuid, max(r.made), v.published, sum(r.bytes) FROM recording r JOIN video v ON v.id = r.video_id`
		if hasUploadTable {
			query += ` WHERE r.session NOT IN (SELECT session FROM upload)`
		}
		return list(ctx, q, "replay dates", func(s scanner) (d ReplayDate, err error) {
			var recorded, published int64
			err = s.Scan(&d.Video, &recorded, &published, &d.Bytes)
			d.Recorded, d.Published = state.Time(recorded), state.Time(published)
			return d, err
		}, query+` GROUP BY r.video_id ORDER BY 2, r.video_id`)
	})
}
