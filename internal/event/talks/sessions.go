package talks

import (
	"context"

	"shoal/cluster/state"
	"shoal/internal/catalog"
)

// sessionTables joins each session s with its talk_session row t, and with the mark m that was current
// when s began. The columns of m are NULL before the stream's first mark.
const sessionTables = ` FROM session s CROSS JOIN talk_session t ON t.session = s.uuid
	LEFT JOIN talk_mark m ON m.video_id = s.video_id AND m.number = t.mark`

// rollsOver reports whether a session's recording is cut at each talk. Such a cut, or rollover, ends
// the session and continues the broadcast in a new one. A recording is cut if its stream saves
// replays (t.saves).
//
// A session that began while its owner was over the storage quota is cut too, because the quota is
// checked again only at a cut. That applies only while the stream has a program, because
// saveProgram.remove does not wait for the cuts of such a session.
func rollsOver(ctx context.Context, q state.Querier, session string) (bool, error) {
	outcome, err := catalog.ReadOutcome(ctx, q, session)
	if err != nil {
		return false, err
	}
	return state.Value[bool](ctx, q, "cuts of a session", `SELECT EXISTS (SELECT 1`+sessionTables+`
		WHERE s.uuid = ? AND (t.saves OR ? AND s.video_id IN (SELECT video_id FROM talk_program)))`,
		session, outcome.Fault == catalog.FaultQuota)
}

// Session describes a recording of a stream that has a program.
type Session struct {
	UUID       string
	Stream     int64  // video ID
	Talk       string // "" between talks
	Title      string // "" for an unrecorded talk, because any media in its session is not of that talk
	Unrecorded bool
	// RollsOver reports that the stream saves replays, even if this talk gets none.
	RollsOver bool
	// SavesReplay is catalog.Session.SaveReplay.
	SavesReplay bool
}

// Session returns a session's talk, or nil if its stream had no program.
func (s *Store) Session(ctx context.Context, session string) (*Session, error) {
	return state.Get(ctx, s.reader, func(q state.Querier) (*Session, error) {
		found := Session{UUID: session}
		// If the session has no row, RowError returns nil, and so the result is nil without an error.
		row := q.QueryRowContext(ctx, `SELECT s.video_id, coalesce(m.talk, ''), iif(m.unrecorded, '', coalesce(m.title, '')),
			coalesce(m.unrecorded, 0), s.save_replay`+sessionTables+` WHERE s.uuid = ?`, session)
		err := row.Scan(&found.Stream, &found.Talk, &found.Title, &found.Unrecorded, &found.SavesReplay)
		if err != nil {
			return nil, state.RowError(err, "talk of a session", nil)
		}
		found.RollsOver, err = rollsOver(ctx, q, session)
		return &found, err
	})
}

// Cut is a place at which a recording must roll over.
type Cut struct {
	Segment uint64 // the next recording starts here or as soon after as possible
	// Discarded reports that the next recording gets no replay, so it needs no keyframe.
	Discarded bool
}

// PendingCut returns the first cut that an open session has yet to make, or nil.
func (s *Store) PendingCut(ctx context.Context, session string) (*Cut, error) {
	return state.Get(ctx, s.reader, func(q state.Querier) (*Cut, error) {
		// m is the first mark after the session's own (t.mark). The cut is at m's segment, but after
		// the segment at which the session itself began by a rollover. The next recording is discarded
		// if all later marks are unrecorded.
		var cut Cut
		if err := q.QueryRowContext(ctx,
			`SELECT max(m.segment, coalesce((SELECT segment + 1 FROM session_continuation WHERE session = ?1), 0)),
				NOT EXISTS (SELECT 1 FROM talk_mark WHERE video_id = s.video_id AND number > t.mark AND NOT unrecorded)
			FROM talk_session t CROSS JOIN session s ON s.uuid = t.session
			CROSS JOIN talk_mark m ON m.video_id = s.video_id AND m.number > t.mark
			WHERE t.session = ?1 ORDER BY m.number LIMIT 1`, session).Scan(&cut.Segment, &cut.Discarded); err != nil {
			return nil, state.RowError(err, "pending cut", nil)
		}
		wanted, err := rollsOver(ctx, q, session)
		if err != nil {
			return nil, err
		}
		if !wanted {
			return nil, nil
		}
		return &cut, nil
	})
}
