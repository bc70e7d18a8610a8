package peer

import (
	"bytes"
	"context"
	"io/fs"
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/live"
	"shoal/internal/media"
)

const testDelay = 30 * time.Second

// unrecordedDelay delays a stream of node "a" that has no recording.
type unrecordedDelay struct{ maxBytes int64 }

func (unrecordedDelay) Setting(media.LiveID) time.Duration         { return testDelay }
func (unrecordedDelay) Origin(media.LiveID, string) (string, bool) { return "a", true }
func (unrecordedDelay) Withholds(media.LiveID, live.Notes) bool    { return false }
func (d unrecordedDelay) MaxBytes() int64                          { return d.maxBytes }
func (unrecordedDelay) Describe(context.Context, media.LiveID) (live.Notes, bool) {
	return live.Notes{Title: "Overture"}, false
}

func (unrecordedDelay) ReadSegment(context.Context, media.RenditionID, *media.Chunk) ([]byte, error) {
	return nil, fs.ErrNotExist
}

// delayedStream is a stream with a lower quality that node "b" plays with a delay.
type delayedStream struct {
	*testCluster
	a, b      *node
	feed      *feed
	alternate func(parts int)
	history   []string // what a listed after each part
}

func newDelayedStream(t *testing.T, sourceBytes, followerBytes int64) *delayedStream {
	return newDelayedStreamWith(t, unrecordedDelay{sourceBytes}, unrecordedDelay{followerBytes})
}

func newDelayedStreamWith(t *testing.T, source, follower Delays) *delayedStream {
	w := newTestCluster(t)
	t.Cleanup(w.close)
	d := &delayedStream{testCluster: w, a: w.node("a", ""), b: w.node("b", "")}
	d.a.Delays, d.b.Delays = source, follower
	w.own("a")
	d.feed = d.a.begin(t, media.Epoch{N: 1})
	d.a.StartDelay(id)
	d.b.Hold(id)
	return d
}

// run publishes in real time. If exact is set, b must always list what a listed one delay earlier.
func (d *delayedStream) run(length time.Duration, exact bool) {
	d.t.Helper()
	const part = 200 * time.Millisecond
	for range length / part {
		if d.feed.frames(5); d.alternate == nil {
			d.alternate = d.feed.beginAlternate()
		}
		d.alternate(1)
		time.Sleep(part / 2)
		d.history = append(d.history, d.a.lists())
		if i := len(d.history) - 1 - int(testDelay/part); exact && i >= 0 && d.b.lists() != d.history[i] {
			d.t.Fatalf("part %d:\n%s", i, differ(d.history[i], d.b.lists()))
		}
		time.Sleep(part / 2)
	}
}

func (d *delayedStream) outage(length time.Duration, exact bool) {
	d.t.Helper()
	d.silence("a")
	d.run(length, exact)
	d.silence("")
	d.cut("a")
}

func (d *delayedStream) checkReserve(want time.Duration) {
	d.t.Helper()
	for _, n := range []*node{d.a, d.b} {
		if delay, reserve, _ := n.Reserve(id); delay != testDelay || (reserve-want).Abs() > time.Second {
			d.t.Errorf("%s: reserve = %v of %v, want %v", n.Self, reserve, delay, want)
		}
	}
}

// checkPlaying checks that b has the media that is due, in both qualities.
func (d *delayedStream) checkPlaying() {
	d.t.Helper()
	s, _ := d.b.Hub.Stream(id)
	for _, r := range []media.RenditionID{media.Main, "360p"} {
		w, want := s.Window(r), d.feed.s.Window(r).Last().Number-uint64(testDelay/live.TargetDuration)
		if w.Dropped || w.Last().Absent() || w.Last().Number < want || w.Last().Number > want+1 {
			d.t.Errorf("%s: last segment = %+v, want number %d", r, w.Last(), want)
		}
	}
}

func TestDelayHidesOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDelayedStream(t, 1<<30, 1<<30)
		d.run(32*time.Second, true)
		d.checkReserve(testDelay)
		if s, _ := d.b.Received(id); s.Position().Segment != d.feed.s.Position().Segment {
			t.Errorf("a new encoder would continue at %+v", s.Position())
		}
		d.outage(26*time.Second, true)
		d.checkReserve(4 * time.Second)
		d.run(10*time.Second, true)
		d.checkReserve(testDelay)
		d.checkPlaying()

		d.feed.s.Interrupt(d.feed.epoch)
		time.Sleep(2 * time.Second)
		d.feed.epoch.N, d.feed.seq, d.feed.inits, d.alternate = 2, 0, 0, nil
		d.a.StartDelay(id)
		d.feed.run()
		d.run(4*time.Second, false)
		d.feed.s.End(d.feed.epoch)
		time.Sleep(testDelay - 7*time.Second)
		for i, interrupted := range []bool{false, true, false, false} {
			if p, _ := d.b.Playout(id); p.Interrupted != interrupted || p.Ended || p.Title != "Overture" {
				t.Errorf("step %d: %+v", i, p)
			}
			time.Sleep(2 * time.Second)
		}
		if a, b := d.a.lists(), d.b.lists(); a != b {
			t.Errorf("after the end:\n%s", differ(a, b))
		}
	})
}

// The follower has not received the end of a broadcast when the next one begins.
func TestDelayKeepsPreviousEnding(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDelayedStream(t, 1<<30, 1<<30)
		d.run(32*time.Second, true)
		d.silence("a")
		d.run(8*time.Second, true)
		d.feed.s.End(d.feed.epoch)
		ending, endedAt := d.a.lists(), time.Now()

		time.Sleep(2 * time.Second)
		next := d.feed.s.Position()
		next.Segment++
		d.feed.s.Skip(next)
		d.feed.epoch.N, d.feed.seq, d.feed.inits, d.alternate = 2, 0, 0, nil
		d.a.StartDelay(id)
		d.feed.run()
		d.run(2*time.Second, false)
		d.silence("")
		d.cut("a")
		d.run(testDelay+time.Second-time.Since(endedAt), false)
		if got := d.b.lists(); got != ending {
			t.Errorf("one delay after the end:\n%s", differ(ending, got))
		}
		d.run(10*time.Second, false)
		d.checkPlaying()
		d.checkReserve(testDelay)
	})
}

func TestDelaySkipsLongOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDelayedStream(t, 1<<30, 1<<30)
		d.run(3*time.Second, false)
		d.outage(50*time.Second, false)
		d.checkReserve(0)
		d.run(2*time.Second, false)
		d.checkPlaying()
		d.checkReserve(testDelay)
	})
}

func TestDelayMemoryLimit(t *testing.T) {
	const limit = 250 << 10 // about half of the delay
	t.Run("source", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			d := newDelayedStream(t, limit, 1<<30)
			d.outage(24*time.Second, false)
			d.run(20*time.Second, false)
			d.checkPlaying()
			if s, _ := d.b.Hub.Stream(id); !s.Window(media.Main).Segment(1).Absent() {
				t.Error("the source kept more than its limit")
			}
		})
	})
	t.Run("follower", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			d := newDelayedStream(t, 1<<30, limit)
			d.run(60*time.Second, true)
			if p, _ := d.b.Playout(id); p.Reserve > 20*time.Second {
				t.Errorf("the follower holds %v", p.Reserve)
			}
		})
	})
}

func FuzzBacklogEntry(f *testing.F) {
	source := &feed{t: f, epoch: media.Epoch{N: 1}, size: 20, s: live.NewHub(live.DefaultConfig()).Open(id, media.Position{})}
	backlog := source.s.StartBacklog(testDelay, 1<<20)
	source.run()
	source.frames(1)
	source.run()
	for e, ok := backlog.Read(0); ok; e, ok = backlog.Read(e.Index + 1) {
		var frame bytes.Buffer
		if w := newWriter(&frame); w.entry(&e, backlog.Now()) != nil || w.Flush() != nil {
			f.Fatal("cannot encode", e)
		}
		f.Add(frame.Bytes()[frameHeaderSize:])
	}
	f.Add(backlogHeader{id, 1, 2, testDelay}.append(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		if h, err := readBacklogHeader(b); err == nil {
			if again, _ := readBacklogHeader(h.append(nil)); again != h {
				t.Errorf("%+v became %+v", h, again)
			}
		}
		if e, _, err := readEntry(id, b); err == nil {
			_ = live.NewHub(live.DefaultConfig()).Open(id, media.Position{}).Replay(&e) // must not panic
		}
	})
}
