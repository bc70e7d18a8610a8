package pool

import (
	"context"
	"errors"

	"shoal/internal/catalog"
	"shoal/internal/catalog/grants"
)

// Grants declares relay invitations as a kind of grant (a key that gives access), so that they can be
// listed and revoked. Its policy fields say what happens to them when a crew member or an
// administrator leaves, a node is stolen, or a backup is restored.
var Grants = &grants.Kind{
	Name: "relay",
	List: grants.InSite(settingName, func(s setting) (all []grants.Grant) {
		for _, r := range s.Relays {
			all = append(all, grants.Grant{Item: r.ID, Label: r.Name, Author: r.AddedBy})
		}
		return all
	}),
	Revoke: func(ctx context.Context, r grants.Revocation) error {
		err := Revoke(ctx, r.SiteConfig, r.Grant.Item)
		if errors.Is(err, errNotFound) {
			return catalog.ErrNotFound
		}
		return err
	},

	CrewLeft:  grants.NotForCrew,
	AdminLeft: grants.RevokeOwn,
	Theft:     grants.Revoke, // the next invitation then replaces the cluster's key
	Restore:   grants.Revoke,

	AdviceIfRevoked: grants.Advice{
		Item: "invitations",
		Text: "All relays are revoked. Send their volunteers new invitations. A relay trusts the stolen node until it has a new one.",
	},
}
