package acme

import "shoal/internal/sys/effect"

func (*putFile) Declare() effect.Declaration { return effect.Online(effect.Cluster, effect.Never) }

func (*removeFile) Declare() effect.Declaration { return effect.Online(effect.Cluster, effect.Never) }

func (*releaseLock) Declare() effect.Declaration { return effect.Online(effect.Cluster, effect.Never) }

func (*acquireLock) Declare() effect.Declaration { return effect.Online(effect.Cluster, effect.Never) }
