package testnet

import (
	"slices"
	"testing"
	"time"
)

// begun is when the packets of these tests are sent.
var begun = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

// sent gives the delays of so many packets of 1,250 bytes, a millisecond apart.
func sent(d *direction, packets int) (delays []time.Duration) {
	for i := range packets {
		now := begun.Add(time.Duration(i) * time.Millisecond)
		for _, at := range d.arrivalTimes(now, 1250) {
			delays = append(delays, at.Sub(now))
		}
	}
	return delays
}

func TestRule(t *testing.T) {
	const packets = 20000
	within := func(share, want float64) bool { return share > want*0.9 && share < want*1.1 }
	for name, c := range map[string]struct {
		rule     Rule
		lost     float64
		twice    float64
		from, to time.Duration
	}{
		"nothing":    {Rule{}, 0, 0, 0, 0},
		"delay":      {Rule{Delay: 20 * time.Millisecond}, 0, 0, 20 * time.Millisecond, 20 * time.Millisecond},
		"jitter":     {Rule{Delay: 20 * time.Millisecond, Jitter: 10 * time.Millisecond}, 0, 0, 20 * time.Millisecond, 30 * time.Millisecond},
		"loss":       {Rule{Loss: 0.3}, 0.3, 0, 0, 0},
		"duplicates": {Rule{Duplicate: 0.1}, 0, 0.1, 0, 0},
		// A line of half of what comes: a packet waits for at most the queue and its own time.
		"rate":  {Rule{Rate: 5_000_000}, 0.5, 0, 2 * time.Millisecond, 203 * time.Millisecond},
		"queue": {Rule{Rate: 5_000_000, Queue: 10 * time.Millisecond}, 0.5, 0, 2 * time.Millisecond, 13 * time.Millisecond},
	} {
		t.Run(name, func(t *testing.T) {
			d := newDirection(1, 1, 2)
			d.rule = c.rule
			delays := sent(d, packets)
			s := d.traffic
			if s.Packets != packets || s.Bytes != packets*1250 || int64(len(delays)) != s.Packets-s.Lost+s.Duplicated {
				t.Errorf("%d arrive: %+v", len(delays), s)
			}
			if lost := float64(s.Lost) / packets; c.lost == 0 && lost > 0 || c.lost > 0 && !within(lost, c.lost) {
				t.Errorf("%v are lost", lost)
			}
			if twice := float64(s.Duplicated) / packets; c.twice == 0 && twice > 0 || c.twice > 0 && !within(twice, c.twice) {
				t.Errorf("%v come twice", twice)
			}
			if lo, hi := slices.Min(delays), slices.Max(delays); lo < c.from || hi > c.to {
				t.Errorf("they take %v to %v", lo, hi)
			}
		})
	}
}

// TestTheSeedDecides holds that a direction's luck is that of its seed and its ends, whatever rules were in force before.
func TestTheSeedDecides(t *testing.T) {
	luck := func(seed uint64, to int, before Rule) []time.Duration {
		d := newDirection(seed, 1, to)
		d.rule = before
		sent(d, 100)
		d.rule = Rule{Loss: 0.5, Jitter: time.Second, Duplicate: 0.2}
		return sent(d, 100)
	}
	first := luck(1, 2, Rule{})
	if again := luck(1, 2, Rule{Delay: time.Second, Loss: 1}); !slices.Equal(first, again) {
		t.Error("the same seed has another luck")
	}
	if other := luck(2, 2, Rule{}); slices.Equal(first, other) {
		t.Error("another seed has the same luck")
	}
	if other := luck(1, 3, Rule{}); slices.Equal(first, other) {
		t.Error("another direction has the same luck")
	}
}

func TestACutLosesAll(t *testing.T) {
	d := newDirection(1, 1, 2)
	d.cut = true
	if delays := sent(d, 10); len(delays) > 0 || d.traffic.Lost != 10 {
		t.Errorf("%d arrive, %d are lost", len(delays), d.traffic.Lost)
	}
}
