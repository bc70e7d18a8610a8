package follows

import "shoal/internal/sys/effect"

// This file declares the effect of each Raft command of the package. effect.Online means that the
// command needs a quorum. Its arguments say what the command changes, and whether it withdraws
// content or access from someone.

func (*forgetActor) Declare() effect.Declaration {
	return effect.Online(effect.Federation, effect.Never)
}

func (*markDomainUnconfirmed) Declare() effect.Declaration {
	return effect.Online(effect.Federation, effect.Never)
}

func (*setDomain) Declare() effect.Declaration { return effect.Online(effect.Federation, effect.Never) }

func (*decideFollower) Declare() effect.Declaration {
	return effect.Online(effect.Federation, effect.Sometimes)
}

func (*putFollower) Declare() effect.Declaration {
	return effect.Online(effect.Federation, effect.Never)
}

func (*undoFollower) Declare() effect.Declaration {
	return effect.Online(effect.Federation, effect.Never)
}

func (*answerFollowing) Declare() effect.Declaration {
	return effect.Online(effect.Federation, effect.Never)
}

func (*dropFollowing) Declare() effect.Declaration {
	return effect.Online(effect.Federation, effect.Always)
}

func (*putFollowing) Declare() effect.Declaration {
	return effect.Online(effect.Federation, effect.Never)
}
