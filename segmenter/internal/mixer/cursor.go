package mixer

import (
	"slices"
	"time"
)

const (
	// maxLag is how late a source's packets may play before it skips ahead to the right one.
	maxLag = time.Second
	// skipInterval is the least number of packets between two that are left out to reduce a smaller lag.
	skipInterval = 50
)

// cursor plays a source's packets in order, and none of them twice.
type cursor struct {
	last      frame // the latest packet that was played
	isPlaying bool  // the source supplied the previous packet too
	untilSkip int
}

// unplayed returns the packets after the latest one that was played.
func (c *cursor) unplayed(all frames) frames {
	return slices.DeleteFunc(slices.Clone(all), func(f frame) bool {
		if f.run == c.last.run {
			return f.timestamp <= c.last.timestamp
		}
		return f.run.precedes(c.last.run)
	})
}

// take removes the packet to play at a time from the queue. It returns nil if the source has none.
// Drift is corrected by single packets, which are left out or are inserted as silence.
func (c *cursor) take(queue *frames, t time.Duration) *frame {
	q := *queue
	defer func() { *queue = q }()
	if len(q) == 0 || t-q[0].start > maxLag || q[0].start-t > margin {
		c.isPlaying = false
	}
	switch {
	case !c.isPlaying:
		middle := t + frameDuration/2
		for len(q) > 0 && q[0].end() <= middle {
			q = q[1:]
		}
		if len(q) == 0 || q[0].start > middle {
			return nil
		}
	case q[0].start-t > maxDrift:
		return &silence
	case t-q[0].start > maxDrift && c.untilSkip == 0 && len(q) > 1:
		q, c.untilSkip = q[1:], skipInterval
	}
	f := &q[0]
	q = q[1:]
	c.last, c.isPlaying, c.untilSkip = *f, true, max(0, c.untilSkip-1)
	return f
}
