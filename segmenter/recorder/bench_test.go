package recorder

import (
	"path/filepath"
	"strconv"
	"sync"
	"syscall"
	"testing"
	"time"

	"shoal/internal/live"
	"shoal/internal/media"
	"shoal/internal/testkit/assert"
	"shoal/segmenter/cutter"
)

// BenchmarkLives feeds twenty 2.5 Mbit/s streams in real time, with and without recording to a real
// disk. cpu-%/live is each stream's share of one core, so the difference is the cost of recording.
func BenchmarkLives(b *testing.B) {
	for _, bb := range []struct {
		name   string
		record bool
	}{{"unrecorded", false}, {"recorded", true}} {
		b.Run(bb.name, func(b *testing.B) {
			const (
				lives   = 20
				seconds = 15
			)
			events := paddedEvents(b, seconds)
			var used time.Duration
			for b.Loop() {
				used += feedAll(b, events, lives, bb.record)
			}
			per := used.Seconds() / float64(b.N) / seconds / lives
			b.ReportMetric(per*100, "cpu-%/live")
			b.ReportMetric(0, "ns/op")
		})
	}
}

// event is a step of a cutter's output.
type event struct {
	at    time.Duration
	init  *media.Init
	chunk *media.Chunk
}

// eventLog records a cutter's output.
type eventLog struct{ events []event }

func (t *eventLog) Begin(i *media.Init) error {
	t.events = append(t.events, event{init: i})
	return nil
}

func (t *eventLog) Append(c *media.Chunk) error {
	t.events = append(t.events, event{at: c.Start() + c.Length(), chunk: c})
	return nil
}

// paddedEvents cuts the demo clip with its frames padded to 2.5 Mbit/s.
func paddedEvents(b *testing.B, seconds int) []event {
	clip := *demoClip(b)
	out := &eventLog{}
	k := &testStream{t: b, clip: &clip}
	k.c = cutter.New(liveID, media.Epoch{N: 1}, media.Position{Segment: 1}, out, cutter.Config{})
	for i := range clip.units {
		if clip.units[i].Track == 1 {
			clip.units[i].Payload = append(clip.units[i].Payload, make([]byte, 2_500_000/8/30)...)[:2_500_000/8/30]
		}
	}
	k.run("start")
	k.feed(time.Duration(seconds)*time.Second, false)
	assert.NoError(b, k.c.Close())
	return out.events
}

// feedAll feeds all streams from one goroutine every 20 ms, and returns the CPU time used.
func feedAll(b *testing.B, events []event, lives int, record bool) time.Duration {
	hub := live.NewHub(live.DefaultConfig())
	dir := b.TempDir()
	var streams []*live.Stream
	var recorders []*Recorder
	for n := range lives {
		s := hub.Open(media.LiveID(liveID[:34]+strconv.Itoa(10+n)), media.Position{Segment: 1})
		streams = append(streams, s)
		if record {
			r, err := Record(s, filepath.Join(dir, strconv.Itoa(n)), Config{}, nil)
			assert.NoError(b, err)
			recorders = append(recorders, r)
		}
	}
	before, began := cpuTime(b), time.Now()
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for len(events) > 0 {
		<-tick.C
		for now := time.Since(began); len(events) > 0 && events[0].at <= now; events = events[1:] {
			for _, s := range streams {
				var err error
				if events[0].init != nil {
					err = s.Begin(events[0].init)
				} else {
					err = s.Append(events[0].chunk)
				}
				assert.NoError(b, err)
			}
		}
	}
	for _, s := range streams {
		s.End(media.Epoch{N: 1})
	}
	var wait sync.WaitGroup
	for _, r := range recorders {
		wait.Go(func() {
			if s, err := r.Finish(b.Context()); err != nil || s.Lost > 0 {
				b.Errorf("%+v, %v", s, err)
			}
		})
	}
	wait.Wait()
	return cpuTime(b) - before
}

// cpuTime returns the CPU time that this process has used.
func cpuTime(b *testing.B) time.Duration {
	var u syscall.Rusage
	assert.NoError(b, syscall.Getrusage(syscall.RUSAGE_SELF, &u))
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
