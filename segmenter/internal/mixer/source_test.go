package mixer

import (
	"errors"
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

// AAC continues through a talk that must not be recorded. Only the room's is left out by its flags.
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
	interpreter, room := source{}, source{isParent: true}
	defer interpreter.stop()
	defer room.stop()
	samples := slices.Repeat([]cmaf.Sample{{Duration: ticks, Sync: true, Payload: aac.Silence()}}, frames)
	now := instant{wall: time.Now()}
	for n := range uint64(segments) {
		c := &media.Chunk{
			Live: init.Live, Epoch: init.Epoch, Seq: n, Track: track.ID, DTS: int64(n) * frames * ticks, Duration: frames * ticks,
			Timescale: opusRate, Independent: true, Segment: n, EndsPart: true, EndsSegment: true, Unrecorded: n == unrecorded,
		}
		c.Data = cmaf.Chunk(nil, uint32(n), c.Track, c.DTS, samples)
		assert.NoError(t, stream.Append(c))
	}
	interpreter.observe(stream.Window(media.Main), now)
	room.observe(stream.Window(media.Main), now)
	eventually := assert.Poller{Timeout: time.Minute, Interval: 20 * time.Millisecond}
	for n := range segments - 1 {
		for _, s := range []*source{&interpreter, &room} {
			start := time.Duration(n) * segmentDuration
			eventually.NoError(t, "the segment is converted", func() error {
				packets, isReady, err := s.runs[0].opus(t.Context(), box, start-margin, start+segmentDuration, now)
				assert.NoError(t, err)
				if !isReady {
					return errors.New("ffmpeg is not ready")
				}
				middle := start + segmentDuration/2
				hasMiddle := slices.ContainsFunc(packets, func(f frame) bool { return (f.start - middle).Abs() < frameDuration })
				if want := !s.isParent || n != unrecorded; hasMiddle != want {
					t.Errorf("with isParent = %t, segment %d has audio: %t", s.isParent, n, hasMiddle)
				}
				return nil
			})
		}
	}
}
