package catalog

import (
	"context"
	"math"
	"slices"

	"shoal/cluster/state"
	"shoal/internal/catalog/breaktitle"
)

// plansRefusal reports whether a stream's program has an entry with Do not record that is no break.
func plansRefusal(ctx context.Context, q state.Querier, stream int64) (bool, error) {
	query := `SELECT e.value ->> 'title', e.value ->> 'speakers' FROM talk_program p, json_each(p.talks) e
		WHERE p.video_id = ?1 AND e.value ->> 'doNotRecord'`
	hasMarkedBreaks, err := state.HasTable(ctx, q, "talk_break")
	if err != nil {
		return false, err
	}
	if hasMarkedBreaks {
		query += ` AND NOT EXISTS (SELECT 1 FROM talk_break b WHERE b.video_id = ?1 AND b.talk = e.value ->> 'id'
			AND b.title = e.value ->> 'title' AND b.speakers = e.value ->> 'speakers')`
	}
	areBreaks, err := list(ctx, q, "program", func(s scanner) (bool, error) {
		var title, speakers string
		err := s.Scan(&title, &speakers)
		return breaktitle.IsCertain(title, speakers), err
	}, query, stream)
	return slices.Contains(areBreaks, false), err
}

// withNeighbors keeps viewers from rewinding a stream whose latest session is next to a refused talk. That
// includes an ended one, because its segments can be requested until the next broadcast starts.
func withNeighbors(ctx context.Context, q state.Querier, stream int64, c Cutoff) (Cutoff, error) {
	migrated, err := state.HasTable(ctx, q, "talk_no_rewind")
	if err != nil {
		return c, err
	}
	if !migrated {
		return c, nil
	}
	isNeighbor, err := state.Value[bool](ctx, q, "rewind",
		`SELECT EXISTS (SELECT 1 FROM session s WHERE id = (SELECT max(id) FROM session WHERE video_id = ?)
			AND (uuid IN talk_no_rewind OR EXISTS (SELECT 1 FROM replay_review WHERE recording = s.uuid)))`, stream)
	if isNeighbor {
		c.firstRecorded = math.MaxUint64
	}
	return c, err
}
