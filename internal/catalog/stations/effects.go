package stations

import "shoal/internal/sys/effect"

func (*setEpisode) Declare() effect.Declaration {
	return effect.Declaration{Subject: effect.Recording, Withdraws: effect.Never, Offline: &effect.Offline{
		Automatic: true,
	}}
}

func (*addPlays) Declare() effect.Declaration {
	return effect.Declaration{Subject: effect.Log, Withdraws: effect.Never, Offline: &effect.Offline{
		Automatic: true,
		Since040:  true,
		Bulky:     true,
	}}
}

func (*setGain) Declare() effect.Declaration { return effect.Online(effect.Recording, effect.Never) }

func (*savePlayout) Declare() effect.Declaration { return effect.Online(effect.Stream, effect.Never) }
