package rtp

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/bluenviron/gortsplib/v4/pkg/description"
	"github.com/bluenviron/gortsplib/v4/pkg/format"

	"shoal/ingest/convert"
	"shoal/internal/media"
)

// UnsupportedError reports a codec that cannot be ingested.
type UnsupportedError struct {
	Kind media.Kind
	Name string
}

func (e *UnsupportedError) Error() string {
	if e.Kind == media.Video {
		return fmt.Sprintf("unsupported video codec %s: use H.264, H.265 or AV1", e.Name)
	}
	return fmt.Sprintf("unsupported audio codec %s: use AAC, Opus, MP3, G.711 or PCM", e.Name)
}

// ParametersError reports invalid or unsupported parameters of a supported codec.
type ParametersError struct {
	Kind media.Kind
	Err  error
}

func (e *ParametersError) Error() string {
	return fmt.Sprintf("unsupported %s parameters: %v", e.Kind, e.Err)
}

func (e *ParametersError) Unwrap() error { return e.Err }

// Selection is a format of a session description and the media that offers it.
type Selection struct {
	Media  *description.Media
	Format format.Format
}

// InvalidAACEncoding is a placeholder SDP encoding name. rtsp.RepairSDP gives it to an AAC track
// whose parameters cannot be parsed, so that Select can report the problem.
const InvalidAACEncoding = "invalid-aac"

// Select picks the first supported format of each of the given kinds. It skips everything else,
// such as ONVIF metadata. If the sender offers a kind only in unusable formats, Select returns an
// *UnsupportedError or a *ParametersError instead of dropping that kind. The result is empty if the
// sender offers none of the kinds.
//
// A back channel is used only if it is the only track of its kind, because some cameras mark their
// microphone as a back channel.
func Select(session *description.Session, kinds ...media.Kind) (selected []Selection, err error) {
	for _, kind := range kinds {
		regular, backChannels := offeredFormats(session, kind)
		candidates := regular
		if len(regular) == 0 {
			candidates = backChannels
		}
		i := slices.IndexFunc(candidates, func(s Selection) bool { return kindOf(s.Format) == kind })
		switch {
		case i >= 0:
			selected = append(selected, candidates[i])
		case len(regular) == 0: // the sender does not offer this kind, which is no error
		case nameOf(regular[0].Format) == InvalidAACEncoding:
			return nil, &ParametersError{kind, errors.New("the AAC parameters in the SDP are missing or invalid")}
		default:
			return nil, &UnsupportedError{kind, nameOf(regular[0].Format)}
		}
	}
	return selected, nil
}

// offeredFormats lists the formats of all tracks of one kind, whether or not they are supported. A
// back channel is a track on which a camera receives audio for its speaker.
func offeredFormats(session *description.Session, kind media.Kind) (regular, backChannels []Selection) {
	for _, m := range session.Medias {
		if string(m.Type) != kind.String() {
			continue
		}
		for _, f := range m.Formats {
			if m.IsBackChannel {
				backChannels = append(backChannels, Selection{m, f})
			} else {
				regular = append(regular, Selection{m, f})
			}
		}
	}
	return regular, backChannels
}

// kindOf returns a format's media kind, or 0 if the format is unsupported.
func kindOf(f format.Format) media.Kind {
	switch f := f.(type) {
	case *format.H264, *format.H265, *format.AV1:
		return media.Video
	case *format.MPEG4Audio, *format.MPEG4AudioLATM, *format.MPEG1Audio, *format.G711, *format.LPCM:
		return media.Audio
	case *format.Opus:
		if f.ChannelCount <= 2 {
			return media.Audio
		}
	}
	return 0
}

// nameOf returns a format's codec name for error messages.
func nameOf(f format.Format) string {
	switch f.(type) {
	case *format.MPEG4Audio, *format.MPEG4AudioLATM:
		return "AAC"
	case *format.G711:
		return "G.711"
	case *format.Generic: // unknown to the library; its name is taken from the SDP below
	default:
		return f.Codec()
	}
	name, _, _ := strings.Cut(f.RTPMap(), "/")
	if name == "" || len(name) > 32 || strings.ContainsFunc(name, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return fmt.Sprintf("RTP payload type %d", f.PayloadType())
	}
	return name
}

var linearFormats = map[int]string{8: "u8", 16: "s16be", 24: "s24be"}

func newDepacketizer(ctx context.Context, t *Track, f format.Format) (depacketizer, error) {
	var video videoSyntax
	var audio audioSyntax
	var mayFragment bool
	var err error
	switch f := f.(type) {
	case *format.H264:
		video, err = newH264(f)
	case *format.H265:
		video, err = newH265(f)
	case *format.AV1:
		video, err = newAV1(f)
	case *format.MPEG4Audio:
		audio, err = newAAC(f)
		mayFragment = true
	case *format.MPEG4AudioLATM:
		audio, err = newLATM(f)
		mayFragment = true
	case *format.Opus:
		audio, err = newOpus()
	case *format.MPEG1Audio:
		audio = newMP3()
	case *format.G711:
		in := convert.Input{Format: "alaw", SampleRate: f.SampleRate, Channels: f.ChannelCount}
		if f.MULaw {
			in.Format = "mulaw"
		}
		const bitsPerSample = 8
		return newPCM(ctx, t, in, bitsPerSample)
	case *format.LPCM:
		in := convert.Input{Format: linearFormats[f.BitDepth], SampleRate: f.SampleRate, Channels: f.ChannelCount}
		return newPCM(ctx, t, in, f.BitDepth)
	}
	if video != nil {
		return &videoDepacketizer{track: t, syntax: video}, err
	}
	return &audioDepacketizer{track: t, decode: audio, mayFragment: mayFragment}, err
}
