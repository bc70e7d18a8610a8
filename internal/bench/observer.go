package main

import (
	"slices"
	"sync"
	"time"

	"shoal/internal/simulate/stamp"
)

// partObserver records when one viewer received each part, a short piece of an LL-HLS stream.
// The publisher embeds a mark with the send time in each frame, which identifies the part.
type partObserver struct {
	mu           sync.Mutex
	arrivals     map[time.Time]time.Time // arrival of each part, by its first frame's send time
	newestSentAt time.Time               // send time of the newest frame received
	lastArrival  time.Time               // arrival of that frame
	maxGap       time.Duration           // longest interval without a new frame
}

// record records a response that the viewer has just received.
func (o *partObserver) record(playlist bool, body []byte) {
	if !playlist {
		o.recordMarks(time.Now(), body)
	}
}

func (o *partObserver) recordMarks(now time.Time, body []byte) {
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
	if first.IsZero() { // the body has no video frame
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if !newest.After(o.newestSentAt) { // no new frame, so the viewer fetched an old part again
		return
	}
	if !o.lastArrival.IsZero() {
		o.maxGap = max(o.maxGap, now.Sub(o.lastArrival))
	}
	o.newestSentAt, o.lastArrival = newest, now
	if o.arrivals == nil {
		o.arrivals = map[time.Time]time.Time{}
	}
	o.arrivals[first] = now
}

// reset clears the measurements, as if the newest frame had arrived at now.
func (o *partObserver) reset(now time.Time) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.maxGap, o.lastArrival = 0, now
	clear(o.arrivals)
}

// longestGap returns the longest interval without a new frame, up to now.
func (o *partObserver) longestGap(now time.Time) time.Duration {
	o.mu.Lock()
	defer o.mu.Unlock()
	return max(o.maxGap, now.Sub(o.lastArrival))
}

// lagBehind compares two observers. For each part that both received, it returns how many
// milliseconds later o received the part. A value is negative if o received the part first.
func (o *partObserver) lagBehind(other *partObserver) (lagsMs []float64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	other.mu.Lock()
	defer other.mu.Unlock()
	for part, at := range o.arrivals {
		if otherAt, ok := other.arrivals[part]; ok {
			lagsMs = append(lagsMs, float64(at.Sub(otherAt).Microseconds())/1000)
		}
	}
	return lagsMs
}

// quantile returns the nearest-rank quantile of values.
func quantile(values []float64, q float64) float64 {
	sorted := slices.Sorted(slices.Values(values))
	return sorted[min(int(q*float64(len(sorted))), len(sorted)-1)]
}
