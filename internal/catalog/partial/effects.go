package partial

import "shoal/internal/sys/effect"

func (*mark) Declare() effect.Declaration { return effect.Online(effect.Video, effect.Never) }
