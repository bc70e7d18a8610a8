package talks

import (
	"context"
	"maps"
	"math"
	"slices"
	"time"

	"shoal/cluster/state"
)

const (
	// cutTolerance is how much media from after a talk's end its replay may contain. That happens
	// when the crew finishes the talk and ends the stream before the recording has been cut.
	cutTolerance = 10 * time.Second
	// Unknown is the length of media that may be on an unreachable node.
	Unknown = time.Duration(math.MaxInt64)
)

// Recording describes the media of a session that is about to end.
type Recording struct {
	Length time.Duration // 0 if there is none, or if it is unknown
	// LengthFrom returns the length from the first keyframe at or after a segment, or Unknown.
	LengthFrom func(segment uint64) time.Duration
	End        time.Time
	// IsScheduled reports that a calendar starts the stream, so that it may have no crew.
	IsScheduled bool
}

// Withheld reports whether the replay of a session that is about to end must be private, because it
// was recorded between talks, began with a press that the crew took back, ran past the next mark, or is
// next to a refused talk. In the last case, it also stores that the replay needs a review.
//
// The session of an unrecorded talk is normally empty and gets no replay. If it has media, that media
// may be of other talks. Withholding the session then saves the media as a private replay.
func (s *Store) Withheld(ctx context.Context, session *Session, r Recording) (bool, error) {
	next, err := s.nextMark(ctx, session.UUID)
	if err != nil {
		return false, err
	}
	ranPast := next != nil && session.ranPast(next, r)
	if session.Unrecorded {
		// It has a talk's worth of media only if its node did not know of the mark.
		return ranPast || next == nil && r.Length > cutTolerance, nil
	}
	room, err := state.Get(ctx, s.reader, func(q state.Querier) (roomLog, error) { return readRoomLog(ctx, q, session.Stream, r.End) })
	if err != nil {
		return false, err
	}
	found := slices.DeleteFunc(room.plan.suspicions(room.takes), func(s Suspicion) bool { return s.Recording != session.UUID })
	isUnattended := r.IsScheduled && next == nil && room.program.Now == nil && !room.hasPressOnDayOf(session.UUID)
	if isUnattended { // nothing says where in the program the broadcast is
		found = nil
		for _, talk := range slices.Sorted(maps.Keys(room.plan.refused)) {
			found = append(found, Suspicion{Recording: session.UUID, Talk: talk, Edge: Anywhere})
		}
	}
	if session.SavesReplay {
		err = s.proposeSuspicions(ctx, suspect{Suspicions: found})
	}
	// The suspicions alone keep this replay private. It then waits for a review, although it is no talk.
	if isUnattended && session.SavesReplay && state.RequireTable(ctx, s.reader, beforeReviewsTable) == nil {
		return false, err
	}
	isTakenBack := room.isTakenBack(slices.IndexFunc(room.takes, func(t take) bool { return t.recording == session.UUID }))
	return len(found) > 0 || ranPast || isTakenBack || session.Talk == "" && !isUnattended, err
}

// isTakenBack reports whether the crew has started the talk of take i by mistake, and has soon gone back to
// the previous one. The take then shows the previous speaker.
func (r *roomLog) isTakenBack(i int) bool {
	if i < 1 || i+1 >= len(r.takes) {
		return false
	}
	before, t, after := r.takes[i-1], r.takes[i], r.takes[i+1]
	position := r.program.index(t.talk)
	if position < 0 || before.talk == "" || after.talk != before.talk {
		return false
	}
	planned := r.program.Talks[position]
	if t.length() >= planned.End.Sub(planned.Start)/clickThrough {
		return false
	}
	// The rest of an interrupted talk is also between two takes of the next one.
	return t.length() < before.length() || !r.isTakenBack(i-1)
}

// hasPressOnDayOf reports whether the crew has started a talk on the day of a session.
func (r *roomLog) hasPressOnDayOf(session string) bool {
	for _, day := range r.plan.turnsByDay(r.takes) {
		hasSession := slices.ContainsFunc(day, func(t turn) bool {
			return slices.ContainsFunc(t.takes, func(t take) bool { return t.recording == session })
		})
		if hasSession {
			return slices.ContainsFunc(day, func(t turn) bool { return t.talk != "" })
		}
	}
	return false
}

// nextMark returns the first mark after the one that a session began with (t.mark), or nil. It ignores
// marks from t.hidden_from on, because that media is never served.
func (s *Store) nextMark(ctx context.Context, session string) (*Mark, error) {
	return state.Get(ctx, s.reader, func(q state.Querier) (*Mark, error) {
		var m Mark
		row := q.QueryRowContext(ctx, `SELECT m.segment, m.talk, m.unrecorded
			FROM talk_session t CROSS JOIN session s ON s.uuid = t.session
			CROSS JOIN talk_mark m ON m.video_id = s.video_id AND m.number > t.mark
			WHERE t.session = ? AND (t.hidden_from IS NULL OR m.segment < t.hidden_from) ORDER BY m.number LIMIT 1`, session)
		err := row.Scan(&m.Segment, &m.Talk, &m.Unrecorded)
		if err != nil {
			return nil, state.RowError(err, "next mark", nil)
		}
		return &m, nil
	})
}

// ranPast reports whether the session has missed the cut at a mark. There is no tolerance next to
// an unrecorded talk, where the media would be either lost or published against a speaker's will.
func (s *Session) ranPast(m *Mark, r Recording) bool {
	if s.Unrecorded {
		return r.LengthFrom(m.Segment) > 0
	}
	if m.Unrecorded {
		return r.LengthFrom(m.Segment+1) > 0 // the mark's own segment was in progress at the press
	}
	return r.LengthFrom(m.Segment) > cutTolerance
}
