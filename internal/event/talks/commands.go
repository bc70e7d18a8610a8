package talks

import (
	"context"
	"encoding/json"
	"errors"
	"slices"

	"shoal/cluster/state"
	"shoal/internal/catalog"
)

// A program is a stream's list of talks. A mark (table talk_mark) records that the crew started or
// finished a talk; the view talk_current has each stream's latest mark. A session is one recorded
// stretch of a broadcast, and talk_session assigns it to the mark at which it began.

var (
	errChanged     = &state.Refusal{Code: "constraint", Text: "The program or the broadcast has changed. Reload the page and try again."}
	errTalkRunning = &state.Refusal{Code: "talk_running", Text: "Finish the current talk before you remove it from the program."}
)

// ErrChanged means that a program is no longer the one that was edited.
var ErrChanged error = errChanged

// Save replaces a stream's program if it still has the given revision, and removes it if there are no
// talks. The talks must be sorted and have unique IDs. The stream becomes permanent, so that its last
// talk also gets a video of its own. What exists of a talk that becomes DoNotRecord is made private.
// Abstracts are refused with state.ErrNotYet until all nodes can store them.
func (s *Store) Save(ctx context.Context, stream, revision int64, talks []Talk) error {
	save := saveProgram{Stream: stream, Revision: revision, Talks: talks}
	// Try to propose only the changed talks.
	err := s.proposeEdit(ctx, save)
	if err == nil {
		return nil
	}
	if !errors.Is(err, state.ErrNotYet) {
		return err
	}
	// ErrNotYet means that the whole program must be sent instead.
	_, err = s.proposer.Propose(ctx, save.oldestForm())
	return err
}

type saveProgram struct {
	Stream   int64  `json:"stream"`
	Revision int64  `json:"revision"`
	Talks    []Talk `json:"talks"`
}

func (saveProgram) Kind() string { return "talks.program.save/2" }

// Apply stores the program under the next revision, and withdraws the recordings of the talks that
// have become DoNotRecord. It refuses an outdated revision, and the removal of the running talk.
func (c saveProgram) Apply(tx *state.Tx) (any, error) {
	return nil, withdrawingParts(tx, `room.id = ?`, c.Stream, func() error { return c.save(tx) })
}

func (c saveProgram) save(tx *state.Tx) error {
	old, err := loadProgram(tx, c.Stream)
	switch {
	case err != nil:
		return err
	case old.Revision != c.Revision:
		return errChanged
	case old.Now != nil && !slices.ContainsFunc(c.Talks, func(t Talk) bool { return t.ID == old.Now.ID }):
		return errTalkRunning
	case len(c.Talks) == 0:
		return c.remove(tx)
	}
	text, err := json.Marshal(c.Talks)
	if err != nil {
		return err
	}
	if err := tx.Change(catalog.ErrNotFound, `UPDATE live SET permanent = 1 WHERE video_id = ?`, c.Stream); err != nil {
		return err
	}
	if _, err := tx.Exec(`INSERT OR REPLACE INTO talk_program VALUES (?, ?, ?)`, c.Stream, c.Revision+1, string(text)); err != nil {
		return err
	}
	// A session that is already open (end_at = 0) may have begun without a program. It is assigned to
	// the current mark, or to 0 if there is none. None of it is hidden yet (hidden_from is NULL), and
	// viewers may rewind to its start (rewind_from is 0).
	if _, err := tx.Exec(`INSERT INTO talk_session (session, mark, saves, hidden_from, rewind_from)
		SELECT uuid, coalesce((SELECT number FROM talk_current WHERE video_id = ?1), 0), save_replay, NULL, 0
		FROM session WHERE video_id = ?1 AND end_at = 0 ON CONFLICT DO NOTHING`, c.Stream); err != nil {
		return err
	}
	for _, t := range c.Talks {
		if _, err := tx.Exec(`UPDATE talk_mark SET title = ? WHERE video_id = ? AND talk = ?`, t.Title, c.Stream, t.ID); err != nil {
			return err
		}
		if t.DoNotRecord {
			if err := c.withdraw(tx, t.ID); err != nil {
				return err
			}
		}
	}
	// A talk may have become unrecorded, so update what viewers can reach of the open session. The
	// empty argument means that no ended session is included.
	err = hideUnrecorded(tx, c.Stream, "")
	if err != nil {
		return err
	}
	return limitRewind(tx, c.Stream, "")
}

// remove deletes the program. It returns errTalkRunning while an open, recorded session still belongs
// to an earlier mark than the current one. That recording has yet to be cut, and its next session is
// assigned to a talk only if the program exists.
func (c saveProgram) remove(tx *state.Tx) error {
	// s is a session, and t is its assignment to a mark. t.saves means that the stream saves replays.
	return tx.Change(errTalkRunning, `DELETE FROM talk_program WHERE video_id = ?1 AND NOT EXISTS (
		SELECT 1 FROM session s CROSS JOIN talk_session t ON t.session = s.uuid
		WHERE s.video_id = ?1 AND s.end_at = 0 AND t.saves AND t.mark < (SELECT number FROM talk_current WHERE video_id = ?1))`, c.Stream)
}

// withdraw unpublishes a talk that was set to Do not record after it had started. Nothing is deleted,
// because the crew may have chosen the wrong talk. In the query, s is a session and m is its mark.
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

func loadProgram(tx *state.Tx, stream int64) (Program, error) {
	if err := tx.RequireTable("talk_program"); err != nil {
		return Program{}, err
	}
	return readProgram(context.Background(), tx, stream)
}
