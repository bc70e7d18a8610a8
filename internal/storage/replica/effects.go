package replica

import "shoal/internal/sys/effect"

// A tombstone completes a deletion, so it must find room wherever the deletion has.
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
