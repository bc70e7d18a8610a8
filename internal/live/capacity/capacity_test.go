package capacity

import (
	"context"
	"fmt"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/live"
	"shoal/internal/media"
	"shoal/internal/testkit/assert"
)

const (
	mbit = 1_000_000
	mb   = 1_000_000
)

// testNode feeds real streams in fake time, with one chunk for each 2 s segment.
type testNode struct {
	*Limiter
	t       *testing.T
	inUse   int64
	sending int64 // bit/s
	rates   map[*live.Stream]int
	chunks  map[*live.Stream]uint64
	seconds int
	peak    int64 // bytes held
	shed    []media.LiveID
}

func newTestNode(t *testing.T, memory, uplink int64) *testNode {
	n := &testNode{t: t, rates: map[*live.Stream]int{}, chunks: map[*live.Stream]uint64{}}
	n.Limiter = New(Options{
		Memory: memory, Uplink: func(context.Context) int64 { return uplink }, InUse: func() int64 { return n.inUse },
		Hub: live.NewHub(live.DefaultConfig()), Window: live.DefaultConfig(), Log: slog.New(slog.DiscardHandler),
		Shed: func(id media.LiveID) bool {
			s, _ := n.o.Hub.Stream(id)
			delete(n.rates, s)
			n.shed = append(n.shed, id)
			s.Interrupt(s.Info().Init.Epoch)
			return true
		},
	})
	n.sample(t.Context())
	return n
}

func (n *testNode) publish(name any, bitRate int) bool {
	id := media.LiveID(fmt.Sprint(name))
	if !n.AdmitStream(id) {
		return false
	}
	s := n.o.Hub.Open(id, media.Position{})
	n.chunks[s] = 0
	at := s.Position()
	err := s.Begin(&media.Init{
		Epoch: media.Epoch{N: uint64(n.seconds) + 1}, Segment: at.Segment, Discontinuity: at.Discontinuity,
		Data: map[media.RenditionID][]byte{media.Main: {0}},
	})
	assert.NoError(n.t, err)
	n.rates[s] = bitRate
	return true
}

var payload = make([]byte, 10*mbit/4)

func (n *testNode) run(seconds int) {
	for range seconds {
		time.Sleep(time.Second)
		n.Sent.Add(n.sending / 8)
		if n.seconds++; n.seconds%2 == 0 {
			for s, bitRate := range n.rates {
				i := n.chunks[s]
				n.chunks[s]++
				err := s.Append(&media.Chunk{
					Epoch: s.Info().Init.Epoch, Seq: i, Segment: s.Info().Init.Segment + i, Track: 1, Independent: true, EndsPart: true,
					Timescale: 1, DTS: 2 * int64(i), Duration: 2, Data: payload[:bitRate/4],
				})
				assert.NoError(n.t, err)
			}
		}
		n.peak = max(n.peak, n.held())
		n.sample(n.t.Context())
	}
}

func (n *testNode) held() (bytes int64) {
	for _, s := range n.o.Hub.Streams() {
		bytes += s.Usage().Bytes
	}
	return bytes
}

func TestWindowsFollowTheBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newTestNode(t, 500*mb, 0)
		for i := range 30 {
			if !n.publish(i, 2.5*mbit) {
				t.Fatalf("stream %d was refused", i)
			}
			if i == 9 {
				if n.run(90); n.Status().Window != time.Minute || n.held() < 120*mb {
					t.Errorf("10 streams fit, but hold %d MB in windows of %v", n.held()/mb, n.Status().Window)
				}
			}
		}
		if n.run(90); n.held() > 250*mb || n.held() < 200*mb {
			t.Errorf("30 streams hold %d MB, want just under half of the budget", n.held()/mb)
		}
		for s := range n.rates {
			n.o.Hub.Drop(s)
		}
		if n.run(1); n.Status().Window != time.Minute {
			t.Errorf("the window stays at %v", n.Status().Window)
		}
	})
}

func TestStreamsAreRefusedAtTheFloor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, admitted := newTestNode(t, 200*mb, 0), 0
		for ; n.publish(admitted, 10*mbit); admitted++ {
			n.run(6)
		}
		n.run(60)
		if admitted != 4 || n.held() != 4*25*mb {
			t.Errorf("%d streams hold %d MB, want 4 with 20 s each", admitted, n.held()/mb)
		}
		if !n.AdmitStream("0") {
			t.Error("a running stream's encoder cannot reconnect")
		}
	})
}

func TestSimultaneousStreamsAreCounted(t *testing.T) {
	n, admitted := newTestNode(t, 100*mb, 0), 0
	for i := range 30 {
		if n.AdmitStream(media.LiveID(fmt.Sprint(i))) {
			admitted++
		}
	}
	if admitted != 9 || n.MaxStreams() != 9 {
		t.Errorf("%d streams were admitted and %d predicted, want 9 of 6.9 MB", admitted, n.MaxStreams())
	}
}

