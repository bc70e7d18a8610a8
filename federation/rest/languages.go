package rest

import "shoal/internal/catalog/streamconfig"

// hasLanguages reports whether c.Video has the stream setting "languages". That setting offers
// listeners interpreters' audio, or the original audio for listening in the room.
func (c *call) hasLanguages() bool {
	if c.Video.Live == nil || c.Server.Settings == nil {
		return false
	}
	// Playback does not depend on the result, so an error only hides the choice.
	s, _ := streamconfig.Get[struct{}](c.Context(), c.Server.Settings, c.Video.LiveID(), "languages")
	return s != nil
}
