package livecaptions

import (
	"cmp"
	"context"
	"errors"
	"os"
	"slices"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
	"shoal/internal/sys/retry"
)

// A journal is this node's file with the cues (pieces of caption text) of one session in one
// language. A track is the WebVTT file that is built from a journal and stored with the session's
// replay. A sweep is a periodic pass over all journals that brings the tracks up to date.

const (
	flushInterval = 5 * time.Second
	// sweepInterval is how often a node looks for replays that other nodes have created or extended.
	sweepInterval = 15 * time.Second
	// saveTimeout allows for the longest journal on a slow board.
	saveTimeout = 5 * time.Minute
	// refusedInterval is how often captions that exceed an account's limit are offered again.
	refusedInterval = time.Hour
	// keepJournals is how long a journal is kept for parts of the recording that arrive late.
	keepJournals = 7 * 24 * time.Hour
)

// SegmentID identifies a segment in all copies of a recording.
type SegmentID struct {
	Epoch  media.Epoch
	Number uint64
}

// Timeline gives the playback times of a whole recording, before any trim.
type Timeline struct {
	Starts   map[SegmentID]time.Duration
	Duration time.Duration
	Partial  bool // another node has more of the recording
}

// sources summarizes what a replay's captions were made from.
type sources struct {
	journalBytes int64
	duration     time.Duration
}

// saver turns journals into the captions of replays. Every node that has a recording does so, and
// the most complete result stays. One goroutine uses it.
type saver struct {
	*Service
	settled  map[journalID]sources   // journals that need nothing until their sources change
	carried  map[journalID]int64     // each journal's size when its end was copied to the next
	refused  map[journalID]time.Time // when a limit last kept a journal from being saved
	redacted map[redaction]bool      // see redactReplays
	failure  string                  // the last one that was logged
}

// ReplaySaved makes the service add the captions to new replays now. It does not block.
func (s *Service) ReplaySaved() { signal(s.saveNow) }

// runSaver flushes the journals every flushInterval and sweeps every sweepInterval, until ctx ends.
func (s *Service) runSaver(ctx context.Context) {
	sv := &saver{Service: s, settled: map[journalID]sources{}, carried: map[journalID]int64{}, refused: map[journalID]time.Time{}}
	defer func() { sv.report(s.journals.flush()) }()
	var sweptAt time.Time
	for flush := retry.NewTicker(flushInterval); ; {
		select {
		case <-ctx.Done():
			return
		case <-s.saveNow:
			sweptAt = time.Time{} // makes a sweep due
		case <-flush.Next():
		}
		// An error is logged only with a sweep. Cues that could not be written stay queued, so a
		// lasting failure recurs then.
		err := s.journals.flush()
		if time.Since(sweptAt) >= sweepInterval {
			sweptAt = time.Now()
			err = errors.Join(err, sv.sweep(ctx))
			if ctx.Err() == nil {
				sv.report(err)
			}
		}
	}
}

// report logs an error, unless it is the same as the last one.
func (s *saver) report(err error) {
	if err == nil {
		s.failure = ""
	} else if err.Error() != s.failure {
		s.failure = err.Error()
		s.opts.Log.Warn("failed to save live captions", "error", err)
	}
}

// sweep brings the replays' captions up to date, deletes expired files, and updates the list of
// sessions that have lost captions.
func (s *saver) sweep(ctx context.Context) error {
	failure := s.redactReplays(ctx)
	for _, id := range s.journals.list(journalExt) {
		failure = errors.Join(failure, s.process(ctx, id))
	}
	// A "saved" marker outlives its journal by far, so that captions that the owner has deleted are
	// not saved again from another node's journal.
	for _, id := range s.journals.list(savedExt) {
		if path := s.journals.path(id, savedExt); s.journals.size(id) == 0 && isOlder(path, 10*keepJournals) {
			failure = errors.Join(failure, os.Remove(path))
		}
	}
	return errors.Join(failure, s.journals.flushMarks(), s.listLosses(ctx))
}

// process handles a journal whose session's recording has been saved or discarded. It copies the cues
// after a rollover to the next session's journal, and updates the replay's track if the journal or
// the recording has changed. It deletes the journal if the recording was discarded, or after
// keepJournals.
//
// Any other journal is left alone. That includes one whose session the catalog does not know, because
// the session may have been broadcast without quorum and be stored later.
func (s *saver) process(ctx context.Context, id journalID) error {
	ctx, cancel := context.WithTimeout(ctx, saveTimeout)
	defer cancel()
	status, err := s.opts.Catalog.RecordingStatus(ctx, id.Session)
	if err != nil {
		return err
	}
	discarded := status.State == catalog.RecordingDiscarded
	if !discarded && status.State != catalog.RecordingSaved {
		return nil
	}
	current := sources{journalBytes: s.journals.size(id), duration: status.Recording.Duration}
	hasRolledOver := status.EndSegment != catalog.NoEndSegment
	if hasRolledOver && s.carried[id] != current.journalBytes {
		if err := s.carryPastCut(id, status.EndSegment); err != nil {
			return err
		}
		s.carried[id] = current.journalBytes
		signal(s.saveNow)
	}
	if discarded {
		delete(s.refused, id)
		return s.removeJournal(id)
	}
	// Captions that an account's limit has refused are offered again only after refusedInterval.
	if time.Since(s.refused[id]) < refusedInterval {
		return nil
	}
	delete(s.refused, id)
	if s.settled[id] != current {
		if err := s.save(ctx, id, current); err != nil {
			return err
		}
	}
	if isOlder(s.journals.path(id, journalExt), keepJournals) {
		return s.removeJournal(id)
	}
	return nil
}

