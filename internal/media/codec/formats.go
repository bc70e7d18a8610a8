package codec

import (
	"errors"
	"fmt"
	"strings"

	"github.com/bluenviron/mediacommon/v2/pkg/formats/mp4/codecs"

	"shoal/internal/media"
)

// ErrUnsupported is returned for a codec that Shoal cannot carry.
var ErrUnsupported = errors.New("unsupported codec")

// Format describes one supported codec.
type Format struct {
	Name   string // as returned by media.Codec.Name
	FourCC string // in Enhanced RTMP
	Kind   media.Kind
	// Parse is the inverse of media.Codec.Config.
	Parse func(config []byte) (media.Codec, error)
}

// Formats lists the supported codecs. It must not be modified.
var Formats = []Format{
	{"H.264", "avc1", media.Video, parser(ParseH264)},
	{"H.265", "hvc1", media.Video, parser(ParseH265)},
	{"AV1", "av01", media.Video, parser(ParseAV1)},
	{"AAC", "mp4a", media.Audio, parser(ParseAAC)},
	{"Opus", "Opus", media.Audio, parser(ParseOpus)},
	{"MP3", ".mp3", media.Audio, parser(NewMP3)},
}

// Lookup returns the format with the given name or FourCC.
func Lookup(name string) (Format, bool) {
	for _, f := range Formats {
		if f.Name == name || f.FourCC == name {
			return f, true
		}
	}
	return Format{}, false
}

// FromSampleEntry returns the codec that a mediacommon MP4 sample entry describes. The error wraps
// ErrUnsupported, or the codec's own configuration error.
func FromSampleEntry(entry codecs.Codec) (media.Codec, error) {
	switch e := entry.(type) {
	case *codecs.H264:
		return asCodec(H264FromParameterSets([][]byte{e.SPS}, [][]byte{e.PPS}))
	case *codecs.H265:
		return asCodec(NewH265(e.VPS, e.SPS, e.PPS))
	case *codecs.AV1:
		return asCodec(NewAV1(e.SequenceHeader))
	case *codecs.Opus:
		return asCodec(NewOpus(e.ChannelCount))
	case *codecs.MPEG1Audio:
		return asCodec(mp3WithRate(e.SampleRate, e.ChannelCount))
	case *codecs.MPEG4Audio:
		config, err := e.Config.Marshal()
		if err != nil {
			return nil, fmt.Errorf("%w: %w", ErrAACConfig, err)
		}
		return asCodec(ParseAAC(config))
	}
	return nil, fmt.Errorf("%w: %s", ErrUnsupported, strings.TrimPrefix(fmt.Sprintf("%T", entry), "*codecs."))
}

// parser adapts a codec's constructor to the type of Format.Parse.
func parser[C media.Codec](parse func([]byte) (C, error)) func([]byte) (media.Codec, error) {
	return func(config []byte) (media.Codec, error) { return asCodec(parse(config)) }
}

// asCodec keeps a nil pointer from becoming a non-nil interface.
func asCodec[C media.Codec](c C, err error) (media.Codec, error) {
	if err != nil {
		return nil, err
	}
	return c, nil
}
