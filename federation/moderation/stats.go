package moderation

import (
	"context"

	"shoal/cluster/state"
)

// Stats counts the stored reports and registration requests. The Processed fields count only the
// items that are no longer pending.
type Stats struct {
	Reports, ReportsProcessed   int
	Requests, RequestsProcessed int
}

// Stats returns the current counts. The SQL turns the state Pending into NULL, which count skips,
// to count the processed items.
func (m *Moderation) Stats(ctx context.Context) (s Stats, err error) {
	err = m.reader.Read(ctx, func(q state.Querier) error {
		return q.QueryRowContext(ctx, `SELECT * FROM
			(SELECT count(*), count(nullif(state, ?1)) FROM moderation_report),
			(SELECT count(*), count(nullif(state, ?1)) FROM moderation_request)`, Pending).
			Scan(&s.Reports, &s.ReportsProcessed, &s.Requests, &s.RequestsProcessed)
	})
	return s, err
}
