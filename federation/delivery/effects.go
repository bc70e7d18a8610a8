package delivery

import "shoal/internal/sys/effect"

func (*queueDirect) Declare() effect.Declaration {
	return effect.Online(effect.Federation, effect.Never)
}

func (*checkpoint) Declare() effect.Declaration {
	return effect.Online(effect.Federation, effect.Never)
}

func (*retryHost) Declare() effect.Declaration { return effect.Online(effect.Federation, effect.Never) }
