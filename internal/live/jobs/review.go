package jobs

import (
	"context"

	"shoal/internal/catalog/grants"
)

// Unconfirmed returns the grants that wait for review, for a job that uses more than Spec.Grants.
func (s *Supervisor) Unconfirmed(ctx context.Context) grants.Waiting { return s.review.Waiting(ctx) }

// awaitsReview reports whether one of a plan's jobs must not run yet, because its grant (a key,
// link or address that gives access or receives data) waits for an administrator's review.
func (s *Supervisor) awaitsReview(ctx context.Context, p plan, part string) bool {
	return p.grants != nil && s.Unconfirmed(ctx).Has(p.grants.Name, string(p.Stream), part)
}

// markUnconfirmed replaces the status of a plan's jobs that wait for review.
func (s *Supervisor) markUnconfirmed(ctx context.Context, p plan, all []Status) []Status {
	for i, status := range all {
		if s.awaitsReview(ctx, p, status.Part) {
			all[i] = Status{Part: status.Part, State: Waiting, Reason: grants.WaitReason}
		}
	}
	return all
}
