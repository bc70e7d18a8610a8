package hallcheck

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/testkit/assert"
)

// volunteer is a simulated phone behind a link of its own.
type volunteer struct {
	spot     string
	mbit     float64
	stallsAt Phase
	onServer bool
}

// measureHall runs a measurement in which the volunteers share a network of 100 Mbit/s. Call it in a
// synctest bubble.
func measureHall(ctx context.Context, volunteers []volunteer) (*Result, error) {
	s := New(Options{MeasureCPU: func(context.Context, []int64) (Capacity, error) {
		return Capacity{Cores: 1000, Cost: Cost{Viewer: 1}}, nil
	}})
	c := &check{phase: Alone}
	for _, v := range volunteers {
		p := &phone{spot: Spot{Name: v.spot}}
		if v.onServer {
			p.spot.Excluded = OnServer
		}
		c.measured = append(c.measured, p)
	}
	var network sync.WaitGroup
	defer network.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	network.Go(func() {
		time.Sleep(time.Millisecond) // a tick at the same instant as a sample could fall on either side of it
		for ctx.Err() == nil {
			time.Sleep(time.Second / ticksPerSecond)
			s.mu.Lock()
			deliver(c, volunteers)
			s.mu.Unlock()
		}
	})
	return s.measure(ctx, c)
}

const ticksPerSecond = 20

// deliver divides one tick of the network evenly among the phones that are waiting for data.
func deliver(c *check, volunteers []volunteer) {
	var waiting []int
	for i, p := range c.measured {
		if volunteers[i].stallsAt != c.phase && p.received.Load() < p.allowed.Load() {
			waiting = append(waiting, i)
		}
	}
	for _, i := range waiting {
		p := c.measured[i]
		mbit := min(volunteers[i].mbit, 100/float64(len(waiting)))
		p.received.Store(min(p.allowed.Load(), p.received.Load()+int64(mbit*1e6/8/ticksPerSecond)))
	}
}

// at returns a volunteer for each speed in Mbit/s, at the spots 1, 2 and so on.
func at(speeds ...float64) (all []volunteer) {
	for i, mbit := range speeds {
		all = append(all, volunteer{spot: fmt.Sprint(i + 1), mbit: mbit})
	}
	return all
}

func TestSlowPhonesDoNotDecide(t *testing.T) {
	and := func(more ...volunteer) []volunteer { return append(at(100, 100), more...) }
	for _, tt := range []struct {
		name       string
		volunteers []volunteer
		kind       string
		weak       []string // name, cause and phones
	}{
		{"one phone", at(100), "phones", nil},
		{"no weak spot", at(100, 80, 60), "wifi", nil},
		{"one slow of two", at(100, 2), "phones", []string{"2 wifi 1"}},
		{"one slow of three", at(100, 100, 2), "wifi", []string{"3 wifi 1"}},
		{"two slow of three", at(6, 100, 2), "phones", []string{"1 wifi 4", "3 wifi 1"}},
		{"too slow for one viewer", at(100, 100, 0.1), "wifi", []string{"3 wifi 0"}},
		{
			"three slow of twelve", at(90, 90, 90, 90, 90, 90, 90, 90, 90, 21, 6, 2),
			"wifi",
			[]string{"10 wifi 16", "11 wifi 4", "12 wifi 1"},
		},
		{"one fast of twelve", at(100, 30, 30, 30, 30, 30, 30, 30, 30, 30, 30, 30), "spot", nil},
		{"overruled", and(volunteer{spot: "back  ROW", mbit: 2}, volunteer{spot: "Back row", mbit: 100}), "wifi", nil},
		{"two slow at a spot", and(volunteer{spot: "back", mbit: 2}, volunteer{spot: "Back", mbit: 6}), "wifi", []string{"Back wifi 4"}},
		{"stalls alone", and(volunteer{spot: "Back", mbit: 100, stallsAt: Alone}), "wifi", []string{"Back lost 0"}},
		{"stalls together", and(volunteer{spot: "Back", mbit: 100, stallsAt: Together}), "wifi", []string{"Back lost 0"}},
		{"stalls beside a good phone", and(volunteer{spot: "1", mbit: 100, stallsAt: Together}), "wifi", nil},
		{"a browser on the server", and(volunteer{spot: "Desk", mbit: 1, onServer: true}), "wifi", nil},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				result, err := measureHall(t.Context(), tt.volunteers)
				assert.NoError(t, err)
				limit := result.Limits(1e6)[0]
				if limit.Kind != tt.kind || limit.BeforeMargin < 95 || limit.BeforeMargin > 105 {
					t.Errorf("got %+v, want %s with about 100 before the margin", limit, tt.kind)
				}
				var weak []string
				for _, w := range result.WeakSpots(1e6) {
					weak = append(weak, fmt.Sprintf("%s %s %d", w.Name, w.Cause, w.Phones))
				}
				if !slices.Equal(weak, tt.weak) {
					t.Errorf("got the weak spots %q, want %q", weak, tt.weak)
				}
			})
		})
	}
}

func TestOnlyPhonesMeasureTheNetwork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		desk := volunteer{spot: "Desk", mbit: 100, onServer: true}
		result, err := measureHall(t.Context(), []volunteer{desk})
		assert.NoError(t, err)
		if limits := result.Limits(1e6); len(limits) != 1 || limits[0].Kind != "cpu" {
			t.Errorf("got %+v, want only the CPU's limit", limits)
		}

		_, err = measureHall(t.Context(), []volunteer{desk, {spot: "Back", stallsAt: Alone}})
		if failure, ok := errors.AsType[*Failure](err); !ok || *failure != (Failure{Reason: "phone_lost", Spot: "Back"}) {
			t.Errorf("with every phone lost: got %#v", err)
		}
	})
}
