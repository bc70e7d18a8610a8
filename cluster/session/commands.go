package session

import (
	"database/sql"
	"errors"
	"fmt"
	"time"

	"shoal/cluster/state"
	"shoal/internal/media"
)

// A claim makes a node the owner of a live stream and starts a new epoch, which is a numbered period
// of ownership. The owner reserves HLS media sequence numbers ahead of their use, so that the next
// epoch can start after them even if the owner crashes. "Spare" is the size of such a reservation.

// Register adds the claim table and its commands to reg.
func Register(reg *state.Registry) {
	reg.AddSchema(state.Schema{Package: "session", Steps: []string{
		// The table has a row for each stream that was ever claimed. The row holds the last claim's
		// epoch and the position at which the next epoch starts.
		`CREATE TABLE claim (
			live              TEXT PRIMARY KEY,
			epoch             INTEGER NOT NULL,
			segment           INTEGER NOT NULL, -- a media sequence number that was not used
			discontinuities   INTEGER NOT NULL,
			part_target       INTEGER NOT NULL, -- nanoseconds
			audio_part_target INTEGER NOT NULL
		) STRICT, WITHOUT ROWID`,
		// These columns describe the last claim: its node ('' for a standalone node or after a
		// release), its nonce, its standby node (shadow), and the position at which its epoch
		// started (began).
		`ALTER TABLE claim ADD COLUMN node TEXT NOT NULL DEFAULT '';
		ALTER TABLE claim ADD COLUMN nonce TEXT NOT NULL DEFAULT '';
		ALTER TABLE claim ADD COLUMN shadow TEXT NOT NULL DEFAULT '';
		ALTER TABLE claim ADD COLUMN began INTEGER NOT NULL DEFAULT 0;
		ALTER TABLE claim ADD COLUMN began_discontinuities INTEGER NOT NULL DEFAULT 0`,
	}})
	reg.Add(legacyClaim{}, reserveCommand{}, legacyRelease{}, claimCommand{}, releaseCommand{}, setShadow{})
}

// streamMark, or "mark", is a stream's epoch and its position in that epoch, as encoded in the log.
type streamMark struct {
	Live    media.LiveID `json:"live"`
	Epoch   uint64       `json:"epoch"`
	Segment uint64       `json:"segment"` // the next media sequence number
	// Listed is true if earlier segments exist, so that the next segment is a discontinuity.
	Listed          bool   `json:"listed"`
	Discontinuities uint64 `json:"discontinuities"`
	PartTarget      int64  `json:"part_target"` // nanoseconds
	AudioPartTarget int64  `json:"audio_part_target"`
}

// newMark converts a position to a mark.
func newMark(live media.LiveID, epoch uint64, pos media.Position) streamMark {
	return streamMark{
		Live:            live,
		Epoch:           epoch,
		Segment:         pos.Segment,
		Listed:          pos.Discontinuity,
		Discontinuities: pos.DiscontinuitySequence,
		PartTarget:      int64(pos.PartTarget),
		AudioPartTarget: int64(pos.AudioPartTarget),
	}
}

// position is the inverse of newMark.
func (m streamMark) position() media.Position {
	return media.Position{
		Segment: m.Segment, Discontinuity: m.Listed, DiscontinuitySequence: m.Discontinuities,
		PartTarget: time.Duration(m.PartTarget), AudioPartTarget: time.Duration(m.AudioPartTarget),
	}
}

// advanced returns m advanced by n sequence numbers. It advances the count of discontinuities by n
// too, because each of those segments could be a discontinuity.
func (m streamMark) advanced(n uint64) streamMark {
	m.Segment += n
	m.Discontinuities += n
	return m
}

// loadMark returns the mark at which a stream's next epoch starts. Its epoch is 0 if the stream was
// never claimed.
func loadMark(tx *state.Tx, live media.LiveID) (streamMark, error) {
	// A stream that has a row was claimed before, so earlier segments may exist (Listed).
	m := streamMark{Live: live, Listed: true}
	err := tx.QueryRow(`SELECT epoch, segment, discontinuities, part_target, audio_part_target FROM claim WHERE live = ?`, live).
		Scan(&m.Epoch, &m.Segment, &m.Discontinuities, &m.PartTarget, &m.AudioPartTarget)
	if errors.Is(err, sql.ErrNoRows) {
		return streamMark{Live: live, Segment: firstSegment}, nil
	}
	if err != nil {
		return streamMark{}, fmt.Errorf("read claim on stream %s: %w", live, err)
	}
	return m, nil
}

// save stores m as the start of the stream's next epoch.
func (m streamMark) save(tx *state.Tx) error {
	_, err := tx.Exec(`INSERT INTO claim (live, epoch, segment, discontinuities, part_target, audio_part_target) VALUES (?, ?, ?, ?, ?, ?)
		ON CONFLICT (live) DO UPDATE SET epoch = excluded.epoch, segment = excluded.segment, discontinuities = excluded.discontinuities,
		part_target = excluded.part_target, audio_part_target = excluded.audio_part_target`,
		m.Live, int64(m.Epoch), int64(m.Segment), int64(m.Discontinuities), m.PartTarget, m.AudioPartTarget)
	return err
}

// legacyClaim is the original claim command, which only standalone nodes wrote. New entries use
// claimCommand. Its result is the mark at which the new epoch starts.
type legacyClaim struct {
	Live  media.LiveID `json:"live"`
	Spare uint64       `json:"spare"` // sequence numbers to reserve
	// Own is the claimant's position in its previous epoch. If no other claim came in between, the
	// new epoch starts there and skips no numbers.
	Own *streamMark `json:"own,omitempty"`
}

func (legacyClaim) Kind() string { return "session.live.claim/1" }

func (c legacyClaim) Apply(tx *state.Tx) (any, error) {
	m, err := loadMark(tx, c.Live)
	if err != nil {
		return nil, err
	}
	if c.Own != nil && c.Own.Epoch == m.Epoch {
		cursor := *c.Own
		cursor.Live = c.Live
		m = cursor
	}
	m.Epoch++
	return m, m.advanced(c.Spare).save(tx)
}

// reserveCommand extends the reserved sequence numbers of running streams, except streams that have
// been claimed again in the meantime. Its result is the number of streams changed.
type reserveCommand struct {
	Marks []streamMark `json:"marks"`
	Spare uint64       `json:"spare"`
}

func (reserveCommand) Kind() string { return "session.live.reserve/1" }

func (r reserveCommand) Apply(tx *state.Tx) (any, error) { return advanceMarks(tx, r.Marks, r.Spare) }

// legacyRelease gives back unused sequence numbers at a clean shutdown, so that the next epochs
// start exactly at the marks. Its result is the number of streams changed. New entries use
// releaseCommand.
type legacyRelease struct {
	Marks []streamMark `json:"marks"`
}

func (legacyRelease) Kind() string { return "session.live.release/1" }

func (r legacyRelease) Apply(tx *state.Tx) (any, error) { return advanceMarks(tx, r.Marks, 0) }

// advanceMarks sets the start of each stream's next epoch to the stream's mark plus n. It skips
// marks whose epoch is no longer current, and returns the number of streams changed.
func advanceMarks(tx *state.Tx, marks []streamMark, n uint64) (changedCount int, err error) {
	for _, m := range marks {
		current, err := loadMark(tx, m.Live)
		if err != nil {
			return 0, err
		}
		if current.Epoch != m.Epoch {
			continue
		}
		if err := m.advanced(n).save(tx); err != nil {
			return 0, err
		}
		changedCount++
	}
	return changedCount, nil
}
