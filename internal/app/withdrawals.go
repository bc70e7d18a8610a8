package app

import (
	"slices"

	"shoal/internal/catalog/branding"
	"shoal/internal/catalog/withdrawals"
)

// withdrawalKinds returns everything that a restore, a join or a promotion must not bring back.
func (n *services) withdrawalKinds() withdrawals.Registry {
	return slices.Concat(
		[]withdrawals.Kind{n.talks.SuspicionWithdrawals()},
		withdrawals.OfCatalog(n.queue, n.queue),
		[]withdrawals.Kind{n.trims.Withdrawals()},
		withdrawals.OfStreamSettings(n.settings),
		withdrawals.OfSiteSettings(n.siteConfig),
		n.podcasts.Withdrawals(),
		n.talks.Withdrawals(),
		n.federation.Withdrawals(),
		[]withdrawals.Kind{
			n.avatars.Withdrawals(),
			branding.Withdrawals(n.siteConfig),
			n.eventNames.Withdrawals(),
			n.plugins.Withdrawals(),
			n.replayLanguages.Withdrawals(),
			n.shortLinks.Withdrawals(),
			n.publishing.Withdrawals(),
		},
	)
}
