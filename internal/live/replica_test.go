package live

import (
	"errors"
	"fmt"
	"reflect"
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/media"
	"shoal/internal/testkit/assert"
)

// replica is a stream that is fed from another stream's reader.
type replica struct {
	t testing.TB
	s *Stream
	r *Reader
}

func newReplica(t testing.TB, from *Stream) *replica {
	t.Helper()
	n, r := from.Subscribe(nil)
	w := &replica{t, newStream("live", from.cfg, media.Position{}), r}
	assert.NoError(t, w.s.Seed(n))
	return w
}

// applyEvent applies another stream's event to s.
func applyEvent(s *Stream, e Event) error {
	switch {
	case e.Init != nil:
		return s.Begin(e.Init)
	case e.Chunk != nil:
		return s.Append(e.Chunk)
	case e.Seed != nil:
		return s.Seed(e.Seed)
	case e.Ended:
		s.End(e.Epoch)
	default:
		s.Interrupt(e.Epoch)
	}
	return nil
}

// catchUp applies all pending events.
func (w *replica) catchUp() {
	w.t.Helper()
	for {
		e, ok, err := w.r.Next()
		assert.NoError(w.t, err)
		if !ok {
			return
		}
		assert.NoError(w.t, applyEvent(w.s, e))
	}
}

// listed formats a window as a playlist would list it.
func listed(w *Window) string {
	if w == nil {
		return "nothing"
	}
	s := fmt.Sprintf("%v target %v ended %v hint %d.%d\n", w.Rendition, w.PartTarget, w.Ended, w.HintSegment, w.HintPart)
	for _, g := range w.Segments {
		s += fmt.Sprintf("%d %v/%d %v %d %v %v %v %v %d\n", g.Number, g.Init.Epoch, g.Init.Index, g.Discontinuity, g.DiscontinuitySequence,
			g.Date.UTC(), g.Duration, g.Complete, g.Independent, g.Size)
		for _, p := range g.Parts {
			s += fmt.Sprintf("  %d.%d %v %v %d\n", p.Segment, p.Number, p.Duration, p.Independent, p.Size)
		}
	}
	return s
}

func checkEqual(t testing.TB, a, b *Stream) {
	t.Helper()
	for _, r := range []media.RenditionID{media.Main, media.AudioOnly} {
		if x, y := listed(a.Window(r)), listed(b.Window(r)); x != y {
			t.Fatalf("the stream lists\n%s\nits replica\n%s", x, y)
		}
	}
	if x, y := a.Info(), b.Info(); !reflect.DeepEqual(x.Rates, y.Rates) || x.Ended != y.Ended {
		t.Fatalf("stream info = %+v, replica info = %+v", x, y)
	}
	if x, y := a.Position(), b.Position(); x != y {
		t.Fatalf("the stream is at %+v, its replica at %+v", x, y)
	}
}

func TestReplicaListsTheSame(t *testing.T) {
	again := func(f *feed, e media.Epoch) {
		f.epoch, f.seq, f.seg = e, 0, f.s.Position().Segment
		assert.NoError(f.t, f.begin(media.Video, media.Audio))
	}
	for name, before := range map[string]func(*feed){
		"from the start": func(*feed) {},
		"mid-part": func(f *feed) {
			f.segments(3)
			f.parts(2, true)
			f.append(f.chunk(media.Audio, true))
			f.append(f.chunk(media.Video, false))
		},
		"after long":           func(f *feed) { f.segments(70) },
		"between two encoders": func(f *feed) { f.segments(2); f.parts(1, true); f.s.Interrupt(first) },
		"in another epoch": func(f *feed) {
			f.segments(4)
			f.parts(3, true)
			f.s.Interrupt(first)
			again(f, second)
			f.parts(2, true)
		},
		"after the end": func(f *feed) { f.segments(2); f.s.End(first) },
	} {
		t.Run(name, func(t *testing.T) {
			f := newFeed(t, DefaultConfig(), media.Video, media.Audio)
			before(f)
			w := newReplica(t, f.s)
			checkEqual(t, f.s, w.s)
			v := newReplica(t, w.s) // a replica of the replica
			step := func() {
				t.Helper()
				w.catchUp()
				v.catchUp()
				checkEqual(t, f.s, w.s)
				checkEqual(t, f.s, v.s)
			}
			if f.s.Info().Ended || name == "between two encoders" {
				again(f, media.Epoch{N: 20})
			} else {
				f.append(f.chunk(media.Video, false))
				step()
				f.s.Interrupt(f.epoch)
				step()
				again(f, media.Epoch{N: 20})
			}
			for range 12 {
				f.parts(3, f.part == 0)
				step()
				f.parts(7, false)
				f.seg, f.part = f.seg+1, 0
				step()
			}
			f.s.End(f.epoch)
			step()
		})
	}
}

