package playlists

import "shoal/internal/sys/effect"

func (*change) Declare() effect.Declaration { return effect.Online(effect.Playlist, effect.Sometimes) }
func (*create) Declare() effect.Declaration { return effect.Online(effect.Playlist, effect.Never) }
func (*drop) Declare() effect.Declaration   { return effect.Online(effect.Playlist, effect.Always) }
func (*dropRemote) Declare() effect.Declaration {
	return effect.Online(effect.Federation, effect.Always)
}

func (*putRemote) Declare() effect.Declaration { return effect.Online(effect.Federation, effect.Never) }

func (*add) Declare() effect.Declaration { return effect.Online(effect.Playlist, effect.Never) }

func (*addV2) Declare() effect.Declaration { return effect.Online(effect.Playlist, effect.Never) }

func (*setTimes) Declare() effect.Declaration { return effect.Online(effect.Playlist, effect.Never) }

func (*move) Declare() effect.Declaration { return effect.Online(effect.Playlist, effect.Never) }

func (*remove) Declare() effect.Declaration { return effect.Online(effect.Playlist, effect.Always) }

func (*addAll) Declare() effect.Declaration { return effect.Online(effect.Playlist, effect.Never) }

func (*removeAll) Declare() effect.Declaration { return effect.Online(effect.Playlist, effect.Always) }
