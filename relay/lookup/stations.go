package lookup

import (
	"shoal/internal/catalog"
	"shoal/internal/catalog/library"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
	"shoal/relay"
	"shoal/relay/icecast"
)

// Stations describes streams to radio listeners.
type Stations struct {
	Library *library.Library
	Lives   *broadcast.Lives
	// Viewers returns a stream's viewer count over all nodes and remote instances.
	Viewers func(video string) int
}

// Describe implements icecast.Options.Describe.
func (d Stations) Describe(id media.LiveID) icecast.Station {
	s := icecast.Station{ID: id}
	if v, ok := d.Library.Video(string(id)); ok {
		s.Name, s.Description = v.Name, v.Description
	}
	return s
}

// Public implements icecast.Options.Public.
func (d Stations) Public() (all []icecast.Station) {
	for _, running := range d.Lives.Running() {
		id := running.ID
		if v, ok := d.Library.Video(string(id)); !ok || v.Privacy != catalog.Public || (Gate{d.Library}).Admit(id, "") != relay.Open {
			continue
		}
		s := d.Describe(id)
		s.Started, s.Audience = running.Started, d.Viewers(string(id))
		if stream, ok := d.Lives.Hub.Stream(id); ok { // a relay.Source would keep a stream from another node arriving
			s.Init = stream.Info().Init
		}
		all = append(all, s)
	}
	return all
}
