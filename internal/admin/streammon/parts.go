package streammon

import (
	"context"

	"shoal/cluster/state"
)

// maxParts limits the parts in a broadcast's summary. It is enough for a conference room's full
// program with a pause after each talk.
const maxParts = 256

// part is one session of a broadcast. A rollover ends a session and continues the broadcast in a
// new one, for example between two talks.
type part struct {
	session   string
	recording string // "" without a replay; differs from session if the cut between two replays was moved
	bytes     int64  // the recording's size, if the part ended in a rollover
}

// earlierParts lists up to maxParts sessions that led to the given one, newest first. The query
// walks backwards through session_continuation (k), which links each session to its predecessor. It
// joins each session (s) to its replay (v) and that replay's first recording (r).
func earlierParts(ctx context.Context, r state.Reader, session string) ([]part, error) {
	return state.Get(ctx, state.TableReader(r, "session_continuation"), func(q state.Querier) ([]part, error) {
		return state.List(ctx, q, "earlier sessions", func(row state.Row) (p part, err error) {
			err = row.Scan(&p.session, &p.recording, &p.bytes)
			return p, err
		}, `WITH RECURSIVE chain (session, depth) AS (VALUES (?1, 0) UNION ALL
				SELECT k.previous, depth + 1 FROM chain CROSS JOIN session_continuation k ON k.session = chain.session WHERE depth < ?2)
			SELECT s.uuid, coalesce(r.session, ''), coalesce(r.bytes, 0) FROM chain CROSS JOIN session s ON s.uuid = chain.session
				LEFT JOIN video v ON v.uuid = s.replay LEFT JOIN recording r ON r.video_id = v.id AND r.position = 0
			WHERE depth > 0 ORDER BY depth`, session, maxParts)
	})
}
