package webhooks

import "shoal/internal/sys/effect"

func (*attempt) Declare() effect.Declaration { return effect.Online(effect.Log, effect.Never) }

func (*createWebhook) Declare() effect.Declaration { return effect.Online(effect.Site, effect.Never) }

func (*reportDeadAir) Declare() effect.Declaration { return effect.Online(effect.Log, effect.Never) }

func (*setNodeState) Declare() effect.Declaration { return effect.Online(effect.Log, effect.Never) }

func (*removeWebhook) Declare() effect.Declaration { return effect.Online(effect.Site, effect.Always) }

func (*updateWebhook) Declare() effect.Declaration {
	return effect.Online(effect.Site, effect.Sometimes)
}

func (*sendTest) Declare() effect.Declaration { return effect.Online(effect.Log, effect.Never) }
