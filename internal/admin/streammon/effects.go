package streammon

import "shoal/internal/sys/effect"

func (*putReport) Declare() effect.Declaration { return effect.Online(effect.Log, effect.Never) }
