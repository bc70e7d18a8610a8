package hallcheck

import (
	"context"

	"shoal/internal/catalog/grants"
)

// Grants declares the volunteers' link. Only this node knows the link, so another node that removes
// the author's access cannot revoke the link. The link then soon expires by itself, because only
// the author's status requests extend its lifetime (see Service.status).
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
