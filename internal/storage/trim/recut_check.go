package trim

import (
	"context"
	"time"

	"shoal/internal/sys/health"
)

const (
	// stuckTimeout allows for the steps that report no progress, in which a slow card reads a whole day.
	stuckTimeout = 30 * time.Minute
	// failureAge is how long a failed edit is reported, unless the stream is edited again.
	failureAge = 24 * time.Hour
)

var (
	editFailed = &health.Reason{Code: "edit_failed", Warning: true, Audience: health.Owners, Page: timelinePage}
	editStuck  = &health.Reason{Code: "edit_stuck", Audience: health.Owners, Page: timelinePage, EmailedSince: health.Release070}
)

const timelinePage = health.StudioPage + "/timeline"

// Check reports the streams whose last edit has failed or makes no progress.
func (q *Recuts) Check() health.Check {
	return health.Check{Name: "edits", Scope: health.OfVideo, Reasons: []*health.Reason{editFailed, editStuck}, Observe: q.observe}
}

func (q *Recuts) observe(context.Context) (results []health.Result, _ error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	listed := map[string]bool{}
	add := func(r health.Result) {
		if !listed[r.Subject] {
			listed[r.Subject], results = true, append(results, r)
		}
	}
	for _, f := range q.failed {
		if time.Since(f.at) < failureAge {
			add(editFailed.Broken(f.stream, f.err.Error()))
		}
	}
	for _, o := range q.waiting {
		if time.Since(q.progressedAt) > stuckTimeout {
			add(editStuck.Broken(o.Stream, ""))
		} else {
			add(health.Kept(o.Stream))
		}
	}
	return results, nil
}
