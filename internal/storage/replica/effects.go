package replica

import "shoal/internal/sys/effect"

// Declare lets a node queue the command without quorum. A tombstone completes the deletion of a
// recording, so it must be accepted wherever that deletion was.
func (*putTombstone) Declare() effect.Declaration {
	return effect.Declaration{Subject: effect.Recording, Withdraws: effect.Always, Offline: &effect.Offline{
		Automatic: true,
	}}
}

func (*dropReplica) Declare() effect.Declaration {
	return effect.Online(effect.Recording, effect.FreesSpace)
}

func (*putReplica) Declare() effect.Declaration { return effect.Online(effect.Recording, effect.Never) }

func (*forgetNode) Declare() effect.Declaration {
	return effect.Online(effect.Recording, effect.FreesSpace)
}
