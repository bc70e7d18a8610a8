package holds

import (
	"context"
	"errors"
	"slices"

	"github.com/google/uuid"

	"shoal/internal/catalog"
	"shoal/internal/event/talks"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
	"shoal/internal/storage/blob"
)

// A rescue keeps the media that follows an unrecorded talk in the same recording, which would be deleted
// or hidden with that talk. The end of every unrecorded talk opens one, because quorum can also be lost
// between the mark and its rollover. Usually the rollover is on time, and there is nothing to copy.
type rescue struct {
	Live     media.LiveID `json:"live"`
	Stream   int64        `json:"stream"`
	Sessions []string     `json:"sessions"`
	// The segments in [From, To) may be kept. To is set when the rescue is closed.
	From   uint64 `json:"from"`
	To     uint64 `json:"to"`
	Closed bool   `json:"closed"`
	// FirstRun excludes the runs that start before this segment. After a crash, a run can have more of
	// the unrecorded talk than its index shows.
	FirstRun uint64 `json:"firstRun"`
	Copy     string `json:"copy"` // UUID of the new recording
}

// sources returns the recordings that may have the media, including those of unfinished rollovers.
func (r *rescue) sources() (all []string) {
	for _, session := range r.Sessions {
		all = with(with(all, session), broadcast.NextSession(session))
	}
	return all
}

// Needs reports whether a recording may have media that has yet to be rescued.
func (s *Starter) Needs(session string) bool {
	if s.lost.Load() {
		if hidden, err := s.Store.HiddenFrom(context.Background(), session); err != nil || hidden != nil {
			return true
		}
	}
	return slices.ContainsFunc(s.backlog.Load().Rescues, func(r rescue) bool { return slices.Contains(r.sources(), session) })
}

// current returns a stream's open rescue, or nil.
func (b *backlog) current(id media.LiveID) *rescue {
	if i := slices.IndexFunc(b.Rescues, func(r rescue) bool { return r.Live == id && !r.Closed }); i >= 0 {
		return &b.Rescues[i]
	}
	return nil
}

// awaitsEncoder reports whether a broadcast is open but has no segment in memory, as after a restart.
func awaitsEncoder(at talks.Position) bool { return at.Session != "" && at.Next == 0 }

// openRescue keeps a stream's media from the given position on.
func (s *Starter) openRescue(b *backlog, stream *catalog.Video, at talks.Position) {
	if b.current(stream.LiveID()) != nil {
		return
	}
	r := rescue{
		Live: stream.LiveID(), Stream: stream.ID, Sessions: with(nil, at.Session),
		From: at.AfterUnrecorded(), Copy: uuid.NewString(),
	}
	if awaitsEncoder(at) {
		r.FirstRun, _ = s.recordedEnd(&r)
	}
	b.Rescues = append(b.Rescues, r)
}

// closeRescue ends a stream's open rescue, if it has one, at the given position.
func (s *Starter) closeRescue(b *backlog, id media.LiveID, at talks.Position) {
	r := b.current(id)
	if r == nil {
		return
	}
	r.Sessions, r.To, r.Closed = with(r.Sessions, at.Session), catalog.NoEndSegment, true
	if awaitsEncoder(at) {
		if end, ok := s.recordedEnd(r); ok {
			r.To = end
		}
	} else if at.Session != "" {
		r.To = at.Current
	}
}

// recordedEnd returns the number after the last segment on disk. If the disk cannot be read, callers
// keep too much rather than too little, because the copy is private.
func (s *Starter) recordedEnd(r *rescue) (end uint64, ok bool) {
	ok = s.Files.Err() == nil
	for _, session := range r.sources() {
		rec, err := s.Files.Open(session)
		if err != nil {
			ok = ok && errors.Is(err, blob.ErrNotFound)
			continue
		}
		for _, run := range rec.Runs(media.Main) {
			end = max(end, run.First+uint64(max(rec.Len(run), 1)))
		}
	}
	return end, ok
}

// trackRescues adds new sessions to the open rescues, and closes those that are no longer needed. The
// caller must hold the lock.
func (s *Starter) trackRescues(ctx context.Context) {
	for _, r := range s.backlog.Load().Rescues {
		if r.Closed {
			continue
		}
		at, _ := s.position(r.Live)
		if !s.Held(r.Live) && s.hasCaughtUp(ctx, r.Stream, at.Session) {
			s.logUnsaved(s.update(func(b *backlog) { s.closeRescue(b, r.Live, at) }))
		} else {
			s.Track(r.Live, at.Session)
		}
	}
	s.logUnsaved(s.save())
}

// hasCaughtUp reports whether a session's new media is kept without a rescue, or must not be kept.
func (s *Starter) hasCaughtUp(ctx context.Context, stream int64, session string) bool {
	hidden, err1 := s.Store.HiddenFrom(ctx, session)
	p, err2 := s.Store.Get(ctx, stream)
	return err1 == nil && err2 == nil && (hidden == nil || p.InUnrecordedTalk())
}
