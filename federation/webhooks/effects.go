package webhooks

import "shoal/internal/sys/effect"

// This file declares the effect of each Raft command of the package. effect.Online means that the
// command needs a quorum. Its arguments say what the command changes, and whether it withdraws
// content or access from someone.

func (*attempt) Declare() effect.Declaration { return effect.Online(effect.Log, effect.Never) }

func (*createWebhook) Declare() effect.Declaration { return effect.Online(effect.Site, effect.Never) }

func (*reportDeadAir) Declare() effect.Declaration { return effect.Online(effect.Log, effect.Never) }

func (*setNodeState) Declare() effect.Declaration { return effect.Online(effect.Log, effect.Never) }

func (*removeWebhook) Declare() effect.Declaration { return effect.Online(effect.Site, effect.Always) }

func (*updateWebhook) Declare() effect.Declaration {
	return effect.Online(effect.Site, effect.Sometimes)
}

func (*sendTest) Declare() effect.Declaration { return effect.Online(effect.Log, effect.Never) }
