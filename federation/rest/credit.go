package rest

import (
	"shoal/internal/api/payload"
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/live/broadcast"
)

// credit returns the name and page of the server from which c.Video is relayed, or nil. The state
// argument is the stream's shape.Live.State. A stream that is not live gets no credit: the pull may
// have been refused because the source's link is not public, and the credit would reveal that link.
func (c *call) credit(state string) *payload.Credit {
	onAir := state == broadcast.Running.String() || state == broadcast.Interrupted.String()
	if !onAir || c.Video.Live == nil || c.Server.Settings == nil {
		return nil
	}
	// Playback does not depend on the credit, so an error only leaves it out.
	s, _ := streamconfig.Get[struct{ Credit *payload.Credit }](c.Context(), c.Server.Settings, c.Video.LiveID(), "pull")
	if s == nil {
		return nil
	}
	return s.Credit
}
