package codec

// The optional methods of a media.Codec, which callers find by type assertion.
type (
	// Video is a codec that knows the size at which its frames are shown, in pixels.
	Video interface {
		DisplayWidth() int
		Height() int
	}
	// Audio is a codec that knows its sample rate, in Hz, and its number of channels.
	Audio interface {
		SampleRate() int
		Channels() int
	}
	// FrameRater is a codec whose parameters may declare a frame rate. The rate is 0 if they do not.
	FrameRater interface{ FrameRate() float64 }
	// PixelFormatter is a codec that knows its chroma subsampling, such as "4:2:0", and its bit depth.
	PixelFormatter interface {
		PixelFormat() (chroma string, depth int)
	}
	// Warner is a codec that can describe a problem with its parameters. The text is "" if there is none.
	Warner interface{ Warning() string }
)

var (
	_ Video          = (*H264)(nil)
	_ Video          = (*H265)(nil)
	_ Video          = (*AV1)(nil)
	_ Audio          = (*AAC)(nil)
	_ Audio          = (*MP3)(nil)
	_ Audio          = (*Opus)(nil)
	_ FrameRater     = (*H264)(nil)
	_ FrameRater     = (*H265)(nil)
	_ PixelFormatter = (*H264)(nil)
	_ PixelFormatter = (*H265)(nil)
	_ PixelFormatter = (*AV1)(nil)
	_ Warner         = (*H264)(nil)
)
