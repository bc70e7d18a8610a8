package comments

import (
	"context"

	"shoal/internal/catalog/withdrawals"
)

// Withdrawals keeps deleted comments deleted after a restore. Their tombstones would not do, because
// old ones are pruned.
func (s *Store) Withdrawals() withdrawals.Kind {
	return withdrawals.Content[int64]{
		Info: withdrawals.Info{Name: "comment", Table: "remark", Commands: []string{"remarks.comment.delete", "remarks.actor.forget"}},
		// A restored state gives an ID away again, so the key also has the date.
		List: withdrawals.Query(`SELECT id || '/' || created, video, CAST(id AS TEXT) FROM remark WHERE state <> 2 ORDER BY id`),
		Apply: func(ctx context.Context, _ string, id, _ *int64) error {
			_, err := s.Delete(ctx, *id)
			return err
		},
	}
}
