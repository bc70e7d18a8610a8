package app

import (
	"slices"

	"shoal/internal/catalog/branding"
	"shoal/internal/catalog/podcasts"
	"shoal/internal/catalog/shortlinks"
	"shoal/internal/catalog/withdrawals"
	"shoal/internal/event/talks"
)

// withdrawalKinds returns everything that a restore, a join or a promotion must not bring back.
func (n *services) withdrawalKinds() withdrawals.Registry {
	return slices.Concat(
		withdrawals.OfCatalog(n.queue, n.queue),
		talks.New(n.queue, n.queue).Withdrawals(),
		n.federation.Withdrawals(),
		[]withdrawals.Kind{
			n.avatars.Withdrawals(),
			branding.Withdrawals(n.siteConfig),
			n.plugins.Withdrawals(),
			podcasts.New(n.queue, n.queue).Withdrawals(),
			shortlinks.New(n.queue, n.queue).Withdrawals(),
			n.publications().Withdrawals(),
		},
	)
}
