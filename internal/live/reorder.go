package live

import "shoal/internal/media"

// frameOrder detects B-frames by their timestamps. The parameter sets are not a reliable indicator,
// because most encoders allow reordering there even when they do not use it.
type frameOrder struct {
	init      *media.Init
	lastPTS   int64
	reordered bool
}

// observe examines the frames of a chunk. A new init resets the result.
func (o *frameOrder) observe(init *media.Init, c *media.Chunk) {
	if v := init.Track(media.Video); v == nil || v.ID != c.Track {
		return
	}
	for s := range c.Samples() {
		if o.init != init {
			o.reordered = false
		} else if s.PTS < o.lastPTS {
			o.reordered = true
		}
		o.init, o.lastPTS = init, s.PTS
	}
}

// HasBFrames reports whether this node has seen video out of presentation order since the current
// Init.
func (s *Stream) HasBFrames() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.frameOrder.reordered && s.frameOrder.init == s.init
}
