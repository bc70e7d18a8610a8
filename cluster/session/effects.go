package session

import "shoal/internal/sys/effect"

// These methods classify the package's commands for package effect. Online means that a command
// needs quorum, and Cluster is the kind of thing that it changes. The last argument says whether
// the command takes content or access away.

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
