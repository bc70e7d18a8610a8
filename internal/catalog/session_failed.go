package catalog

import (
	"context"
	"time"

	"shoal/cluster/state"
)

// FailedRecordings lists the sessions that ended after a time and whose replay is missing or
// incomplete after a failure, newest first. It considers only the latest 200 sessions, so it is
// cheap to poll.
func (c *Catalog) FailedRecordings(ctx context.Context, after time.Time) ([]Session, error) {
	return state.Get(ctx, c.reader, func(q state.Querier) ([]Session, error) {
		outcomes, err := outcomeSource(ctx, q)
		if err != nil {
			return nil, err
		}
		// An open session has end_at = 0, so the bound must not be negative, as it is for the zero time.
		return list(ctx, q, "the failed recordings", scanSession, `SELECT `+sessionColumns+sessionTables+`
			WHERE s.id > (SELECT max(id) FROM session) - 200 AND s.end_at > ? AND s.save_replay
			AND (SELECT fault FROM `+outcomes+` WHERE session = s.uuid) IN (?, ?) ORDER BY s.id DESC`,
			max(0, after.UnixMilli()), string(FaultDisk), string(FaultRecovered))
	})
}
