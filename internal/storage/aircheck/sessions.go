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
	start, end time.Time // the catalog corrects these when the clock is corrected
	sources    []source
	isDeleted  bool // its own recording is gone
}

// source is a recording.
type source struct {
	session string
	video   string // UUID; empty until the recording has one
	// isOptional is set if the recording may not exist, because nothing has been committed about it yet.
	isOptional bool
}

type sessionRow struct {
	uuid       string
	start, end int64
	source     source // of its replay
}

// sessions lists the sessions of a stream that may have media in a period, in order.
func (a *Archive) sessions(ctx context.Context, stream string, p Period) ([]session, error) {
	scan := func(row state.Row) (r sessionRow, err error) {
		err = row.Scan(&r.uuid, &r.start, &r.end, &r.source.video, &r.source.session)
		return r, err
	}
	rows, err := state.Get(ctx, a.opts.State, func(q state.Querier) ([]sessionRow, error) {
		return state.List(ctx, q, "sessions of an archive", scan, `SELECT s.uuid, s.start_at, s.end_at, s.replay,
				coalesce((SELECT r.session FROM video v CROSS JOIN recording r ON r.video_id = v.id WHERE v.uuid = s.replay), '')
			FROM session s
			WHERE s.video_id = (SELECT id FROM video WHERE uuid = ?1) AND s.save_replay
				AND s.start_at < ?3 AND (s.end_at = 0 OR s.end_at > ?2)
			ORDER BY s.id`, stream, p.Start.Add(-clockTolerance).UnixMilli(), p.End.Add(clockTolerance).UnixMilli())
	})
	if err != nil {
		return nil, err
	}
	var all []session
	for _, row := range rows {
		s, err := a.describe(ctx, row)
		if err != nil {
			return nil, err
		}
		all = append(all, s)
	}
	return all, nil
}

func (a *Archive) describe(ctx context.Context, row sessionRow) (session, error) {
	s := session{start: state.Time(row.start), end: state.Time(row.end)}
	if row.end == 0 {
		s.end = a.opts.Now()
	}
	if row.source.session != "" {
		s.sources = []source{row.source}
	} else {
		own, err := a.sourcesOf(ctx, row.uuid)
		if err != nil {
			return s, err
		}
		s.sources, s.isDeleted = own, len(own) == 0
	}
	dropouts, err := a.sourcesOf(ctx, broadcast.DropoutSession(row.uuid))
	s.sources = append(s.sources, dropouts...)
	return s, err
}

// sourcesOf returns a session's recording, unless it was deleted.
func (a *Archive) sourcesOf(ctx context.Context, session string) ([]source, error) {
	status, err := a.opts.Replicas.Lifecycle.Status(ctx, session)
	if err != nil {
		return nil, err
	}
	if status.State == catalog.RecordingDiscarded {
		return nil, nil
	}
	v, err := a.opts.Catalog.VideoOfRecording(ctx, session)
	if errors.Is(err, catalog.ErrNotFound) {
		return []source{{session: session, isOptional: status.State != catalog.RecordingOpen}}, nil
	}
	return []source{{session: session, video: v.UUID}}, err
}
