package podcasts

import "shoal/internal/sys/effect"

func (*set) Declare() effect.Declaration { return effect.Online(effect.Channel, effect.Sometimes) }

func (*setV2) Declare() effect.Declaration { return effect.Online(effect.Channel, effect.Sometimes) }
