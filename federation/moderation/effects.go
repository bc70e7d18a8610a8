package moderation

import "shoal/internal/sys/effect"

// This file declares the effect of each Raft command of the package. effect.Online means that the
// command needs a quorum. Its arguments say what the command changes, and whether it withdraws
// content or access from someone. Only audit log entries are also accepted without a quorum (see
// effect.Offline).

func (*addLogEntry) Declare() effect.Declaration {
	return effect.Declaration{Subject: effect.Log, Withdraws: effect.Never, Offline: &effect.Offline{
		Automatic: true,
		Since040:  true,
		Bulky:     true,
	}}
}

func (*addLogEntryV2) Declare() effect.Declaration { return new(addLogEntry).Declare() }

func (*dropBlock) Declare() effect.Declaration { return effect.Online(effect.Moderation, effect.Never) }

func (*putBlock) Declare() effect.Declaration { return effect.Online(effect.Moderation, effect.Always) }

func (*decideHost) Declare() effect.Declaration {
	return effect.Online(effect.Moderation, effect.Sometimes)
}

func (*queueHost) Declare() effect.Declaration { return effect.Online(effect.Moderation, effect.Never) }

func (*dropMessage) Declare() effect.Declaration {
	return effect.Online(effect.Moderation, effect.Always)
}

func (*putMessage) Declare() effect.Declaration {
	return effect.Online(effect.Moderation, effect.Never)
}

func (*deleteMutes) Declare() effect.Declaration {
	return effect.Online(effect.Moderation, effect.Never)
}

func (*dropReport) Declare() effect.Declaration {
	return effect.Online(effect.Moderation, effect.Never)
}

func (*decideReport) Declare() effect.Declaration {
	return effect.Online(effect.Moderation, effect.Never)
}

func (*forwardReport) Declare() effect.Declaration {
	return effect.Online(effect.Moderation, effect.Never)
}

func (*putReport) Declare() effect.Declaration { return effect.Online(effect.Moderation, effect.Never) }

func (*dropRequest) Declare() effect.Declaration {
	return effect.Online(effect.Moderation, effect.Never)
}

func (*decideRequest) Declare() effect.Declaration {
	return effect.Online(effect.Moderation, effect.Never)
}

func (*putRequest) Declare() effect.Declaration {
	return effect.Online(effect.Moderation, effect.Never)
}

func (*putRequestV2) Declare() effect.Declaration {
	return effect.Online(effect.Moderation, effect.Never)
}

func (*setRules) Declare() effect.Declaration {
	return effect.Online(effect.Moderation, effect.Sometimes)
}
