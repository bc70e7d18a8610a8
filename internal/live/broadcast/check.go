package broadcast

import (
	"context"
	"fmt"
	"time"

	"shoal/internal/media"
	"shoal/internal/sys/health"
)

// maxUnsynced is how much media may wait for the disk. Up to 13 s is normal (10 s between two
// syncs, one segment and one poll), which leaves a slow SD card 7 s for a sync.
const maxUnsynced = 20 * time.Second

var (
	recordingStopped = recordingFault("recording_stopped", health.Release040)
	// recordingStalled means that the disk has stopped writing without an error.
	recordingStalled = recordingFault("recording_stalled", health.Release070)
	recordingHeld    = recordingFault("recording_held", health.Release080)
)

func recordingFault(code string, emailedSince health.Release) *health.Reason {
	return &health.Reason{Code: code, Audience: health.Owners, Page: health.StudioPage, EmailedSince: emailedSince}
}

// RecordingCheck compares the media that each local broadcast has synced to disk with what it has
// received.
func (l *Lives) RecordingCheck() health.Check {
	return health.Check{
		Name:    "recording",
		Scope:   health.OfBroadcast,
		Reasons: []*health.Reason{recordingStopped, recordingStalled, recordingHeld},
		Observe: l.observeRecordings,
	}
}

func (l *Lives) observeRecordings(context.Context) ([]health.Result, error) {
	var results []health.Result
	for _, s := range l.Local() {
		// Keep is 0 if the whole recording is kept. Otherwise it only serves rewind (DVR).
		isForReplay := s.Record && s.Keep == 0
		if isForReplay && s.RehearsalOf == "" {
			results = append(results, recordingResult(&s))
		}
	}
	return results, nil
}

func recordingResult(s *Status) health.Result {
	id, recording := string(s.ID), &s.Recording
	var r health.Result
	switch unsynced := recording.Unsynced(); {
	case recording.Pause == PausedForUnknownTalk:
		r = recordingHeld.Broken(id, "")
	case recording.Err != nil:
		r = recordingStopped.Broken(id, recording.Err.Error())
	case unsynced > maxUnsynced:
		r = recordingStalled.Broken(id, fmt.Sprintf("The last %.0f s have not reached the disk.", unsynced.Seconds()))
	case s.State != Running, recording.Pause != NotPaused, time.Since(s.Info.Updated) > staleAfter:
		r = health.NotDue(id)
	case !recording.On:
		r = health.Pending(id)
	default:
		r = health.Kept(id)
	}
	r.Values = map[string]float64{"receivedSeconds": recording.Received.Seconds(), "syncedSeconds": recording.Synced.Seconds()}
	return r
}

// HasMedia reports whether a stream is running, and this node has received some of it in the last 2 s.
func (l *Lives) HasMedia(id media.LiveID) bool {
	s, _ := l.Get(id)
	return s.State == Running && time.Since(s.Info.Updated) < 2*time.Second
}
