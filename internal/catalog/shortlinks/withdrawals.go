package shortlinks

import (
	"context"

	"shoal/internal/catalog/withdrawals"
)

// Withdrawals removes a short link after a restore if it has since been removed or changed.
func (s *Store) Withdrawals() withdrawals.Kind {
	type target struct {
		Video int64 `json:"video"`
	}
	return withdrawals.Content[target]{
		Info: withdrawals.Info{Name: "short link", Table: "short_link", Commands: []string{"shortlinks.remove"}},
		List: withdrawals.Query(`SELECT name, '', json_object('video', video_id, 'anyPrivacy', any_privacy) FROM short_link ORDER BY name`),
		Apply: func(ctx context.Context, name string, old, _ *target) error {
			return s.Remove(ctx, old.Video, name)
		},
	}
}
