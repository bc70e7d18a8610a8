package viewer

import "time"

// player simulates playback. It starts with the first part, plays in real time and stalls when its
// buffer is empty.
type player struct {
	start   time.Time
	media   time.Duration // total received
	stalled time.Duration
}

// feed adds d of media to the buffer and returns the length of any preceding stall.
func (p *player) feed(now time.Time, d time.Duration) (stall time.Duration) {
	if p.start.IsZero() {
		p.start = now
	}
	// deficit is how far playback would have run beyond the media received. The wait for the first
	// part is not a stall.
	if deficit := now.Sub(p.start) - p.stalled - p.media; deficit > 0 && p.media > 0 {
		stall = deficit
		p.stalled += deficit
	}
	p.media += d
	return stall
}

// delay returns the player's latency, given the send time of its first frame.
func (p *player) delay(firstSent time.Time) time.Duration { return p.start.Sub(firstSent) + p.stalled }
