package rollout

import "shoal/internal/sys/effect"

// Declare states that the command needs a quorum, changes the cluster's own state, and never takes
// content or access away. See package effect.
func (*putPlan) Declare() effect.Declaration { return effect.Online(effect.Cluster, effect.Never) }
