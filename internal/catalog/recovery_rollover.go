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

// RecoverRollover records a rollover that the catalog has missed. In a rollover, one session of a
// broadcast ends and the next begins. Here, the media of r.Session from the given segment on
// belongs to the session next, so the stored recording is shortened to r.
//
// That moves media from one session's video to the other's, so nothing happens unless both videos
// are still private.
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
	// The table untracked_session lists the sessions whose real end the catalog has not seen. Store
	// the session's end there, if it is unknown so far or is now earlier, and if both videos are
	// private.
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