// carryPastCut copies the cues from a segment on to the next session's journal. A rollover splits a
// broadcast into two sessions at a segment that has already passed, so those cues are in this journal.
func (s *saver) carryPastCut(id journalID, segment uint64) error {
	pastCut := func(c cue) bool { return c.Segment >= segment }
	return s.journals.carry(id, broadcast.NextSession(id.Session), pastCut)
}

func (s *saver) removeJournal(id journalID) error {
	if err := os.Remove(s.journals.path(id, journalExt)); err != nil {
		return err
	}
	delete(s.settled, id)
	delete(s.carried, id)
	return nil
}

func isOlder(path string, age time.Duration) bool {
	info, err := os.Stat(path)
	return err == nil && time.Since(info.ModTime()) > age
}

// save gives a session's replay the captions from a journal. If nothing had to be written and this
// node has the whole recording, it marks the journal as settled, so that later sweeps skip it.
func (s *saver) save(ctx context.Context, id journalID, current sources) error {
	timeline, err := s.opts.Timeline(ctx, id.Session)
	if timeline == nil { // err is nil if this node has no copy of the recording
		return err
	}
	cues, err := s.place(ctx, id, timeline)
	if err != nil {
		return err
	}
	written := false
	if len(cues) > 0 {
		if written, err = s.putTrack(ctx, id, cues, timeline.Duration); err != nil {
			return err
		}
		if err := s.journals.mark(id, savedExt); err != nil {
			return err
		}
	}
	// After a write, the next sweep checks that another node has not overwritten it with less.
	if !written && !timeline.Partial {
		s.settled[id] = current
	}
	return nil
}

// putTrack stores a track, unless the replay has a better one or the owner has deleted it.
func (s *saver) putTrack(ctx context.Context, id journalID, cues []placedCue, duration time.Duration) (written bool, _ error) {
	video, err := s.opts.Catalog.VideoOfRecording(ctx, id.Session)
	if err != nil {
		return false, err
	}
	switch old, err := s.opts.Catalog.Caption(ctx, video.UUID, id.Language); {
	case errors.Is(err, catalog.ErrNotFound):
		if s.savedAnywhere(ctx, id) {
			return false, nil
		}
	case err != nil:
		return false, err
	case !improves(old, len(cues), duration):
		return false, nil
	}
	body, omitted, err := encodeTrack(cues, duration)
	if err != nil {
		return false, err
	}
	if err := s.opts.Catalog.PutReplayCaption(ctx, video.UUID, id.Session, id.Language, body); err != nil {
		if errors.Is(err, catalog.ErrInvalid) { // the journal stays until the owner makes room
			s.refused[id] = time.Now()
		}
		return false, err
	}
	if omitted > 0 {
		s.journals.markDropped(id)
		s.opts.Log.Warn("live captions exceed the size limit; the replay lacks the last ones", "video", video.UUID, "omitted", omitted)
	}
	return true, nil
}

// place returns a journal's cues with their times in the recording, and with their last corrections
// applied. It leaves out cues whose media was not recorded, cues that may belong to a preceding talk
// that must not be recorded, and blank cues at the start.
func (s *saver) place(ctx context.Context, id journalID, t *Timeline) (cues []placedCue, _ error) {
	earliest, err := s.firstSafeTime(ctx, id.Session)
	if err != nil {
		return nil, err
	}
	correctable := map[string]int{} // indexes in cues, by ID
	err = s.journals.read(id, func(c cue) {
		start, recorded := t.Starts[SegmentID{Epoch: c.Epoch, Number: c.Segment}]
		leadingBlank := len(cues) == 0 && (c.Text == clearScreen || c.Text == "\n")
		at := start + c.Offset
		if !recorded || at < earliest || leadingBlank {
			return
		}
		for _, fix := range c.Corrections {
			if i, ok := correctable[fix.ID]; ok {
				// An empty correction removes the cue's text. It must not become a clearScreen cue.
				cues[i].text = cmp.Or(fix.Text, noText)
			}
		}
		if c.Embedded {
			correctable[c.ID] = len(cues)
		}
		cues = append(cues, placedCue{segmentStart: start, at: at, text: c.Text})
	})
	return cues, err
}

// savedAnywhere reports whether this node or a reachable one has seen the journal's captions in the
// replay. If the replay lacks them now, its owner has deleted them.
func (s *saver) savedAnywhere(ctx context.Context, id journalID) bool {
	return s.journals.wasSaved(id) || slices.ContainsFunc(s.opts.Peers(), func(node string) (saved bool) {
		return service.Call(ctx, s.opts.Open, node, request{Saved: id}, &saved) == nil && saved
	})
}
