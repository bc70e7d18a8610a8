package media

import (
	"strings"
	"time"
)

// RenditionID identifies a rendition within a stream. It appears in file names.
type RenditionID string

// The renditions of a stream with one video and one audio track.
const (
	Main      RenditionID = "main"  // the first video and the first audio track, muxed
	AudioOnly RenditionID = "audio" // the audio track alone; it shares its chunks with Main
)

// ReasonFallback is the Reason of every Init of a stream's fallback, the stored video that plays
// while there is no encoder.
const ReasonFallback = "fallback"

// Init describes a run of chunks that share a decoder configuration. There is one Init at the start
// of each epoch and one after each discontinuity. Each applies to all chunks until the next Init.
type Init struct {
	Live  LiveID
	Epoch Epoch
	Index uint32 // number within its epoch, from 0; appears in file names

	Tracks []Track
	// Alternates are the renditions other than Main and AudioOnly. They share Main's segment
	// boundaries and, if they have video, its part boundaries. A live.Stream moves each alternate
	// into a child stream with a separate Init. The Init that it keeps for Main then lists no
	// alternates, so that older nodes can relay it.
	Alternates []Rendition
	// PartTarget and AudioPartTarget are the PART-TARGET of the main and audio-only renditions. A
	// stream's first Init fixes them.
	PartTarget, AudioPartTarget time.Duration
	// Segment is the media sequence number of the first segment that follows.
	Segment uint64
	// Discontinuity reports that the following media does not continue the preceding media. It is
	// set on every Init except a stream's first.
	Discontinuity bool
	// Reason explains the Init in logs and the studio: "start", "resolution", "clock", ...
	Reason string
	// Fillers is the total number of filler segments that the stream's playlists have listed before
	// this run. A filler is a black frame with silence, which keeps players going while the encoder
	// is absent.
	Fillers uint64
	// CountsFillers reports that fillers may follow the run. It is false for a fallback's video. It
	// is also false if an older release segmented the run, because the nodes could then not agree
	// on the number of fillers.
	CountsFillers bool
	// Date is the wall-clock time of Start, taken from the arrival of the first unit.
	// EXT-X-PROGRAM-DATE-TIME is computed from it.
	Date time.Time
	// Start is the decode time that corresponds to Date, on the epoch's clock.
	Start time.Duration

	// IsLocal reports that this node has ingested the run. It is not relayed.
	IsLocal bool
	// Interpretation is set only in the Init of a recorded language, which never leaves its node.
	Interpretation Interpretation

	// Data holds each rendition's init segment (the ftyp and moov boxes). It is immutable.
	Data map[RenditionID][]byte
}

// Interpretation describes a run of a recorded language.
type Interpretation struct {
	Name string `json:"name,omitempty"` // empty unless the owner has named the language
	// Interpreted is false if nobody interpreted. The run then has the original audio, or silence if
	// that could not be converted to Opus.
	Interpreted bool `json:"interpreted,omitempty"`
}

// Track returns the first track of a kind, nil if there is none.
func (i *Init) Track(k Kind) *Track {
	for n := range i.Tracks {
		if i.Tracks[n].Kind() == k {
			return &i.Tracks[n]
		}
	}
	return nil
}

// Codecs returns the HLS CODECS attribute of a rendition.
func (i *Init) Codecs(r RenditionID) string {
	var names []string
	for n := range i.Tracks {
		if i.Carries(r, i.Tracks[n].ID) {
			names = append(names, i.Tracks[n].Codec.RFC6381())
		}
	}
	return strings.Join(names, ",")
}
