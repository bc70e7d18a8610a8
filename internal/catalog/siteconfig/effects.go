package siteconfig

import "shoal/internal/sys/effect"

func (*set) Declare() effect.Declaration { return effect.Online(effect.Site, effect.Sometimes) }
