package avatars

import (
	"context"

	"shoal/internal/catalog/withdrawals"
)

// Withdrawals keeps removed and replaced pictures away after a restore. The newer picture is not in
// the backup.
func (s *Store) Withdrawals() withdrawals.Kind {
	return withdrawals.Content[Slot]{
		Info: withdrawals.Info{Name: "picture", Table: "face", Commands: []string{"faces.drop"}},
		List: withdrawals.Query(`SELECT name, '', json_object('OwnerType', whose, 'Owner', owner, 'Kind', kind) FROM face ORDER BY id`),
		Apply: func(ctx context.Context, _ string, slot, _ *Slot) error {
			return s.Drop(ctx, *slot)
		},
	}
}
