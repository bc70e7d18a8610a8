package mirrors

import "shoal/internal/sys/effect"

// This file declares the effect of each Raft command of the package. effect.Online means that the
// command needs a quorum. Its arguments say what the command changes, and whether it withdraws
// content or access from someone.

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
