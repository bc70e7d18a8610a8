package catalog

import (
	"context"

	"shoal/cluster/state"
)

const (
	// sessionColumns are scanned by scanSession. A replay privacy of 0 is InheritPrivacy.
	sessionColumns = `s.id, s.uuid, v.uuid, s.start_at, s.end_at, s.save_replay,
		CASE s.replay_privacy WHEN 0 THEN v.privacy ELSE s.replay_privacy END,
		s.replay, s.error`
	sessionTables = ` FROM session s JOIN video v ON v.id = s.video_id`
	// openSessions selects the few sessions that have not ended, without scanning the rest.
	openSessions = ` FROM session s INDEXED BY session_open CROSS JOIN video v ON v.id = s.video_id WHERE s.end_at = 0`
)

func scanSession(r scanner) (s Session, err error) {
	var start, end int64
	if err := r.Scan(&s.ID, &s.UUID, &s.Video, &start, &end, &s.SaveReplay, &s.ReplayPrivacy, &s.Replay, &s.Error); err != nil {
		return Session{}, err
	}
	s.Start, s.End = state.Time(start), state.Time(end)
	return s, nil
}

// sessionBy reads the session that matches an SQL condition on s (session) or v (video).
func sessionBy(ctx context.Context, q state.Querier, where string, args ...any) (Session, error) {
	return queryOne(ctx, q, "the broadcast", scanSession, `SELECT `+sessionColumns+sessionTables+` WHERE `+where, args...)
}

// Session returns the session with a UUID, or ErrNotFound.
func (c *Catalog) Session(ctx context.Context, uuid string) (Session, error) {
	return state.Get(ctx, c.reader, func(q state.Querier) (Session, error) { return sessionBy(ctx, q, `s.uuid = ?`, uuid) })
}

// SessionOf returns the session in which a replay was recorded, or a stream's latest session. It
// returns ErrNotFound if there is none.
func (c *Catalog) SessionOf(ctx context.Context, replayOrLiveUUID string) (Session, error) {
	return state.Get(ctx, c.reader, func(q state.Querier) (Session, error) {
		s, err := sessionBy(ctx, q, `s.replay = ? AND s.replay <> '' ORDER BY s.id DESC LIMIT 1`, replayOrLiveUUID)
		if isNotFound(err) {
			return sessionBy(ctx, q, `v.uuid = ? ORDER BY s.start_at DESC, s.id DESC LIMIT 1`, replayOrLiveUUID)
		}
		return s, err
	})
}

// Sessions returns a page of a stream's sessions, newest first, and their total number.
func (c *Catalog) Sessions(ctx context.Context, videoUUID string, p Page) (sessions []Session, total int, err error) {
	limit, offset := p.limits()
	return readPage(ctx, c, "broadcasts of stream", scanSession, sessionColumns, sessionTables+` WHERE v.uuid = ?`, []any{videoUUID},
		` ORDER BY s.start_at DESC, s.id DESC`, limit, offset)
}

// OpenSessions lists the sessions that have not ended, oldest first. The list includes sessions
// that were left open when a node stopped or crashed.
func (c *Catalog) OpenSessions(ctx context.Context) ([]Session, error) {
	return state.Get(ctx, c.reader, func(q state.Querier) ([]Session, error) {
		return list(ctx, q, "the open broadcasts", scanSession, `SELECT `+sessionColumns+openSessions+` ORDER BY s.id`)
	})
}
