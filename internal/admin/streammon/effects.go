package streammon

import "shoal/internal/sys/effect"

// Declare says that storing a report needs quorum, only records what has happened, and never takes
// content or access away.
func (*putReport) Declare() effect.Declaration { return effect.Online(effect.Log, effect.Never) }
