package talks

import (
	"context"
	"errors"
	"slices"
	"time"

	"shoal/cluster/state"
)

// screeningTables completes the tables of reviews.
const screeningTables = `
-- The sessions that were next to a refused talk while they ran. catalog.Cutoff keeps viewers from
-- rewinding them. What they may contain is stored at their end, because the program can still change.
CREATE TABLE talk_no_rewind (
	session TEXT PRIMARY KEY REFERENCES session (uuid) ON DELETE CASCADE
) STRICT, WITHOUT ROWID;

-- The entries that had Do not record or a doubt before this step. The replays up to last_session keep
-- the audience that their owner has left them with.
CREATE TABLE talk_before_reviews (
	video_id INTEGER NOT NULL REFERENCES video ON DELETE CASCADE,
	talk TEXT NOT NULL,
	speakers TEXT NOT NULL,
	last_session INTEGER NOT NULL,
	PRIMARY KEY (video_id, talk)
) STRICT, WITHOUT ROWID;

INSERT INTO talk_before_reviews
SELECT video_id, talk, max(speakers), (SELECT coalesce(max(id), 0) FROM session s WHERE s.video_id = e.video_id AND end_at <> 0)
FROM (
	SELECT p.video_id, e.value ->> 'id' AS talk, e.value ->> 'speakers' AS speakers
		FROM talk_program p CROSS JOIN json_each(p.talks) e WHERE e.value ->> 'doNotRecord'
	UNION ALL SELECT video_id, talk, '' FROM talk_in_doubt
	UNION ALL SELECT video_id, talk, '' FROM talk_mark WHERE unrecorded
	UNION ALL SELECT v.id, r.talk, '' FROM talk_refusal r CROSS JOIN video v ON v.uuid = r.room
) e GROUP BY video_id, talk;`

const beforeReviewsTable = "talk_before_reviews"

// RegisterScreening adds the tables and commands that find the replays next to a refused talk, and that
// record breaks. RegisterRefusals and RegisterReviews must be called too.
func RegisterScreening(reg *state.Registry) {
	reg.AddStep(state.StepScreening, screeningTables+currentBreakTables)
	reg.AddSince(state.CommandSet080, suspect{}, setCurrentBreak{})
}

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
	c, err := state.Get(ctx, state.TableReader(s.reader, beforeReviewsTable), func(q state.Querier) (suspect, error) {
		r, err := readRoomLog(ctx, q, stream, now)
		if err != nil {
			return suspect{}, err
		}
		return r.unstored(ctx, q, stream)
	})
	if err != nil {
		return err
	}
	return s.proposeSuspicions(ctx, c)
}

func (s *Store) proposeSuspicions(ctx context.Context, c suspect) error {
	if len(c.Suspicions) == 0 && c.Running == "" {
		return nil
	}
	_, err := state.TableProposer(s.proposer, s.reader, beforeReviewsTable).Propose(ctx, c)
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
	// add stores a suspicion of media from a session. keepsEdge accepts any edge that is stored already.
	add := func(s Suspicion, session int64, keepsEdge bool) {
		if err != nil {
			return
		}
		var isKnown bool
		isKnown, err = state.Value[bool](ctx, q, "suspicion", `SELECT
			EXISTS (SELECT 1 FROM replay_review WHERE recording = ?1 AND talk = ?2 AND (?3 OR edge IN (?4, 'anywhere')))
			OR EXISTS (SELECT 1 FROM talk_before_reviews WHERE video_id = ?5 AND talk = ?2 AND last_session >= ?6)`,
			s.Recording, s.Talk, keepsEdge, s.Edge, stream, session)
		if !isKnown {
			c.Suspicions = append(c.Suspicions, s)
		}
	}
	for _, s := range found {
		switch session := r.session(s.Recording); {
		case session.end.IsZero():
			c.Running = session.uuid
		case session.hasMedia && !slices.ContainsFunc(parts, func(p Part) bool { return p.Edited && p.Recording == session.uuid }):
			add(s, session.id, false)
		}
	}
	for _, s := range r.editedSuspicions(parts, found) {
		add(s.Suspicion, s.session, true)
	}
	if err != nil {
		return c, err
	}
	isLimited, err := state.Value[bool](ctx, q, "rewind", `SELECT ? IN talk_no_rewind`, c.Running)
	if isLimited {
		c.Running = ""
	}
	return c, err
}

type editedSuspicion struct {
	Suspicion
	session int64
}

// editedSuspicions returns the suspicions of the parts that were cut anew. Such a part is judged by its
// place on the timeline. If it still has its session's talk, what was found next to that session counts too.
func (r *roomLog) editedSuspicions(parts []Part, ofSessions []Suspicion) (all []editedSuspicion) {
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
		hasSameTalk := slices.ContainsFunc(r.takes, func(t take) bool { return t.recording == p.Session && t.talk == p.Talk && t.talk != "" })
		for _, s := range slices.Concat(found, ofSessions) {
			if s.Recording == p.Recording || s.Recording == p.Session && hasSameTalk && s.Edge != Anywhere {
				s.Recording = p.Recording
				all = append(all, editedSuspicion{Suspicion: s, session: r.session(p.Session).id})
			}
		}
	}
	return all
}

// suspect stores what screening has found. It may wait in an offline queue, and is never refused.
type suspect struct {
	Suspicions []Suspicion `json:"suspicions,omitempty"`
	Running    string      `json:"running,omitempty"` // a session that viewers may not rewind
}

func (suspect) Kind() string { return "talks.replays.suspect/1" }

func (c suspect) Apply(tx *state.Tx) (any, error) {
	if err := tx.RequireTable(beforeReviewsTable); err != nil {
		return nil, err
	}
	for _, s := range c.Suspicions {
		if err := suspectTx(tx, s); err != nil {
			return nil, err
		}
	}
	_, err := tx.Exec(`INSERT OR IGNORE INTO talk_no_rewind SELECT uuid FROM session WHERE uuid = ?`, c.Running)
	return nil, err
}
