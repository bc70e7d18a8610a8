package tracks

import "shoal/internal/sys/effect"

func (*setPauses) Declare() effect.Declaration { return effect.Online(effect.Recording, effect.Never) }

func (*setSilence) Declare() effect.Declaration { return effect.Online(effect.Recording, effect.Never) }
func (*setTags) Declare() effect.Declaration    { return effect.Online(effect.Video, effect.Never) }
