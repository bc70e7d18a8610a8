package pipeline

import (
	"slices"
	"testing"

	"shoal/ingest"
	"shoal/internal/media"
	"shoal/internal/media/codec"
)

func TestSpareHeader(t *testing.T) {
	stereo, _ := codec.ParseAAC([]byte{0x11, 0x90})
	mono, _ := codec.ParseAAC([]byte{0x11, 0x88})
	opus, _ := codec.NewOpus(2)
	audio := func(data ...byte) ingest.Packet { return ingest.Packet{Kind: media.Audio, Data: data} }
	frame := audio(stereo.Silence()...)
	for _, tt := range []struct {
		name     string
		previous media.Codec
		packets  []ingest.Packet
		want     []int // the packets that get a header
	}{
		{"no header", stereo, []ingest.Packet{{Kind: media.Video, Data: frame.Data}, frame, frame}, []int{1}},
		{"own header", stereo, []ingest.Packet{{Kind: media.Audio, Codec: stereo}, frame}, nil},
		{"ADTS", stereo, []ingest.Packet{audio(0xff, 0xf1, 0x4c, 0x80, 0x01, 0x1f, 0xfc, 0x21), frame}, nil},
		{"other channels", mono, []ingest.Packet{frame}, nil},
		{"other codec", opus, []ingest.Packet{frame}, nil},
		{"first connection", nil, []ingest.Packet{frame}, nil},
	} {
		h := newSpareHeader(tt.previous)
		var got []int
		for i, p := range tt.packets {
			if header, ok := h.before(p); ok && header.Codec == tt.previous {
				got = append(got, i)
			}
		}
		if !slices.Equal(got, tt.want) {
			t.Errorf("%s: packets %v get a header, want %v", tt.name, got, tt.want)
		}
	}
}
