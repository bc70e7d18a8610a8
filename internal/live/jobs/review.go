package jobs

import (
	"context"

	"shoal/internal/catalog/grants"
)

// Unconfirmed returns the grants that wait for review, for a job that uses more than Spec.Grants.
func (s *Supervisor) Unconfirmed(ctx context.Context) grants.Waiting { return s.review.Waiting(ctx) }

// markUnconfirmed replaces the status of a plan's jobs that wait for review.
func (s *Supervisor) markUnconfirmed(ctx context.Context, p plan, all []Status) []Status {
	for i, status := range all {
		if p.awaitsReview(s.Unconfirmed(ctx), status.Part) {
			all[i] = Status{Part: status.Part, State: Waiting, Reason: grants.WaitReason}
		}
	}
	return all
}
