package cutter

import (
	"bytes"
	"slices"
	"testing"
	"time"

	"shoal/internal/live"
	"shoal/internal/live/m3u8"
	"shoal/internal/media"
	"shoal/internal/testkit/assert"
)

// ladder feeds a cutter 30 fps video with a keyframe every 2 s, audio, and a 360p track.
type ladder struct {
	t      *testing.T
	stream *live.Stream
	cutter *Cutter
	low    media.Track
	origin int64 // frame at which the run began

	frame    int64
	lag      int64 // of the 360p track, in frames
	every    int64 // it has every nth frame
	reorder  int64 // its DTS is this many frames before its PTS
	keyShift int64 // its keyframes are this many frames late
	silent   bool

	unrecorded bool
}

func newLadder(t *testing.T) *ladder {
	l := &ladder{t: t, low: videoTrack(), every: 1}
	l.low.ID, l.low.Width, l.low.Height = 3, 640, 360
	l.stream = live.NewHub(live.DefaultConfig()).Open(media.NewLiveID(), media.Position{Segment: 1})
	l.connect(1)
	return l
}

func (l *ladder) connect(epoch uint64) {
	l.cutter = New(l.stream.ID(), media.Epoch{N: epoch}, l.stream.Position(), l.stream, Config{})
	l.begin()
}

func (l *ladder) begin() {
	l.origin = l.frame
	assert.NoError(l.t, l.cutter.Begin(media.Begin{Tracks: []media.Track{videoTrack(), audioTrack(48000)}, Origin: time.Duration(l.frame) * time.Second / 30}))
}

func (l *ladder) play(frames int) {
	for range frames {
		n := l.frame - l.origin
		assert.NoError(l.t, l.cutter.Unit(media.Unit{Track: 1, DTS: n * 3000, PTS: n * 3000, Duration: 3000, Key: l.frame%60 == 0, Payload: make([]byte, 500), Arrival: date, Unrecorded: l.unrecorded}))
		assert.NoError(l.t, l.cutter.Unit(media.Unit{Track: 2, DTS: n * 1600, PTS: n * 1600, Duration: 1600, Key: true, Payload: make([]byte, 20), Arrival: date, Unrecorded: l.unrecorded}))
		if n := l.frame - l.lag; n >= 0 && n%l.every == 0 && !l.silent {
			l.cutter.Alternate(&l.low, media.Unit{
				Track: 3, DTS: (n - l.reorder) * 3000, PTS: n * 3000, Duration: 3000 * l.every, Key: n%60 == l.keyShift, Payload: make([]byte, 100),
			})
		}
		l.frame++
	}
}

func (l *ladder) listed() bool { return slices.Contains(l.stream.Alternates(), "360p") }

// check compares the complete 360p segments, which must be first to last, with the main ones.
func (l *ladder) check(first, last uint64) {
	l.t.Helper()
	w, main := l.stream.Window("360p"), l.stream.Window(media.Main)
	if w == nil || w.Dropped || w.Retained()[0].Number != first || w.Segment(last) == nil || !w.Segment(last).Complete {
		l.t.Fatalf("360p has %+v, want segments %d to %d", w, first, last)
	}
	for n := first; n <= last; n++ {
		got, want := w.Segment(n), main.Segment(n)
		if got.Start != want.Start || got.Duration != want.Duration || !got.Date.Equal(want.Date) || len(got.Parts) != len(want.Parts) ||
			got.Independent != want.Independent || got.Discontinuity != want.Discontinuity ||
			got.DiscontinuitySequence != want.DiscontinuitySequence || got.Size >= want.Size {
			l.t.Errorf("segment %d is\n%+v, main has\n%+v", n, got, want)
		}
		gotPTS, gotAudio := presented(got)
		wantPTS, wantAudio := presented(want)
		var sampled []int64
		for i := 0; i < len(wantPTS); i += int(l.every) {
			sampled = append(sampled, wantPTS[i])
		}
		if !slices.Equal(gotPTS, sampled) || !slices.Equal(gotAudio, wantAudio) {
			l.t.Errorf("segment %d presents video at %v, want %v; audio at %v, want %v", n, gotPTS, sampled, gotAudio, wantAudio)
		}
	}
}

func presented(s *media.Segment) (video, audio []int64) {
	for _, p := range s.Parts {
		for _, c := range p.Chunks {
			for sample := range c.Samples() {
				if c.Track == 1 {
					video = append(video, sample.PTS)
				} else {
					audio = append(audio, sample.PTS)
				}
			}
		}
	}
	return video, audio
}

