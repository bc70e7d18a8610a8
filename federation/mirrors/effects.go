package mirrors

import "shoal/internal/sys/effect"

func (*mirrorHost) Declare() effect.Declaration {
	return effect.Online(effect.Federation, effect.Never)
}

func (*dropMirror) Declare() effect.Declaration {
	return effect.Online(effect.Federation, effect.FreesSpace)
}

func (*putMirror) Declare() effect.Declaration { return effect.Online(effect.Federation, effect.Never) }

func (*writeOffers) Declare() effect.Declaration {
	return effect.Online(effect.Federation, effect.Never)
}

func (*setRules) Declare() effect.Declaration { return effect.Online(effect.Federation, effect.Never) }
