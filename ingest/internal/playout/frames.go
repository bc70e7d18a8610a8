package playout

import (
	"fmt"

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/mpeg4audio"
	"github.com/bluenviron/mediacommon/v2/pkg/formats/mp4/codecs"

	"shoal/ingest"
	"shoal/internal/media"
	"shoal/internal/media/mpegaudio"
)

// Framer turns the main audio track of any source into a stream of MP3 or ADTS frames.
type Framer struct{ codec media.Codec }

// Frames returns the frames in a packet, if any. It fails for other codecs.
func (f *Framer) Frames(p ingest.Packet) ([]byte, error) {
	if p.Kind != media.Audio || p.Track != 0 {
		return nil, nil
	}
	if p.Codec != nil {
		f.codec = p.Codec
	}
	if f.codec == nil || len(p.Data) == 0 {
		return p.Data, nil
	}
	switch c := f.codec.SampleEntry().(type) {
	case *codecs.MPEG1Audio:
		return p.Data, nil
	case *codecs.MPEG4Audio:
		if h, ok := mpegaudio.ParseHeader(p.Data); ok && h.Codec == mpegaudio.AAC {
			return p.Data, nil // it already has an ADTS header
		}
		return mpeg4audio.ADTSPackets{{
			Type: mpeg4audio.ObjectTypeAACLC, SampleRate: c.Config.SampleRate, ChannelConfig: c.Config.ChannelConfig, AU: p.Data,
		}}.Marshal()
	}
	return nil, fmt.Errorf("the audio is %s instead of MP3 or AAC", f.codec.Name())
}
