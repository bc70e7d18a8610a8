package talks

import (
	"context"
	"errors"
	"slices"
	"time"

	"shoal/cluster/state"
)

// roomLog is what screening knows of a stream.
type roomLog struct {
	program  Program
	plan     plan
	sessions []roomSession
	takes    []take
}

func readRoomLog(ctx context.Context, q state.Querier, stream int64, now time.Time) (r roomLog, err error) {
	if r.program, err = readProgramWithBreaks(ctx, q, stream); err != nil {
		return r, err
	}
	if r.plan, err = readPlan(ctx, q, stream, &r.program); err != nil {
		return r, err
	}
	if r.sessions, err = readRoomSessions(ctx, q, stream); err != nil {
		return r, err
	}
	presses, err := Presses(ctx, q, stream)
	r.takes = takesOf(r.sessions, presses, &r.program, now)
	return r, err
}

func (r *roomLog) session(uuid string) roomSession {
	if i := slices.IndexFunc(r.sessions, func(s roomSession) bool { return s.uuid == uuid }); i >= 0 {
		return r.sessions[i]
	}
	return roomSession{}
}

// Screen makes the replays of a room that are next to a refused talk wait for a review, and keeps
// viewers from rewinding a running session that is. It does nothing until all nodes support reviews.
func (s *Store) Screen(ctx context.Context, stream int64, now time.Time) error {
	c, err := state.Get(ctx, s.reader, func(q state.Querier) (state.Command, error) { return Screening(ctx, q, stream, now) })
	if err != nil {
		return err
	}
	if c != nil {
		_, err = s.proposer.Propose(ctx, c)
	}
	return ignoreNotYet(err)
}

// Screening returns the command that Store.Screen would propose, or nil. It is an offline.ScreenFunc.
func Screening(ctx context.Context, q state.Querier, stream int64, now time.Time) (state.Command, error) {
	migrated, err := state.HasTable(ctx, q, beforeReviewsTable)
	if !migrated {
		return nil, err
	}
	r, err := readRoomLog(ctx, q, stream, now)
	if err != nil {
		return nil, err
	}
	c, err := r.unstored(ctx, q, stream)
	if err != nil {
		return nil, err
	}
	if c.isEmpty() {
		return nil, nil
	}
	return c, nil
}

func (s *Store) proposeSuspicions(ctx context.Context, c suspect) error {
	if c.isEmpty() {
		return nil
	}
	_, err := state.TableProposer(s.proposer, s.reader, beforeReviewsTable).Propose(ctx, c)
	return ignoreNotYet(err)
}

func ignoreNotYet(err error) error {
	if errors.Is(err, state.ErrNotYet) {
		return nil
	}
	return err
}

// unstored returns the command that stores what is not yet known about the room's recordings.
func (r *roomLog) unstored(ctx context.Context, q state.Querier, stream int64) (c suspect, err error) {
	found := r.plan.suspicions(r.takes)
	if len(found) == 0 && len(r.plan.refused) == 0 {
		return c, nil
	}
	parts, err := Parts(ctx, q, stream)
	if err != nil {
		return c, err
	}
	candidates := r.editedSuspicions(parts, found)
	for _, s := range found {
		session := r.session(s.Recording)
		isEdited := slices.ContainsFunc(parts, func(p Part) bool { return p.Edited && p.Recording == session.uuid })
		if session.end.IsZero() {
			c.Running = session.uuid
		} else if session.hasMedia && !isEdited {
			candidates = append(candidates, candidate{Suspicion: s, session: session.id})
		}
	}
	for _, s := range candidates {
		isSettled, err := s.isSettled(ctx, q, stream)
		if err != nil {
			return c, err
		}
		if !isSettled {
			c.Suspicions = append(c.Suspicions, s.Suspicion)
		}
	}
	isLimited, err := state.Value[bool](ctx, q, "rewind", `SELECT ? IN talk_no_rewind`, c.Running)
	if isLimited {
		c.Running = ""
	}
	return c, err
}

// A candidate is a suspicion that may be stored already.
type candidate struct {
	Suspicion
	session  int64 // in which the recording begins
	isEdited bool  // the edit has chosen the edge, if it has passed the suspicion on
}

// isSettled reports whether the suspicion is stored, or dates from before reviews.
func (c candidate) isSettled(ctx context.Context, q state.Querier, stream int64) (bool, error) {
	return state.Value[bool](ctx, q, "suspicion", `SELECT
		EXISTS (SELECT 1 FROM replay_review WHERE recording = ?1 AND talk = ?2 AND (?3 OR edge IN (?4, 'anywhere')))
		OR EXISTS (SELECT 1 FROM talk_before_reviews WHERE video_id = ?5 AND talk = ?2 AND last_session >= ?6)`,
		c.Recording, c.Talk, c.isEdited, c.Edge, stream, c.session)
}

// editedSuspicions returns the suspicions of the parts that were cut anew. Such a part is judged by its
// place on the timeline. If it still has its session's talk, what was found next to that session counts too.
func (r *roomLog) editedSuspicions(parts []Part, ofSessions []Suspicion) (all []candidate) {
	var takes []take
	for _, p := range parts {
		t := takeOf(Mark{Talk: p.Talk}, &r.program)
		t.start, t.end = p.Start, p.End
		if p.Edited {
			t.recording = p.Recording
		}
		takes = append(takes, t)
	}
	found := r.plan.suspicions(takes)
	for _, p := range parts {
		if !p.Edited {
			continue
		}
		hasSameTalk := p.Talk != "" && slices.ContainsFunc(r.takes, func(t take) bool {
			return t.recording == p.Session && t.talk == p.Talk
		})
		for _, s := range slices.Concat(found, ofSessions) {
			if s.Recording == p.Recording || s.Recording == p.Session && hasSameTalk && s.Edge != Anywhere {
				s.Recording = p.Recording
				all = append(all, candidate{Suspicion: s, session: r.session(p.Session).id, isEdited: true})
			}
		}
	}
	return all
}
