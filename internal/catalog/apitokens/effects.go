package apitokens

import "shoal/internal/sys/effect"

func (*create) Declare() effect.Declaration  { return effect.Online(effect.Account, effect.Never) }
func (*saveUse) Declare() effect.Declaration { return effect.Online(effect.Account, effect.Never) }
