package icecast

import (
	"github.com/bluenviron/mediacommon/v2/pkg/codecs/mpeg4audio"
	"github.com/bluenviron/mediacommon/v2/pkg/formats/mp4/codecs"

	"shoal/internal/media"
	"shoal/internal/media/codec"
	"shoal/internal/media/mpegaudio"
)

// defaultMP3 is the target format for converting other codecs: 48 kHz stereo MP3. NewMP3 cannot
// fail for this header.
var defaultMP3, _ = codec.NewMP3([]byte{0xff, 0xfb, 0x94, 0x00})

// formatOf returns the format in which listeners can receive c unchanged, or the zero Format.
func formatOf(c media.Codec) mpegaudio.Format {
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

// listenerCodec returns the codec that a new listener receives from a source with the given codec.
func listenerCodec(source media.Codec, mp3Only bool) media.Codec {
	if c := formatOf(source).Codec; c == mpegaudio.MP3 || c == mpegaudio.AAC && !mp3Only {
		return source
	}
	return defaultMP3
}

func contentType(f mpegaudio.Format) string {
	if f.Codec == mpegaudio.AAC {
		return "audio/aac"
	}
	return "audio/mpeg"
}

// appendFrame appends an MP4 sample as a frame of the given format. The ADTS header of HE-AAC
// describes its AAC-LC core, and the decoder finds the extensions itself.
func appendFrame(b []byte, f mpegaudio.Format, sample []byte) []byte {
	if f.Codec != mpegaudio.AAC {
		return append(b, sample...)
	}
	frame, _ := mpeg4audio.ADTSPackets{{ // a sample that ADTS cannot carry is dropped
		Type: mpeg4audio.ObjectTypeAACLC, SampleRate: f.SampleRate, ChannelConfig: uint8(f.Channels), AU: sample,
	}}.Marshal()
	return append(b, frame...)
}