// TestSlowReader checks that chunks without data are listed and can be filled in, and that a reader
// is dropped if it stops reading.
func TestSlowReader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFeed(t, DefaultConfig(), media.Video, media.Audio)
		f.segments(1)
		w := newReplica(t, f.s)
		f.parts(10, true)
		for e, ok, _ := w.r.Next(); ok; e, ok, _ = w.r.Next() {
			assert.NoError(t, w.s.Append(e.Chunk.WithoutData()))
		}
		if !w.s.Withheld(media.Main) {
			t.Error("the video does not count as withheld")
		}
		f.seg, f.part = f.seg+1, 0
		f.parts(10, true)
		f.seg, f.part = f.seg+1, 0
		w.catchUp()
		if w.s.Withheld(media.Main) {
			t.Error("the video still counts as withheld")
		}
		checkEqual(t, f.s, w.s)
		last := w.s.Window(media.Main).Last()
		before := w.s.Window(media.Main).Segment(last.Number - 1)
		for _, p := range before.Parts {
			if !p.Absent() || !p.Dropped {
				t.Errorf("part %d.%d has a payload although its reader was behind", p.Segment, p.Number)
			}
		}
		for _, p := range last.Parts {
			if p.Absent() || content(p) == "" {
				t.Errorf("new part %d.%d has no payload", p.Segment, p.Number)
			}
		}
		// Fill in the payload from another source.
		source := f.s.Window(media.Main).Segment(before.Number)
		version := w.s.Window(media.Main).Version
		for n, p := range source.Parts {
			if err := w.s.Fill(media.Main, first, before.Number, uint32(n), p.Chunks[1:]); !errors.Is(err, ErrNoPart) {
				t.Errorf("half a part: %v", err)
			}
			if err := w.s.Fill(media.Main, first, before.Number, uint32(n), p.Chunks); err != nil {
				t.Error(err)
			}
		}
		got := w.s.Window(media.Main).Segment(before.Number)
		if got.Absent() || content(got.Parts[3]) != content(source.Parts[3]) || w.s.Window(media.Main).Version != version {
			t.Error("the payload was not filled in, or the list changed")
		}
		checkEqual(t, f.s, w.s)
		if err := w.s.Fill(media.Main, second, before.Number, 0, source.Parts[0].Chunks); !errors.Is(err, ErrNoPart) {
			t.Errorf("a part of another epoch: %v", err)
		}
		f.parts(1, true)
		time.Sleep(readerStallTimeout + time.Second)
		f.parts(1, false)
		if _, _, err := w.r.Next(); !errors.Is(err, ErrReaderStalled) {
			t.Errorf("got %v", err)
		}
		if len(f.s.readers) != 0 {
			t.Error("the stream keeps a dropped reader")
		}
	})
}

func TestReaderResumesAtCursor(t *testing.T) {
	f := newFeed(t, DefaultConfig(), media.Video, media.Audio)
	f.segments(3)
	f.parts(2, true)
	w := newReplica(t, f.s)
	w.r.Close()
	w.r.Close()
	if _, _, err := w.r.Next(); !errors.Is(err, ErrReaderClosed) {
		t.Errorf("got %v", err)
	}
	f.parts(8, false)
	f.seg, f.part = f.seg+1, 0
	f.parts(2, true)
	at, _ := w.s.Cursor()
	n, r := f.s.Subscribe(&at)
	if n != nil {
		t.Fatal("the reader restarted from a snapshot")
	}
	w.r = r
	w.catchUp()
	checkEqual(t, f.s, w.s)
	if w.s.Window(media.Main).Last().Absent() {
		t.Error("bytes are missing")
	}
	f.s.End(first)
	w.catchUp()
	at, _ = w.s.Cursor()
	if n, r := f.s.Subscribe(&at); n != nil {
		t.Error("the reader restarted from a snapshot after the end")
	} else if e, ok, _ := r.Next(); !ok || !e.Ended {
		t.Errorf("got %+v", e)
	}
	for _, c := range []Cursor{{second, 0, 0}, {first, 1, at.Chunk}, {first, 0, at.Chunk + 1}} {
		if n, r := f.s.Subscribe(&c); n == nil {
			t.Errorf("the reader resumed from the invalid cursor %+v", c)
		} else {
			r.Close()
		}
	}
}

