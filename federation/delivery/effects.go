package delivery

import "shoal/internal/sys/effect"

// This file declares the effect of each Raft command of the package. effect.Online means that the
// command needs a quorum. Its arguments say what the command changes, and whether it withdraws
// content or access from someone.

func (*queueDirect) Declare() effect.Declaration {
	return effect.Online(effect.Federation, effect.Never)
}

func (*checkpoint) Declare() effect.Declaration {
	return effect.Online(effect.Federation, effect.Never)
}

func (*retryHost) Declare() effect.Declaration { return effect.Online(effect.Federation, effect.Never) }
