package podcasts

import (
	"context"

	"shoal/internal/catalog/withdrawals"
)

// Withdrawals keeps an email address out of a feed after a restore if it has since been removed or
// replaced.
func (s *Store) Withdrawals() withdrawals.Kind {
	type owner struct {
		Channel int64  `json:"channel"`
		Email   string `json:"email"`
	}
	return withdrawals.Content[owner]{
		Info: withdrawals.Info{Name: "podcast owner", Table: "podcast_owner", Commands: []string{"podcasts.set"}},
		List: withdrawals.Query(`SELECT c.name, '', json_object('channel', c.id, 'email', o.email)
			FROM podcast_owner o CROSS JOIN channel c ON c.id = o.channel_id WHERE o.email <> '' ORDER BY c.id`),
		Apply: func(ctx context.Context, _ string, old, newer *owner) error {
			settings, err := s.Get(ctx, old.Channel)
			if err != nil {
				return err
			}
			settings.OwnerEmail = ""
			if newer != nil {
				settings.OwnerEmail = newer.Email
			}
			return s.Set(ctx, old.Channel, settings)
		},
	}
}
