package catalog

import (
	"context"
	"math"

	"shoal/cluster/state"
)

// withDoubts narrows a cutoff for the talks that may be ones whose speakers have refused a recording
// (see talks.Doubt). Such a talk is recorded, but gets no thumbnail and cannot be rewound. Once its
// session has ended, its private replay keeps viewers from rewinding into it.
func withDoubts(ctx context.Context, q state.Querier, stream int64, c Cutoff) (Cutoff, error) {
	migrated, err := state.HasTable(ctx, q, "talk_doubt")
	if err != nil {
		return c, err
	}
	if !migrated {
		return c, nil
	}
	// The inner query lists the talks of the open session: the one that it began with, and later ones.
	var isPlanned, isRecording bool
	row := q.QueryRowContext(ctx, `SELECT count(*) > 0, coalesce(max(d.talk IN (
			SELECT m.talk FROM session s CROSS JOIN talk_session t ON t.session = s.uuid
			CROSS JOIN talk_mark m ON m.video_id = s.video_id AND m.number >= t.mark WHERE s.video_id = ?1 AND s.end_at = 0)), 0)
		FROM talk_in_doubt d WHERE d.video_id = ?1`, stream)
	err = row.Scan(&isPlanned, &isRecording)
	c.plansUnrecorded = c.plansUnrecorded || isPlanned
	if isRecording {
		c.firstRecorded = math.MaxUint64
	}
	return c, err
}
