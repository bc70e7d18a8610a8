package comments

import (
	"context"

	"shoal/internal/catalog/withdrawals"
)

// Withdrawals deletes a comment from a restored backup if it was deleted after the backup. It lists
// the existing comments instead of the deleted ones (state 2), because old tombstones are pruned.
func (s *Store) Withdrawals() withdrawals.Kind {
	return withdrawals.Content[int64]{
		Info: withdrawals.Info{Name: "comment", Table: "remark", Commands: []string{"remarks.comment.delete", "remarks.actor.forget"}},
		// After a restore, a new comment can get an ID that was used before, so the key also has
		// the date.
		List: withdrawals.Query(`SELECT id || '/' || created, video, CAST(id AS TEXT) FROM remark WHERE state <> 2 ORDER BY id`),
		Apply: func(ctx context.Context, _ string, id, _ *int64) error {
			_, err := s.Delete(ctx, *id)
			return err
		},
	}
}
