package catalog

import (
	"context"
	"math"

	"shoal/cluster/state"
)

// withDoubts narrows a Cutoff for a stream's talks that are "in doubt": they resemble a talk whose
// speaker has refused a recording, and nobody has decided yet whether they are that talk (see
// talks.Doubt). Such a talk is recorded, but its stream gets no thumbnail, and it cannot be rewound.
// Only the open session matters for that, because an ended one has a private replay.
func withDoubts(ctx context.Context, q state.Querier, stream int64, c Cutoff) (Cutoff, error) {
	migrated, err := state.HasTable(ctx, q, "talk_doubt")
	if err != nil {
		return c, err
	}
	if !migrated {
		return c, nil
	}
	// isPlanned: the program has a talk in doubt. isRecording: the open session contains one. The inner
	// query lists that session's talks, which are the one that it began with, and later ones.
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
