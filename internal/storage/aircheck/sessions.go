package aircheck

import (
	"context"
	"errors"
	"time"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/live/broadcast"
)

// session is one of a station's sessions, with the recordings that have its media.
type session struct {
	uuid       string
	start, end time.Time // the catalog corrects these when the clock is corrected
	sources    []source
	hasDeleted bool // some or all of its own media is gone
}

// source names the segments [from, to) of a recording.
type source struct {
	recording string // the session that names it
	from, to  uint64
	video     string // UUID; empty until the recording has one
	isDropout bool
	// isOptional is set if the recording may not exist, because nothing has been committed about it.
	isOptional bool
}

// sessions lists the sessions of a stream that may have media in a period, in order.
func (a *Archive) sessions(ctx context.Context, stream string, p Period) ([]session, error) {
	now := a.opts.Now()
	scan := func(row state.Row) (s session, err error) {
		var start, end int64
		err = row.Scan(&s.uuid, &start, &end)
		s.start, s.end = time.UnixMilli(start).UTC(), time.UnixMilli(end).UTC()
		if end == 0 {
			s.end = now
		}
		return s, err
	}
	all, err := state.Get(ctx, a.opts.State, func(q state.Querier) ([]session, error) {
		return state.List(ctx, q, "sessions of an archive", scan, `SELECT uuid, start_at, end_at FROM session
			WHERE video_id = (SELECT id FROM video WHERE uuid = ?1) AND save_replay AND start_at < ?3 AND (end_at = 0 OR end_at > ?2)
			ORDER BY id`, stream, p.Start.Add(-clockTolerance).UnixMilli(), p.End.Add(clockTolerance).UnixMilli())
	})
	if err != nil {
		return nil, err
	}
	for i := range all {
		s := &all[i]
		own := source{recording: s.uuid, to: catalog.NoEndSegment}
		dropouts := source{recording: broadcast.DropoutSession(s.uuid), to: catalog.NoEndSegment, isDropout: true}
		if err := errors.Join(a.addSource(ctx, s, own), a.addSource(ctx, s, dropouts)); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// addSource adds a recording to a session, or else those that have replaced it in an edit of the timeline.
func (a *Archive) addSource(ctx context.Context, s *session, src source) error {
	status, err := a.opts.Replicas.Lifecycle.Status(ctx, src.recording)
	if err != nil {
		return err
	}
	if status.State == catalog.RecordingDiscarded {
		return a.addSuccessors(ctx, s, src)
	}
	v, err := a.opts.Catalog.VideoOfRecording(ctx, src.recording)
	if catalog.IgnoreNotFound(err) != nil {
		return err
	}
	src.video = v.UUID
	src.isOptional = status.State == catalog.RecordingUnknown || status.State == catalog.RecordingAwaited
	s.sources = append(s.sources, src)
	return nil
}

func (a *Archive) addSuccessors(ctx context.Context, s *session, src source) error {
	replacements, err := a.opts.Catalog.Replacements(ctx, src.recording)
	if err != nil {
		return err
	}
	s.hasDeleted = s.hasDeleted || len(replacements) == 0
	for _, r := range replacements {
		successor := source{recording: r.Successor, from: max(src.from, r.From), to: min(src.to, r.To), isDropout: src.isDropout}
		if successor.from >= successor.to {
			continue
		}
		if err := a.addSource(ctx, s, successor); err != nil {
			return err
		}
	}
	return nil
}
