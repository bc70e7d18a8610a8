package livecaptions

import (
	"bytes"
	"context"
	"errors"
	"math"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/live"
	"shoal/internal/media/captions"
)

// maxLag is how far a captioner may trail the speech. For that long after a talk that must not be
// recorded, text may still belong to it, and is only shown live.
const maxLag = 20 * time.Second

// mayPrecede reports whether the cue may repeat what was said before a segment. It converts maxLag to
// a number of segments, and doubles that because segments may have half their target duration. A
// negative offset moves the cue back, and so adds to the lag.
func (c *cue) mayPrecede(segment uint64) bool {
	lagSegments := uint64(2 * (maxLag - min(c.Offset, 0)) / live.TargetDuration)
	return c.Segment < segment || c.Segment-segment < lagSegments
}

// firstSafeTime returns the time in a session's recording before which cues must not be saved.
func (s *saver) firstSafeTime(ctx context.Context, session string) (time.Duration, error) {
	successors, err := s.opts.Talks.AfterUnrecorded(ctx)
	for _, next := range successors {
		if next.Session == session {
			// The session began next.Since after the unrecorded talk ended, so that much of maxLag had
			// passed.
			return maxLag - next.Since, err
		}
	}
	return math.MinInt64, err // no unrecorded talk came before, so every cue is safe
}

// CopyAfterUnrecorded copies the cues of the segments in [from, to) from the source session's
// journals (its files of cues) to the target session's. The segment from is the first after a talk
// that must not be recorded, so cues that may still belong to that talk are left out. The call may be
// repeated, and must come before Run.
func (s *Service) CopyAfterUnrecorded(source, target string, from, to uint64) error {
	selects := func(c cue) bool { return !c.mayPrecede(from) && c.Segment < to }
	var err error
	for _, id := range s.journals.list(journalExt) {
		if id.Session == source {
			err = errors.Join(err, s.journals.carry(id, target, selects))
		}
	}
	return err
}

// redaction is the removal of the start of one version of a replay's track.
type redaction struct {
	video   string
	session string
	track   catalog.Caption
	until   time.Duration
}

// redactReplays handles talks that were marked as not to be recorded after captions had been saved.
// Captions trail the speech, so the first maxLag after such a talk may quote it. That text is removed
// from the replay that follows the talk. The stored tracks are edited, because their journals may be
// gone.
func (s *saver) redactReplays(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, saveTimeout)
	defer cancel()
	successors, failure := s.opts.Talks.AfterUnrecorded(ctx)
	// done replaces s.redacted at the end, which forgets the tracks that no longer exist.
	done := map[redaction]bool{}
	for _, next := range successors {
		if next.Replay == "" || next.Since >= maxLag {
			continue
		}
		tracks, err := s.opts.Catalog.Captions(ctx, next.Replay)
		failure = errors.Join(failure, err)
		for _, track := range tracks {
			r := redaction{video: next.Replay, session: next.Session, track: track, until: maxLag - next.Since}
			done[r] = s.redacted[r]
			if !done[r] {
				err := s.redact(ctx, r)
				done[r] = err == nil
				failure = errors.Join(failure, err)
			}
		}
	}
	s.redacted = done
	return failure
}

func (s *saver) redact(ctx context.Context, r redaction) error {
	stored, err := s.opts.Catalog.Caption(ctx, r.video, r.track.Language)
	if err != nil {
		return catalog.IgnoreNotFound(err)
	}
	vtt, err := captions.Decompress(stored)
	if err != nil {
		return err
	}
	kept := dropBefore(vtt, r.until)
	if bytes.Equal(kept, vtt) {
		return nil
	}
	body, err := captions.Compress(kept)
	if err != nil {
		return err
	}
	return s.opts.Catalog.PutReplayCaption(ctx, r.video, r.session, r.track.Language, body)
}
