package media

import "github.com/bluenviron/mediacommon/v2/pkg/formats/mp4/codecs"

// Kind is a track's media type.
type Kind uint8

// The kinds of tracks.
const (
	Video Kind = iota + 1
	Audio
)

// String is "video" or "audio".
func (k Kind) String() string {
	switch k {
	case Video:
		return "video"
	case Audio:
		return "audio"
	}
	return "unknown"
}

// Codec is an immutable set of codec parameters. To add a codec, implement it in
// internal/media/codec and add a case to the ingest parsers.
type Codec interface {
	Kind() Kind
	// Name returns the name for display and metrics: "H.264", "AAC".
	Name() string
	// RFC6381 is the codec's entry in a CODECS attribute: "avc1.64001f", "mp4a.40.2".
	RFC6381() string
	// Config returns the decoder configuration record of an MP4 sample entry: avcC for H.264
	// (ISO/IEC 14496-15), AudioSpecificConfig for AAC (ISO/IEC 14496-3). Codecs of the same kind
	// with equal Configs can share an init segment. The caller must not modify the result.
	Config() []byte
	// SampleEntry returns the codec's description for the init segment.
	SampleEntry() codecs.Codec
	// FrameTicks returns the declared frame duration in the given timescale, or 0 if unknown.
	FrameTicks(timescale uint32) int64
	// Access parses one access unit in the MP4 sample format of the codec.
	Access(data []byte) (ParsedUnit, error)
	// Silence returns one silent frame, or nil for video.
	Silence() []byte
}

// ParsedUnit is the result of Codec.Access for one access unit: a video frame or an audio frame.
type ParsedUnit struct {
	// Payload is the sample data, without parameter sets and delimiters. It may alias the input.
	Payload []byte
	// Key reports that decoding can start here (an IDR picture or any audio frame).
	Key bool
	// Recovery reports that decoding from here becomes correct after some frames (H.264 recovery
	// point SEI).
	Recovery bool
	// Samples is the duration of an audio frame at the codec's sample rate, if frames can differ
	// (Opus). It is 0 if FrameTicks applies.
	Samples int64
	// Next is set if the unit carried new parameters. It replaces the codec, starting with this
	// unit.
	Next Codec
}

// Track describes one elementary stream, with everything that an init segment needs.
type Track struct {
	ID        uint32 // track_ID in the MP4: 1 for the first video, 2 for the first audio; never 0
	Codec     Codec
	Timescale uint32 // ticks per second: 90,000 for video, the sample rate for audio
	Language  string // ISO 639-2, "und" if unknown

	Width, Height int     // size of video as displayed, in square pixels; 0 if unknown
	FrameRate     float64 // declared video frames per second; 0 if unknown
	Channels      int     // channel count of audio; 0 if unknown
	Bitrate       int     // declared, in bit/s; 0 if unknown
}

// Kind is the kind of the track's codec.
func (t *Track) Kind() Kind { return t.Codec.Kind() }
