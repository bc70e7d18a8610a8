// Package audiopipe frames a stream's audio as an endless sequence of bytes, for a radio receiver or
// for ffmpeg. Fragmented MP4 does not suit ffmpeg for days, because it indexes every fragment.
package audiopipe

import (
	"bytes"
	"encoding/binary"
	"fmt"

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/mpeg4audio"
	"github.com/bluenviron/mediacommon/v2/pkg/codecs/opus"
	"github.com/bluenviron/mediacommon/v2/pkg/formats/mp4/codecs"

	"shoal/internal/media"
	"shoal/internal/media/codec"
	"shoal/internal/media/mpegaudio"
	"shoal/internal/media/ogg"
)

// FormatOf returns the format in which listeners can receive c unchanged, or the zero Format.
func FormatOf(c media.Codec) mpegaudio.Format {
	switch entry := c.SampleEntry().(type) {
	case *codecs.MPEG1Audio:
		return mpegaudio.Format{Codec: mpegaudio.MP3, SampleRate: entry.SampleRate, Channels: entry.ChannelCount}
	case *codecs.MPEG4Audio:
		if !entry.Config.FrameLengthFlag { // ADTS cannot signal short frames
			return mpegaudio.Format{Codec: mpegaudio.AAC, SampleRate: entry.Config.SampleRate, Channels: int(entry.Config.ChannelConfig)}
		}
	}
	return mpegaudio.Format{}
}

// SameParameters reports whether one decoder can continue from a to b.
func SameParameters(a, b media.Codec) bool {
	return a.Name() == b.Name() && bytes.Equal(a.Config(), b.Config())
}

// AppendFrame appends an MP4 sample as a frame of the given format. The ADTS header of HE-AAC
// describes its AAC-LC core, and the decoder finds the extensions itself.
func AppendFrame(b []byte, f mpegaudio.Format, sample []byte) []byte {
	if f.Codec != mpegaudio.AAC {
		return append(b, sample...)
	}
	frame, _ := mpeg4audio.ADTSPackets{{ // a sample that ADTS cannot carry is dropped
		Type: mpeg4audio.ObjectTypeAACLC, SampleRate: f.SampleRate, ChannelConfig: uint8(f.Channels), AU: sample,
	}}.Marshal()
	return append(b, frame...)
}

// Framer writes MP3, AAC as ADTS, or Opus as Ogg.
type Framer struct {
	Demuxer string // ffmpeg's name for the format
	Header  []byte // what each decoder must read first

	format   mpegaudio.Format // zero for Opus
	sequence uint32           // sequence number of the next Ogg page
	granule  int64            // Ogg granule position: the Opus samples so far
}

// NewFramer returns a Framer, or an error if the codec is not supported.
func NewFramer(c media.Codec) (*Framer, error) {
	f := &Framer{format: FormatOf(c)}
	source, isOpus := c.(*codec.Opus)
	switch {
	case isOpus:
		f.Demuxer = "ogg"
		f.Header = f.opusHeader(source.Channels())
	case f.format.Codec == mpegaudio.MP3:
		f.Demuxer = "mp3"
	case f.format.Codec == mpegaudio.AAC:
		f.Demuxer = "aac"
	default:
		return nil, fmt.Errorf("this kind of %s is not supported", c.Name())
	}
	return f, nil
}

// Append appends an MP4 sample to b. It drops a sample that the format cannot carry.
func (f *Framer) Append(b, sample []byte) []byte {
	if f.format.Codec != 0 { // MP3 or AAC; the rest of the function handles Opus
		return AppendFrame(b, f.format, sample)
	}
	if len(sample) > ogg.MaxPagePacket {
		return b
	}
	f.granule += opus.PacketDuration2(sample)
	return f.appendPage(b, noFlags, sample)
}

// opusHeader returns the two header pages of Ogg Opus (RFC 7845, section 5).
func (f *Framer) opusHeader(channels int) []byte {
	// The identification header holds version 1, the channel count, a pre-skip of 0, the sample
	// rate, a gain of 0 and channel mapping family 0.
	head := append([]byte("OpusHead\x01"), byte(channels), 0, 0)
	head = binary.LittleEndian.AppendUint32(head, 48000)
	pages := f.appendPage(nil, ogg.First, append(head, 0, 0, 0))
	// The comment header has an empty vendor string and no comments.
	return f.appendPage(pages, noFlags, append([]byte("OpusTags"), make([]byte, 8)...))
}

// noFlags is the flags byte of every Ogg page but the first.
const noFlags = 0

func (f *Framer) appendPage(b []byte, flags byte, packet []byte) []byte {
	const serial = 1 // identifies the logical Ogg stream, of which there is only one
	b = append(b, ogg.NewPage(flags, serial, f.sequence, f.granule, packet)...)
	f.sequence++
	return b
}
