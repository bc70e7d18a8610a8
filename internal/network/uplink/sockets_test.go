package uplink

import (
	"testing"
	"time"
)

// TestBackgroundUsesSpareRate uploads through a model of a line that a live stream partly fills.
func TestBackgroundUsesSpareRate(t *testing.T) {
	const lineRate, spareRate, length = 625e3, 200e3, 2 * time.Minute
	var b Background
	var queue, longestQueue, sent float64
	start := time.Now()
	for now := start; now.Sub(start) < length; {
		if b.claimSample(now) {
			b.record(true, queue/lineRate > maxQueueDelay.Seconds(), now)
		}
		size, wait := b.reserve(32<<10, now)
		wait = max(wait, 0)
		now = now.Add(wait)
		sent += float64(size)
		queue = max(0, queue-spareRate*wait.Seconds()) + float64(size)
		longestQueue = max(longestQueue, queue)
	}
	delay, share := longestQueue/lineRate, sent/length.Seconds()/spareRate
	t.Logf("delay %.2f s, %.0f%% of the spare rate", delay, 100*share)
	if delay > 0.3 || share < 0.5 {
		t.Error("want at most 0.3 s and at least half")
	}
	b.record(false, true, start.Add(length))
	if size, wait := b.reserve(1<<20, start.Add(length)); size != 1<<20 || wait != 0 {
		t.Errorf("without a stream, %d bytes may be sent after %v", size, wait)
	}
}
