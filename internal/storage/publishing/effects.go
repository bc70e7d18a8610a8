package publishing

import "shoal/internal/sys/effect"

func (*set) Declare() effect.Declaration { return effect.Online(effect.Recording, effect.Sometimes) }
