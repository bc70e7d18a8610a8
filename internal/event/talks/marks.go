package talks

import (
	"context"
	"time"

	"shoal/cluster/state"
)

// maxMarks is how many marks a stream keeps. An older mark stays only if a session (a recording)
// began under it.
const maxMarks = 1000

// Mark records that the crew has started or finished a talk.
type Mark struct {
	Number     int64  `json:"-"`       // can change when a queued mark is committed
	Segment    uint64 `json:"segment"` // the talk's first media sequence number; 0 if the stream was not live
	Talk       string `json:"talk"`    // "" between talks
	Unrecorded bool   `json:"unrecorded"`
}

// CurrentMark returns a stream's last mark, or the zero Mark if it has none.
func (s *Store) CurrentMark(ctx context.Context, stream int64) (Mark, error) {
	return state.Get(ctx, s.reader, func(q state.Querier) (Mark, error) { return currentMark(ctx, q, stream) })
}

func currentMark(ctx context.Context, q state.Querier, stream int64) (Mark, error) {
	var m Mark
	row := q.QueryRowContext(ctx, `SELECT number, segment, talk, unrecorded FROM talk_current WHERE video_id = ?`, stream)
	err := row.Scan(&m.Number, &m.Segment, &m.Talk, &m.Unrecorded)
	return m, state.RowError(err, "current mark", nil)
}

// FirstAired returns the start of a talk's first session, or the zero Time if it has none.
func (s *Store) FirstAired(ctx context.Context, stream int64, talk string) (time.Time, error) {
	start, err := state.Get(ctx, s.reader, func(q state.Querier) (int64, error) {
		return state.Value[int64](ctx, q, "start of talk", `SELECT coalesce(min(s.start_at), 0) FROM session s
			CROSS JOIN talk_session t ON t.session = s.uuid
			CROSS JOIN talk_mark m ON m.video_id = s.video_id AND m.number = t.mark
			WHERE s.video_id = ? AND m.talk = ?`, stream, talk)
	})
	if err != nil {
		return time.Time{}, err
	}
	if start == 0 {
		return time.Time{}, nil
	}
	return time.UnixMilli(start), nil
}

// addMark stores m as a stream's current mark, under the next number. It deletes the marks before the
// last maxMarks, except those that a session belongs to.
func addMark(tx *state.Tx, stream int64, m Mark, title string) error {
	_, err := tx.Exec(`INSERT INTO talk_mark SELECT ?1, coalesce(max(number), 0) + 1, ?2, ?3, ?4, ?5 FROM talk_mark WHERE video_id = ?1`,
		stream, int64(m.Segment), m.Talk, title, m.Unrecorded)
	if err != nil {
		return err
	}
	_, err = tx.Exec(`DELETE FROM talk_mark WHERE video_id = ?1 AND number <= (SELECT number FROM talk_current WHERE video_id = ?1) - ?2
		AND number NOT IN (SELECT t.mark
		FROM session s CROSS JOIN talk_session t ON t.session = s.uuid WHERE s.video_id = ?1)`,
		stream, maxMarks)
	return err
}

func isLive(tx *state.Tx, stream int64) (bool, error) {
	return state.Value[bool](context.Background(), tx, "open session",
		`SELECT EXISTS (SELECT 1 FROM session WHERE video_id = ? AND end_at = 0)`, stream)
}

// affectedSessions selects the open session of stream ?1, and session ?2, which may have ended while
// a command was on its way.
const affectedSessions = `session IN (SELECT uuid FROM session WHERE video_id = ?1 AND (end_at = 0 OR uuid = ?2))`

// limitRewind makes rewind start after the last unrecorded talk, in the affectedSessions. In the
// query, m is that talk's mark. Rewind starts at the segment of the following mark, and is off while
// there is none. A session without such a talk keeps its limit.
func limitRewind(tx *state.Tx, stream int64, session string) error {
	_, err := tx.Exec(`UPDATE talk_session AS t SET
		rewind_from = coalesce((SELECT coalesce(following.segment, `+noRewind+`) FROM talk_mark m
			LEFT JOIN talk_mark following ON following.video_id = ?1 AND following.number = m.number + 1
			WHERE m.video_id = ?1 AND m.number >= t.mark AND m.unrecorded ORDER BY m.number DESC LIMIT 1), rewind_from)
		WHERE `+affectedSessions, stream, session)
	return err
}
