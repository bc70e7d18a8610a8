package admission

import (
	"context"
	"net/http"
	"time"

	"shoal/internal/api"
	"shoal/internal/catalog/stations"
	"shoal/internal/live/audience"
	"shoal/internal/media"
)

// HLSListeners implements hls.PlayerCounter for stations, whose royalties depend on their listeners.
type HLSListeners struct {
	Stations *stations.Store
	Audience *audience.Audience
}

// Counts reports whether a stream is a station.
func (l HLSListeners) Counts(id media.LiveID) bool {
	stream, _ := l.Stations.Get(context.Background(), id) // an error must not affect playback
	return stream.Station != nil
}

// Reloaded counts a player that has reloaded its playlist as a listener. HLS has no sessions, so
// players are told apart by their address and user agent.
func (l HLSListeners) Reloaded(id media.LiveID, r *http.Request) {
	if audience.IsRelay(r.UserAgent()) {
		return
	}
	from := api.RemoteAddr(r)
	l.Audience.Watch(audience.Heartbeat{
		Video:   string(id),
		Session: from.String() + " " + r.UserAgent(),
		From:    l.Audience.Address(from),
	}, time.Now())
}
