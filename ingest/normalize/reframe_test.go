package normalize

import (
	"bytes"
	"encoding/binary"
	"slices"
	"testing"

	avc "github.com/bluenviron/mediacommon/v2/pkg/codecs/h264"
	"github.com/bluenviron/mediacommon/v2/pkg/codecs/mpeg4audio"

	"shoal/ingest"
	"shoal/internal/media"
	"shoal/internal/media/codec"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// annexB joins the NAL units of a sample with a start code, and adds c's parameter sets to keyframes.
func annexB(c media.Codec, sample []byte, code string) []byte {
	var units avc.AVCC
	must(0, units.Unmarshal(sample))
	if avc.IsRandomAccess(units) {
		sps, pps := c.(*codec.H264).ParameterSets()
		units = slices.Concat(sps, pps, units)
	}
	return append([]byte(code), bytes.Join(units, []byte(code))...)
}

func adts(frame []byte) []byte {
	return must(mpeg4audio.ADTSPackets{{Type: 2, SampleRate: 44100, ChannelConfig: 2, AU: frame}}.Marshal())
}

func TestRepairMatchesCleanInput(t *testing.T) {
	a, clean := encode(t, testVideo+testAudio+testCodec+"-slices 2")
	want, _ := play(t, &a, clean)
	c := want.runs[0].Tracks[0].Codec
	for _, tc := range []struct {
		name string
		kind media.Kind
		wrap func([]byte) []byte
	}{
		{"Annex B", media.Video, func(b []byte) []byte { return annexB(c, b, "\x00\x00\x00\x01") }},
		{"short start codes", media.Video, func(b []byte) []byte { return annexB(c, b, "\x00\x00\x01") }},
		{"start codes inside a unit", media.Video, func(b []byte) []byte {
			b = annexB(c, b, "\x00\x00\x00\x01")
			binary.BigEndian.PutUint32(b, uint32(len(b)-4))
			return b
		}},
		{"in-band parameter sets", media.Video, func(b []byte) []byte {
			var units avc.AnnexB
			must(0, units.Unmarshal(annexB(c, b, "\x00\x00\x01")))
			return must(avc.AVCC(units).Marshal())
		}},
		{"ADTS", media.Audio, adts},
		{"ADTS with CRC", media.Audio, func(b []byte) []byte {
			b = adts(append([]byte{0xab, 0xcd}, b...))
			b[1] &^= 1
			return b
		}},
	} {
		for _, header := range []bool{true, false} {
			var packets []ingest.Packet
			for _, p := range clean {
				if p.Kind == tc.kind && p.Codec == nil {
					p.Data = tc.wrap(p.Data)
				}
				if header || p.Kind != tc.kind || p.Codec == nil {
					packets = append(packets, p)
				}
			}
			got, _ := play(t, &a, packets)
			equal := func(a, b media.Unit) bool { return a.PTS == b.PTS && bytes.Equal(a.Payload, b.Payload) }
			g, w := got.runs[0], want.runs[0]
			if !slices.EqualFunc(g.video, w.video, equal) || !slices.EqualFunc(g.audio, w.audio, equal) ||
				!slices.EqualFunc(g.Tracks, w.Tracks, func(a, b media.Track) bool { return sameCodec(a.Codec, b.Codec) }) {
				t.Errorf("%s, sequence header %v: output differs from that of the clean input", tc.name, header)
			}
		}
	}
}

func TestSeveralADTSFramesInOnePacket(t *testing.T) {
	data := slices.Concat(adts(audioFrame(0)), adts(audioFrame(1)), adts(audioFrame(2)), adts(audioFrame(3))[:9])
	_, n := play(t, &ingest.Announcement{Audio: true}, []ingest.Packet{{Kind: media.Audio, Data: data}})
	if s := n.Stats().Audio; s.Units != 3 || s.Dropped[DropDamaged] != 1 {
		t.Errorf("got %+v, want 3 frames and 1 damaged", s)
	}
}
