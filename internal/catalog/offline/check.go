package offline

import (
	"context"
	"time"

	"shoal/internal/sys/health"
)

// droppedLifetime is how long a refused change is listed, unless it is dismissed.
const droppedLifetime = 7 * 24 * time.Hour

var (
	queueFilling = &health.Reason{
		Code:         "queue_filling",
		Audience:     health.AllUsers,
		Page:         "/admin/nodes",
		EmailedSince: health.Release060,
	}
	changeDropped = &health.Reason{
		Code:         "change_dropped",
		IsEvent:      true,
		Audience:     health.Owners,
		Page:         "/studio",
		EmailedSince: health.Release040,
	}
	editConflict = &health.Reason{
		Code:         "edit_conflict",
		IsEvent:      true,
		Audience:     health.Owners,
		Page:         health.StudioPage + "/timeline",
		EmailedSince: health.Release070,
	}
)

// Checks report that the queue is running out of room, and the changes that the cluster has refused.
func (q *Queue) Checks() []health.Check {
	return []health.Check{
		{Name: "queue", Reasons: []*health.Reason{queueFilling}, Observe: q.observeRoom},
		{
			Name:     "queued_changes",
			Reasons:  []*health.Reason{changeDropped, editConflict},
			Interval: 6 * time.Second,
			Observe:  q.observeDropped,
		},
	}
}

func (q *Queue) observeRoom(context.Context) ([]health.Result, error) {
	filling, full := q.Fullness()
	results := queueFilling.If(filling)
	// Reason.If always returns exactly one result. It is only a warning until the queue is full.
	results[0].Warning = filling && !full
	return results, nil
}

func (q *Queue) observeDropped(ctx context.Context) ([]health.Result, error) {
	dropped, err := DroppedSince(ctx, q.Node, q.Node.Now().Add(-droppedLifetime))
	if err != nil {
		return nil, err
	}
	var results []health.Result
	for _, c := range dropped {
		reason := changeDropped
		if c.IsEdit {
			reason = editConflict
		}
		r := reason.Broken(c.Video, c.Reasons).Named(c.Title)
		r.Event = c.Queue
		results = append(results, r)
	}
	return results, nil
}
