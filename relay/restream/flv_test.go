package restream

import (
	"math/rand/v2"
	"testing"
	"time"

	"shoal/internal/live"
	"shoal/internal/media"
	"shoal/internal/network/rtmp"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/segments"
)

// The tracks of a run start and end at different times. Played back to back, the audio must still
// be with its video after any number of restarts.
func TestAudioIsContiguousAcrossRestarts(t *testing.T) {
	const (
		audioFrame = 1024 * time.Second / 48000
		marker     = 0xff // the payload of the frames that belong together
	)
	video, _ := encodeKeyframe(t)
	init := &media.Init{Tracks: []media.Track{{ID: 1, Codec: video, Timescale: 48000}, {ID: 2, Codec: silentTrack.Codec, Timescale: 48000}}}
	var played, flash time.Duration
	m := muxer{send: func(kind rtmp.Type, ms uint32, body []byte) error {
		at := time.Duration(ms) * time.Millisecond
		isMarked := body[len(body)-1] == marker
		if kind == rtmp.Video && isMarked {
			flash = at
		}
		if kind != rtmp.Audio || body[1] == 0 {
			return nil
		}
		if (at - played).Abs() > time.Millisecond {
			t.Fatalf("an audio frame starts at %v, but the previous one ends at %v", at, played)
		}
		if isMarked && (played-flash).Abs() > audioFrame/2+time.Millisecond {
			t.Fatalf("the audio for the frame at %v is played at %v", flash, played)
		}
		played += audioFrame
		return nil
	}}
	write := func(track uint32, dts, duration int64, payload byte, restart bool) {
		data := segments.Chunk(track, dts, duration, []byte{0, 0, 0, 1, payload})
		c := &media.Chunk{Track: track, DTS: dts, Duration: duration, Timescale: 48000, Independent: true, Data: data}
		assert.NoError(t, m.write(live.Item{Init: init, Chunk: c, Restart: restart}))
	}
	rng := rand.New(rand.NewPCG(1, 2))
	for range 200 {
		start, audioDelay := rng.Int64N(1e6), 1+rng.Int64N(3000)
		write(1, start, audioDelay, 0, true)
		write(1, start+audioDelay, 4800, marker, false)
		write(2, start+audioDelay, 1024, marker, false)
		for i := range rng.Int64N(8) {
			write(2, start+audioDelay+(i+1)*1024, 1024, 0, false)
		}
		assert.NoError(t, m.fill(time.Duration(rng.IntN(2))*fillStep, nil))
	}
}
