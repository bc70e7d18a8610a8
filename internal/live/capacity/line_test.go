package capacity

import (
	"context"
	"net/netip"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/network/linemeter"
	"shoal/internal/testkit/assert"
)

var (
	hallViewer    = Viewer{BitRate: mbit}
	privateViewer = Viewer{BitRate: mbit, Outside: true}
	pushViewer    = Viewer{BitRate: mbit, Outside: true, Sharing: MayShare}
	seedViewer    = Viewer{BitRate: mbit, Outside: true, Sharing: Seeds}
	fedViewer     = Viewer{BitRate: mbit, Outside: true, Sharing: IsFed}
)

// testLine is a node whose measured line carries a little over five viewers.
type testLine struct {
	*testNode
	state LineSample
}

func newTestLine(t *testing.T, uplink int64) *testLine {
	n := &testLine{testNode: newTestNode(t, 1000*mb, uplink)}
	n.state.Automatic = true
	n.state.Speed = 5_100_000
	n.o.Line = func(context.Context, linemeter.Policy) LineSample { return n.state }
	n.carry(0, 1)
	return n
}

// carry sends copies of the stream to outside viewers for some seconds.
func (n *testLine) carry(copies float64, seconds int) {
	bytes := int64(copies * mbit / 8)
	for range seconds {
		time.Sleep(time.Second)
		n.state.Delivered += bytes
		n.state.Sustained += bytes
		n.Sent.Add(bytes)
		n.sample(n.t.Context())
	}
}

func (n *testLine) wantFilling(want bool, when string) {
	n.t.Helper()
	if got := n.Status().Line.Filling; got != want {
		n.t.Fatalf("%s: filling = %t, want %t", when, got, want)
	}
}

func (n *testLine) wantRoom(when string, want map[Viewer]bool) {
	n.t.Helper()
	for v, hasRoom := range want {
		if n.IsFullFor(v) == hasRoom {
			n.t.Errorf("%s: room for %+v = %t, want %t", when, v, !hasRoom, hasRoom)
		}
	}
}

func TestLineFillsAndCalms(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newTestLine(t, 0)
		for viewers := range 4 {
			if !n.AdmitViewer(pushViewer) {
				t.Fatalf("refused after %d viewers", viewers)
			}
		}
		n.carry(4, 60)
		n.wantFilling(false, "with four viewers")
		n.wantRoom("before a refusal", map[Viewer]bool{pushViewer: true})

		if n.AdmitViewer(pushViewer) {
			t.Fatal("a fifth push viewer was admitted")
		}
		n.wantFilling(true, "after a refusal")
		n.wantRoom("with four copies", map[Viewer]bool{pushViewer: false, privateViewer: false, seedViewer: true, hallViewer: true})
		n.carry(4.5, 10)
		n.wantRoom("with 4.5 copies", map[Viewer]bool{seedViewer: false, fedViewer: true})
		n.carry(3, 5)
		n.wantRoom("with three copies and no mesh", map[Viewer]bool{pushViewer: true})
		n.state.Sharers = 1
		n.carry(3, 1)
		if places := n.Limits(mbit)[0].PlacesLeft; *places != 0 {
			t.Errorf("%d places are shown while guests are refused", *places)
		}
		n.wantRoom("with three copies", map[Viewer]bool{pushViewer: false, privateViewer: true, seedViewer: true})

		n.state.Sharers = 50
		n.carry(1.5, 120)
		n.wantFilling(true, "while fifty share")
		n.wantRoom("while fifty share", map[Viewer]bool{pushViewer: true})
		n.state.Sharers = 3
		n.carry(1.5, 20)
		n.wantFilling(true, "just after most have left")
		n.carry(1.5, 15)
		n.wantFilling(false, "with three viewers")
	})
}

func TestOverfilledLine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newTestLine(t, 0)
		n.state.Surplus = 1
		n.carry(3, 5)
		n.wantFilling(true, "with a viewer too many")
		n.wantRoom("with a viewer too many", map[Viewer]bool{privateViewer: false, fedViewer: true, hallViewer: true})
		if n.Status().Full {
			t.Error("the node is full for the hall")
		}
		if !n.linePolicy().Throttles {
			t.Error("the earlier viewers are not protected")
		}
		n.state.Tentative = true
		n.carry(5, 5)
		n.wantRoom("in doubt", map[Viewer]bool{privateViewer: true})
		n.state.Tentative = false
		n.carry(0, 5)
		n.wantRoom("on an idle line", map[Viewer]bool{privateViewer: true})

		n.state.Entered = 1000 * mbit
		n.carry(5, 5)
		n.wantRoom("with an entered speed", map[Viewer]bool{privateViewer: true})
		if n.linePolicy().Throttles {
			t.Error("viewers are slowed although a speed was entered")
		}
		n.state.Entered = 0
		n.state.Automatic = false
		n.carry(5, 10)
		n.wantRoom("with another sharing mode", map[Viewer]bool{privateViewer: true})
		if n.linePolicy().Throttles {
			t.Error("viewers are slowed with another sharing mode")
		}
	})
}

