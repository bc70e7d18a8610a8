package members

import "shoal/internal/sys/effect"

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
