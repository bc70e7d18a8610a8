package redate

import "shoal/internal/sys/effect"

func (*shift) Declare() effect.Declaration   { return effect.Online(effect.Cluster, effect.Never) }
func (*shiftV2) Declare() effect.Declaration { return effect.Online(effect.Cluster, effect.Never) }