func TestSharingOutlastsTheSpeed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newTestLine(t, 0)
		n.AdmitViewer(pushViewer)
		n.state.LastSpeed = n.state.Speed
		n.state.Surplus = 1
		n.carry(5, 5)
		n.state.Surplus = 0
		n.state.Sharers = 50
		n.state.Speed = 0
		n.carry(2, 120)
		n.wantFilling(false, "after the speed has expired")
		n.wantRoom("after the speed has expired", map[Viewer]bool{privateViewer: true})
		if !n.Status().Line.StillSharing {
			t.Error("fifty viewers return to a line for five")
		}
		n.state.LastSpeed = 100 * mbit
		n.carry(2, 35)
		if n.Status().Line.StillSharing {
			t.Error("fifty viewers share a line for a hundred")
		}
	})
}

func TestEnteredSpeed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newTestLine(t, 0)
		n.state.Entered = 10 * mbit
		for range 100 {
			n.AdmitViewer(hallViewer)
		}
		n.carry(8, 20)
		n.wantFilling(false, "at 80% of the entered speed")
		n.carry(10, 12)
		n.wantFilling(true, "at the entered speed")
		n.wantRoom("at the entered speed", map[Viewer]bool{privateViewer: false, hallViewer: true})

		n = newTestLine(t, 3*mbit)
		n.carry(2.5, 20)
		if n.AdmitViewer(pushViewer) {
			t.Error("a viewer was admitted beyond the uplink budget")
		}
		n.wantRoom("near the uplink budget", map[Viewer]bool{fedViewer: true, hallViewer: false})
	})
}

func TestPagesYieldToOutsideViewers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newTestLine(t, 0)
		for _, step := range []struct {
			copies   float64
			isShort  bool
			admits   bool
			min, max time.Duration // for a page of 4 Mbit
		}{
			{0, false, false, 0, 100 * time.Millisecond},
			{2, true, false, 7 * time.Second, 9 * time.Second},
			{2, false, false, 2 * time.Second, 2500 * time.Millisecond},
			{2, false, true, 3 * time.Second, 3500 * time.Millisecond},
			{5, false, false, 7 * time.Second, 9 * time.Second},
		} {
			n.carry(step.copies, 2*lineSamples)
			if step.admits {
				n.AdmitViewer(pushViewer)
				n.carry(step.copies, 1)
			}
			if step.isShort {
				n.YieldLine()
			}
			start := time.Now()
			_, err := n.PaceOnLine(t.Context(), fastClient{sent: &n.Sent}, netip.Addr{}).Write(make([]byte, 4*mbit/8))
			assert.NoError(t, err)
			if took := time.Since(start); took < step.min || took > step.max {
				t.Errorf("beside %v copies, a page took %v, want %v to %v", step.copies, took, step.min, step.max)
			}
		}
	})
}

func TestVisitorsLoadInOrderBeforeDownloads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newTestLine(t, 0)
		n.carry(5, 2*lineSamples) // leaves 64 kB/s
		start := time.Now()
		var running sync.WaitGroup
		load := func(visitor netip.Addr, files int, want time.Duration) {
			running.Go(func() {
				for range files {
					w := n.PaceOnLine(t.Context(), fastClient{sent: &n.Sent}, visitor)
					if _, err := w.Write(make([]byte, 64_000)); err != nil {
						t.Error(err)
					}
				}
				if took := time.Since(start).Round(time.Second); took != want {
					t.Errorf("%v finished after %v, want %v", visitor, took, want)
				}
			})
			time.Sleep(10 * time.Millisecond)
		}
		load(netip.Addr{}, 5, 21*time.Second)
		load(netip.MustParseAddr("203.0.113.1"), 3, 3*time.Second)
		load(netip.MustParseAddr("203.0.113.2"), 10, 16*time.Second) // loses its place after visitBytes
		load(netip.MustParseAddr("203.0.113.3"), 3, 13*time.Second)
		running.Wait()
	})
}

func TestSpareLineLeavesRoomForPages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newTestLine(t, 0)
		for range 2 * lineSamples {
			n.line.downloads.sent.Add(mbit / 8)
			n.carry(3, 1) // two viewers and the pages
		}
		// Of 80% of the line, viewers have 2 Mbit/s and pages keep a tenth of the line.
		if spare, _ := n.SpareLine(); spare != 1_570_000 {
			t.Errorf("spare = %d bit/s, want 1570000", spare)
		}
	})
}
