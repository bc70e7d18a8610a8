package trim

import "shoal/internal/sys/effect"

// These declarations say whether each command can take content away from viewers, and whether a node
// may queue it without quorum. Only setTrim and recut may be queued.

func (c *setTrim) Declare() effect.Declaration {
	return effect.Declaration{Subject: effect.Trim, Withdraws: effect.Sometimes, Offline: &effect.Offline{
		Target: effect.Target{Session: c.Session},
		Label:  "trim",
	}}
}

// Declare names a source whose video stays. The queue would take the video of any other for one that a
// user has deleted. The command is proposed in the background, without its user.
func (c *recut) Declare() effect.Declaration {
	offline := &effect.Offline{Label: effect.TimelineLabel, Automatic: true}
	for _, t := range c.Targets {
		if t.Keeps != NewVideo {
			offline.Target.Session, offline.EditedSession = c.Sources[t.Keeps].Session, t.Placement.Session
		}
	}
	return effect.Declaration{Subject: effect.Trim, Withdraws: effect.Sometimes, Offline: offline}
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
