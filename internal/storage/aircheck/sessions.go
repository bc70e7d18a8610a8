package aircheck

import (
	"context"
	"time"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/event/talks"
	"shoal/internal/live/broadcast"
)

// session is one of a station's sessions, with the recordings that have its media. The type also
// describes a "part": a piece of a session that was cut on the timeline and has its own recording.
type session struct {
	Period     // the catalog corrects its dates when the clock is corrected
	sources    []source
	hasDeleted bool // some or all of its media is gone

	uuid      string           // empty for a part
	placement *talks.Placement // nil unless it is a part
}

// source is a recording.
type source struct {
	recording string // the session that names it
	video     string // UUID; empty until the recording has one
	isDropout bool   // it has the fallback that played while the session's source was disconnected
	isMarked  bool   // see catalog.Video.MayContainRefusedTalk
	// isOptional is set if the recording may not exist, because nothing has been committed about it.
	isOptional bool
}

// sessions lists the sessions of a stream that may have media in a period, in order, and then its edited parts.
func (a *Archive) sessions(ctx context.Context, stream int64, p Period) ([]session, error) {
	p = Period{Start: p.Start.Add(-clockTolerance), End: p.End.Add(clockTolerance)}
	now := a.opts.Now()
	scan := func(row state.Row) (s session, err error) {
		var start, end int64
		err = row.Scan(&s.uuid, &start, &end)
		s.Start, s.End = time.UnixMilli(start).UTC(), time.UnixMilli(end).UTC()
		if end == 0 { // the session is still open
			s.End = now
		}
		return s, err
	}
	all, err := state.Get(ctx, a.opts.State, func(q state.Querier) ([]session, error) {
		return state.List(ctx, q, "sessions of an archive", scan, `SELECT uuid, start_at, end_at FROM session
			WHERE video_id = ?1 AND save_replay AND start_at < ?3 AND (end_at = 0 OR end_at > ?2) ORDER BY id`,
			stream, p.Start.UnixMilli(), p.End.UnixMilli())
	})
	if err != nil {
		return nil, err
	}
	for i := range all {
		s := &all[i]
		for _, src := range []source{{recording: s.uuid}, {recording: broadcast.DropoutSession(s.uuid), isDropout: true}} {
			if err := a.addSource(ctx, s, src); err != nil {
				return nil, err
			}
		}
	}
	parts, err := a.editedParts(ctx, stream, p)
	return append(all, parts...), err
}

// editedParts lists the parts in a period whose recordings have replaced those of sessions.
func (a *Archive) editedParts(ctx context.Context, stream int64, p Period) ([]session, error) {
	parts, err := state.Get(ctx, a.opts.State, func(q state.Querier) ([]talks.Part, error) { return talks.Parts(ctx, q, stream) })
	var edited []session
	for _, part := range parts {
		period := Period{Start: part.Start, End: part.End}
		// A part that still has its session's own recording is already listed as that session.
		if part.Recording != "" && part.Recording != part.Session && period.overlaps(p) {
			src := source{recording: part.Recording, video: part.Video, isMarked: part.MayContainRefusedTalk()}
			edited = append(edited, session{Period: period, sources: []source{src}, placement: &part.Placement})
		}
	}
	return edited, err
}

// addSource adds a recording to a session, unless it was deleted or replaced.
func (a *Archive) addSource(ctx context.Context, s *session, src source) error {
	status, err := a.opts.Replicas.Lifecycle.Status(ctx, src.recording)
	if err != nil {
		return err
	}
	// An edit discards a recording too, but loses no media. editedParts lists its replacements.
	if status.State == catalog.RecordingDiscarded {
		isLost, err := a.lostMedia(ctx, src.recording)
		s.hasDeleted = s.hasDeleted || isLost
		return err
	}
	v, err := a.opts.Catalog.VideoOfRecording(ctx, src.recording)
	if catalog.IgnoreNotFound(err) != nil {
		return err
	}
	src.video, src.isMarked = v.UUID, v.MayContainRefusedTalk
	src.isOptional = status.State == catalog.RecordingUnknown || status.State == catalog.RecordingAwaited
	s.sources = append(s.sources, src)
	return nil
}

// lostMedia reports whether some of a recording's media was deleted. If an edit has replaced the
// recording, that depends only on its replacements.
func (a *Archive) lostMedia(ctx context.Context, recording string) (bool, error) {
	replacements, err := a.opts.Catalog.Replacements(ctx, recording)
	if err != nil {
		return false, err
	}
	if len(replacements) == 0 {
		status, err := a.opts.Replicas.Lifecycle.Status(ctx, recording)
		return status.State == catalog.RecordingDiscarded, err
	}
	for _, r := range replacements {
		isLost, err := a.lostMedia(ctx, r.Successor)
		if err != nil {
			return false, err
		}
		if isLost {
			return true, nil
		}
	}
	return false, nil
}
