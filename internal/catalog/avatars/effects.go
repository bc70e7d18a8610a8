package avatars

import "shoal/internal/sys/effect"

func (*dropImage) Declare() effect.Declaration { return effect.Online(effect.Account, effect.Always) }

func (*putImage) Declare() effect.Declaration { return effect.Online(effect.Account, effect.Never) }
