package notices

import "shoal/internal/sys/effect"

// This file declares the effect of each Raft command of the package. effect.Online means that the
// command needs a quorum. Its arguments say what the command changes, and whether it withdraws
// content or access from someone.

func (*markRead) Declare() effect.Declaration    { return effect.Online(effect.Log, effect.Never) }
func (*markAllRead) Declare() effect.Declaration { return effect.Online(effect.Log, effect.Never) }
func (*notifyStreamOwner) Declare() effect.Declaration {
	return effect.Online(effect.Log, effect.Never)
}

func (*setDisabledKinds) Declare() effect.Declaration {
	return effect.Online(effect.Account, effect.Never)
}
