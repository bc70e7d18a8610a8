package station

import (
	"io"
	"testing"

	"shoal/ingest"
	"shoal/ingest/icecast"
	"shoal/internal/media"
	"shoal/internal/testkit/assert"
)

func TestLostOpusBecomesSilence(t *testing.T) {
	frames := 0
	count := func(p ingest.Packet) error {
		if len(p.Data) > 0 {
			frames++
		}
		return nil
	}
	w := &webrtcSession{demux: func(pages io.Reader) error {
		return icecast.Demux(t.Context(), pages, icecast.DemuxOptions{Packet: count, SetTitle: func(string) {}})
	}}
	// Three packets are lost, and then the clock jumps by an hour.
	for _, millis := range []uint32{500, 521, 600, 3_600_000} {
		assert.NoError(t, w.Packet(ingest.Packet{Kind: media.Audio, Time: millis, Data: opusSilence}))
	}
	w.flush()
	if want := 4 + 3 + 150; frames != want {
		t.Errorf("got %d frames, want %d", frames, want)
	}
}
