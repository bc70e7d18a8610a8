package attendance

import "shoal/internal/sys/effect"

func (*saveCounts) Declare() effect.Declaration {
	return effect.Declaration{Subject: effect.Log, Withdraws: effect.Never, Offline: &effect.Offline{
		Automatic: true,
		Bulky:     true,
	}}
}

func (*saveCountsV2) Declare() effect.Declaration { return new(saveCounts).Declare() }
