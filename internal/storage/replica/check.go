package replica

import (
	"context"
	"errors"
	"slices"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/sys/health"
)

const (
	// maxSurveyAge is how old the survey, which compares the videos with their replicas, may be
	// before the check's result is unknown. It allows for the last step of a large transfer, which
	// reads the whole file and delays the survey.
	maxSurveyAge = 10 * time.Minute
	// maxListedFaults limits the results for each reason, because a restore can leave thousands of
	// videos without media. Result.Count still holds the total for the reason.
	maxListedFaults = 5
)

var (
	replayMissing = &health.Reason{
		Code:         "replay_missing",
		Audience:     health.Owners,
		Page:         "/w/{subject}",
		EmailedSince: health.Release070,
	}
	// The delay lets a repair from another replica finish.
	replayDamaged = &health.Reason{
		Code:         "replay_damaged",
		Audience:     health.Owners,
		Page:         "/w/{subject}",
		EmailedSince: health.Release070,
		EmailDelay:   time.Minute,
	}
	copiesMissing = &health.Reason{
		Code:         "copies_missing",
		Warning:      true,
		Audience:     health.Admins,
		Page:         "/admin/nodes",
		EmailedSince: health.Release070,
	}
)

// Check reports the replays that cannot be played, are damaged or lack copies. It touches no recording,
// and reports what the survey and the viewers' requests have found.
func (m *Manager) Check() health.Check {
	return health.Check{
		Name:    "replays",
		Scope:   health.OfVideo,
		Reasons: []*health.Reason{replayMissing, replayDamaged, copiesMissing},
		Observe: m.observeReplays,
	}
}

func (m *Manager) observeReplays(ctx context.Context) ([]health.Result, error) {
	surveyedAt, isDiskAway := m.survey.status()
	if isDiskAway {
		r := health.Pending("")
		r.Quiet = true // the disk's own check names the fault
		return []health.Result{r}, nil
	}
	if m.now().Sub(surveyedAt) > maxSurveyAge {
		return []health.Result{health.Pending("")}, nil
	}
	faults := m.faults()
	total, listed := map[*health.Reason]int{}, map[*health.Reason]int{}
	for _, f := range faults {
		total[f.reason]++
	}
	var results []health.Result
	for _, f := range faults {
		if listed[f.reason] == maxListedFaults {
			continue
		}
		video, err := m.catalog.VideoOfRecording(ctx, f.session)
		if errors.Is(err, catalog.ErrNotFound) {
			continue
		}
		if err != nil {
			return nil, err
		}
		if slices.ContainsFunc(results, func(r health.Result) bool { return r.Subject == video.UUID }) {
			continue
		}
		r := f.reason.Broken(video.UUID, f.detail)
		r.Count = total[f.reason]
		results = append(results, r)
		listed[f.reason]++
	}
	if len(results) == 0 {
		return []health.Result{health.Kept("")}, nil
	}
	return results, nil
}