// TestSeedGoesForward seeds a stream with snapshots that are ahead, behind or divergent.
func TestSeedGoesForward(t *testing.T) {
	f := newFeed(t, DefaultConfig(), media.Video, media.Audio)
	f.segments(4)
	f.parts(4, true)
	old := f.s.Snapshot()
	w := newReplica(t, f.s)
	f.parts(2, false)
	w.catchUp()
	assert.NoError(t, w.s.Seed(old))
	checkEqual(t, f.s, w.s) // the replica was behind
	w.r.Close()
	f.parts(4, false)
	f.seg, f.part = f.seg+1, 0
	f.segments(2)
	f.parts(1, true)
	assert.NoError(t, w.s.Seed(f.s.Snapshot()))
	checkEqual(t, f.s, w.s)
	here := w.s.Window(media.Main).Segment(4)
	if content(here.Parts[5]) == "" {
		t.Error("existing payloads were lost")
	}

	// Another node takes over. It has missed only the last parts of a segment.
	other := newStream("live", DefaultConfig(), media.Position{})
	assert.NoError(t, other.Seed(f.s.Snapshot()))
	v := newReplica(t, f.s)
	f.parts(2, false)
	v.catchUp()
	g := &feed{t: t, s: other, epoch: second, seg: other.Position().Segment}
	assert.NoError(t, g.begin(media.Video, media.Audio))
	g.parts(1, true)
	was := len(v.s.Window(media.Main).Last().Parts)
	assert.NoError(t, v.s.Seed(other.Snapshot()))
	win := v.s.Window(media.Main)
	if got := win.Segment(win.Last().Number - 1); len(got.Parts) != was || !got.Complete {
		t.Errorf("a segment listed with %d parts now has %d, complete %v", was, len(got.Parts), got.Complete)
	}
	if s := win.Last(); s.Init.Epoch != second || !s.Discontinuity {
		t.Errorf("got %+v", s)
	}
	if err := v.s.Seed(f.s.Snapshot()); !errors.Is(err, ErrStaleEpoch) {
		t.Errorf("a snapshot of the epoch before: %v", err)
	}
	if err := v.s.Seed(&Snapshot{Live: "other"}); !errors.Is(err, ErrOutOfOrder) {
		t.Errorf("snapshot of another stream: %v", err)
	}
}

// TestNumbersAreHeldBack starts epochs below the listed numbers, by an init and by a snapshot.
func TestNumbersAreHeldBack(t *testing.T) {
	for _, by := range []string{"init", "snapshot", "snapshot that is further ahead"} {
		t.Run(by, func(t *testing.T) {
			f := newFeed(t, DefaultConfig(), media.Video, media.Audio)
			f.segments(20)
			f.parts(3, true)
			w := newReplica(t, f.s)
			before := w.s.Window(media.Main)
			g := &feed{t: t, s: newStream("live", DefaultConfig(), media.Position{Segment: 15, Discontinuity: true}), epoch: second, seg: 15}
			if by == "init" {
				g.s = w.s
			}
			assert.NoError(t, g.begin(media.Video, media.Audio))
			g.segments(2)
			if by == "snapshot that is further ahead" {
				g.segments(6)
			}
			if by != "init" {
				assert.NoError(t, w.s.Seed(g.s.Snapshot()))
				n, r := g.s.Subscribe(nil)
				_ = n
				w.r = r
			}
			if by != "snapshot that is further ahead" {
				now := w.s.Window(media.Main)
				if now.Last().Number != 20 || now.Last().Init.Epoch != first {
					t.Fatalf("last listed segment = %d of epoch %v", now.Last().Number, now.Last().Init.Epoch)
				}
				if by != "init" && now != before {
					t.Error("the window has changed")
				}
				if at := w.s.Position(); at.Segment != 21 {
					t.Errorf("a takeover would start at %d, want 21", at.Segment)
				}
				if v := newReplica(t, w.s); v.s.Window(media.Main) != nil {
					t.Error("a new replica lists segments that are held back")
				}
			}
			if by == "snapshot that is further ahead" {
				if s := w.s.Window(media.Main).First(); s.Number != 21 || !s.Discontinuity || s.Init.Epoch != second {
					t.Errorf("the list starts at %d, epoch %v, discontinuity %v", s.Number, s.Init.Epoch, s.Discontinuity)
				}
			}
			for range 6 {
				g.segments(1)
				if by != "init" {
					w.catchUp()
				}
			}
			g.parts(1, true)
			if by != "init" {
				w.catchUp()
			}
			for _, r := range []media.RenditionID{media.Main, media.AudioOnly} {
				now := w.s.Window(r)
				if now.First().Number < 21 || now.First().Init.Epoch != second || by != "snapshot that is further ahead" && !now.First().Discontinuity {
					t.Errorf("%s lists from %d, epoch %v, discontinuity %v", r, now.First().Number, now.First().Init.Epoch, now.First().Discontinuity)
				}
				if now.First().DiscontinuitySequence <= before.Last().DiscontinuitySequence {
					t.Errorf("discontinuity %d after %d", now.First().DiscontinuitySequence, before.Last().DiscontinuitySequence)
				}
			}
			v := newReplica(t, w.s)
			checkEqual(t, w.s, v.s)
		})
	}
}

