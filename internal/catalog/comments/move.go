package comments

import (
	"context"

	"shoal/cluster/state"
)

// MoveTx gives a video's comments and ratings to another, before the first is deleted. Both are named
// by UUID. It is a step of a Raft command, so its effect must not change once it is released.
func MoveTx(tx *state.Tx, from, to string) error {
	exists, err := state.HasTable(context.Background(), tx, "remark")
	if err != nil {
		return err
	}
	if !exists {
		return nil
	}
	// Someone who has rated both videos keeps the rating of the second. No trigger counts a row that
	// moves, so the counts are renewed afterwards. A "remark" is a comment, and state 0 is a published one.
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
