package trim

import "shoal/internal/sys/effect"

// These declarations say whether each command can take content away from viewers, and whether a node
// may queue it without quorum. Only setTrim may be queued.

func (c *setTrim) Declare() effect.Declaration {
	return effect.Declaration{Subject: effect.Trim, Withdraws: effect.Sometimes, Offline: &effect.Offline{
		Target: effect.Target{Session: c.Session},
		Label:  "trim",
	}}
}

func (*moveCut) Declare() effect.Declaration { return effect.Online(effect.Trim, effect.Sometimes) }

func (*moveCutV2) Declare() effect.Declaration { return effect.Online(effect.Trim, effect.Sometimes) }

func (*splitReplay) Declare() effect.Declaration { return effect.Online(effect.Trim, effect.Sometimes) }

func (*splitReplayV2) Declare() effect.Declaration {
	return effect.Online(effect.Trim, effect.Sometimes)
}

func (*splitReplayV3) Declare() effect.Declaration {
	return effect.Online(effect.Trim, effect.Sometimes)
}
