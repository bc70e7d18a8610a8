package codec

import (
	"errors"
	"fmt"

	"github.com/bluenviron/mediacommon/v2/pkg/bits"
	"github.com/bluenviron/mediacommon/v2/pkg/codecs/mpeg4audio"
	"github.com/bluenviron/mediacommon/v2/pkg/formats/mp4/codecs"

	"shoal/internal/media"
)

const (
	// The range of the standard sample rates (ISO/IEC 14496-3, table 1.18). Explicit rates outside
	// it are rejected.
	minSampleRate, maxSampleRate = 7350, 96000
	// maxAACFrame is 6,144 bits for each of 8 channels (ISO/IEC 14496-3, section 4.5.3), doubled
	// because some encoders add padding.
	maxAACFrame = 2 * 8 * 6144 / 8
	// syncExtension signals SBR after an AAC-LC configuration (ISO/IEC 14496-3, section 1.6.5).
	syncExtension = 0x2b7
)

// AAC errors, which are wrapped with details.
var (
	// ErrAACConfig reports an unusable AudioSpecificConfig.
	ErrAACConfig = errors.New("invalid AAC configuration")
	// ErrAACUnit reports a corrupt audio frame.
	ErrAACUnit = errors.New("corrupt AAC frame")
)

// AAC is a set of AAC parameters (ISO/IEC 14496-3): AAC-LC, HE-AAC, HE-AAC v2. It is immutable.
type AAC struct {
	asc     mpeg4audio.AudioSpecificConfig
	config  []byte
	silence []byte
	entry   codecs.MPEG4Audio
}

var _ media.Codec = (*AAC)(nil)

// ParseAAC reads an AudioSpecificConfig (ISO/IEC 14496-3, section 1.6.2.1), the payload of an FLV
// AAC sequence header. The error wraps ErrAACConfig.
func ParseAAC(asc []byte) (*AAC, error) {
	c := &AAC{}
	if err := c.asc.Unmarshal(asc); err != nil {
		return nil, fmt.Errorf("%w: read the AudioSpecificConfig: %w", ErrAACConfig, err)
	}
	if c.asc.SampleRate < minSampleRate || c.asc.SampleRate > maxSampleRate {
		return nil, fmt.Errorf("%w: sample rate %d Hz is out of range", ErrAACConfig, c.asc.SampleRate)
	}
	if c.asc.ChannelConfig == 0 {
		return nil, fmt.Errorf("%w: custom channel layouts are not supported; set the encoder to mono or stereo", ErrAACConfig)
	}
	// HE-AAC adds spectral band replication (SBR) to AAC-LC, and v2 adds parametric stereo (PS). If
	// the start of the configuration declares neither extension, its trailing bits still may.
	if c.asc.ExtensionType == 0 {
		c.readExtension(asc)
	}
	if c.asc.ExtensionType != 0 && (c.asc.ExtensionSampleRate < minSampleRate || c.asc.ExtensionSampleRate > maxSampleRate) {
		return nil, fmt.Errorf("%w: output sample rate %d Hz is out of range", ErrAACConfig, c.asc.ExtensionSampleRate)
	}
	var err error
	if c.config, err = c.asc.Marshal(); err != nil {
		return nil, fmt.Errorf("%w: write the AudioSpecificConfig: %w", ErrAACConfig, err)
	}
	c.entry.Config = c.asc
	c.silence = silentAACFrame(c.asc.ChannelConfig)
	return c, nil
}

// readExtension parses the backward-compatible SBR and PS signaling that may follow an AAC-LC
// configuration (ISO/IEC 14496-3, section 1.6.6.2). It ignores a corrupt extension.
func (c *AAC) readExtension(asc []byte) {
	pos := 5 + 4 + 4 + 1 + 1 + 1 // type, rate, channels, frame length, core coder, extension flag
	// The 4-bit rate index follows the 5-bit type, so it spans the first two bytes.
	if len(asc) > 1 && (asc[0]&7)<<1|asc[1]>>7 == 15 {
		pos += 24 // rate index 15 is followed by an explicit sample rate
	}
	if c.asc.DependsOnCoreCoder {
		pos += 14 // coreCoderDelay
	}
	read := func(n int) int {
		v, err := bits.ReadBits(asc, &pos, n)
		if err != nil {
			return -1
		}
		return int(v)
	}
	// Spectral band replication (SBR) is signaled by a sync word, its object type and
	// sbrPresentFlag.
	if read(11) != syncExtension || read(5) != int(mpeg4audio.ObjectTypeSBR) || read(1) != 1 {
		return
	}
	// Read a rate index and convert it to Hz. Index 15 means that the rate itself follows. An
	// invalid index stays a small number, and is rejected below.
	rate := read(4)
	switch {
	case rate == 15:
		rate = read(24)
	case rate >= 0 && rate < len(aacRates):
		rate = aacRates[rate]
	}
	if rate < minSampleRate {
		return
	}
	c.asc.ExtensionType, c.asc.ExtensionSampleRate = mpeg4audio.ObjectTypeSBR, rate
	if read(11) == 0x548 && read(1) == 1 { // sync extension for PS, then psPresentFlag
		c.asc.ExtensionType = mpeg4audio.ObjectTypePS
	}
}

