package comments

import (
	"context"

	"shoal/cluster/state"
)

// MoveTx moves all comments and ratings from a video that is about to be deleted to another video.
// from and to are their UUIDs. A Raft command calls it, so its effect must not change once it is
// released.
func MoveTx(tx *state.Tx, from, to string) error {
	exists, err := state.HasTable(context.Background(), tx, "remark")
	if err != nil {
		return err
	}
	if !exists {
		return nil
	}
	// A "remark" is a comment, and state 0 is a visible one. Someone who has rated both videos
	// keeps the rating of the target (OR IGNORE). The triggers that maintain the counts in
	// remark_tally ignore a change of video, so the last statement recounts the target.
	for _, statement := range []string{
		`UPDATE remark SET video = ?2 WHERE video = ?1`,
		`UPDATE OR IGNORE remark_rating SET video = ?2 WHERE video = ?1`,
		`INSERT OR REPLACE INTO remark_tally (video, comments, likes, dislikes) SELECT ?2,
			(SELECT count(*) FROM remark WHERE video = ?2 AND state = 0),
			(SELECT count(*) FROM remark_rating WHERE video = ?2 AND value = 1),
			(SELECT count(*) FROM remark_rating WHERE video = ?2 AND value = -1)
			WHERE EXISTS (SELECT 1 FROM remark_tally WHERE video = ?1)`,
	} {
		if _, err := tx.Exec(statement, from, to); err != nil {
			return err
		}
	}
	return nil
}

// MoveThreadsTx is like MoveTx for the threads with the given IDs. It leaves the ratings alone.
func MoveThreadsTx(tx *state.Tx, threads []int64, from, to string) error {
	if len(threads) == 0 || from == to {
		return nil
	}
	for _, thread := range threads {
		if _, err := tx.Exec(`UPDATE remark SET video = ? WHERE video = ? AND thread = ?`, to, from, thread); err != nil {
			return err
		}
	}
	_, err := tx.Exec(`INSERT INTO remark_tally (video, comments, likes, dislikes)
		SELECT uuid, (SELECT count(*) FROM remark WHERE remark.video = v.uuid AND remark.state = 0), 0, 0 FROM video v WHERE uuid IN (?, ?)
		ON CONFLICT DO UPDATE SET comments = excluded.comments`, from, to)
	return err
}
