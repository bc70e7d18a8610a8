package comments

import "shoal/internal/sys/effect"

func (*forgetActor) Declare() effect.Declaration { return effect.Online(effect.Comment, effect.Always) }

func (*approveComment) Declare() effect.Declaration {
	return effect.Online(effect.Comment, effect.Never)
}

func (*deleteComment) Declare() effect.Declaration {
	return effect.Online(effect.Comment, effect.Always)
}

func (*putComment) Declare() effect.Declaration { return effect.Online(effect.Comment, effect.Never) }

func (*putRating) Declare() effect.Declaration { return effect.Online(effect.Comment, effect.Never) }

func (*retract) Declare() effect.Declaration { return effect.Online(effect.Comment, effect.Never) }
