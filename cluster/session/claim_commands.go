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

// A claim makes a node the owner of a live stream and starts a new epoch, which is a numbered period
// of ownership. It also reserves a block of HLS media sequence numbers, so that the next owner can
// continue after them without reusing a number. A streamMark is an epoch together with a position in
// the stream: the next sequence number and the count of discontinuities.

// claimRow is a stream's row in the claim table. The embedded streamMark holds the last epoch and
// the position after its reserved sequence numbers.
type claimRow struct {
	streamMark
	owner  string // the node that claimed the stream last; "" after a release
	nonce  string // identifies the last claim, so that a retry is recognized
	shadow string // the standby node, which receives all of the stream's media
	// startSegment and startDiscontinuities are the position at which the last epoch started.
	startSegment, startDiscontinuities uint64
}

// readClaim returns a stream's row, with epoch 0 if the stream was never claimed.
func readClaim(ctx context.Context, q state.Querier, live media.LiveID) (claimRow, error) {
	// A stream that has a row was claimed before, so earlier segments may exist (Listed).
	row := claimRow{streamMark: streamMark{Live: live, Listed: true}}
	err := q.QueryRowContext(ctx, `SELECT epoch, segment, discontinuities, part_target, audio_part_target,
		node, nonce, shadow, began, began_discontinuities
		FROM claim WHERE live = ?`, live).
		Scan(
			&row.Epoch, &row.Segment, &row.Discontinuities, &row.PartTarget, &row.AudioPartTarget, &row.owner,
			&row.nonce, &row.shadow, &row.startSegment, &row.startDiscontinuities,
		)
	if errors.Is(err, sql.ErrNoRows) {
		return claimRow{streamMark: streamMark{Live: live, Segment: firstSegment}}, nil
	}
	if err != nil {
		return claimRow{}, fmt.Errorf("read claim on stream %s: %w", live, err)
	}
	return row, nil
}

// errSuperseded refuses a claim because another claim came first. The Store converts it to
// broadcast.ErrSuperseded.
var errSuperseded = &state.Refusal{Code: "superseded", Text: broadcast.ErrSuperseded.Error()}

// claimCommand claims a stream for a node. Its result is the streamMark at which the new epoch
// starts. Repeating the command with the same nonce returns the original result.
type claimCommand struct {
	Live  media.LiveID `json:"live"`
	Node  string       `json:"node,omitempty"`
	Nonce string       `json:"nonce"`
	// Last, if set, is the epoch that the claimant expects to be current. If the current epoch
	// differs, the command fails with errSuperseded.
	Last *uint64 `json:"last,omitempty"`
	// Cursor is the furthest known position in the last epoch. It is ignored if there has been
	// another epoch since.
	Cursor *streamMark `json:"cursor,omitempty"`
	// Exact is set if Cursor comes from a node that has seen the whole last epoch. The new epoch
	// then starts exactly at Cursor. Otherwise it starts at Cursor or after the reserved sequence
	// numbers, whichever is later.
	Exact  bool   `json:"exact,omitempty"`
	Spare  uint64 `json:"spare"`            // how many sequence numbers to reserve
	Shadow string `json:"shadow,omitempty"` // the standby node for the new epoch
}

func (claimCommand) Kind() string { return "session.live.claim/2" }

func (c claimCommand) Apply(tx *state.Tx) (any, error) {
	r, err := readClaim(context.Background(), tx, c.Live)
	if err != nil {
		return nil, err
	}
	if r.Epoch > 0 && r.nonce == c.Nonce {
		// This is a retry of a claim that was already applied.
		r.Segment, r.Discontinuities = r.startSegment, r.startDiscontinuities
		return r.streamMark, nil
	}
	if c.Last != nil && *c.Last != r.Epoch {
		return nil, errSuperseded
	}
	m := c.start(&r)
	m.Epoch++
	// Store the end of the reservation as the start of the next epoch. The began columns
	// (startSegment and startDiscontinuities in claimRow) keep the start of this epoch, so that a
	// retry can return it.
	if err := m.advanced(c.Spare).save(tx); err != nil {
		return nil, err
	}
	_, err = tx.Exec(`UPDATE claim SET node = ?, nonce = ?, shadow = ?, began = ?, began_discontinuities = ? WHERE live = ?`,
		c.Node, c.Nonce, c.Shadow, int64(m.Segment), int64(m.Discontinuities), c.Live)
	return m, err
}

// start returns the position at which the claim continues a stream. That is c.Cursor if it is exact,
// and otherwise the later of c.Cursor and the end of the last reservation.
func (c claimCommand) start(r *claimRow) streamMark {
	m := r.streamMark
	// m is the end of the last reservation. Use it if the cursor is missing, belongs to another
	// epoch, or lies before the start of the last epoch. Such a cursor does not show how far the
	// last epoch got.
	if c.Cursor == nil || c.Cursor.Epoch != m.Epoch || c.Cursor.Segment < r.startSegment {
		return m
	}
	cursor := *c.Cursor
	if !c.Exact {
		cursor = newMark("", m.Epoch, maxPosition(cursor.position(), m.position()))
	}
	cursor.Live = c.Live
	return cursor
}

// releaseCommand releases streams at a clean shutdown. A released stream has no owner, and its next
// epoch starts exactly at the position in Marks. A stream is skipped if it has been claimed again
// in the meantime. Its result is the number of streams released.
type releaseCommand struct {
	Marks []streamMark `json:"marks"`
}

func (releaseCommand) Kind() string { return "session.live.release/2" }

func (r releaseCommand) Apply(tx *state.Tx) (any, error) {
	// Store the positions with 0 sequence numbers reserved, which gives back the unused ones.
	changedCount, err := advanceMarks(tx, r.Marks, 0)
	if err != nil {
		return nil, err
	}
	for _, m := range r.Marks {
		if _, err := tx.Exec(`UPDATE claim SET node = '' WHERE live = ? AND epoch = ?`, m.Live, int64(m.Epoch)); err != nil {
			return nil, err
		}
	}
	return changedCount, nil
}

// setShadow changes a stream's standby node, unless the stream has been claimed again in the
// meantime. Its result is true if the standby node was changed.
type setShadow struct {
	Live   media.LiveID `json:"live"`
	Epoch  uint64       `json:"epoch"`
	Shadow string       `json:"shadow"`
}

func (setShadow) Kind() string { return "session.live.shadow/1" }

func (s setShadow) Apply(tx *state.Tx) (any, error) {
	n, err := tx.Exec(`UPDATE claim SET shadow = ? WHERE live = ? AND epoch = ?`, s.Shadow, s.Live, int64(s.Epoch))
	return n > 0, err
}
