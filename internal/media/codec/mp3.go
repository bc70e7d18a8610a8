package codec

import (
	"errors"
	"fmt"

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/mpeg1audio"
	"github.com/bluenviron/mediacommon/v2/pkg/formats/mp4/codecs"

	"shoal/internal/media"
)

const mp3HeaderSize = 4

// ErrMP3 is returned for data that is not an MP3 frame. It is wrapped with the cause.
var ErrMP3 = errors.New("invalid MP3 frame")

// MP3 describes an MPEG-1, MPEG-2 or MPEG-2.5 Layer III stream. The bit rate is not part of it, so
// that variable bit rates work. It is immutable.
type MP3 struct {
	entry   codecs.MPEG1Audio
	samples int
	silence []byte
}

var _ media.Codec = (*MP3)(nil)

type mp3Header struct{ rate, channels, samples, size int }

func parseMP3Header(data []byte) (mp3Header, error) {
	// A header starts with 11 set bits. The two version bits after them must not be the reserved
	// 01.
	if len(data) < mp3HeaderSize || data[0] != 0xff || data[1]&0xe0 != 0xe0 || data[1]&0x18 == 0x08 {
		return mp3Header{}, fmt.Errorf("%w: missing frame header", ErrMP3)
	}
	// The layer field counts down: 3 means Layer I, and 1 means Layer III.
	if layer := 4 - data[1]>>1&3; layer != 3 {
		return mp3Header{}, fmt.Errorf("%w: MPEG audio layer %d is not supported; use layer 3", ErrMP3, layer)
	}
	// mediacommon does not know MPEG-2.5, which is MPEG-2 at half the sample rate. Setting bit 0x10
	// presents such a header as MPEG-2, and the rate is halved afterwards.
	// Unmarshal requires five bytes, so a zero is appended to the header.
	var f mpeg1audio.FrameHeader
	if err := f.Unmarshal([]byte{data[0], data[1] | 0x10, data[2], data[3], 0}); err != nil {
		return mp3Header{}, fmt.Errorf("%w: %w", ErrMP3, err)
	}
	h := mp3Header{rate: f.SampleRate, channels: 2, samples: f.SampleCount()}
	if data[1]&0x10 == 0 {
		h.rate /= 2
	}
	if f.ChannelMode == mpeg1audio.ChannelModeMono {
		h.channels = 1
	}
	// Compute the frame's size here, because FrameHeader.FrameLen is right for MPEG-1 only.
	h.size = h.samples / 8 * f.Bitrate / h.rate
	if f.Padding {
		h.size++
	}
	return h, nil
}

// NewMP3 returns the codec of the first frame in the input. The 4-byte header is enough. The error
// wraps ErrMP3.
func NewMP3(frame []byte) (*MP3, error) {
	h, err := parseMP3Header(frame)
	if err != nil {
		return nil, err
	}
	// Build a canonical header with the same format, no CRC, a low bit rate and no other flags.
	// The lowest bit of byte 1 turns the CRC off. Byte 2 gets bit rate index 4 and keeps the
	// frame's sample rate index (mask 0x0c).
	header := []byte{0xff, frame[1] | 1, 4<<4 | frame[2]&0x0c, 0}
	if h.channels == 1 {
		header[3] = 0xc0 // the channel mode for mono
	}
	if h, err = parseMP3Header(header); err != nil {
		return nil, err
	}
	// A frame that is all zeros after its header has no spectral data, so it decodes to silence.
	silence := make([]byte, h.size)
	copy(silence, header)
	return &MP3{entry: codecs.MPEG1Audio{SampleRate: h.rate, ChannelCount: h.channels}, samples: h.samples, silence: silence}, nil
}

// mp3WithRate returns the codec for a sample rate and channel count, by trying all frame headers.
func mp3WithRate(rate, channels int) (*MP3, error) {
	for _, version := range []byte{0xfb, 0xf3, 0xe3} { // MPEG-1, MPEG-2 and MPEG-2.5
		for index := range byte(3) { // sample rate index
			for _, mode := range []byte{0, 0xc0} { // stereo and mono
				// Any valid bit rate will do, so byte 2 has bit rate index 1.
				header := []byte{0xff, version, 1<<4 | index<<2, mode}
				if h, _ := parseMP3Header(header); h.rate == rate && h.channels == channels {
					return NewMP3(header)
				}
			}
		}
	}
	return nil, fmt.Errorf("%w: no format has %d channels at %d Hz", ErrMP3, channels, rate)
}

// MP3FrameSize returns the length in bytes of the first frame in data. Only the 4-byte header is
// needed. The error wraps ErrMP3.
func MP3FrameSize(data []byte) (int, error) {
	h, err := parseMP3Header(data)
	return h.size, err
}

// Kind returns media.Audio.
func (c *MP3) Kind() media.Kind { return media.Audio }

// Name returns "MP3".
func (c *MP3) Name() string { return "MP3" }

// RFC6381 returns "mp4a.40.34", the name that HLS uses for MP3.
func (c *MP3) RFC6381() string { return "mp4a.40.34" }

// Config returns a frame header that is the same for all streams with this sample rate and channel
// count. MP3 has no configuration record.
func (c *MP3) Config() []byte { return c.silence[:mp3HeaderSize:mp3HeaderSize] }

// SampleEntry returns the codec's description for an init segment.
func (c *MP3) SampleEntry() codecs.Codec { return &c.entry }

// FrameTicks returns the duration of a frame: 1,152 samples, or 576 below 32 kHz.
func (c *MP3) FrameTicks(timescale uint32) int64 {
	rate := int64(c.entry.SampleRate)
	return (int64(c.samples)*int64(timescale) + rate/2) / rate
}

// Access reads one frame, with its header. The error wraps ErrMP3.
func (c *MP3) Access(data []byte) (media.ParsedUnit, error) {
	h, err := parseMP3Header(data)
	if err != nil {
		return media.ParsedUnit{}, err
	}
	if h.size != len(data) {
		return media.ParsedUnit{}, fmt.Errorf("%w: frame has %d bytes but declares %d", ErrMP3, len(data), h.size)
	}
	access := media.ParsedUnit{Payload: data, Key: true}
	if h.rate != c.SampleRate() || h.channels != c.Channels() {
		access.Next, err = asCodec(NewMP3(data))
	}
	return access, err
}

// Silence returns one frame of silence. The caller must not modify it.
func (c *MP3) Silence() []byte { return c.silence }

// SampleRate returns the sample rate in Hz, 8,000 to 48,000.
func (c *MP3) SampleRate() int { return c.entry.SampleRate }

// Channels returns 1 or 2.
func (c *MP3) Channels() int { return c.entry.ChannelCount }
