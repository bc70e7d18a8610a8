package plugins

import "shoal/internal/sys/effect"

func (*configure) Declare() effect.Declaration { return effect.Online(effect.Site, effect.Never) }
func (*setData) Declare() effect.Declaration   { return effect.Online(effect.Site, effect.Never) }
func (*install) Declare() effect.Declaration   { return effect.Online(effect.Site, effect.Never) }
func (*remove) Declare() effect.Declaration    { return effect.Online(effect.Site, effect.Always) }
