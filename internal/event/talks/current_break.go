package talks

import (
	"context"
	"errors"
	"slices"

	"shoal/cluster/state"
)

const currentBreakTable = "talk_current_break"

// currentBreakTables names the break that the crew has started. Its mark is that of any time between
// talks, so every rule for recordings treats the two alike.
const currentBreakTables = `
CREATE TABLE talk_current_break (
	video_id INTEGER PRIMARY KEY REFERENCES video ON DELETE CASCADE,
	talk TEXT NOT NULL,
	mark INTEGER NOT NULL, -- talk_mark.number; the next mark ends the break
	first_session INTEGER NOT NULL -- session.id; the end of this or a later broadcast ends the break
) STRICT;`

// readCurrentBreak returns the ID of the break that is running, or "".
func readCurrentBreak(ctx context.Context, q state.Querier, stream int64) (string, error) {
	exists, err := state.HasTable(ctx, q, currentBreakTable)
	if err != nil {
		return "", err
	}
	if !exists {
		return "", nil
	}
	return state.One(ctx, q, "current break", nil, state.ScanColumn[string], `SELECT talk FROM talk_current_break b
		WHERE video_id = ?1 AND mark = (SELECT coalesce(max(number), 0) FROM talk_mark WHERE video_id = ?1)
			AND NOT EXISTS (SELECT 1 FROM session s WHERE s.video_id = ?1 AND s.id >= b.first_session AND s.end_at <> 0
				AND NOT EXISTS (SELECT 1 FROM session_continuation WHERE previous = s.uuid))`, stream)
}

// unrecordedBreak returns the current entry if it is a break whose mark keeps it off the disk, and
// otherwise nil. A refused talk that was renamed to look like a break still has its Refusal.
func (s *Store) unrecordedBreak(ctx context.Context, stream int64) (*Talk, error) {
	return state.Get(ctx, s.reader, func(q state.Querier) (*Talk, error) {
		mark, err := currentMark(ctx, q, stream)
		if err != nil {
			return nil, err
		}
		if !mark.Unrecorded {
			return nil, nil
		}
		p, err := readProgramWithBreaks(ctx, q, stream)
		if err != nil {
			return nil, err
		}
		refusals, err := readRoomRefusals(ctx, q, stream)
		if p.Now == nil || !p.Now.IsBreak() || slices.ContainsFunc(refusals, func(r Refusal) bool { return r.Talk == mark.Talk }) {
			return nil, err
		}
		return p.Now, err
	})
}

// nameBreak stores which break the time between talks is, or that it is none if id is "". Until all
// nodes support that, guests just see no current talk.
func (s *Store) nameBreak(ctx context.Context, stream int64, uuid, id string) error {
	current, err := state.Get(ctx, s.reader, func(q state.Querier) (string, error) { return readCurrentBreak(ctx, q, stream) })
	if err != nil {
		return err
	}
	if current == id {
		return nil
	}
	_, err = state.TableProposer(s.proposer, s.reader, currentBreakTable).Propose(ctx, setCurrentBreak{UUID: uuid, Talk: id})
	if errors.Is(err, state.ErrNotYet) {
		return nil
	}
	return err
}

type setCurrentBreak struct {
	UUID string `json:"uuid"` // of the stream
	Talk string `json:"talk"`
}

func (setCurrentBreak) Kind() string { return "talks.break.start/1" }

func (c setCurrentBreak) Apply(tx *state.Tx) (any, error) {
	if err := tx.RequireTable(currentBreakTable); err != nil {
		return nil, err
	}
	_, err := tx.Exec(`INSERT OR REPLACE INTO talk_current_break SELECT v.id, ?2,
			(SELECT coalesce(max(number), 0) FROM talk_mark WHERE video_id = v.id),
			(SELECT coalesce(max(id + (end_at <> 0)), 0) FROM session WHERE video_id = v.id)
		FROM video v WHERE v.uuid = ?1`, c.UUID, c.Talk)
	return nil, err
}