// aacRates are the sample rates by index (ISO/IEC 14496-3, table 1.18).
var aacRates = [...]int{96000, 88200, 64000, 48000, 44100, 32000, 24000, 22050, 16000, 12000, 11025, 8000, 7350}

// Kind is media.Audio.
func (c *AAC) Kind() media.Kind { return media.Audio }

// Name is "AAC".
func (c *AAC) Name() string { return "AAC" }

// RFC6381 is "mp4a.40." and the audio object type (RFC 6381, section 3.3): 2 for AAC-LC, 5 with
// SBR, 29 with SBR and PS.
func (c *AAC) RFC6381() string {
	if c.asc.ExtensionType != 0 {
		return fmt.Sprintf("mp4a.40.%d", c.asc.ExtensionType)
	}
	return fmt.Sprintf("mp4a.40.%d", c.asc.Type)
}

// Config returns a re-encoded AudioSpecificConfig, which always uses explicit signaling for
// spectral band replication (SBR) and parametric stereo (PS), regardless of how the encoder
// signaled them.
func (c *AAC) Config() []byte { return c.config }

// SampleEntry implements media.Codec.
func (c *AAC) SampleEntry() codecs.Codec { return &c.entry }

// FrameTicks is the duration of a frame: 1,024 samples, or 960 if the configuration says so, at
// SampleRate.
func (c *AAC) FrameTicks(timescale uint32) int64 {
	samples, rate := int64(1024), int64(c.asc.SampleRate)
	if c.asc.FrameLengthFlag {
		samples = 960
	}
	return (samples*int64(timescale) + rate/2) / rate
}

// Access checks the size of a raw frame and returns the frame unchanged as the payload. Every frame
// that is not empty is a keyframe. The error wraps ErrAACUnit.
func (c *AAC) Access(data []byte) (media.ParsedUnit, error) {
	if len(data) > maxAACFrame {
		return media.ParsedUnit{}, fmt.Errorf("%w: %d bytes exceeds the maximum of %d", ErrAACUnit, len(data), maxAACFrame)
	}
	return media.ParsedUnit{Payload: data, Key: len(data) > 0}, nil
}

// Fits reports whether a raw frame starts with the element that the channel configuration calls for.
// That tells mono from stereo. A frame does not reveal its sample rate.
func (c *AAC) Fits(frame []byte) bool {
	// A frame's top three bits are the type of its first element. The silent frame was built for
	// this channel configuration, so it starts with the expected type.
	const elementShift = 5
	return len(frame) > 0 && len(c.silence) > 0 && frame[0]>>elementShift == c.silence[0]>>elementShift
}

// Silence returns one silent frame for the channel configuration. The caller must not modify it.
func (c *AAC) Silence() []byte { return c.silence }

// SampleRate returns the AAC core's sample rate, 7,350 to 96,000 Hz, which is the track's
// timescale. With SBR a decoder outputs twice as many samples (see OutputRate), but a frame is
// still 1,024 core samples.
func (c *AAC) SampleRate() int { return c.asc.SampleRate }

// OutputRate returns the decoded sample rate in Hz.
func (c *AAC) OutputRate() int {
	if c.asc.ExtensionType != 0 {
		return c.asc.ExtensionSampleRate
	}
	return c.asc.SampleRate
}

// Channels returns the number of decoded channels, 1 to 8.
func (c *AAC) Channels() int {
	switch {
	case c.asc.ExtensionType == mpeg4audio.ObjectTypePS && c.asc.ChannelConfig == 1:
		return 2 // parametric stereo turns a mono core into stereo
	case c.asc.ChannelConfig == 7:
		return 8 // configuration 7 is 7.1 surround
	}
	return int(c.asc.ChannelConfig)
}

// Warning returns "", because all AAC that ParseAAC accepts is playable.
func (c *AAC) Warning() string { return "" }
