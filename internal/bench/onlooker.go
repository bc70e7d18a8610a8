package main

import (
	"slices"
	"sync"
	"time"

	"shoal/internal/live/encoder/stamp"
)

// onlooker notes when one viewer had which frames, by the marks in them.
type onlooker struct {
	mu     sync.Mutex
	came   map[time.Time]time.Time // when a part was there, by when its first frame was sent
	newest time.Time               // when the newest frame was sent that came
	last   time.Time               // when it came
	gap    time.Duration           // the longest time without a newer one
}

// keep takes what the viewer has fetched just now.
func (o *onlooker) keep(playlist bool, body []byte) {
	if !playlist {
		o.note(time.Now(), body)
	}
}

func (o *onlooker) note(now time.Time, body []byte) {
	var first, newest time.Time
	stamp.Scan(body, func(_ int, m stamp.Mark) {
		if m.Kind != stamp.Video {
			return
		}
		if first.IsZero() {
			first = m.Sent
		}
		if m.Sent.After(newest) {
			newest = m.Sent
		}
	})
	if first.IsZero() {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if !newest.After(o.newest) { // fetched again
		return
	}
	if !o.last.IsZero() {
		o.gap = max(o.gap, now.Sub(o.last))
	}
	o.newest, o.last = newest, now
	if o.came == nil {
		o.came = map[time.Time]time.Time{}
	}
	o.came[first] = now
}

// reset forgets what was seen, as if the newest frame had come now.
func (o *onlooker) reset(now time.Time) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.gap, o.last = 0, now
	clear(o.came)
}

// longest is for how long nothing new came, until now at most.
func (o *onlooker) longest(now time.Time) time.Duration {
	o.mu.Lock()
	defer o.mu.Unlock()
	return max(o.gap, now.Sub(o.last))
}

// behind gives by how much later than another onlooker this one had each part that both had, in milliseconds; less than 0
// where it was earlier.
func (o *onlooker) behind(other *onlooker) (later []float64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	other.mu.Lock()
	defer other.mu.Unlock()
	for part, at := range o.came {
		if there, ok := other.came[part]; ok {
			later = append(later, float64(at.Sub(there).Microseconds())/1000)
		}
	}
	return later
}

// quantile is the value that a share of all values do not pass: the nearest rank.
func quantile(values []float64, share float64) float64 {
	sorted := slices.Sorted(slices.Values(values))
	return sorted[min(int(share*float64(len(sorted))), len(sorted)-1)]
}
