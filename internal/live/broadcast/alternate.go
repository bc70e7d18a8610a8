package broadcast

import (
	"time"

	"shoal/internal/media"
)

// AlternateCutter is a Cutter that creates renditions from additional video tracks.
type AlternateCutter interface {
	// Alternate accepts a frame of an additional video track.
	Alternate(*media.Track, media.Unit)
	// EndAlternate withdraws a track's rendition.
	EndAlternate(track uint32)
	// Misaligned reports whether a track's keyframes do not line up with those of the main track.
	Misaligned(track uint32) bool
}

// AlternateOutput is an Output that accepts the renditions of an AlternateCutter.
type AlternateOutput interface {
	BeginAlternate(*media.Init) error
	AppendAlternate(media.RenditionID, *media.Chunk) error
	DropAlternate(media.RenditionID, media.Epoch)
}

var _ AlternateOutput = output{}

// Alternate accepts a frame of an alternate, an additional video track with a lower quality. All
// alternates together have their own bit rate budget, which equals the stream's bit rate limit. A
// track that exceeds the budget is withdrawn, and the session continues.
func (s *Session) Alternate(t *media.Track, u media.Unit) {
	c, ok := s.cutter.(AlternateCutter)
	bits := int64(len(u.Payload)) * 8
	switch {
	case !ok, s.refusesMedia(), s.awaitsKeyframe(): // drop the frame
	case s.alternateLimiter.allow(bits, time.Now()):
		c.Alternate(t, u)
		if c.Misaligned(t.ID) {
			s.actor.vitals.Misaligned(time.Now())
		}
	default:
		c.EndAlternate(t.ID)
	}
}

// EndAlternate withdraws the rendition of an additional video track.
func (s *Session) EndAlternate(track uint32) {
	if c, ok := s.cutter.(AlternateCutter); ok {
		c.EndAlternate(track)
	}
}

// BeginAlternate forwards an additional rendition's init segment to the stream.
func (o output) BeginAlternate(i *media.Init) error {
	if previous := o.stream.Alternate(i.Alternates[0].ID); previous != nil {
		reuseInit(i, previous.Info().Init)
	}
	o.actor.lives.Log.Info("rendition started", "live", o.Name(), "rendition", i.Alternates[0].ID)
	return o.write(func() error { return o.stream.BeginAlternate(i) })
}

// AppendAlternate forwards a chunk of an additional rendition to the stream.
func (o output) AppendAlternate(id media.RenditionID, c *media.Chunk) error {
	return o.write(func() error { return o.stream.AppendAlternate(id, c) })
}

// DropAlternate withdraws an alternate.
func (o output) DropAlternate(id media.RenditionID, e media.Epoch) {
	o.actor.lives.Log.Info("rendition withdrawn", "live", o.Name(), "rendition", id)
	o.stream.DropAlternate(id, e)
}

// StreamID returns the ID of the stream that the session publishes to.
func (s *Session) StreamID() media.LiveID { return s.actor.id }
