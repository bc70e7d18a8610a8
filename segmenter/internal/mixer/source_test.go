package mixer

import (
	"fmt"
	"log/slog"
	"slices"
	"testing"
	"time"

	"shoal/internal/live"
	"shoal/internal/media"
	"shoal/internal/media/codec"
	"shoal/internal/sys/sandbox"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
	"shoal/segmenter/cmaf"
)

// An interpreter who sends AAC stays connected through a talk that must not be recorded.
func TestConversionOutlastsUnrecordedTalk(t *testing.T) {
	const segments, unrecorded, frames, ticks = 5, 2, 90, 1024
	testenv.Program(t, "ffmpeg", "-c:a", "libopus")
	aac, err := codec.ParseAAC([]byte{0x11, 0x90}) // AAC-LC, 48 kHz, stereo
	assert.NoError(t, err)
	track := media.Track{ID: 1, Codec: aac, Timescale: opusRate, Channels: 2}
	header, err := cmaf.Init([]media.Track{track})
	assert.NoError(t, err)
	segmentDuration := media.TicksToDuration(frames*ticks, opusRate)
	stream := live.NewHub(live.DefaultConfig()).Open("booth", media.Position{})
	init := &media.Init{
		Live: stream.ID(), Epoch: media.Epoch{N: 1}, Tracks: []media.Track{track}, PartTarget: segmentDuration,
		Data: map[media.RenditionID][]byte{media.Main: header},
	}
	assert.NoError(t, stream.Begin(init))

	box := sandbox.New(slog.New(slog.DiscardHandler))
	var interpreter source
	defer interpreter.stop()
	samples := slices.Repeat([]cmaf.Sample{{Duration: ticks, Sync: true, Payload: aac.Silence()}}, frames)
	now := time.Now()
	for n := range uint64(segments) {
		c := &media.Chunk{
			Live: init.Live, Epoch: init.Epoch, Seq: n, Track: track.ID, DTS: int64(n) * frames * ticks, Duration: frames * ticks,
			Timescale: opusRate, Independent: true, Segment: n, EndsPart: true, EndsSegment: true, Unrecorded: n == unrecorded,
		}
		c.Data = cmaf.Chunk(nil, uint32(n), c.Track, c.DTS, samples)
		assert.NoError(t, stream.Append(c))
		now = now.Add(segmentDuration)
		interpreter.observe(stream, now)
		interpreter.convert(t.Context(), box, now)
	}
	eventually := assert.Poller{Timeout: time.Minute, Interval: 20 * time.Millisecond}
	eventually.NoError(t, "the audio after the talk is converted", func() error {
		if end := interpreter.runs[0].opusEnd(); end < segments*segmentDuration-maxHeldBack {
			return fmt.Errorf("it ends at %v", end)
		}
		return nil
	})
}
