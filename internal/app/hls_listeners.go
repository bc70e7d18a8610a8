package app

import (
	"context"
	"net/http"
	"time"

	"shoal/internal/api"
	"shoal/internal/catalog/stations"
	"shoal/internal/live/audience"
	"shoal/internal/media"
)

// hlsListeners implements hls.PlayerCounter for stations, whose royalties depend on their listeners.
type hlsListeners struct {
	stations *stations.Store
	audience *audience.Audience
}

func (l hlsListeners) Counts(id media.LiveID) bool {
	stream, _ := l.stations.Get(context.Background(), id) // an error must not affect playback
	return stream.Station != nil
}

// Reloaded tells players apart by their address and name, because HLS has no sessions.
func (l hlsListeners) Reloaded(id media.LiveID, r *http.Request) {
	if audience.IsRelay(r.UserAgent()) {
		return
	}
	from := api.RemoteAddr(r)
	l.audience.Watch(audience.Heartbeat{
		Video:   string(id),
		Session: from.String() + " " + r.UserAgent(),
		From:    l.audience.Address(from),
	}, time.Now())
}
