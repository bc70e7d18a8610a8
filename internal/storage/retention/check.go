package retention

import (
	"context"

	"shoal/internal/sys/health"
)

var episodesAtRisk = &health.Reason{
	Code:         "episodes_at_risk",
	Warning:      true,
	IsEvent:      true,
	Audience:     health.Owners,
	Page:         "/admin/storage",
	EmailedSince: health.Release050,
}

// Check reports the stations whose episodes a limit is about to delete. An administrator who accepts
// the deletion dismisses the alert. The alert then returns only if a limit is changed.
func (e *Enforcer) Check() health.Check {
	return health.Check{Name: "episodes", Scope: health.OfVideo, Reasons: []*health.Reason{episodesAtRisk}, Observe: e.observe}
}

func (e *Enforcer) observe(context.Context) ([]health.Result, error) {
	var results []health.Result
	for _, w := range e.Warnings() {
		r := episodesAtRisk.Broken(string(w.Stream), "")
		// A dismissal applies to one Event, so changing a limit raises the alert again.
		r.Event = w.Limits
		results = append(results, r)
	}
	return results, nil
}