// A follower must discard its segments when a new epoch reuses their numbers, even if the snapshot
// comes from a relay that is already holding the same numbers back.
func TestReusedNumbersThroughRelay(t *testing.T) {
	old := newFeed(t, DefaultConfig(), media.Video, media.Audio)
	old.segments(3)
	old.parts(1, true) // segment 3 is listed
	relay := newReplica(t, old.s)
	follower := newReplica(t, relay.s)

	// The new ingest node never saw segment 3.
	at := media.Position{Segment: 3, Discontinuity: true}
	f := &feed{t: t, s: newStream("live", DefaultConfig(), at), epoch: second, seg: at.Segment}
	assert.NoError(t, f.begin(media.Video, media.Audio))
	var snap *Snapshot
	snap, relay.r = f.s.Subscribe(nil)
	assert.NoError(t, relay.s.Seed(snap))
	f.parts(1, true)

	// The second run has the same init bytes, so playlists keep the first run's init name.
	init := *f.s.Info().Init
	f.seg, f.part = 4, 0
	init.Index, init.Segment = 1, f.seg
	assert.NoError(t, f.s.Begin(&init))
	f.segments(2)
	relay.catchUp()
	follower.catchUp()
	for name, s := range map[string]*Stream{"ingest node": f.s, "relay": relay.s, "follower": follower.s} {
		w := s.Window(media.Main)
		if epoch, index := w.InitName(w.Last()); epoch != second || index != 0 {
			t.Errorf("the %s names init %d of epoch %v, want init 0 of epoch %v", name, index, epoch, second)
		}
	}
}

func BenchmarkAppendWithReader(b *testing.B) {
	f := newFeed(b, DefaultConfig(), media.Video, media.Audio)
	_, r := f.s.Subscribe(nil)
	b.ReportAllocs()
	for b.Loop() {
		f.segments(1)
		for ok := true; ok; _, ok, _ = r.Next() {
		}
	}
}

func TestReaderResumesOnlyRecentFallback(t *testing.T) {
	tests := []struct {
		name          string
		reason        string
		missedParts   int // of 200 ms each
		silence       time.Duration
		wantsSnapshot bool
	}{
		{name: "short outage", reason: media.ReasonFallback, missedParts: 5, silence: 2 * time.Second},
		{name: "long outage", reason: media.ReasonFallback, missedParts: 55, wantsSnapshot: true},
		{name: "stopped during the outage", reason: media.ReasonFallback, missedParts: 5, silence: 15 * time.Second, wantsSnapshot: true},
		{name: "nothing missed", reason: media.ReasonFallback, silence: 15 * time.Second},
		{name: "encoder", missedParts: 55, silence: 15 * time.Second},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFeed(t, DefaultConfig(), media.Video, media.Audio)
				f.s.init.Reason = test.reason
				f.segments(1)
				cursor, _ := f.s.Cursor()
				f.segments(test.missedParts / 10)
				f.parts(test.missedParts%10, true)
				time.Sleep(test.silence)

				snapshot, r := f.s.Subscribe(&cursor)
				defer r.Close()
				if got := snapshot != nil; got != test.wantsSnapshot {
					t.Errorf("restarted from a snapshot: %v, want %v", got, test.wantsSnapshot)
				}
			})
		})
	}
}
