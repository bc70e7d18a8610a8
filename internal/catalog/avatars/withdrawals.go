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
		// Each row of face is an image. The query selects its name as the key, no video, and its
		// Slot as the value.
		List: withdrawals.Query(`SELECT name, '', json_object('OwnerType', whose, 'Owner', owner, 'Kind', kind) FROM face ORDER BY id`),
		Apply: func(ctx context.Context, _ string, slot, _ *Slot) error {
			return s.Drop(ctx, *slot)
		},
	}
}
