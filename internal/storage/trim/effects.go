package trim

import "shoal/internal/sys/effect"

// These declarations say whether each command can take content away from viewers, and whether a node
// may queue it without quorum. Only setTrim and the recuts may be queued.

func (c *setTrim) Declare() effect.Declaration {
	return effect.Declaration{Subject: effect.Trim, Withdraws: effect.Sometimes, Offline: &effect.Offline{
		Target: effect.Target{Session: c.Session},
		Label:  "trim",
	}}
}

// Declare tells the offline queue which video the edit changes. An edit turns source replays into
// target replays, and deletes the video of each source that no target keeps. The declaration names a
// source whose video is kept, because the queue would mistake a missing video for a user's deletion.
// The command is Automatic, because it is proposed in the background, without its user.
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
