package media

import "time"

// Begin describes the start of a run. A run is a sequence of units (frames) with the same codec
// parameters and continuous timestamps that start at zero. A run begins at the start of a session
// and after each discontinuity.
type Begin struct {
	Tracks []Track
	// VideoExpected reports that the encoder announced video, even if its parameters have not
	// arrived yet. It determines the part target (the longest duration of an LL-HLS part) of a new
	// stream.
	VideoExpected bool
	// Reason tells logs and metrics why a run begins: "start", "clock", "late", "parameters"
	// or "track".
	Reason string
	// NotBefore is the earliest decode time of the run's chunks. It lets the run continue the
	// timeline of an earlier epoch.
	NotBefore time.Duration
	// Origin is the run's time zero on the encoder's clock, corrected for the audio's drift. The
	// timestamps of additional video tracks stay on the encoder's clock instead of starting at
	// zero, because their frames may arrive after their run has ended.
	Origin time.Duration
}

// Position is the playlist state from which a stream resumes. It is zero for a new stream.
type Position struct {
	Segment       uint64 // media sequence number of the next segment
	Discontinuity bool   // segments were published before
	// DiscontinuitySequence is the number of discontinuities so far.
	DiscontinuitySequence uint64
	// PartTarget is the part target of the main rendition. It is 0 until set, and then constant for
	// a stream.
	PartTarget time.Duration
	// AudioPartTarget is the part target of the audio-only rendition.
	AudioPartTarget time.Duration
	Omitted         Omitted
}

// Omitted holds the counts by which the sequence numbers of classic (not low-latency) HLS playlists
// differ from the stream's own numbers.
//
// Those playlists leave out some segments and discontinuities, which lowers their numbers. These
// two counts are not persisted, because starting again from zero only makes the numbers skip ahead.
//
// Playlists also add filler segments while the encoder is disconnected, which raises their numbers.
type Omitted struct {
	// Segments counts the segments that were merged into the previous segment.
	Segments uint64 `json:"segments,omitempty"`
	// Discontinuities counts the discontinuities where the media continued seamlessly.
	Discontinuities uint64 `json:"discontinuities,omitempty"`
	// Fillers counts the filler segments that playlists have added during breaks; see
	// Init.Fillers. Losing this count would make the media sequence number decrease.
	Fillers uint64 `json:"fillers,omitempty"`
	// Away is how long the encoder has been disconnected. It is set only during a break that gets
	// filler segments.
	Away time.Duration `json:"away,omitempty"`
}

// Max returns the larger of each count.
func (o Omitted) Max(other Omitted) Omitted {
	return Omitted{
		Segments:        max(o.Segments, other.Segments),
		Discontinuities: max(o.Discontinuities, other.Discontinuities),
		Fillers:         max(o.Fillers, other.Fillers),
		Away:            max(o.Away, other.Away),
	}
}
