package session

import (
	"context"
	"database/sql"
	"errors"
	"fmt"

	"shoal/cluster/state"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
)

// row is all that the state has of a live's claims.
type row struct {
	mark
	owner  string // node that claimed it last; "" if it gave it back
	nonce  string
	shadow string
	// began and beganDiscontinuities are where the last epoch began.
	began, beganDiscontinuities uint64
}

// read reads a live's row; epoch 0 if there is none.
func read(ctx context.Context, q state.Querier, live media.LiveID) (row, error) {
	r := row{mark: mark{Live: live, Listed: true}}
	err := q.QueryRowContext(ctx, `SELECT epoch, segment, discontinuities, part_target, audio_part_target, node, nonce, shadow, began, began_discontinuities
		FROM claim WHERE live = ?`, live).
		Scan(&r.Epoch, &r.Segment, &r.Discontinuities, &r.PartTarget, &r.AudioPartTarget, &r.owner, &r.nonce, &r.shadow, &r.began, &r.beganDiscontinuities)
	if errors.Is(err, sql.ErrNoRows) {
		return row{mark: mark{Live: live, Segment: firstSegment}}, nil
	}
	if err != nil {
		return row{}, fmt.Errorf("read claim on stream %s: %w", live, err)
	}
	return r, nil
}

// errSuperseded is the refusal behind broadcast.ErrSuperseded.
var errSuperseded = &state.Refusal{Code: "superseded", Text: broadcast.ErrSuperseded.Error()}

// take takes a live for a node. Its result is the mark with which the new epoch begins, that of the first time if it comes
// again.
type take struct {
	Live  media.LiveID `json:"live"`
	Node  string       `json:"node,omitempty"`
	Nonce string       `json:"nonce"`
	// Last is the epoch that the new one must follow: errSuperseded if it does not.
	Last *uint64 `json:"last,omitempty"`
	// Cursor is how far the last epoch has got as far as anybody knows. It does not count if another epoch has come in
	// between.
	Cursor *mark `json:"cursor,omitempty"`
	// Exact says that whoever has all of the last epoch told the cursor: no number is left out then. Else the new epoch begins
	// above the reserve, too.
	Exact  bool   `json:"exact,omitempty"`
	Spare  uint64 `json:"spare"` // numbers to reserve
	Shadow string `json:"shadow,omitempty"`
}

func (take) Kind() string { return "session.live.claim/2" }

func (c take) Apply(tx *state.Tx) (any, error) {
	r, err := read(context.Background(), tx, c.Live)
	if err != nil {
		return nil, err
	}
	if r.Epoch > 0 && r.nonce == c.Nonce {
		// It had been applied, and nobody was told.
		r.Segment, r.Discontinuities = r.began, r.beganDiscontinuities
		return r.mark, nil
	}
	if c.Last != nil && *c.Last != r.Epoch {
		return nil, errSuperseded
	}
	m := r.mark
	// Who was not there when the last epoch began knows nothing of it.
	if c.Cursor != nil && c.Cursor.Epoch == m.Epoch && c.Cursor.Segment >= r.began {
		own := *c.Cursor
		if !c.Exact {
			own = markOf("", m.Epoch, further(own.position(), m.position()))
		}
		own.Live = c.Live
		m = own
	}
	m.Epoch++
	if err := m.ahead(c.Spare).save(tx); err != nil {
		return nil, err
	}
	_, err = tx.Exec(`UPDATE claim SET node = ?, nonce = ?, shadow = ?, began = ?, began_discontinuities = ? WHERE live = ?`,
		c.Node, c.Nonce, c.Shadow, int64(m.Segment), int64(m.Discontinuities), c.Live)
	return m, err
}

// giveBack gives lives back at a clean stop: nobody owns them, and the next claims begin exactly at the marks. Those that
// somebody else has claimed are left alone. Its result is how many were not.
type giveBack struct {
	Marks []mark `json:"marks"`
}

func (giveBack) Kind() string { return "session.live.release/2" }

func (r giveBack) Apply(tx *state.Tx) (any, error) {
	moved, err := advance(tx, r.Marks, 0)
	if err != nil {
		return nil, err
	}
	for _, m := range r.Marks {
		if _, err := tx.Exec(`UPDATE claim SET node = '' WHERE live = ? AND epoch = ?`, m.Live, int64(m.Epoch)); err != nil {
			return nil, err
		}
	}
	return moved, nil
}

// follow gives a live another shadow, unless it was claimed since. Its result is whether it did.
type follow struct {
	Live   media.LiveID `json:"live"`
	Epoch  uint64       `json:"epoch"`
	Shadow string       `json:"shadow"`
}

func (follow) Kind() string { return "session.live.shadow/1" }

func (f follow) Apply(tx *state.Tx) (any, error) {
	n, err := tx.Exec(`UPDATE claim SET shadow = ? WHERE live = ? AND epoch = ?`, f.Shadow, f.Live, int64(f.Epoch))
	return n > 0, err
}
