package moq

import (
	"context"
	"math"
	"time"
)

const (
	// linkSampleInterval is the least time between two checks of a link.
	linkSampleInterval = 100 * time.Millisecond
	// linkMemory is the time constant with which packet counts fade.
	linkMemory = 4 * time.Second
	// maxRoundTrip is the round trip at which one lost packet slows Reno down for several seconds.
	maxRoundTrip = 100 * time.Millisecond
	// maxBlocked is how long one batch may wait for the congestion window. A player's smallest
	// buffer is then nearly empty.
	maxBlocked = 200 * time.Millisecond
	// minHeadroom is the multiple of the stream's rate that keyframes and catching up need.
	minHeadroom = 2
)

// LinkReporter is a Conn over QUIC, whose congestion control is Reno. Its packet counts are totals.
type LinkReporter interface {
	LinkStats() (roundTrip time.Duration, sent, lost uint64)
}

// linkMonitor predicts whether Reno can carry a stream. It does no I/O.
type linkMonitor struct {
	sampledAt            time.Time
	totalSent, totalLost uint64
	sent, lost, seconds  float64 // recent, weighted by age
}

// keepsUp records a sample of a connection's statistics, and reports whether Reno can still carry
// the stream at the measured round-trip time and loss rate. sent and lost are packet totals.
func (m *linkMonitor) keepsUp(now time.Time, roundTrip time.Duration, sent, lost uint64) bool {
	elapsed := now.Sub(m.sampledAt).Seconds()
	// The recent counts fade exponentially with the elapsed time, and then gain the new sample.
	weight := math.Exp(-elapsed / linkMemory.Seconds())
	m.seconds = weight*m.seconds + elapsed
	m.sent = weight*m.sent + float64(sent-m.totalSent)
	m.lost = weight*m.lost + float64(lost) - float64(m.totalLost) // the total drops if a "lost" packet arrives
	m.sampledAt, m.totalSent, m.totalLost = now, sent, lost
	if roundTrip > maxRoundTrip {
		return false
	}
	if m.lost <= 1 { // one loss does not give a rate
		return true
	}
	// At loss rate p, Reno's window averages sqrt(1.5/p) packets.
	possibleRate := math.Sqrt(1.5*m.sent/m.lost) / roundTrip.Seconds()
	return possibleRate >= minHeadroom*m.sent/m.seconds
}

// checkLink advises the player, once, to move to WebSocket if its link is too slow for QUIC. The
// session continues until the player closes it. blocked is how long the latest batch took.
func (s *session) checkLink(ctx context.Context, blocked time.Duration) {
	if s.link == nil || time.Since(s.link.sampledAt) < linkSampleInterval {
		return
	}
	roundTrip, sent, lost := s.conn.(LinkReporter).LinkStats()
	if s.link.keepsUp(time.Now(), roundTrip, sent, lost) && blocked <= maxBlocked {
		return
	}
	s.link = nil // stop monitoring, so that the advice is sent only once
	s.running.Go(func() {
		if stream, err := s.conn.OpenUniStream(ctx); err == nil {
			s.reply(stream, encodeVarints(streamAdvice))
		}
	})
}
