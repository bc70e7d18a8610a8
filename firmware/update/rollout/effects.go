package rollout

import "shoal/internal/sys/effect"

func (*putPlan) Declare() effect.Declaration { return effect.Online(effect.Cluster, effect.Never) }
