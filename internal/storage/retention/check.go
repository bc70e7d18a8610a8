package retention

import (
	"context"
	"time"

	"shoal/internal/sys/health"
)

var (
	episodesAtRisk = limitWarning("episodes_at_risk", health.Release050)
	talksAtRisk    = limitWarning("talks_at_risk", health.Release080)

	spareTimeAtRisk = &health.Reason{
		Code:         "spare_time_at_risk",
		Warning:      true,
		Hold:         time.Minute, // on a full disk, the warning lasts only for seconds
		Audience:     health.Owners,
		Page:         archivePage,
		EmailedSince: health.Release080,
	}
)

// limitWarning returns a reason that an administrator who accepts the deletion dismisses. The alert
// then returns only if a limit is changed.
func limitWarning(code string, emailedSince health.Release) *health.Reason {
	return &health.Reason{
		Code:         code,
		Warning:      true,
		IsEvent:      true,
		Audience:     health.Owners,
		Page:         "/admin/storage",
		EmailedSince: emailedSince,
	}
}

// Check reports the stations whose episodes a limit is about to delete.
func (e *Enforcer) Check() health.Check {
	return health.Check{
		Name:    "episodes",
		Scope:   health.OfVideo,
		Reasons: []*health.Reason{episodesAtRisk},
		Observe: func(context.Context) ([]health.Result, error) { return e.results(Episodes, episodesAtRisk), nil },
	}
}

// TalksCheck reports the rooms whose talks, or whose time between talks, are about to be deleted.
func (e *Enforcer) TalksCheck() health.Check {
	return health.Check{
		Name:    "saved_talks",
		Scope:   health.OfVideo,
		Reasons: []*health.Reason{talksAtRisk, spareTimeAtRisk},
		Observe: func(context.Context) ([]health.Result, error) {
			return append(e.results(Talks, talksAtRisk), e.results(SpareTime, spareTimeAtRisk)...), nil
		},
	}
}

// results returns a result for each warning of one kind.
func (e *Enforcer) results(kind Kind, reason *health.Reason) (results []health.Result) {
	for _, w := range e.Warnings() {
		if w.Kind == kind {
			r := reason.Broken(string(w.Stream), "").For(string(kind), "")
			// A dismissal applies to one Event, so changing a limit raises the alert again.
			r.Event = w.Limits
			results = append(results, r)
		}
	}
	return results
}
