package talks

import (
	"context"
	"encoding/json"
	"slices"

	"shoal/cluster/state"
	"shoal/internal/catalog"
)

// maxMarks is how many marks a stream keeps, apart from those of its sessions.
const maxMarks = 1000

var (
	errChanged     = &state.Refusal{Code: "constraint", Text: "The program or the broadcast has changed. Reload the page and try again."}
	errTalkRunning = &state.Refusal{Code: "talk_running", Text: "Finish the current talk before you remove it from the program."}
)

// Save replaces a stream's program if it still has the given revision, and removes it if there are no
// talks. The talks must be sorted and have unique IDs. The stream becomes permanent, so that its last
// talk also gets a video of its own. What exists of a talk that becomes DoNotRecord is made private.
func (s *Store) Save(ctx context.Context, stream, revision int64, talks []Talk) error {
	_, err := s.proposer.Propose(ctx, saveProgram{stream, revision, talks})
	return err
}

type saveProgram struct {
	Stream   int64  `json:"stream"`
	Revision int64  `json:"revision"`
	Talks    []Talk `json:"talks"`
}

func (saveProgram) Kind() string { return "talks.program.save/1" }

func (c saveProgram) Apply(tx *state.Tx) (any, error) {
	old, err := loadProgram(tx, c.Stream)
	switch {
	case err != nil:
		return nil, err
	case old.Revision != c.Revision:
		return nil, errChanged
	case old.Now != nil && !slices.ContainsFunc(c.Talks, func(t Talk) bool { return t.ID == old.Now.ID }):
		return nil, errTalkRunning
	case len(c.Talks) == 0:
		return nil, c.remove(tx)
	}
	text, err := json.Marshal(c.Talks)
	if err != nil {
		return nil, err
	}
	if err := tx.Change(catalog.ErrNotFound, `UPDATE live SET permanent = 1 WHERE video_id = ?`, c.Stream); err != nil {
		return nil, err
	}
	if _, err := tx.Exec(`INSERT OR REPLACE INTO talk_program VALUES (?, ?, ?)`, c.Stream, c.Revision+1, string(text)); err != nil {
		return nil, err
	}
	if _, err := tx.Exec(`INSERT INTO talk_session (session, mark, saves, hidden_from, rewind_from)
		SELECT uuid, coalesce((SELECT number FROM talk_current WHERE video_id = ?1), 0), save_replay, NULL, 0
		FROM session WHERE video_id = ?1 AND end_at = 0 ON CONFLICT DO NOTHING`, c.Stream); err != nil {
		return nil, err
	}
	for _, t := range c.Talks {
		if _, err := tx.Exec(`UPDATE talk_mark SET title = ? WHERE video_id = ? AND talk = ?`, t.Title, c.Stream, t.ID); err != nil {
			return nil, err
		}
		if t.DoNotRecord {
			if err := c.withdraw(tx, t.ID); err != nil {
				return nil, err
			}
		}
	}
	return nil, protectSessions(tx, c.Stream, "")
}

// remove deletes the program. It waits for the last cut, which needs the program to assign a session.
func (c saveProgram) remove(tx *state.Tx) error {
	return tx.Change(errTalkRunning, `DELETE FROM talk_program WHERE video_id = ?1 AND NOT EXISTS (
		SELECT 1 FROM session s CROSS JOIN talk_session t ON t.session = s.uuid
		WHERE s.video_id = ?1 AND s.end_at = 0 AND t.saves AND t.mark < (SELECT number FROM talk_current WHERE video_id = ?1))`, c.Stream)
}

// withdraw unpublishes a talk that was marked after it had started. Nothing is deleted, because
// the wrong talk may have been marked.
func (c saveProgram) withdraw(tx *state.Tx, talk string) error {
	sessions, err := state.List(context.Background(), tx, "recordings of a talk", state.ScanColumn[string],
		`SELECT s.uuid`+sessionTables+` WHERE s.video_id = ? AND m.talk = ? AND NOT m.unrecorded ORDER BY s.id`, c.Stream, talk)
	if err != nil {
		return err
	}
	for _, session := range sessions {
		if err := catalog.WithdrawReplayTx(tx, session); err != nil {
			return err
		}
	}
	_, err = tx.Exec(`UPDATE talk_mark SET unrecorded = 1 WHERE video_id = ? AND talk = ?`, c.Stream, talk)
	return err
}

