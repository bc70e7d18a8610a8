package catalog

import (
	"context"

	"shoal/cluster/state"
)

// recoverRollover is the Raft command behind RecoverRollover.
type recoverRollover struct {
	Session   string        `json:"session"`
	Recording recordingData `json:"recording"`
	Next      string        `json:"next"`
	Segment   uint64        `json:"segment"`
}

func (recoverRollover) Kind() string { return "catalog.rollover.recover/1" }

// RecoverRollover records a rollover that the catalog has missed: the media of r.Session from the
// given segment on belongs to the session next. It shortens the stored recording to r. Media moves
// between the two videos, so nothing happens unless both are still private.
func (c *Catalog) RecoverRollover(ctx context.Context, r Recording, next string, segment uint64) error {
	_, err := c.proposer.Propose(ctx, recoverRollover{
		Session:   r.Session,
		Recording: r.data(),
		Next:      next,
		Segment:   segment,
	})
	return err
}

func (cmd recoverRollover) Apply(tx *state.Tx) (any, error) {
	if err := requireStep(tx, lifecycleStep); err != nil {
		return nil, err
	}
	if cmd.Recording.Duration <= 0 {
		return nil, nil
	}
	// Move the session's end to an earlier segment, provided that both videos are private.
	rows, err := tx.Exec(`UPDATE untracked_session SET end_segment = ?3 WHERE session = ?1 AND (end_segment IS NULL OR end_segment > ?3)
		AND (SELECT count(*) FROM recording r JOIN video v ON v.id = r.video_id WHERE r.session IN (?1, ?2) AND v.privacy = ?4) = 2`,
		cmd.Session, cmd.Next, int64(cmd.Segment), int64(Private))
	if err != nil {
		return nil, err
	}
	if rows == 0 {
		return nil, nil
	}
	// correctRecording only lengthens a recording, so clear the duration to make it accept a
	// shorter one.
	if _, err := tx.Exec(`UPDATE recording SET duration = 0 WHERE session = ?`, cmd.Session); err != nil {
		return nil, err
	}
	_, err = correctRecording{Session: cmd.Session, Recording: cmd.Recording}.Apply(tx)
	return nil, err
}
