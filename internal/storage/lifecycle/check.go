package lifecycle

import (
	"context"
	"fmt"
	"slices"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/sys/health"
)

// failureLifetime is how long a failed recording is listed, unless it is dismissed.
const failureLifetime = 7 * 24 * time.Hour

var (
	recordingFailed  = recordingEvent("recording_failed", false, health.Owners, health.StudioPage)
	replayIncomplete = recordingEvent("replay_incomplete", true, health.Owners, health.StudioPage)
	videosRecovered  = recordingEvent("videos_recovered", true, health.Admins, "/my/videos")
)

func recordingEvent(code string, isWarning bool, audience health.Audience, page string) *health.Reason {
	return &health.Reason{
		Code:         code,
		Warning:      isWarning,
		IsEvent:      true,
		Audience:     audience,
		Page:         page,
		EmailedSince: health.Release040,
	}
}

// Outcomes reports what has become of past recordings.
type Outcomes struct {
	Catalog *catalog.Catalog
	Node    health.Node
	Clock   interface{ Now() time.Time } // the cluster's
}

// Checks report the broadcasts that ended without a whole replay, and the videos that were created from
// recordings unknown to the catalog.
func (o Outcomes) Checks() []health.Check {
	const interval = 6 * time.Second
	return []health.Check{
		{
			Name:     "past_recordings",
			Scope:    health.OfVideo,
			Reasons:  []*health.Reason{recordingFailed, replayIncomplete},
			Interval: interval,
			Observe:  o.observeFailures,
		},
		{Name: "recovered_videos", Reasons: []*health.Reason{videosRecovered}, Interval: interval, Observe: o.observeRecovered},
	}
}

// observeFailures reports each stream's latest broadcast whose replay is missing or incomplete.
func (o Outcomes) observeFailures(ctx context.Context) ([]health.Result, error) {
	sessions, err := o.Catalog.FailedRecordings(ctx, o.Clock.Now().Add(-failureLifetime))
	if err != nil {
		return nil, err
	}
	var results []health.Result
	for _, s := range sessions {
		isListed := slices.ContainsFunc(results, func(r health.Result) bool { return r.Subject == s.Video })
		if isListed || o.isReplayDeleted(ctx, &s) {
			continue
		}
		reason := recordingFailed
		if s.Replay != "" {
			reason = replayIncomplete
		}
		r := reason.Broken(s.Video, s.ErrorMessage())
		r.Event = s.UUID
		results = append(results, r)
	}
	return results, nil
}

// isReplayDeleted reports whether a session has no replay because a user or retention deleted it.
func (o Outcomes) isReplayDeleted(ctx context.Context, s *catalog.Session) bool {
	if s.Replay != "" {
		return false
	}
	status, err := o.Catalog.RecordingStatus(ctx, s.UUID)
	return err == nil && status.State == catalog.RecordingDiscarded
}

func (o Outcomes) observeRecovered(ctx context.Context) ([]health.Result, error) {
	videos, err := o.Catalog.RecoveredVideos(ctx)
	if err != nil {
		return nil, err
	}
	if len(videos) == 0 {
		return nil, nil
	}
	r := videosRecovered.Broken("", "").Named(o.Node.Name())
	// Event identifies this occurrence of the alert, and changes with the list of videos.
	r.Event, r.Count = fmt.Sprintf("%d-%s", len(videos), slices.Min(videos)), len(videos)
	return []health.Result{r}, nil
}
