package hlscheck

import (
	"testing"

	"shoal/internal/media"
	"shoal/internal/media/codec"
	"shoal/internal/testkit/assert"
	"shoal/segmenter/cmaf"
)

func TestAudioGaps(t *testing.T) {
	must := func(c media.Codec, err error) media.Codec {
		assert.NoError(t, err)
		return c
	}
	for _, tt := range []struct {
		codec media.Codec
		rate  uint32
		ticks int64
	}{
		{must(codec.ParseAAC([]byte{0x11, 0x90})), 48000, 1024},
		{must(codec.NewOpus(2)), 48000, 960},
		{must(codec.NewMP3([]byte{0xff, 0xfb, 0x90, 0x00})), 44100, 1152},
		{must(codec.NewMP3([]byte{0xff, 0xf3, 0x80, 0x00})), 22050, 576},
	} {
		data, err := cmaf.Init([]media.Track{{ID: 2, Codec: tt.codec, Timescale: tt.rate, Language: "und"}})
		assert.NoError(t, err)
		init, err := parseInit(data)
		assert.NoError(t, err)
		var samples []cmaf.Sample
		for _, extra := range []int64{0, 1, 0, -1, 0} {
			samples = append(samples, cmaf.Sample{Duration: tt.ticks + extra, Sync: true, Payload: tt.codec.Silence()})
		}
		chunks, err := parseChunks(init, cmaf.Chunk(nil, 1, 2, 0, samples))
		if err != nil || chunks[0].audioGaps != 2 {
			t.Errorf("%s at %d Hz: got %+v and %v, want a gap and an overlap", tt.codec.Name(), tt.rate, chunks, err)
		}
	}
}
