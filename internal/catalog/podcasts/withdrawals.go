package podcasts

import (
	"context"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/withdrawals"
	"shoal/internal/sys/narrow"
)

// Withdrawals keeps the narrower settings of each podcast after a restore.
func (s *Store) Withdrawals() []withdrawals.Kind {
	return []withdrawals.Kind{s.ownerAddresses(), withdrawals.Fields{
		Info:  withdrawals.Info{Name: "podcast", Table: "podcast"},
		Rules: narrow.RulesOf[Settings](),
		List: withdrawals.Query(`SELECT c.name, '', json_object('audioOnly', json(iif(p.audio_only, 'true', 'false')))
			FROM podcast p CROSS JOIN channel c ON c.id = p.channel_id ORDER BY c.id`),
		Update: s.narrowSettings,
	}}
}

func (s *Store) narrowSettings(ctx context.Context, handle string, newer withdrawals.Newer) error {
	channel, err := state.Get(ctx, s.reader, func(q state.Querier) (int64, error) {
		return state.One(ctx, q, "channel", catalog.ErrNotFound, state.ScanColumn[int64], `SELECT id FROM channel WHERE name = ?`, handle)
	})
	if err != nil {
		return err
	}
	older, err := s.Get(ctx, channel)
	if err != nil {
		return err
	}
	narrowed, err := withdrawals.Narrow(newer, older)
	if err != nil {
		return err
	}
	if narrowed == older {
		return nil
	}
	return s.Set(ctx, channel, narrowed)
}

// ownerAddresses keeps an email address out of a feed if it has since been removed or replaced.
func (s *Store) ownerAddresses() withdrawals.Kind {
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
