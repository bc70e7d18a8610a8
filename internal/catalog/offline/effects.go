package offline

import "shoal/internal/sys/effect"

func (*batchV1) Declare() effect.Declaration { return effect.Online(effect.Queue, effect.Sometimes) }

func (*batch) Declare() effect.Declaration {
	return effect.Declaration{Subject: effect.Queue, Withdraws: effect.Sometimes, Lengthy: true}
}

func (*stageEntries) Declare() effect.Declaration {
	return effect.Online(effect.Queue, effect.Sometimes)
}
