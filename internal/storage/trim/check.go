package trim

import (
	"context"
	"time"

	"shoal/internal/sys/health"
)

var splitFailed = &health.Reason{
	Code:         "split_failed",
	Audience:     health.Owners,
	EmailedSince: health.Release050,
	EmailDelay:   5 * time.Minute,
}

// Check reports the replays that could not be split at their codec changes.
func (s *Store) Check() health.Check {
	return health.Check{Name: "splits", Scope: health.OfVideo, Reasons: []*health.Reason{splitFailed}, Observe: s.observeSplits}
}

func (s *Store) observeSplits(context.Context) ([]health.Result, error) {
	var results []health.Result
	for video, cause := range s.FailedSplits() {
		results = append(results, splitFailed.Broken(video, cause.Error()))
	}
	return results, nil
}
