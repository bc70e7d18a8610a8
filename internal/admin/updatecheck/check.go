package updatecheck

import (
	"context"

	"shoal/firmware/update"
	"shoal/internal/sys/health"
)

var (
	updateAvailable = &health.Reason{Code: "update_available", Warning: true, IsEvent: true, Page: "/admin/updates", Email: health.Since060}
	updateFailed    = &health.Reason{Code: "update_failed", Warning: true, IsEvent: true, Page: "/admin/updates", Email: health.Since060}
)

// Check reports a newer release, and that this node has failed to install it.
func (s *Service) Check() health.Check {
	observe := func(ctx context.Context) ([]health.Result, error) { return s.problems(ctx), nil }
	return health.Check{Name: "updates", Reasons: []*health.Reason{updateAvailable, updateFailed}, Observe: observe}
}

func (s *Service) problems(ctx context.Context) []health.Result {
	last, system := s.snapshot()
	if last.manifest == nil || !update.IsNewer(last.manifest.Version, system.Version) || s.consent(ctx) == nil {
		return nil
	}
	version, reason := last.manifest.Version, updateAvailable
	if hasFailed(system, version) {
		reason = updateFailed
	}
	r := reason.Broken("", "").Named(version)
	r.Event = version
	return []health.Result{r}
}
