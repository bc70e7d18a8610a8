package relay

import (
	"errors"
	"io"
	"testing"
	"testing/synctest"

	"shoal/internal/live"
	"shoal/internal/media"
	"shoal/internal/testkit/assert"
)

type switchGate struct {
	verdict  Verdict
	withheld bool
	first    uint64
}

func (g *switchGate) Admit(media.LiveID, string) Verdict              { return g.verdict }
func (g *switchGate) AdmitEpoch(media.LiveID, media.Epoch, bool) bool { return !g.withheld }
func (g *switchGate) FirstSegment(media.LiveID) (_, _ uint64)         { return g.first, g.first }

func TestSubscriptionSkipsWithdrawnSegments(t *testing.T) {
	hub, gate, epoch := live.NewHub(live.DefaultConfig()), &switchGate{}, media.Epoch{N: 1}
	stream := hub.Open("stream", media.Position{})
	assert.NoError(t, stream.Begin(&media.Init{Epoch: epoch}))
	sub := (&Source{Lives: hub, Gate: gate}).Share(stream, live.ViewerOptions{}, func() error { return nil })
	defer sub.Close()
	for i, step := range []struct {
		first          uint64
		keyframe, sent bool
	}{{0, true, true}, {1, true, false}, {0, false, false}, {0, true, true}} {
		gate.first = step.first
		assert.NoError(t, stream.Append(&media.Chunk{Epoch: epoch, Seq: uint64(i), Track: 1, Independent: step.keyframe, Data: []byte{1}}))
		if item, ok, err := sub.Poll(); err != nil || ok != step.sent || item.Restart != step.sent {
			t.Errorf("step %d: Poll = %+v, %t, %v", i, item, ok, err)
		}
	}
}

func TestSubscriptionEnds(t *testing.T) {
	const id = media.LiveID("stream")
	epoch := media.Epoch{N: 1}
	for _, tc := range []struct {
		name   string
		change func(*switchGate, *live.Hub, *live.Stream)
		more   bool // a chunk arrives after the change
		want   error
	}{
		{"made private", func(g *switchGate, _ *live.Hub, _ *live.Stream) { g.verdict = Forbidden }, true, ErrForbidden},
		{"deleted while idle", func(g *switchGate, _ *live.Hub, _ *live.Stream) { g.verdict = Unknown }, false, ErrNotLive},
		{"withheld", func(g *switchGate, _ *live.Hub, _ *live.Stream) { g.withheld = true }, true, ErrNotLive},
		{"dropped from memory", func(_ *switchGate, h *live.Hub, s *live.Stream) { h.Drop(s) }, false, ErrNotLive},
		{"ended", func(_ *switchGate, _ *live.Hub, s *live.Stream) { s.End(epoch) }, false, io.EOF},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				hub, gate, viewers := live.NewHub(live.DefaultConfig()), &switchGate{}, 0
				source := Source{Lives: hub, Gate: gate, OnViewer: func(Request) func() {
					viewers++
					return func() { viewers-- }
				}}
				stream := hub.Open(id, media.Position{})
				send := func(seq uint64) error {
					return stream.Append(&media.Chunk{Epoch: epoch, Seq: seq, Track: 1, Independent: true, Data: []byte{1}})
				}
				assert.NoError(t, errors.Join(stream.Begin(&media.Init{Epoch: epoch}), send(0)))
				request := Request{Stream: id, Transport: "test"}
				sub, err := source.Subscribe(t.Context(), request, live.ViewerOptions{})
				assert.NoError(t, err)
				if item, err := sub.Next(t.Context()); err != nil || !item.Restart || viewers != 1 {
					t.Fatalf("first item: %+v, %v, with %d viewers", item, err, viewers)
				}
				tc.change(gate, hub, stream)
				if tc.more {
					assert.NoError(t, send(1))
				}
				if item, err := sub.Next(t.Context()); !errors.Is(err, tc.want) || item.Chunk != nil {
					t.Errorf("got %+v, %v; want %v", item, err, tc.want)
				}
				if _, err := source.Find(t.Context(), request); err == nil {
					t.Error("a new viewer was accepted")
				}
				sub.Close()
				sub.Close()
				if viewers != 0 {
					t.Errorf("%d viewers after Close", viewers)
				}
			})
		})
	}
}

func TestAdmitChecksAccessBeforeCapacity(t *testing.T) {
	const id = media.LiveID("stream")
	hub, epoch := live.NewHub(live.DefaultConfig()), media.Epoch{N: 1}
	stream := hub.Open(id, media.Position{})
	err := errors.Join(stream.Begin(&media.Init{Epoch: epoch}), stream.Append(&media.Chunk{Epoch: epoch, Track: 1, Independent: true, Data: []byte{1}}))
	assert.NoError(t, err)
	for _, tc := range []struct {
		name     string
		verdict  Verdict
		need     func(*live.Stream) (int64, error)
		reserved int64
		want     error
	}{
		{"no access", Forbidden, nil, 0, ErrForbidden},
		{"unsupported", Open, func(*live.Stream) (int64, error) { return 1, errors.ErrUnsupported }, 0, errors.ErrUnsupported},
		{"main quality", Open, nil, BitRate(stream), ErrFull},
		{"audio only", Open, func(*live.Stream) (int64, error) { return 1, nil }, 1, nil},
	} {
		var reserved int64
		source := Source{Lives: hub, Gate: &switchGate{verdict: tc.verdict}, Capacity: Capacity{Reserve: func(bitRate int64) bool {
			reserved = bitRate
			return bitRate == 1
		}}}
		if got, err := source.Admit(t.Context(), Request{Stream: id}, tc.need); !errors.Is(err, tc.want) || reserved != tc.reserved || (got == stream) != (err == nil) {
			t.Errorf("%s: got %v after reserving %d bit/s; want %v after %d", tc.name, err, reserved, tc.want, tc.reserved)
		}
	}
}
