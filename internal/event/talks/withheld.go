package talks

import (
	"context"
	"math"
	"slices"
	"time"

	"shoal/cluster/state"
)

const (
	// overrunTolerance is how far a talk may run into the planned time of an unrecorded talk.
	overrunTolerance = 5 * time.Minute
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
}

// Withheld reports whether a session's replay must be private. A session is one recording. It should
// be cut at the next mark, which records that the crew has started or finished a talk. The replay is
// private in these cases:
//   - The session was recorded between talks.
//   - The session ran past the next mark.
//   - The session's talk ran well into the planned time of an unrecorded talk.
//
// The session of an unrecorded talk is normally empty and gets no replay. If it has media, that media
// may be of other talks. Withholding the session then saves the media as a private replay.
func (s *Store) Withheld(ctx context.Context, session *Session, r Recording) (bool, error) {
	if session.Talk == "" {
		return true, nil
	}
	next, err := s.nextMark(ctx, session.UUID)
	switch {
	case err != nil:
		return false, err
	case next != nil && session.ranPast(next, r):
		return true, nil
	case session.Unrecorded:
		// It has a talk's worth of media only if its node did not know of the mark.
		return next == nil && r.Length > cutTolerance, nil
	}
	return s.overlapsUnrecorded(ctx, session, r.Length)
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

// overlapsUnrecorded reports whether a talk is so long that the crew may have missed the change to an
// unrecorded talk, or to one that may be unrecorded (see Doubt). It compares lengths, so it needs no
// clock.
func (s *Store) overlapsUnrecorded(ctx context.Context, session *Session, length time.Duration) (bool, error) {
	p, err := s.Get(ctx, session.Stream)
	i := p.index(session.Talk)
	if i < 0 { // the program could not be read, or no longer has the talk
		return false, err
	}
	doubts, err := s.OpenDoubts(ctx, session.Stream)
	if err != nil {
		return false, err
	}
	for _, later := range p.Talks[i+1:] {
		if later.DoNotRecord || slices.ContainsFunc(doubts, func(d OpenDoubt) bool { return d.Talk == later.ID }) {
			// The tolerance is at most half of the unrecorded talk, so that a short one cannot fit
			// within it.
			tolerance := min(overrunTolerance, later.End.Sub(later.Start)/2)
			// A length of 0 may mean that it is unknown, and then counts as an overlap.
			return length == 0 || length-tolerance > later.Start.Sub(p.Talks[i].Start), err
		}
	}
	return false, err
}
