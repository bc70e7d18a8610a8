package expiry

import "shoal/internal/sys/effect"

func (*remove) Declare() effect.Declaration { return effect.Online(effect.Log, effect.FreesSpace) }
