package lookup

import (
	"context"

	"shoal/internal/catalog"
	"shoal/internal/catalog/library"
	"shoal/internal/catalog/stations"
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
	// Store has the names of stations. It may be nil.
	Store *stations.Store
}

// Describe implements icecast.Options.Describe.
func (st Stations) Describe(id media.LiveID) icecast.Station {
	s := icecast.Station{ID: id}
	if v, ok := st.Library.Video(string(id)); ok {
		s.Name, s.Description = v.Name, v.Description
		if st.Store != nil && v.Privacy == catalog.Public {
			// Without a station name, URLs use the UUID.
			if stream, _ := st.Store.Get(context.Background(), id); stream.Station != nil {
				s.Mount = stream.Station.Name
			}
		}
	}
	return s
}

// Resolve implements icecast.Options.Resolve. A name can be guessed, so only public streams are
// resolved.
func (st Stations) Resolve(ctx context.Context, name string) media.LiveID {
	if st.Store == nil {
		return ""
	}
	id, _ := st.Store.Named(ctx, name)
	// Describe sets Mount only for a public stream. A failed lookup counts as an unknown name.
	if id == "" || st.Describe(id).Mount == "" {
		return ""
	}
	return id
}

// Public implements icecast.Options.Public.
func (st Stations) Public() (all []icecast.Station) {
	for _, running := range st.Lives.Running() {
		id := running.ID
		v, ok := st.Library.Video(string(id))
		if !ok || v.Privacy != catalog.Public {
			continue
		}
		// List the stream only if a request without a token (an empty query) may play it.
		if (Gate{st.Library}).Admit(id, "") != relay.Open {
			continue
		}
		s := st.Describe(id)
		s.Started, s.Audience = running.Started, st.Viewers(string(id))
		// Unlike relay.Source, this lookup does not keep the node relaying the stream.
		if stream, ok := st.Lives.Hub.Stream(id); ok {
			s.Init = stream.Info().Init
		}
		all = append(all, s)
	}
	return all
}
