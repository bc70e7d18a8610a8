package capacity

import (
	"context"
	"fmt"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/media"
	"shoal/internal/network/linemeter"
)

var (
	localGuest   = Viewer{BitRate: 2 * mbit}
	outsideGuest = Viewer{BitRate: 2 * mbit, Outside: true}
	localCrew    = Viewer{BitRate: 2 * mbit, Crew: true}
)

// limitedNode is a node whose limits and counted guests a test can change.
type limitedNode struct {
	*testNode
	uplink   int64
	phones   int // at 1 Mbit/s each
	line     LineSample
	watching int
	isOnAir  bool
}

func newLimitedNode(t *testing.T) *limitedNode {
	n := &limitedNode{testNode: newTestNode(t, 1000*mb, 0), isOnAir: true}
	n.o.Uplink = func(context.Context) int64 { return n.uplink }
	n.o.Line = func(context.Context, linemeter.Policy) LineSample { return n.line }
	n.o.Hall = func() int64 { return int64(n.phones) * mbit }
	n.o.HallViewers = func() (int, int) { return n.phones, n.watching }
	n.o.Guests = func() int { return n.watching }
	n.o.IsOnAir = func(media.LiveID) bool { return n.isOnAir }
	return n
}

func (n *limitedNode) wantAdmitted(v Viewer, want bool, who string) {
	n.t.Helper()
	if got := n.AdmitViewer(v); got != want {
		n.t.Errorf("%s: admitted = %t, want %t", who, got, want)
	}
}

// wantLimits compares the limits for a stream of 2 Mbit/s, each as "kind state places refused".
func (n *limitedNode) wantLimits(want ...string) {
	n.t.Helper()
	var got []string
	for _, limit := range n.Limits(2 * mbit) {
		places := "-"
		if limit.PlacesLeft != nil {
			places = fmt.Sprint(*limit.PlacesLeft)
		}
		got = append(got, fmt.Sprint(limit.Kind, " ", limit.State, " ", places, " ", limit.Refused))
	}
	if fmt.Sprint(got) != fmt.Sprint(want) {
		n.t.Errorf("limits = %q, want %q", got, want)
	}
}

func TestFirstGuestAndCrewAreAdmitted(t *testing.T) {
	for _, tt := range []struct {
		name  string
		kind  Kind
		guest Viewer
		set   func(*limitedNode)
	}{
		{"hall", HallLimit, localGuest, func(n *limitedNode) { n.phones = 1 }},
		{"uplink", UplinkLimit, localGuest, func(n *limitedNode) { n.uplink = mbit }},
		{"uplink on the line", UplinkLimit, outsideGuest, func(n *limitedNode) { n.uplink, n.line.Automatic = mbit, true }},
		{"memory", MemoryLimit, localGuest, func(n *limitedNode) { n.inUse = 900 * mb }},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := newLimitedNode(t)
				tt.set(n)
				n.run(1)
				n.wantAdmitted(localCrew, true, "the preview")
				n.sending = 2 * mbit
				n.run(30)
				n.wantLimits(string(tt.kind) + " active 1 0")

				n.wantAdmitted(tt.guest, true, "the first guest")
				n.wantAdmitted(tt.guest, false, "a guest who arrives with the first")
				n.wantAdmitted(localCrew, true, "the crew")
				n.sending, n.watching = 6*mbit, 1
				n.run(30)
				n.wantAdmitted(tt.guest, false, "the second guest")
				n.wantLimits(string(tt.kind) + " active 0 1")

				n.sending, n.watching = 4*mbit, 0
				n.run(1)
				n.wantAdmitted(tt.guest, true, "a guest after the first has left")
			})
		})
	}
}

func TestPlayerWithoutReportsKeepsItsPlace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newLimitedNode(t)
		n.uplink = mbit
		n.sending = 4 * mbit // a restream
		n.run(20)
		n.wantAdmitted(localGuest, true, "the player")
		n.sending += 2 * mbit
		n.run(120)
		n.wantAdmitted(localGuest, false, "a second player")
		n.sending -= 2 * mbit
		n.run(meterSamples)
		n.wantAdmitted(localGuest, true, "a player after the first has left")
	})
}

