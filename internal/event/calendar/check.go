package calendar

import (
	"context"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/media"
	"shoal/internal/sys/health"
)

// The email delays give a board time to reach its camera and a time server after it has booted.
var (
	sourceMissing = &health.Reason{
		Code:       "source_missing",
		Audience:   health.Owners,
		Page:       health.StudioPage,
		Email:      health.Since050,
		EmailDelay: time.Minute,
	}
	// ClockUnconfirmed is the reason of a stream that cannot start, because the time may be wrong.
	ClockUnconfirmed = &health.Reason{Code: "clock_unconfirmed", Audience: health.Owners, Email: health.Since050, EmailDelay: 5 * time.Minute}
)

// Check reports whether each scheduled stream will start.
func (s *Service) Check() health.Check {
	return health.Check{
		Name:    "schedule",
		Scope:   health.OfVideo,
		Reasons: []*health.Reason{sourceMissing, ClockUnconfirmed},
		Observe: s.observe,
	}
}

func (s *Service) observe(ctx context.Context) ([]health.Result, error) {
	var results []health.Result
	for id, v := range s.all(ctx) {
		r := health.Kept(string(id))
		switch {
		case !v.confirmed:
			r = ClockUnconfirmed.Broken(string(id), "")
		case len(v.waiting) > 0: // the review has its own check
			continue
		case v.isDueWithin(sourceLeadTime) && !s.isOpen(id) && !s.isRehearsing(id): // an open broadcast has its own checks
			r = sourceMissing.Broken(string(id), "")
		}
		if r.State == health.Good || !s.hasEnded(ctx, id) {
			results = append(results, r)
		}
	}
	return results, nil
}

// hasEnded reports whether a one-time stream is over, so that its calendar no longer matters.
func (s *Service) hasEnded(ctx context.Context, id media.LiveID) bool {
	v, err := s.opts.Catalog.Video(ctx, string(id))
	return err == nil && v.State == catalog.LiveEnded
}
