package talks

import (
	"context"
	"time"

	"shoal/cluster/state"
)

// Successor is a session that came after a talk that must not be recorded, in the same stream.
type Successor struct {
	Session string
	Replay  string        // video UUID, or ""
	Since   time.Duration // from the end of that talk to the start of the replay
}

// sessionSpan is a session with its times.
type sessionSpan struct {
	Successor
	stream     int64
	start, end int64         // Unix milliseconds
	length     time.Duration // differs from end - start once a user has moved a boundary of its replay
	unrecorded bool          // it ended with an unrecorded talk, or spans one
}

// sessionRewindStart is the segment at which session s took over from the broadcast's previous
// session, or 0. A rewind limit (talk_session.rewind_from) up to that segment may come from an
// earlier session. A higher one comes from an unrecorded talk within s.
const sessionRewindStart = `coalesce((SELECT segment FROM session_continuation WHERE session = s.uuid), 0)`

// AfterUnrecorded lists the sessions of all streams that came after an unrecorded talk.
func (s *Store) AfterUnrecorded(ctx context.Context) ([]Successor, error) {
	// s is a session, t is its talk_session row, and m is the mark that started its talk. A session
	// counts as unrecorded if that talk is, or if an unrecorded talk within it has hidden some of its
	// media or moved its rewind limit.
	const isUnrecorded = `(coalesce(m.unrecorded, 0) OR t.hidden_from IS NOT NULL
		OR coalesce(t.rewind_from, 0) > ` + sessionRewindStart + `)`
	// The last column is the length in nanoseconds. It comes from the session's times, unless moving a
	// cut has given the replay a new recording r.
	spans, err := state.Get(ctx, s.reader, func(q state.Querier) ([]sessionSpan, error) {
		return state.List(ctx, q, "sessions after unrecorded talks", func(row state.Row) (s sessionSpan, err error) {
			err = row.Scan(&s.Session, &s.Replay, &s.stream, &s.start, &s.end, &s.unrecorded, &s.length)
			return s, err
		}, `SELECT s.uuid, s.replay, s.video_id, s.start_at, s.end_at, `+isUnrecorded+`, coalesce(
				(SELECT r.duration FROM video v CROSS JOIN recording r ON r.video_id = v.id
				WHERE v.uuid = s.replay AND r.session <> s.uuid),
				1000000 * max(s.end_at - s.start_at, 0))
			FROM session s LEFT JOIN talk_session t ON t.session = s.uuid
			LEFT JOIN talk_mark m ON m.video_id = s.video_id AND m.number = t.mark
			WHERE s.video_id IN (SELECT video_id FROM talk_mark WHERE unrecorded) ORDER BY s.video_id, s.id`)
	})
	return successors(spans), err
}

// successors returns the sessions that come after an unrecorded one in their stream, with Since set.
// The spans must be sorted by stream, and then by time.
func successors(spans []sessionSpan) (found []Successor) {
	var previous sessionSpan
	follows := false // some earlier session of this stream was unrecorded
	for _, s := range spans {
		follows = s.stream == previous.stream && (follows || previous.unrecorded)
		if follows {
			// Since is the gap after the previous session. If that was a successor too, its own Since
			// and its length are added.
			s.Since = time.Duration(max(s.start-previous.end, 0)) * time.Millisecond
			if !previous.unrecorded {
				s.Since += previous.Since + previous.length
			}
			found = append(found, s.Successor)
		}
		previous = s
	}
	return found
}
