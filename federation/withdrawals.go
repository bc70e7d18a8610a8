package federation

import (
	"shoal/federation/moderation"
	"shoal/internal/catalog/withdrawals"
)

// Withdrawals returns what a restore must not undo about comments, playlists, follows and moderation.
func (s *Service) Withdrawals() []withdrawals.Kind {
	kinds := append(s.playlists.Withdrawals(), s.comments.Withdrawals())
	kinds = append(kinds, s.follows.Withdrawals()...)
	return append(kinds, s.moderation.Withdrawals(s.moderationService())...)
}

// moderationService returns nil if federation is off.
func (s *Service) moderationService() *moderation.Service {
	if !s.enabled() {
		return nil
	}
	return &moderation.Service{
		At: s.addrs, Moderation: s.moderation, Follows: s.follows, Flows: s.flows, Videos: s.intake,
		Shelf: s.o.Catalog, Actors: s.actors, Letters: outbox{s},
	}
}
