package holds

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
	"shoal/internal/storage/lifecycle"
	"shoal/internal/storage/recording"
	"shoal/internal/sys/retry"
)

const rescueRetryDelay = time.Minute

var errNoSpace = errors.New("not enough disk space")

// An excerpt is the segments of a recording that are numbered in [from, to).
type excerpt struct {
	recording.Summary
	source   *recording.Recording
	from, to uint64
}

// runRescues completes the closed rescues, until ctx ends. A copy can take minutes, so it is made
// without the lock.
func (s *Starter) runRescues(ctx context.Context) {
	for delay := time.Second; retry.Sleep(ctx, delay) == nil; {
		delay = time.Second
		for _, r := range s.backlog.Load().Rescues {
			if !r.Closed {
				continue
			}
			err := s.copyRescue(ctx, &r)
			if err == nil {
				_, unlock := s.lock(ctx)
				s.logUnsaved(s.update(func(b *backlog) {
					b.Rescues = slices.DeleteFunc(b.Rescues, func(other rescue) bool { return other.Copy == r.Copy })
				}))
				unlock()
			} else if !errors.Is(err, lifecycle.ErrInProgress) && ctx.Err() == nil {
				s.Log.Warn("failed to save the talks after an unrecorded talk; keeping the files and retrying", "live", r.Live, "error", err)
				delay = rescueRetryDelay
			}
		}
	}
}

// copyRescue creates the new recording, which package lifecycle then recovers as a private video. It
// returns lifecycle.ErrInProgress until the sources have ended.
func (s *Starter) copyRescue(ctx context.Context, r *rescue) error {
	status, err := s.Lifecycle.Status(ctx, r.Copy)
	if err != nil || status.State != catalog.RecordingUnknown || s.Files.Size(r.Copy) > 0 {
		return err // nil if an earlier process has made the copy
	}
	excerpts, err := s.hiddenExcerpts(ctx, r)
	var bytes int64
	for _, e := range excerpts {
		bytes += e.Bytes
	}
	if err = cmp.Or(err, s.Files.Err()); err != nil || len(excerpts) == 0 {
		return err
	}
	if free, ok := s.Files.Free(); !ok || free < bytes {
		return errNoSpace
	}
	if err := s.CopyCaptions(ctx, r.sources(), r.Copy, excerpts[0].from, r.To); err != nil {
		return err
	}
	return s.Files.Create(r.Copy, func(dir string) error {
		for _, e := range excerpts {
			if err := e.source.CopyRange(dir, e.from, e.to, ctx.Err); err != nil {
				return err
			}
		}
		return nil
	})
}

// hiddenExcerpts returns the media of a rescue that no replay serves. Nothing is hidden in a stream that
// saves no replays or has been deleted, so such media is not brought back.
func (s *Starter) hiddenExcerpts(ctx context.Context, r *rescue) (all []excerpt, _ error) {
	if s.Held(r.Live) || slices.ContainsFunc(r.Sessions, s.Lives.IsUncommitted) {
		return nil, lifecycle.ErrInProgress
	}
	if _, err := s.program(ctx, r.Stream); err != nil {
		return nil, err
	}
	previous := ""
	ranges := map[string]excerpt{}
	for _, session := range r.sources() {
		status, err1 := s.Lifecycle.Status(ctx, session)
		owner := session
		if status.State == catalog.RecordingUnknown && session == broadcast.NextSession(previous) {
			owner = previous // the rollover was never committed
		}
		previous = session
		hidden, err2 := s.Store.HiddenFrom(ctx, owner)
		switch err := cmp.Or(err1, err2); {
		case err != nil:
			return nil, err
		case hidden == nil || *hidden >= r.To:
		case status.State == catalog.RecordingOpen || s.Files.IsGrowing(session):
			return nil, lifecycle.ErrInProgress
		default:
			ranges[session] = excerpt{from: max(r.From, *hidden), to: min(r.To, status.EndSegment)}
		}
	}
	for _, session := range r.sources() {
		e := ranges[session]
		if err := s.openExcerpt(session, r.FirstRun, &e); err != nil {
			return nil, err
		}
		if e.Duration > 0 {
			all = append(all, e)
		}
	}
	return all, nil
}

// openExcerpt moves the start of an excerpt to its first keyframe, and measures it.
func (s *Starter) openExcerpt(session string, firstRun uint64, e *excerpt) error {
	if e.from >= e.to {
		return nil
	}
	if _, err := s.Lifecycle.Repair(session); err != nil {
		return err
	}
	runs, err := s.Lifecycle.Listings(session)
	if err != nil || recording.SummaryOf(runs).Duration == 0 {
		return err
	}
	if e.source, err = s.Files.Open(session); err != nil {
		return err
	}
	for _, run := range e.source.Runs(media.Main) {
		segments, err := e.source.Segments(run, 0, e.source.Len(run))
		if err != nil {
			return err
		}
		for _, segment := range segments {
			if run.First >= firstRun && segment.Independent && segment.Number >= e.from {
				e.from, e.Summary = segment.Number, recording.SummaryOf(recording.Slice(runs, segment.Number, e.to))
				return nil
			}
		}
	}
	return nil
}
