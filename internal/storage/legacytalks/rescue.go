package legacytalks

import (
	"context"

	"shoal/internal/catalog"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
	"shoal/internal/storage/recording"
)

// A talkRescue names the segments of ordinary talks that followed an unrecorded talk in the same
// session. The catalog hides a session from the unrecorded talk on, so they must be copied out.
type talkRescue struct {
	Sessions []string
	From, To uint64 // the segments; To is valid only if Closed is set
	Closed   bool
	// A run is a series of consecutive segments in a recording. The runs that start before segment
	// FirstRun may still have the unrecorded talk.
	FirstRun uint64
	Copy     string // UUID of the new recording
}

// copyRescuedTalks copies a rescue's hidden media to a new recording, which package lifecycle then
// recovers as a private video.
func (s *Service) copyRescuedTalks(ctx context.Context, r talkRescue) error {
	status, err := s.Lifecycle.Status(ctx, r.Copy)
	if err != nil {
		return err
	}
	if status.State != catalog.RecordingUnknown || s.Store.Size(r.Copy) > 0 {
		return nil // the copy was made before
	}
	if !r.Closed {
		r.To = catalog.NoEndSegment
	}
	return s.Store.Create(r.Copy, func(dir string) error {
		for _, session := range r.Sessions {
			firstHidden, err := s.Talks.HiddenFrom(ctx, session)
			if err == nil && firstHidden != nil {
				err = s.copyHidden(ctx, dir, session, *firstHidden, r)
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
}

// copyHidden adds a session's part of a rescue to the recording in dir. firstHidden is the first
// segment of the session that the catalog hides.
func (s *Service) copyHidden(ctx context.Context, dir, session string, firstHidden uint64, r talkRescue) error {
	status, err := s.Lifecycle.Status(ctx, session)
	if err != nil {
		return err
	}
	to := min(r.To, status.EndSegment)
	// If the rollover to the next session was never committed, some of this session's segments are
	// stored under the next session's ID, so look in both recordings.
	for _, source := range []string{session, broadcast.NextSession(session)} {
		if s.Store.Size(source) == 0 {
			continue
		}
		_, err := s.Lifecycle.Repair(source)
		if err != nil {
			return err
		}
		rec, err := s.Store.Open(source)
		if err != nil {
			return err
		}
		from, err := firstKeyframe(rec, r.FirstRun, max(r.From, firstHidden))
		if err != nil {
			return err
		}
		if from >= to {
			continue
		}
		err = rec.CopyRange(dir, from, to, ctx.Err)
		if err != nil {
			return err
		}
		err = s.Captions.CopyAfterUnrecorded(source, r.Copy, from, to)
		if err != nil {
			return err
		}
	}
	return nil
}

// firstKeyframe returns the number of the first segment at or after from that starts with a
// keyframe, or catalog.NoEndSegment. It ignores the runs that start before segment firstRun; see
// talkRescue.FirstRun.
func firstKeyframe(rec *recording.Recording, firstRun, from uint64) (uint64, error) {
	for _, run := range rec.Runs(media.Main) {
		segments, err := rec.Segments(run, 0, rec.Len(run))
		if err != nil {
			return 0, err
		}
		for _, segment := range segments {
			if run.First >= firstRun && segment.Independent && segment.Number >= from {
				return segment.Number, nil
			}
		}
	}
	return catalog.NoEndSegment, nil
}
