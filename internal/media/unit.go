package media

import "time"

// Unit is one access unit of one track: a video picture or an audio frame.
type Unit struct {
	Track    uint32 // Track.ID
	DTS      int64  // decode time in the track's timescale; unwrapped and never decreasing
	PTS      int64  // presentation time in the track's timescale, on the same clock
	Duration int64  // declared or predicted, in the track's timescale; the segmenter sets its own
	Key      bool   // see ParsedUnit.Key
	Recovery bool   // see ParsedUnit.Recovery
	Repeat   bool   // inserted by the server to show the previous frame again
	Filler   bool   // silence that the server inserted where the encoder sent no audio
	// Unrecorded is set if the unit belongs to a talk that must not be recorded.
	Unrecorded bool
	Payload    []byte // in the codec's MP4 sample format; immutable once emitted
	// Arrival is when the unit's last byte was received. It determines EXT-X-PROGRAM-DATE-TIME, but
	// never affects segmentation.
	Arrival time.Time
}

// Independent reports whether decoding can start at the unit.
func (u *Unit) Independent() bool { return u.Key || u.Recovery }
