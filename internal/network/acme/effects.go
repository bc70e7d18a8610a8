package acme

import "shoal/internal/sys/effect"

// Each of these commands needs a quorum, changes the cluster's own state, and never takes content or
// access away. See package effect.

func (*putFile) Declare() effect.Declaration { return effect.Online(effect.Cluster, effect.Never) }

func (*removeFile) Declare() effect.Declaration { return effect.Online(effect.Cluster, effect.Never) }

func (*releaseLock) Declare() effect.Declaration { return effect.Online(effect.Cluster, effect.Never) }

func (*acquireLock) Declare() effect.Declaration { return effect.Online(effect.Cluster, effect.Never) }
