package notices

import "shoal/internal/sys/effect"

func (*markRead) Declare() effect.Declaration    { return effect.Online(effect.Log, effect.Never) }
func (*markAllRead) Declare() effect.Declaration { return effect.Online(effect.Log, effect.Never) }
func (*notifyStreamOwner) Declare() effect.Declaration {
	return effect.Online(effect.Log, effect.Never)
}

func (*setDisabledKinds) Declare() effect.Declaration {
	return effect.Online(effect.Account, effect.Never)
}
