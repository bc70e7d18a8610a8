package federation

import (
	"shoal/federation/moderation"
	"shoal/internal/catalog/withdrawals"
)

// Withdrawals lists the changes to comments, playlists, follows and moderation that take content or
// access away, such as deletions and blocks. They are applied again after an older backup is
// restored, so that the restore does not undo them.
func (s *Service) Withdrawals() []withdrawals.Kind {
	kinds := append(s.playlists.Withdrawals(), s.comments.Withdrawals())
	kinds = append(kinds, s.follows.Withdrawals()...)
	return append(kinds, s.moderation.Withdrawals(s.moderationService())...)
}

// moderationService returns the service that carries out moderation decisions affecting remote
// instances, or nil if federation is off.
func (s *Service) moderationService() *moderation.Service {
	if !s.enabled() {
		return nil
	}
	return &moderation.Service{
		At: s.addrs, Moderation: s.moderation, Follows: s.follows, Flows: s.flows, Videos: s.intake,
		Shelf: s.o.Catalog, Actors: s.actors, Letters: outbox{s},
	}
}
