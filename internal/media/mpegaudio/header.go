// Package mpegaudio finds MP3 and ADTS (AAC) frames in a byte stream. It also estimates and changes
// the level of MP3 frames without decoding them.
package mpegaudio

import "bytes"

// HeaderSize is how many bytes ParseHeader needs. Every frame is at least this long.
const HeaderSize = 7

// Codec is the coding of a frame.
type Codec uint8

// The codecs.
const (
	MP3 Codec = iota + 1
	MP2
	AAC
)

// Format holds the parameters that stay the same throughout a stream.
type Format struct {
	Codec      Codec
	SampleRate int // Hz; for HE-AAC, the sample rate of the AAC-LC core
	Channels   int // for AAC, the channel configuration
}

// Header describes a frame.
type Header struct {
	Format
	Size    int // bytes, including the header
	Samples int // per channel
}

// Bit rates in kbit/s (ISO/IEC 11172-3 and 13818-3, section 2.4.2.3). Free format is unsupported.
var (
	layer3Rates = [16]int{0, 32, 40, 48, 56, 64, 80, 96, 112, 128, 160, 192, 224, 256, 320}
	layer2Rates = [16]int{0, 32, 48, 56, 64, 80, 96, 112, 128, 160, 192, 224, 256, 320, 384}
	mpeg2Rates  = [16]int{0, 8, 16, 24, 32, 40, 48, 56, 64, 80, 96, 112, 128, 144, 160}
)

var (
	mpeg1SampleRates = [4]int{44100, 48000, 32000}
	aacSampleRates   = [16]int{96000, 88200, 64000, 48000, 44100, 32000, 24000, 22050, 16000, 12000, 11025, 8000, 7350}
)

// ParseHeader parses the frame header at the start of b, and reports whether there is one.
func ParseHeader(b []byte) (Header, bool) {
	// A header starts with a sync word of 11 set bits.
	if len(b) < HeaderSize || b[0] != 0xff || b[1]&0xe0 != 0xe0 {
		return Header{}, false
	}
	if b[1]&0xf6 == 0xf0 { // ADTS has the same sync word, with the layer set to 0
		return parseADTS(b)
	}
	const mpeg25, mpeg2, mpeg1 = 0, 2, 3
	h := Header{Format: Format{SampleRate: mpeg1SampleRates[b[2]>>2&3], Channels: 2}, Samples: 1152}
	rates := &layer3Rates
	switch b[1] >> 1 & 3 { // the layer field: 1 means Layer III, and 2 means Layer II
	case 1:
		h.Codec = MP3
	case 2:
		h.Codec, rates = MP2, &layer2Rates
	default:
		return Header{}, false
	}
	version := b[1] >> 3 & 3
	switch version {
	case mpeg1:
	case mpeg2:
		h.SampleRate, rates = h.SampleRate/2, &mpeg2Rates
	case mpeg25:
		h.SampleRate, rates = h.SampleRate/4, &mpeg2Rates
	default:
		return Header{}, false
	}
	kbps := rates[b[2]>>4]
	// The tables hold 0 for the indexes that are reserved or unsupported.
	if kbps == 0 || h.SampleRate == 0 {
		return Header{}, false
	}
	if version != mpeg1 && h.Codec == MP3 {
		h.Samples = 576
	}
	if b[3]>>6 == 3 { // the channel mode is mono
		h.Channels = 1
	}
	h.Size = h.Samples/8*kbps*1000/h.SampleRate + int(b[2]>>1&1) // plus the padding byte, if any
	return h, true
}

// parseADTS parses an ADTS header (ISO/IEC 14496-3, section 1.A.2.2).
// Its fields cross byte boundaries: a 4-bit sample rate index, a 3-bit channel configuration, a
// 13-bit frame size, and a 2-bit count of 1,024-sample blocks, minus 1.
func parseADTS(b []byte) (Header, bool) {
	h := Header{
		Format:  Format{Codec: AAC, SampleRate: aacSampleRates[b[2]>>2&15], Channels: int(b[2]&1<<2 | b[3]>>6)},
		Size:    int(b[3]&3)<<11 | int(b[4])<<3 | int(b[5]>>5),
		Samples: 1024 * int(b[6]&3+1),
	}
	return h, h.SampleRate != 0 && h.Size > HeaderSize
}

// sideInfoSize returns the size of an MP3 frame's side information, which follows the header.
func (h Header) sideInfoSize() int {
	// MPEG-1 (1,152 samples) has 32 bytes for stereo and 17 for mono. Later versions have 17 and 9.
	switch {
	case h.Samples == 1152 && h.Channels == 2:
		return 32
	case h.Samples == 576 && h.Channels == 1:
		return 9
	}
	return 17
}

// isInfoFrame reports whether an MP3 frame holds a file's Xing, Info or VBRI tag instead of audio.
func isInfoFrame(h Header, frame []byte) bool {
	// Xing and Info tags follow the side information. A VBRI tag is always 32 bytes after the
	// 4-byte header.
	sideInfo := h.sideInfoSize()
	has := func(offset int, tag string) bool {
		return bytes.HasPrefix(frame[min(4+offset, len(frame)):], []byte(tag))
	}
	return h.Codec == MP3 && (has(sideInfo, "Xing") || has(sideInfo, "Info") || has(32, "VBRI"))
}
