package carrier

import (
	"time"

	"github.com/quic-go/quic-go"
)

const (
	// minLineRTT excludes local networks, where even the smallest window is fast enough.
	minLineRTT = 5 * time.Millisecond
	minRate    = 250e3 / 8 // bytes per second; anything less is not worth another connection
	// headroom is how many times the sending rate the congestion window must allow. Keyframes come
	// in bursts, and the next loss shrinks the window again.
	headroom = 2
	// lossMemory is how soon a loss must recur to count as a property of the line.
	lossMemory = 10 * time.Second
	// collapsedWindow is about half of the initial congestion window, in bytes. Each burst of loss
	// takes 30% off the window, so a smaller one shows that loss has already recurred.
	collapsedWindow = 20 << 10
)

// Monitor detects that packet loss holds back what this side sends on a QUIC connection. The zero
// value is ready to use. It is not safe for concurrent use.
//
// It ignores delays, because a busy CPU causes them too, and TCP would not help there. It also
// ignores a single burst of loss, such as a socket that overflows while its process is paused.
type Monitor struct {
	previous  quic.ConnectionStats
	sampledAt time.Time
	limitedAt time.Time // the last sample in which loss left too small a window
}

// NeedsTCP takes a sample, and reports whether media should move to TCP. It should be called a few
// times a second.
func (m *Monitor) NeedsTCP(s quic.ConnectionStats, now time.Time) bool {
	previous, elapsed := m.previous, now.Sub(m.sampledAt)
	m.previous, m.sampledAt = s, now
	if s.PacketsLost <= previous.PacketsLost || s.MinRTT < minLineRTT || elapsed <= 0 {
		return false
	}
	rate := float64(s.BytesSent-previous.BytesSent) / elapsed.Seconds()
	// The window allows this many bytes per second. The round-trip time is capped, so that delays
	// alone do not make the capacity look small.
	capacity := float64(s.CongestionWindow) / min(s.SmoothedRTT, 2*s.MinRTT).Seconds()
	if rate < minRate || capacity >= headroom*rate {
		return false
	}
	// Loss has left too small a window. That calls for TCP only if it has happened before.
	recurred := now.Sub(m.limitedAt) < lossMemory || s.CongestionWindow < collapsedWindow
	m.limitedAt = now
	return recurred
}