// The encoders start together, and those that are disconnected retry every second.
func TestMeasuredRatesAreEnforced(t *testing.T) {
	for _, tt := range []struct{ encoders, bitRate, want int }{{10, 6 * mbit, 4}, {11, 2.5 * mbit, 11}, {11, 10 * mbit, 2}} {
		synctest.Test(t, func(t *testing.T) {
			n := newTestNode(t, 120*mb, 0)
			for range 200 {
				for i := range tt.encoders {
					if s, _ := n.o.Hub.Stream(media.LiveID(fmt.Sprint(i))); n.rates[s] == 0 {
						n.publish(i, tt.bitRate)
					}
				}
				n.run(1)
			}
			if len(n.rates) != tt.want || n.peak > 90*mb {
				t.Errorf("%+v: %d streams run, and the peak was %d MB", tt, len(n.rates), n.peak/mb)
			}
		})
	}
}

func TestNewestStreamIsShed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newTestNode(t, 100*mb, 0)
		for _, name := range []string{"c", "b", "a"} {
			n.publish(name, 7*mbit)
			n.run(40)
		}
		setRates := func(bitRate int) {
			for s := range n.rates {
				n.rates[s] = bitRate
			}
			n.run(30)
		}
		if setRates(9 * mbit); len(n.shed) > 0 {
			t.Fatalf("%v were shed within the margin for established streams", n.shed)
		}
		if setRates(10 * mbit); fmt.Sprint(n.shed) != "[a]" {
			t.Fatalf("%v were shed, want the newest", n.shed)
		}
		setRates(7.5 * mbit)
		if n.run(60); !n.publish("a", 2*mbit) {
			t.Fatal("the stream cannot return at a lower bit rate")
		}
		if n.run(60); len(n.rates) != 3 {
			t.Errorf("%v were shed", n.shed)
		}
	})
}

func TestEndedStreamsMakeRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newTestNode(t, 120*mb, 0)
		for i := range 4 {
			n.publish(i, 6*mbit)
		}
		n.run(30)
		for s := range n.rates {
			s.End(s.Info().Init.Epoch)
		}
		clear(n.rates)
		n.run(5)
		for i := range 4 {
			n.publish(4+i, 6*mbit)
		}
		if n.run(60); len(n.rates) != 4 || n.peak > 90*mb {
			t.Errorf("%d streams run, and the peak was %d MB", len(n.rates), n.peak/mb)
		}
	})
}

func TestFullMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newTestNode(t, 100*mb, 0)
		for _, tt := range []struct {
			inUse int64
			room  bool
		}{{79 * mb, true}, {80 * mb, false}, {50 * mb, true}} {
			n.inUse = tt.inUse
			if n.run(1); n.AdmitViewer(Viewer{BitRate: mbit}) != tt.room || n.AdmitStream("new") != tt.room || n.Status().Full == tt.room {
				t.Errorf("%d MB in use: want room = %v", tt.inUse/mb, tt.room)
			}
		}
	})
}

func TestUplinkAdmitsWhatFits(t *testing.T) {
	for _, perSecond := range []int{300, 5, 1} {
		synctest.Test(t, func(t *testing.T) {
			n := newTestNode(t, 1000*mb, 101*mbit)
			n.publish("stage", 2*mbit)
			for range 90 {
				for range perSecond {
					if n.AdmitViewer(Viewer{BitRate: 2 * mbit}) {
						n.sending += 2 * mbit
					}
				}
				n.run(1)
			}
			if n.sending != 100*mbit || !n.Status().Full {
				t.Errorf("%d arrivals a second: sending %d Mbit/s, %+v", perSecond, n.sending/mbit, n.Status())
			}
			n.sending -= 2 * mbit
			if n.run(meterSamples); !n.AdmitViewer(Viewer{BitRate: 2 * mbit}) || n.AdmitViewer(Viewer{BitRate: 2 * mbit}) {
				t.Error("one viewer left, so exactly one must fit")
			}
		})
	}
}

func TestHallBudgetSparesOutsideViewers(t *testing.T) {
	n := newTestNode(t, 1<<30, 0)
	n.o.Hall = func() int64 { return 2 * mbit }
	n.AdmitViewer(Viewer{BitRate: mbit, Outside: true})
	for i, want := range []bool{true, true, false} {
		if got := n.AdmitViewer(Viewer{BitRate: mbit}); got != want {
			t.Errorf("guest %d: admitted is %v", i+1, got)
		}
	}
	if !n.AdmitViewer(Viewer{BitRate: mbit, Outside: true}) {
		t.Error("a viewer on the Internet is refused")
	}
}
