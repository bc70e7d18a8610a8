package replica

import (
	"context"
	"time"

	"shoal/internal/network/outage"
	"shoal/internal/sys/health"
)

var bucketFailed = &health.Reason{
	Code:         "bucket_failed",
	Page:         "/admin/storage#bucket",
	EmailedSince: health.Release050,
	EmailDelay:   10 * time.Minute,
}

// BucketCheck reports whether the S3 bucket accepts this node's requests. worksOffline reports
// whether the node is meant to work without the Internet, as at a venue. A failure that a missing
// connection explains is then no problem until it has lasted for outage.Patience.
func (m *Manager) BucketCheck(worksOffline func() bool) health.Check {
	observe := func(context.Context) ([]health.Result, error) {
		if m.archive == nil {
			return nil, nil
		}
		return []health.Result{m.archive.result(worksOffline())}, nil
	}
	return health.Check{Name: "bucket", Reasons: []*health.Reason{bucketFailed}, Observe: observe}
}

func (a *archive) result(worksOffline bool) health.Result {
	a.mu.Lock()
	defer a.mu.Unlock()
	r := outage.Waiting("", "The bucket has not answered yet.")
	if a.hasAnswered {
		r = health.Kept("")
	}
	for _, b := range a.backoff {
		if b.failures.Err == nil {
			continue
		}
		// A node that is expected to be online reports every failure. One that works offline reports
		// only a failure that is more than a wait for its Internet connection.
		const maxRefusals = 1 // a refusal is a failure that a missing connection does not explain
		if !worksOffline || b.failures.IsProblem(maxRefusals) {
			return bucketFailed.Broken("", b.failures.Err.Error())
		}
		r = outage.Waiting("", b.failures.Err.Error())
	}
	return r
}

// RecheckBucket makes the node try its bucket now, and repeat the work that waits after a failure.
func (m *Manager) RecheckBucket() {
	a := m.archive
	if a == nil {
		return
	}
	a.mu.Lock()
	for op := range a.backoff {
		a.backoff[op].retryAt = time.Time{}
	}
	a.mu.Unlock()
	a.bucketChecked.Store(false)
	a.wakeUp()
}
