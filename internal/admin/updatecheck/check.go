package updatecheck

import (
	"context"

	"shoal/firmware/update"
	"shoal/internal/network/outage"
	"shoal/internal/sys/health"
)

// maxRefusals is how many checks in a row the download host must refuse before that is reported
// as a problem. The checks are an hour apart.
const maxRefusals = 6

var (
	// checkFailed can be dismissed, because a site may stay without the Internet on purpose.
	checkFailed = &health.Reason{Code: "update_check_failed", Warning: true, Dismissible: true, Page: "/admin/updates"}

	updateAvailable = &health.Reason{
		Code:         "update_available",
		Warning:      true,
		IsEvent:      true,
		Page:         "/admin/updates",
		EmailedSince: health.Release060,
	}
	updateFailed = &health.Reason{
		Code:         "update_failed",
		Warning:      true,
		IsEvent:      true,
		Page:         "/admin/updates",
		EmailedSince: health.Release060,
	}
)

// Check returns the health check for updates. It reports three problems: the search for a release
// fails, a newer release is available, or this node has failed to install that release.
func (s *Service) Check() health.Check {
	return health.Check{Name: "updates", Reasons: []*health.Reason{checkFailed, updateAvailable, updateFailed}, Observe: s.observe}
}

func (s *Service) observe(ctx context.Context) ([]health.Result, error) {
	if s.consent(ctx) == nil {
		return nil, nil
	}
	r := outage.Waiting("", "No check has been made since the start.")
	if last, _ := s.snapshot(); !last.at.IsZero() {
		r = last.failures.Result("", checkFailed, maxRefusals)
	}
	return append(s.problems(ctx), r), nil
}

// problems returns the event about a newer release, if there is one.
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
