package live

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/media"
	"shoal/internal/testkit/assert"
)

type namedVideo struct {
	media.Codec
	name string
}

func (namedVideo) Kind() media.Kind { return media.Video }
func (c namedVideo) Name() string   { return c.name }

// pacedEncoder sends two-second segments in real time to an ingest node's stream and its relays.
type pacedEncoder struct {
	t       *testing.T
	codec   string
	streams []*Stream
	epoch   media.Epoch
	seq     uint64
	dts     int64
	old     bool // the ingest node runs a release without fillers
}

func newPacedEncoder(t *testing.T, codec string) *pacedEncoder {
	return &pacedEncoder{t: t, codec: codec, streams: []*Stream{newPacedStream(), newPacedStream()}}
}

func newPacedStream() *Stream { return newStream("live", DefaultConfig(), media.Position{Segment: 1}) }

func (e *pacedEncoder) each(do func(*Stream) error) {
	e.t.Helper()
	for _, s := range e.streams {
		assert.NoError(e.t, do(s))
	}
}

func (e *pacedEncoder) connect(fillers uint64) {
	e.epoch.N, e.seq = e.epoch.N+1, 0
	at := e.streams[0].Position()
	init := &media.Init{
		Live: "live", Epoch: e.epoch, Segment: at.Segment, Discontinuity: at.Discontinuity, Fillers: fillers, PartTarget: time.Second,
		Start: time.Duration(e.dts) * time.Second, Data: map[media.RenditionID][]byte{media.Main: {1}},
		Tracks: []media.Track{{ID: 1, Timescale: 1, Codec: namedVideo{name: e.codec}}},
	}
	init.CountsFillers = !e.old
	e.each(func(s *Stream) error { return s.Begin(init) })
}

func (e *pacedEncoder) send(seconds int) {
	for range seconds {
		time.Sleep(time.Second)
		e.chunk()
	}
}

func (e *pacedEncoder) chunk() {
	c := &media.Chunk{
		Epoch: e.epoch, Seq: e.seq, Track: 1, DTS: e.dts, Duration: 1, Timescale: 1, Data: []byte{0},
		Segment: 1 + uint64(e.dts/2), Part: uint32(e.dts % 2), Independent: e.dts%2 == 0, EndsPart: true, EndsSegment: e.dts%2 == 1,
	}
	e.seq, e.dts = e.seq+1, e.dts+1
	e.each(func(s *Stream) error { return s.Append(c) })
}

func (e *pacedEncoder) leave(away time.Duration) {
	e.each(func(s *Stream) error { s.Interrupt(e.epoch); return nil })
	time.Sleep(away)
}

// wantEnd checks the end of every stream's filled playlist. Entries are written as
// SEQUENCE:SEGMENT or SEQUENCE:SEGMENT_FILLER, after a bar for a discontinuity.
func (e *pacedEncoder) wantEnd(want string) {
	e.t.Helper()
	for i, s := range e.streams {
		var got string
		breaks, w := s.Breaks(), s.Window(media.Main)
		for _, m := range breaks.InsertFillers(breaks.FinishLastGroup(w).Merged(), w.Ended, 30*time.Second) {
			if m.Discontinuity {
				got += " |"
			}
			if got += fmt.Sprintf(" %d:%d", m.Sequence, m.First); m.Filler > 0 {
				got += fmt.Sprint("_", m.Filler)
			}
		}
		if !strings.HasSuffix(got, " "+want) || strings.Contains(got, "_") && strings.Count(got, ":") > 16 {
			e.t.Errorf("stream %d lists%s; want it to end in %s, with at most 16 entries if it has fillers", i, got, want)
		}
	}
}

func TestBreaks(t *testing.T) {
	for name, tt := range map[string]struct {
		codec string
		run   func(*pacedEncoder)
	}{
		"a quick reconnect is not filled": {"H.264", func(e *pacedEncoder) {
			e.leave(3 * time.Second)
			e.wantEnd("9:9 10:10")
			e.connect(e.streams[0].FillersOnReconnect())
			e.wantEnd("9:9 10:10")
			e.send(3)
			e.wantEnd("10:10 | 11:11")
		}},
		"a long break is filled": {"H.264", func(e *pacedEncoder) {
			e.leave(5 * time.Second)
			e.wantEnd("10:10 11:10_1 12:10_2")
			time.Sleep(15*time.Minute - 5*time.Second)
			e.wantEnd("459:10_449")
			e.connect(e.streams[0].FillersOnReconnect())
			e.send(3)
			late := newPacedStream()
			assert.NoError(e.t, late.Seed(e.streams[0].Snapshot()))
			e.streams = append(e.streams, late)
			e.wantEnd("460:10_450 | 461:11")
			e.send(100)
			e.wantEnd("510:60 511:61")
		}},
		"a lost connection counts from its last media": {"H.264", func(e *pacedEncoder) {
			e.send(1)
			time.Sleep(11 * time.Second)
			e.chunk() // padding
			e.leave(0)
			e.wantEnd("16:11_5")
		}},
		"the new ingest node knows nothing of the break": {"H.264", func(e *pacedEncoder) {
			e.leave(9 * time.Second)
			e.connect(0)
			e.send(3)
			e.wantEnd("14:10_4 | 15:11")
		}},
		"the end keeps what was listed": {"H.264", func(e *pacedEncoder) {
			e.leave(9 * time.Second)
			e.each(func(s *Stream) error { s.End(e.epoch); return nil })
			time.Sleep(time.Minute)
			e.wantEnd("14:10_4")
		}},
		"without a still, playback resumes with a full buffer": {"H.265", func(e *pacedEncoder) {
			e.leave(time.Minute)
			e.connect(e.streams[0].FillersOnReconnect())
			e.send(8)
			e.wantEnd("9:9 10:10")
			e.send(1)
			e.wantEnd("10:10 | 11:11 12:12 13:13 14:14")
		}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				e := newPacedEncoder(t, tt.codec)
				e.connect(0)
				e.send(20)
				tt.run(e)
			})
		})
	}
}

func TestNodesAgreeOnFillers(t *testing.T) {
	for name, tt := range map[string]struct {
		old   bool
		count func(ingest *Stream, claimed media.Omitted) uint64
		want  string
	}{
		"the ingest node has an older release": {true, func(*Stream, media.Omitted) uint64 { return 0 }, "14:14"},
		"the ingest node has no still": {false, func(s *Stream, _ media.Omitted) uint64 {
			for _, g := range s.main.retained {
				g.Parts = []*media.Part{{Size: 1}}
			}
			if s.hasFillerKeyframe() {
				t.Error("the stream still has its bytes")
			}
			return max(s.Position().Omitted.Fillers, s.FillersOnReconnect())
		}, "19:14"},
		"the ingest node has not seen the break": {false, func(_ *Stream, o media.Omitted) uint64 { return FillersSince(o, 3900*time.Millisecond) }, "19:14"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				e := newPacedEncoder(t, "H.264")
				e.old = tt.old
				e.connect(0)
				e.send(20)
				e.leave(7 * time.Second)
				claimed := e.streams[1].Position().Omitted
				time.Sleep(3900 * time.Millisecond)
				count := tt.count(e.streams[0], claimed)
				time.Sleep(200 * time.Millisecond) // the relay lists another filler before the init arrives
				e.connect(count)
				e.send(9)
				late := newPacedStream()
				assert.NoError(t, late.Seed(e.streams[0].Snapshot()))
				e.streams = append(e.streams, late)
				e.wantEnd(tt.want)
			})
		})
	}
}