// Position is how far a broadcast has come. It is zero for a stream that is not live.
type Position struct {
	Session string `json:"session,omitempty"`
	// Current is the first segment that can still receive media, and Next is the first that has none
	// yet. They are equal during a break.
	Current uint64 `json:"current,omitempty"`
	Next    uint64 `json:"next,omitempty"`
}

// AfterUnrecorded returns the first segment that may be kept if an unrecorded talk ends at p.
func (p Position) AfterUnrecorded() uint64 {
	if p.Next > p.Current {
		return p.Next + 1 // its last words may still be in the encoder or the segmenter
	}
	return p.Next
}

// Start makes a talk the current one, or finishes the current talk if the ID is empty. Repeating the
// call has no effect, so two crew members who press at once do not skip a talk.
func (s *Store) Start(ctx context.Context, stream int64, talk string, at Position) error {
	_, err := s.proposer.Propose(ctx, startTalk{stream, talk, at})
	return err
}

type startTalk struct {
	Stream int64    `json:"stream"`
	Talk   string   `json:"talk"`
	At     Position `json:"at"`
}

func (startTalk) Kind() string { return "talks.talk.start/1" }

func (c startTalk) Apply(tx *state.Tx) (any, error) {
	p, err := loadProgram(tx, c.Stream)
	if err != nil {
		return nil, err
	}
	var talk, current Talk
	if i := p.index(c.Talk); i >= 0 {
		talk = p.Talks[i]
	}
	if p.Now != nil {
		current = *p.Now
	}
	isLive, err := state.Value[bool](context.Background(), tx, "open session",
		`SELECT EXISTS (SELECT 1 FROM session WHERE video_id = ? AND end_at = 0)`, c.Stream)
	switch {
	case err != nil:
		return nil, err
	case talk.ID != c.Talk, isLive && c.At.Session == "":
		return nil, errChanged
	case talk.ID == current.ID && talk.DoNotRecord == current.DoNotRecord:
		return nil, nil
	}
	// The segment in progress goes to whichever side of the cut is not recorded.
	segment := c.At.Next
	if talk.DoNotRecord {
		segment = c.At.Current
	} else if current.DoNotRecord {
		segment = c.At.AfterUnrecorded()
	}
	if _, err := tx.Exec(`INSERT INTO talk_mark SELECT ?1, coalesce(max(number), 0) + 1, ?2, ?3, ?4, ?5 FROM talk_mark WHERE video_id = ?1`,
		c.Stream, int64(segment), talk.ID, talk.Title, talk.DoNotRecord); err != nil {
		return nil, err
	}
	if _, err := tx.Exec(`DELETE FROM talk_mark WHERE video_id = ?1 AND number <= (SELECT number FROM talk_current WHERE video_id = ?1) - ?2
		AND number NOT IN (SELECT t.mark FROM session s CROSS JOIN talk_session t ON t.session = s.uuid WHERE s.video_id = ?1)`, c.Stream, maxMarks); err != nil {
		return nil, err
	}
	return nil, protectSessions(tx, c.Stream, c.At.Session)
}

func loadProgram(tx *state.Tx, stream int64) (Program, error) {
	if err := tx.RequireTable("talk_program"); err != nil {
		return Program{}, err
	}
	return readProgram(context.Background(), tx, stream)
}

// protectSessions keeps unrecorded talks out of the replay and the rewind window of a stream's open
// session, whether or not a rollover follows. It does the same for the given session, which may have
// ended while the command was on its way.
func protectSessions(tx *state.Tx, stream int64, session string) error {
	_, err := tx.Exec(`UPDATE talk_session AS t SET
		hidden_from = (SELECT min(segment) FROM (SELECT t.hidden_from AS segment UNION ALL
			SELECT segment FROM talk_mark WHERE video_id = ?1 AND number > t.mark AND unrecorded AND t.saves)),
		rewind_from = coalesce((SELECT coalesce(following.segment, `+noRewind+`) FROM talk_mark m
			LEFT JOIN talk_mark following ON following.video_id = ?1 AND following.number = m.number + 1
			WHERE m.video_id = ?1 AND m.number >= t.mark AND m.unrecorded ORDER BY m.number DESC LIMIT 1), rewind_from)
		WHERE session IN (SELECT uuid FROM session WHERE video_id = ?1 AND (end_at = 0 OR uuid = ?2))`, stream, session)
	return err
}
