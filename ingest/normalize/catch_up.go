package normalize

import (
	"bytes"
	"time"

	"shoal/internal/media"
)

const (
	// longJumpMillis is the smallest jump that is not taken for jitter. It is below maxJitterMillis
	// by more than drift can account for.
	longJumpMillis = maxJitterMillis - 20
	// gapWait is how long the audio after a long jump is watched before it counts as a gap.
	gapWait = 200 * time.Millisecond
	// backlogWait replaces gapWait once the encoder has begun to catch up, because a congested
	// network delivers a backlog in bursts.
	backlogWait = time.Second
	// minBacklogFrames is how far the encoder must catch up to have a backlog. A frame that is sent
	// twice also looks like catching up by one frame.
	minBacklogFrames = 1.5
)

// catchUp tells a gap from a stall after the audio's timestamps have jumped forward. After a gap,
// every frame is equally late. After a stall, an encoder that uses the wall clock stamps its queued
// frames, the backlog, as they leave. Each of those is less late than the one before. If the
// encoder's queue has overflowed, a gap follows the backlog.
type catchUp struct {
	late  []int64 // by how many ms each frame's timestamp follows its place in gapless audio
	ticks int64   // the duration of those frames

	// The best frame is the one that is least late. These are its index in late, its timestamp in
	// ms and its arrival time.
	best        int
	bestTime    int64
	bestArrival time.Time

	hasBacklog bool // the frames before the best one are a backlog
	caughtUp   bool // the best frame is on time
	// hasDuplicate is set if a frame came twice among frames that are otherwise equally late.
	hasDuplicate bool
}

// observeCatchUp adds the next audio frame to the current catchUp.
func (n *Normalizer) observeCatchUp(s *sample) {
	a, c := &n.audio, n.stall.catchUp
	// The earlier frames of this catchUp have not been emitted yet, so this frame belongs c.ticks
	// after the audio's end. a.shift moves its timestamp onto the video's clock.
	late := n.timestampOffset(s) + a.shift - int64(n.audioMillis(c.ticks))
	c.late = append(c.late, late)
	c.ticks += a.duration(s)

	// A frame that is sent twice is less late by its own duration, which is not catching up.
	if i := len(c.late) - 1; !c.hasBacklog && c.best < i-1 && isDuplicate(&n.stall.audio[i-1], s) {
		c.hasDuplicate = true
		return
	}
	// gain is how much less late this frame is than the best frame so far. The first frame and any
	// frame that is on time become the best frame. Any other frame needs a larger gain than jitter
	// explains.
	duration, jitter := n.audioMillis(a.duration(s)), a.clock.jitter.spread()
	gain := float64(c.late[c.best] - late)
	isOnTime := float64(late) <= duration/2
	if len(c.late) > 1 && !isOnTime && gain <= min(jitter, duration/2)+roundingMillis {
		return
	}
	c.best, c.bestTime, c.bestArrival = len(c.late)-1, s.time, s.arrival
	c.hasBacklog = float64(c.late[0]-late) > minBacklogFrames*duration+jitter
	c.caughtUp = isOnTime
}

func isDuplicate(a, b *sample) bool { return a.time == b.time && bytes.Equal(a.payload, b.payload) }

// isOver reports whether the encoder has caught up, or has stopped doing so, when a frame of either
// track arrives.
func (c *catchUp) isOver(s *sample) bool {
	elapsed := s.arrival.Sub(c.bestArrival)
	if s.kind == media.Audio {
		elapsed = max(elapsed, time.Duration(s.time-c.bestTime)*time.Millisecond)
	}
	switch {
	case c.caughtUp, c.hasDuplicate:
		return true
	case c.hasBacklog:
		return elapsed >= backlogWait
	case c.late[0] < longJumpMillis && c.best == 0 && len(c.late) > 1:
		return true // lost packets are common, and must not add more latency than this one frame
	}
	return elapsed >= gapWait
}

// restoreTimes rewrites the timestamps of the backlog, so that its frames have no gaps between
// them. The backlog normally goes directly after the audio from before the stall, because it was
// captured then. The exception is a short backlog with a gap after it. Those frames may be
// duplicates from after the gap, so they go directly before the best frame.
func (c *catchUp) restoreTimes(frames []sample) {
	if !c.hasBacklog && !c.caughtUp {
		return
	}
	// gap is how late the frames before the best one remain. With 0, they follow the earlier audio.
	gap := int64(0)
	if !c.caughtUp && c.late[0]-c.late[c.best] < longJumpMillis {
		gap = c.late[c.best]
	}
	for i := range c.best {
		frames[i].time += gap - c.late[i]
	}
}
