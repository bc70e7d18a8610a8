package catalog

import (
	"context"
	"math"

	"shoal/cluster/state"
)

// withDoubts restricts c, the Cutoff that says which of a stream's media may be served, if the
// stream has talks "in doubt". A talk is in doubt if its speaker may have refused a recording, and
// nobody has decided that yet (see talks.OpenDoubt).
//
// A talk in doubt is recorded, but its stream gets no thumbnail, and viewers cannot rewind it. Only
// the open session needs that limit on rewinding, because an ended session has a private replay.
func withDoubts(ctx context.Context, q state.Querier, stream int64, c Cutoff) (Cutoff, error) {
	migrated, err := state.HasTable(ctx, q, "talk_doubt")
	if err != nil {
		return c, err
	}
	if !migrated {
		return c, nil
	}
	// isPlanned means that the stream's program has a talk in doubt, and isRecording that the open
	// session (end_at = 0) contains one. The inner query lists that session's talks. The table
	// talk_mark has a numbered row for each start or end of a talk, and t.mark is the number that
	// was current when the session began.
	var isPlanned, isRecording bool
	row := q.QueryRowContext(ctx, `SELECT count(*) > 0, coalesce(max(d.talk IN (
			SELECT m.talk FROM session s CROSS JOIN talk_session t ON t.session = s.uuid
			CROSS JOIN talk_mark m ON m.video_id = s.video_id AND m.number >= t.mark WHERE s.video_id = ?1 AND s.end_at = 0)), 0)
		FROM talk_in_doubt d WHERE d.video_id = ?1`, stream)
	err = row.Scan(&isPlanned, &isRecording)
	c.plansUnrecorded = c.plansUnrecorded || isPlanned
	if isRecording {
		c.firstRecorded = math.MaxUint64 // no recorded segment may be served
	}
	return c, err
}
