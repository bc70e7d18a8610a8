package streammon

import "shoal/internal/sys/effect"

// Declare implements the declaration that package effect requires of every replicated command.
func (*putReport) Declare() effect.Declaration { return effect.Online(effect.Log, effect.Never) }
