package livecaptions

import (
	"context"
	"slices"

	"shoal/internal/sys/health"
)

var (
	captionsDropped = &health.Reason{
		Code:     "captions_dropped",
		Warning:  true,
		IsEvent:  true,
		Audience: health.Owners,
		Page:     health.StudioPage,
	}
	captionsWaiting = &health.Reason{Code: "captions_waiting", Warning: true, Audience: health.Owners, Page: "/my/videos"}
)

// SavingCheck reports each stream whose live captions were dropped or are not saved yet.
func (s *Service) SavingCheck() health.Check {
	return health.Check{
		Name:    "saved_captions",
		Scope:   health.OfVideo,
		Reasons: []*health.Reason{captionsDropped, captionsWaiting},
		Observe: s.observeLosses,
	}
}

func (s *Service) observeLosses(context.Context) ([]health.Result, error) {
	var results []health.Result
	for _, loss := range s.Losses() {
		r := captionsWaiting.Broken(loss.Stream, "")
		if !loss.Waiting {
			r = captionsDropped.Broken(loss.Stream, "")
			r.Event = loss.Session
		}
		// The losses come newest first, and only the newest of each kind is reported for a stream.
		isListed := slices.ContainsFunc(results, func(newer health.Result) bool {
			return newer.Reason == r.Reason && newer.Subject == r.Subject
		})
		if !isListed {
			results = append(results, r)
		}
	}
	return results, nil
}
