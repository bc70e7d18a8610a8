package soundout

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/formats/fmp4"

	"shoal/internal/live"
	"shoal/internal/live/jobs"
	"shoal/internal/media"
	"shoal/internal/media/codec"
	"shoal/internal/sys/alsa"
	"shoal/internal/sys/sandbox"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/clips"
	"shoal/internal/testkit/segments"
	"shoal/internal/testkit/testenv"
)

const (
	streamID = media.LiveID("7b1f3a52-9c1d-4e0a-8f5e-2f6a1c0d9e11")
	cardRate = 44100
)

// testCard is a sound card that measures the pitch of what it plays. A real driver is tested in the
// appliance image: see firmware/image/test/playback.sh.
type testCard struct {
	hertz     atomic.Int64 // rounded to 100
	unplugged atomic.Bool
	underrun  atomic.Int64 // Unix time
	closed    atomic.Bool
}

func (c *testCard) HasNode(string) bool { return true }
func (c *testCard) Rate() int           { return cardRate }

func (c *testCard) OpenOutput(context.Context, *jobs.Job, string) (alsa.Output, error) { return c, nil }

func (c *testCard) LastUnderrun() time.Time { return time.Unix(c.underrun.Load(), 0) }

func (c *testCard) Close() error {
	c.closed.Store(true)
	return nil
}

func (c *testCard) Write(frames []alsa.Frame) error {
	if c.unplugged.Load() {
		return syscall.ENODEV
	}
	crossings := 0
	for i := 1; i < len(frames); i++ {
		if (frames[i-1][0] < 500) != (frames[i][0] < 500) {
			crossings++
		}
	}
	hertz := crossings * cardRate / 2 / len(frames)
	c.hertz.Store(int64((hertz + 50) / 100 * 100))
	time.Sleep(time.Duration(len(frames)) * time.Second / cardRate)
	return nil
}

// sendUntil connects an encoder that loops a clip in real time until done returns true.
func sendUntil(t *testing.T, stream *live.Stream, epoch uint64, encoding string, done func() bool) {
	t.Helper()
	clip := clips.Encode(t, "-f lavfi -i "+encoding+" -t 1 -strict -2 -movflags empty_moov+default_base_moof+skip_trailer -f mp4 -")
	var init fmp4.Init
	var parts fmp4.Parts
	assert.NoError(t, init.Unmarshal(bytes.NewReader(clip)))
	assert.NoError(t, parts.Unmarshal(clip[bytes.Index(clip, []byte("moof"))-4:]))
	c, err := codec.FromSampleEntry(init.Tracks[0].Codec)
	assert.NoError(t, err)
	track := media.Track{ID: 2, Codec: c, Timescale: init.Tracks[0].TimeScale, Channels: 1, Language: "und"}
	cutter := segments.NewCutter(streamID, media.Epoch{N: epoch}, stream.Position(), stream)
	assert.NoError(t, cutter.Begin(media.Begin{Tracks: []media.Track{track}}))
	samples := parts[0].Tracks[0].Samples
	ticks := int64(samples[1].Duration)
	deadline := time.Now().Add(time.Minute)
	for i := 0; !done(); i++ {
		if time.Now().After(deadline) {
			t.Fatalf("the card did not play %s", encoding)
		}
		dts := int64(i) * ticks
		assert.NoError(t, cutter.Unit(media.Unit{
			Track: track.ID, DTS: dts, PTS: dts, Duration: ticks, Key: true, Payload: samples[i%len(samples)].Payload, Arrival: time.Now(),
		}))
		time.Sleep(media.TicksToDuration(ticks, track.Timescale))
	}
}

// The card stays open while sources with different codecs follow each other, as a fallback does.
func TestPlay(t *testing.T) {
	testenv.Program(t, "ffmpeg")
	hub, card, job := live.NewHub(live.DefaultConfig()), &testCard{}, &jobs.Job{Stream: streamID}
	svc := &Service{
		Cards:   card,
		Sandbox: sandbox.New(slog.New(slog.DiscardHandler)),
		Find:    func(_ context.Context, id media.LiveID) (*live.Stream, bool) { return hub.Stream(id) },
	}
	result := make(chan error, 1)
	go func() { result <- svc.run(t.Context(), job, Setting{Buffer: minBufferMillis, Mono: true}) }()
	awaitSilence := func() {
		t.Helper()
		deadline := time.Now().Add(time.Minute)
		for job.Status().State != jobs.Waiting || card.hertz.Load() != 0 {
			if time.Now().After(deadline) {
				t.Fatalf("the job is %+v, want it waiting in silence", job.Status())
			}
			time.Sleep(10 * time.Millisecond)
		}
	}
	plays := func(hertz int64) func() bool {
		return func() bool { return card.hertz.Load() == hertz && job.Status().State == jobs.Running }
	}

	awaitSilence()
	stream := hub.Open(streamID, media.Position{})
	sendUntil(t, stream, 1, "sine=1000:r=48000 -c:a aac", plays(1000))
	sendUntil(t, stream, 2, "sine=2000:r=44100 -c:a libmp3lame", plays(2000))
	awaitSilence()
	card.underrun.Store(time.Now().Unix())
	sendUntil(t, stream, 3, "sine=3000:r=48000 -c:a libopus", func() bool {
		return plays(3000)() && job.Status().Reason == "underrun"
	})

	card.unplugged.Store(true)
	select {
	case err := <-result:
		if !errors.Is(err, syscall.ENODEV) || !card.closed.Load() {
			t.Errorf("got %v, want the card's error and a closed card", err)
		}
	case <-time.After(time.Minute):
		t.Fatal("the job continues without its card")
	}
}
