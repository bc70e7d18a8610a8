package retention

import (
	"context"
	"fmt"
	"time"

	"shoal/internal/sys/health"
)

const archivePage = "/studio/{subject}/timeline"

var (
	archiveTooLarge = &health.Reason{
		Code:         "archive_too_large",
		Warning:      true,
		Audience:     health.Owners,
		Page:         archivePage,
		EmailedSince: health.Release070,
		EmailDelay:   10 * time.Minute, // the owner may still be trying out numbers
	}
	archiveNotSaved = &health.Reason{
		Code:         "archive_not_saved",
		Warning:      true,
		Audience:     health.Owners,
		Page:         health.StudioPage,
		EmailedSince: health.Release070,
		EmailDelay:   10 * time.Minute,
	}
)

// ArchiveCheck reports the stations that cannot keep as many days of their output as they are set
// to. Those recorded days are a station's "archive".
func (e *Enforcer) ArchiveCheck() health.Check {
	return health.Check{
		Name:     "archive",
		Scope:    health.OfVideo,
		Reasons:  []*health.Reason{archiveTooLarge, archiveNotSaved},
		Interval: 30 * time.Second,
		Observe:  e.observeArchives,
	}
}

func (e *Enforcer) observeArchives(ctx context.Context) ([]health.Result, error) {
	days, err := e.stations.ArchiveDays(ctx)
	if err != nil {
		return nil, err
	}
	if len(days) == 0 {
		return nil, nil
	}
	forecasts, err := e.forecasts(ctx, days)
	if err != nil {
		return nil, err
	}
	var results []health.Result
	for id, f := range forecasts {
		result := health.Kept(string(id))
		switch {
		case !f.SavesReplays:
			result = archiveNotSaved.Broken(string(id), "")
		case !f.Fits():
			result = archiveTooLarge.Broken(string(id), fmt.Sprintf("%d of %d days fit (%s)", f.FitDays, f.Days, f.Limit))
			result.Values = map[string]float64{"days": float64(f.Days), "fitDays": float64(f.FitDays)}
		}
		results = append(results, result)
	}
	return results, nil
}