func TestPlacesLeftAreAdmitted(t *testing.T) {
	for name, set := range map[string]func(*limitedNode) Viewer{
		"hall":    func(n *limitedNode) Viewer { n.phones = 21; return localGuest },
		"uplink":  func(n *limitedNode) Viewer { n.uplink = 21 * mbit; return localGuest },
		"entered": func(n *limitedNode) Viewer { n.line.Entered = 21 * mbit; return outsideGuest },
		"uplink on the line": func(n *limitedNode) Viewer {
			n.uplink, n.line.Automatic = 21*mbit, true
			return outsideGuest
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			n := newLimitedNode(t)
			guest := set(n)
			n.run(1)
			n.wantAdmitted(guest, true, "the first guest")
			shown := *n.Limits(guest.BitRate)[0].PlacesLeft
			var admitted int64
			for admitted < 100 && n.AdmitViewer(guest) {
				admitted++
			}
			if admitted != shown || shown < 8 {
				t.Errorf("%s: %d places were shown, and %d guests admitted", name, shown, admitted)
			}
		})
	}
}

func TestRefusalsCountPeople(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newLimitedNode(t)
		n.phones, n.watching = 1, 1
		n.run(1)
		player, router := localGuest, localGuest
		player.From = netip.MustParseAddr("192.168.1.2")
		router.From = netip.MustParseAddr("192.168.1.3")
		for range 20 {
			n.AdmitViewer(player)
			n.AdmitViewer(router)
			n.CountWaiting(router, "first page")
			n.CountWaiting(router, "second page")
			n.CountWaiting(localCrew, "the crew's page")
		}
		n.wantLimits("hall active 0 3")

		for i := range 2 * maxRefusals {
			n.CountWaiting(router, fmt.Sprint(i))
		}
		n.wantLimits(fmt.Sprint("hall active 0 ", maxRefusals))
		time.Sleep(refusalWindow)
		n.run(1)
		n.wantLimits("hall active 0 0")
	})
}

func TestMeasuredLineIsLiftedUntilTheBroadcastEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newLimitedNode(t)
		n.line.Automatic = true
		n.run(1)
		n.wantLimits()

		n.line.Speed, n.line.Congested = 3*mbit, true
		for range 10 {
			n.line.Sustained += 3 * mbit / 8
			n.line.Delivered += 3 * mbit / 8
			n.run(1)
		}
		n.wantAdmitted(outsideGuest, false, "a guest on a full line")
		n.wantLimits("measured active 0 1")

		n.Lift(MeasuredLine, "stage")
		n.run(1)
		n.wantAdmitted(outsideGuest, true, "a guest after the lift")
		n.wantLimits("measured lifted - 1")
		if n.linePolicy().Throttles {
			t.Error("viewers are slowed after the lift")
		}

		n.isOnAir = false
		n.run(1)
		n.wantAdmitted(outsideGuest, false, "a guest after the broadcast")
		n.line.Speed, n.line.Congested = 0, false
		n.run(1)
		n.wantLimits("measured past - 1")
	})
}

func TestLiftedBudgetReturnsWhenItChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newLimitedNode(t)
		n.uplink, n.watching = mbit, 1
		n.run(1)
		n.Lift(UplinkLimit, "stage")
		n.run(5)
		n.wantAdmitted(localGuest, true, "a guest after the lift")
		n.wantLimits("uplink lifted - 0")
		n.uplink = mbit / 2
		n.run(1)
		n.wantAdmitted(localGuest, false, "a guest after the change")
	})
}

func TestBudgetIsOfferedBehindProxy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newLimitedNode(t)
		proxied := Viewer{BitRate: mbit, Proxied: true}
		for _, step := range []struct {
			name            string
			viewer          Viewer
			times           int
			uplink, entered int64
			want            bool
		}{
			{name: "only the crew", viewer: Viewer{Proxied: true, Crew: true}, times: 3},
			{name: "direct guests", viewer: localGuest, times: 5},
			{name: "one guest with a proxy", viewer: proxied, times: 1},
			{name: "most guests", viewer: proxied, times: 8, want: true},
			{name: "with a budget", uplink: 100 * mbit},
			{name: "with a speed that does not apply to them", entered: 100 * mbit, want: true},
			{name: "direct guests again", viewer: localGuest, times: recentArrivals},
		} {
			n.uplink, n.line.Entered = step.uplink, step.entered
			n.run(1)
			for range step.times {
				n.AdmitViewer(step.viewer)
			}
			if got := n.NeedsBudget(); got != step.want {
				t.Errorf("%s: NeedsBudget = %t, want %t", step.name, got, step.want)
			}
		}
	})
}
