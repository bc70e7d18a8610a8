package session

import "shoal/internal/sys/effect"

func (*legacyClaim) Declare() effect.Declaration { return effect.Online(effect.Cluster, effect.Never) }

func (*claimCommand) Declare() effect.Declaration { return effect.Online(effect.Cluster, effect.Never) }

func (*legacyRelease) Declare() effect.Declaration {
	return effect.Online(effect.Cluster, effect.Never)
}

func (*releaseCommand) Declare() effect.Declaration {
	return effect.Online(effect.Cluster, effect.Never)
}

func (*reserveCommand) Declare() effect.Declaration {
	return effect.Online(effect.Cluster, effect.Never)
}

func (*setShadow) Declare() effect.Declaration { return effect.Online(effect.Cluster, effect.Never) }
