package avatars

import (
	"context"

	"shoal/internal/catalog/withdrawals"
)

// Withdrawals deletes an image from a restored backup if it was removed or replaced after the
// backup. A replacement is not in the backup, so the owner is left without an image.
func (s *Store) Withdrawals() withdrawals.Kind {
	return withdrawals.Content[Slot]{
		Info: withdrawals.Info{Name: "picture", Table: "face", Commands: []string{"faces.drop"}},
		List: withdrawals.Query(`SELECT name, '', json_object('OwnerType', whose, 'Owner', owner, 'Kind', kind) FROM face ORDER BY id`),
		Apply: func(ctx context.Context, _ string, slot, _ *Slot) error {
			return s.Drop(ctx, *slot)
		},
	}
}
