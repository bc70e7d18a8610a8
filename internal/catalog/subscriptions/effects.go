package subscriptions

import "shoal/internal/sys/effect"

func (*forgetChannel) Declare() effect.Declaration {
	return effect.Online(effect.Account, effect.Never)
}

func (*putFeed) Declare() effect.Declaration { return effect.Online(effect.Account, effect.Sometimes) }

func (*dropSubscription) Declare() effect.Declaration {
	return effect.Online(effect.Account, effect.Always)
}

func (*putSubscription) Declare() effect.Declaration {
	return effect.Online(effect.Account, effect.Never)
}
