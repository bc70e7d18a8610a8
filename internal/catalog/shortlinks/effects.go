package shortlinks

import "shoal/internal/sys/effect"

func (c *add) Declare() effect.Declaration {
	return effect.Declaration{Subject: effect.Stream, Withdraws: effect.Never, Offline: &effect.Offline{
		Target:   effect.Target{ID: &c.Video},
		Label:    "short link",
		Since040: true,
	}}
}

func (c *remove) Declare() effect.Declaration {
	return effect.Declaration{Subject: effect.Video, Withdraws: effect.Always, Offline: &effect.Offline{
		Target:    effect.Target{ID: &c.Video},
		Label:     "short link",
		Unguarded: true,
		Since040:  true,
	}}
}