func TestAlternateFollowsMain(t *testing.T) {
	alone := newLadder(t)
	alone.silent = true
	alone.play(340)
	want := m3u8.AppendMedia(nil, &m3u8.MediaPlaylist{Window: alone.stream.Window(media.Main)})
	for name, setUp := range map[string]func(*ladder){
		"together":        func(*ladder) {},
		"a second late":   func(l *ladder) { l.lag = 30 },
		"half frame rate": func(l *ladder) { l.every = 2 },
		"frames off grid": func(l *ladder) { l.every = 4 },
		"reordered":       func(l *ladder) { l.reorder = 2 },
	} {
		t.Run(name, func(t *testing.T) {
			l := newLadder(t)
			setUp(l)
			l.play(340)
			l.check(1, 5)
			if got := m3u8.AppendMedia(nil, &m3u8.MediaPlaylist{Window: l.stream.Window(media.Main)}); !bytes.Equal(got, want) {
				t.Errorf("the main playlist is\n%s\nwant\n%s", got, want)
			}
		})
	}
}

func TestUnrecordedReachesEveryRendition(t *testing.T) {
	l := newLadder(t)
	l.lag = 30
	l.play(115)
	l.unrecorded = true // from the end of segment 2 to the first frame of segment 4
	l.play(66)
	l.unrecorded = false
	l.play(200)
	for _, id := range []media.RenditionID{media.Main, media.AudioOnly, "360p"} {
		var got []uint64
		for _, s := range l.stream.Window(id).Retained() {
			if s.Unrecorded {
				got = append(got, s.Number)
			}
		}
		if want := []uint64{2, 3, 4}; !slices.Equal(got, want) {
			t.Errorf("%s: segments %v are unrecorded, want %v", id, got, want)
		}
	}
}

func TestAlternateStartsLateStallsAndReturns(t *testing.T) {
	l := newLadder(t)
	l.lag, l.silent = 20, true
	l.play(100)
	l.silent = false
	l.play(200)
	l.check(3, 4)

	l.silent = true
	l.play(60)
	if !l.listed() {
		t.Fatal("360p was dropped within 3 s")
	}
	l.play(45)
	if l.listed() || !l.stream.Window("360p").Dropped {
		t.Fatal("360p is still listed after stalling")
	}
	l.silent = false
	l.play(240)
	l.check(8, 10)

	l.cutter.EndAlternate(3)
	if l.listed() {
		t.Error("360p is still listed after its end")
	}
	for _, s := range l.stream.Window(media.Main).Retained() {
		if s.Discontinuity {
			t.Errorf("main segment %d has a discontinuity", s.Number)
		}
	}
}

func TestAlternateToleratesOffsetKeyframes(t *testing.T) {
	l := newLadder(t)
	l.keyShift = 2
	l.play(200)
	for _, s := range l.stream.Window("360p").Retained()[:3] {
		if video, _ := presented(s); !s.Independent || len(video) != 60 || video[0] != int64(s.Number-1)*180000+6000 {
			t.Errorf("segment %d (independent: %v) presents video at %v", s.Number, s.Independent, video)
		}
	}
}

func TestAlternateIsNotListedIfUnusable(t *testing.T) {
	for name, setUp := range map[string]func(*ladder){
		"misaligned keyframes": func(l *ladder) { l.keyShift = 7 },
		"too late":             func(l *ladder) { l.lag = 80 },
	} {
		l := newLadder(t)
		setUp(l)
		if l.play(400); l.stream.Window("360p") != nil {
			t.Errorf("%s: 360p exists", name)
		}
		if got := l.cutter.Misaligned(l.low.ID); got != (l.keyShift != 0) {
			t.Errorf("%s: Misaligned = %v", name, got)
		}
	}
}

func TestAlternateCrossesDiscontinuities(t *testing.T) {
	l := newLadder(t)
	l.lag = 25
	l.play(120)
	l.begin()
	l.play(160)
	l.check(1, 4)

	l = newLadder(t)
	l.play(120)
	assert.NoError(l.t, l.cutter.Close())
	l.stream.Interrupt(media.Epoch{N: 1})
	l.connect(2)
	l.play(120)
	assert.NoError(l.t, l.cutter.Close())
	l.stream.End(media.Epoch{N: 2})
	l.check(1, 4)
	if !l.stream.Window("360p").Ended {
		t.Error("360p has not ended with the stream")
	}
}
