package talks

import (
	"context"
	"slices"
	"time"

	"shoal/cluster/state"
)

// readPlan returns a room's plan. A refused talk that has left the program keeps its place, because it
// may have taken place.
func readPlan(ctx context.Context, q state.Querier, stream int64, program *Program) (plan, error) {
	p := plan{talks: slices.DeleteFunc(slices.Clone(program.Talks), Talk.IsBreak), refused: map[string]bool{}}
	refused, err := Refused(ctx, q, stream)
	if err != nil {
		return plan{}, err
	}
	for _, t := range p.talks {
		if slices.Contains(refused, t.ID) {
			p.refused[t.ID] = true
		}
	}
	refusals, err := readRoomRefusals(ctx, q, stream)
	for _, r := range refusals {
		if program.index(r.Talk) < 0 {
			p.talks = append(p.talks, Talk{ID: r.Talk, Start: r.Start, End: r.Start})
			p.refused[r.Talk] = true
		}
	}
	slices.SortStableFunc(p.talks, func(a, b Talk) int { return a.Start.Compare(b.Start) })
	return p, err
}

func readRoomRefusals(ctx context.Context, q state.Querier, stream int64) ([]Refusal, error) {
	exists, err := state.HasTable(ctx, q, doubtsTable)
	if err != nil {
		return nil, err
	}
	if !exists {
		return nil, nil
	}
	return state.List(ctx, q, "refusals of a room", func(row state.Row) (Refusal, error) { return scanRefusal(row) },
		`SELECT `+refusalColumns+` FROM video v CROSS JOIN talk_refusal r ON r.channel_id = v.channel_id AND r.room = v.uuid
		WHERE v.id = ? ORDER BY r.key`, stream)
}

// roomSession is a session of a stream that has a program.
type roomSession struct {
	id         int64
	uuid       string
	mark       int64
	start, end time.Time // end is zero while the session runs
	// hasMedia reports that the session's own recording is a replay, or may yet become one.
	hasMedia bool
}

func readRoomSessions(ctx context.Context, q state.Querier, stream int64) ([]roomSession, error) {
	return state.List(ctx, q, "sessions of a room", func(row state.Row) (s roomSession, err error) {
		var start, end int64
		err = row.Scan(&s.id, &s.uuid, &s.mark, &start, &end, &s.hasMedia)
		s.start, s.end = time.UnixMilli(start), state.Time(end)
		return s, err
	}, `SELECT s.id, s.uuid, t.mark, s.start_at, s.end_at,
			s.save_replay AND s.replay = '' OR EXISTS (SELECT 1 FROM recording WHERE session = s.uuid)
		FROM session s CROSS JOIN talk_session t ON t.session = s.uuid WHERE s.video_id = ? ORDER BY s.id`, stream)
}

// takeOf returns the take that a mark begins. Up to 0.7.0, a break had a mark like that of a refused talk.
func takeOf(m Mark, program *Program) take {
	if i := program.index(m.Talk); i >= 0 && program.Talks[i].IsBreak() {
		return take{}
	}
	return take{talk: m.Talk, refused: m.Unrecorded}
}

// takesOf merges a room's sessions and presses. A running session lasts until now.
func takesOf(sessions []roomSession, presses []Mark, program *Program, now time.Time) (all []take) {
	var current take
	var last time.Time
	// pressUpTo adds the presses before a mark as takes of their own, and makes that mark current.
	pressUpTo := func(number int64) {
		for ; len(presses) > 0 && presses[0].Number <= number; presses = presses[1:] {
			current = takeOf(presses[0], program)
			if presses[0].Number < number && len(all) > 0 {
				current.start, current.end = last, last
				all = append(all, current)
			}
		}
	}
	for _, s := range sessions {
		pressUpTo(s.mark)
		current.recording, current.start, current.end = s.uuid, s.start, s.end
		if s.end.IsZero() {
			current.end = now
		}
		if current.end.Before(current.start) { // the clock was set back
			current.end = current.start
		}
		all, last = append(all, current), current.end
	}
	if len(presses) > 0 {
		pressUpTo(presses[len(presses)-1].Number + 1)
	}
	return all
}
