package members

import "shoal/internal/sys/effect"

// These methods classify the package's commands for package effect. Online means that a command
// needs quorum, and Cluster is the kind of thing that it changes. The last argument says whether
// the command takes content or access away.

func (*removeAbsent) Declare() effect.Declaration {
	return effect.Online(effect.Cluster, effect.Always)
}

func (*replaceAuthority) Declare() effect.Declaration {
	return effect.Online(effect.Cluster, effect.Always)
}

func (*foundCluster) Declare() effect.Declaration { return effect.Online(effect.Cluster, effect.Never) }

func (*admitNode) Declare() effect.Declaration { return effect.Online(effect.Cluster, effect.Never) }

func (*setDraining) Declare() effect.Declaration { return effect.Online(effect.Cluster, effect.Never) }

func (*removeNode) Declare() effect.Declaration { return effect.Online(effect.Cluster, effect.Always) }

func (*updateNode) Declare() effect.Declaration { return effect.Online(effect.Cluster, effect.Never) }

func (*createToken) Declare() effect.Declaration { return effect.Online(effect.Cluster, effect.Never) }

func (*revokeToken) Declare() effect.Declaration { return effect.Online(effect.Cluster, effect.Always) }
