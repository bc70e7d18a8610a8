package legacytalks

import (
	"context"
	"time"

	"github.com/google/uuid"

	"shoal/internal/live/broadcast"
	"shoal/internal/sys/retry"
)

// RecordDuringUpgrade saves the talks that follow an unrecorded talk while the cluster has a 0.4.0
// node and no quorum. No new session can begin then, and the catalog hides the current session from
// the unrecorded talk on, so the later talks would be lost. RecordDuringUpgrade therefore records
// them a second time, under a session that the catalog does not know. Package lifecycle later
// recovers that recording as a private video.
//
// It returns once the upgrade is complete and those recordings have ended, or when ctx ends.
func (s *Service) RecordDuringUpgrade(ctx context.Context) {
	extra := map[string]broadcast.Recording{} // by the session that is hidden
	finish := func(session string) {
		_, _ = extra[session].Finish(context.WithoutCancel(ctx)) // the recorder logs its faults
		delete(extra, session)
	}
	for range retry.Every(ctx, time.Second) {
		if s.Upgraded() && len(extra) == 0 {
			return
		}
		open := map[string]bool{}
		for _, b := range s.Lives.Running() {
			open[b.Session] = true
			if extra[b.Session] != nil {
				continue
			}
			r, err := s.recordHiddenTalks(ctx, &b)
			if err != nil {
				s.Log.Warn("failed to record the talks after an unrecorded one; retrying", "live", b.Name, "error", err)
			} else if r != nil {
				extra[b.Session] = r
			}
		}
		for session := range extra {
			if !open[session] {
				finish(session)
			}
		}
	}
	for session := range extra {
		finish(session)
	}
}

// recordHiddenTalks starts a second recording of a broadcast, or returns nil if it needs none.
func (s *Service) recordHiddenTalks(ctx context.Context, b *broadcast.Status) (broadcast.Recording, error) {
	stream, hasMedia := s.Hub.Stream(b.ID)
	// A positive Keep means that the broadcast is recorded only for rewinding.
	recordsWhole := b.Record && b.Keep <= 0
	if !s.IsCutOff() || !hasMedia || !s.Lives.IsLocal(b.ID) || !recordsWhole {
		return nil, nil
	}
	hidden, err := s.Talks.HiddenFrom(ctx, b.Session)
	if err != nil {
		return nil, err
	}
	if hidden == nil {
		return nil, nil // the catalog hides nothing of this session
	}
	session, err := s.Talks.Session(ctx, b.Session)
	if err != nil {
		return nil, err
	}
	if session == nil {
		return nil, nil
	}
	// The mark is the point at which the crew last started or finished a talk.
	mark, err := s.Talks.CurrentMark(ctx, session.Stream)
	if err != nil {
		return nil, err
	}
	if mark.Unrecorded {
		return nil, nil // the unrecorded talk is still running
	}
	return s.Recorder.Record(ctx, stream, &b.Live, uuid.NewString(), mark.Segment)
}
