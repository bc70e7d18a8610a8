package hallcheck

import (
	"context"

	"shoal/internal/catalog/grants"
)

// Grants declares the volunteers' link. Only this node knows the link, so another node cannot
// revoke it. If its author loses access there, the link ends when its lease runs out, because the
// author can no longer renew it.
func (s *Service) Grants() *grants.Kind {
	return &grants.Kind{
		Name: "hall check",
		List: func(context.Context, grants.View) ([]grants.Grant, error) {
			if c := s.openCheck(); c != nil {
				return []grants.Grant{{Version: c.key, Author: c.author}}, nil
			}
			return nil, nil
		},
		Revoke: func(_ context.Context, r grants.Revocation) error {
			if c := s.openCheck(); c != nil && c.key == r.Grant.Version {
				c.end()
			}
			return nil
		},

		CrewLeft:  grants.NotForCrew,
		AdminLeft: grants.RevokeOwn,
		Theft:     grants.Revoke,
		Restore:   grants.Revoke,
	}
}
