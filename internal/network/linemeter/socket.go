package linemeter

import (
	"net/netip"
	"syscall"
	"time"
)

const (
	// A connection is idle if nothing was acknowledged for activeTimeout. That includes one that is
	// cut off, because an outage says nothing about the line's speed.
	activeTimeout = 700 * time.Millisecond
	// Data is queued if it has waited for minWait and the round trip has grown by minQueueDelay.
	// Without the second sign, the wait may be due to the connection's own congestion window.
	minWait       = 50 * time.Millisecond
	minQueueDelay = 30 * time.Millisecond
	// behindWait is the wait at which a player's buffer is in danger.
	behindWait = 500 * time.Millisecond
	// maxMarks bounds a connection's history. Older marks are enough to tell that it is behind.
	maxMarks = 32

	// A connection counts for at most allowance times a viewer's bit rate, averaged over maxCredit.
	allowance = 1.25
	maxCredit = 4 * time.Second

	// minViewers is the number of networks that must agree, because two slow viewers are common.
	minViewers = 3
)

// condition describes how a connection's data is getting through, from best to worst.
type condition uint8

const (
	idle condition = iota
	flowing
	queued
	behind
)

// info holds a connection's TCP statistics. The byte counts are totals.
type info struct {
	written, acked int64
	sacked         int64 // bytes that have arrived beyond a loss
	rtt, minRTT    time.Duration
}

// mark records that a connection had been given a number of bytes by a time.
type mark struct {
	at      time.Time
	written int64
}

// flow tells a viewer's steady traffic from pages and downloads.
type flow struct {
	openedAt  time.Time
	sampledAt time.Time
	credit    float64 // bytes that may still count as sustained
}

type socket struct {
	flow
	raw    syscall.RawConn
	peer   netip.Addr
	viewer netip.AddrPort // see viewerOf

	written     int64
	delivered   int64
	deliveredAt time.Time
	unacked     []mark // oldest first
}

// update takes a sample, and returns the bytes delivered since the previous one.
func (s *socket) update(i info, now time.Time) (delivered int64, c condition) {
	delivered = max(0, min(i.acked+i.sacked, i.written)-s.delivered)
	if delivered > 0 {
		s.delivered += delivered
		s.deliveredAt = now
	}
	for len(s.unacked) > 0 && s.unacked[0].written <= i.acked {
		s.unacked = s.unacked[1:]
	}
	if i.written > i.acked && len(s.unacked) < maxMarks {
		s.unacked = append(s.unacked, mark{now, i.written})
	}
	var wait time.Duration
	if len(s.unacked) > 0 {
		wait = now.Sub(s.unacked[0].at) - i.minRTT
	}
	switch {
	case now.Sub(s.deliveredAt) > activeTimeout:
		return delivered, idle
	case wait >= behindWait:
		return delivered, behind
	case wait >= minWait && i.rtt-i.minRTT >= minQueueDelay:
		return delivered, queued
	}
	return delivered, flowing
}

// sustain returns the part of some delivered bytes that a viewer with the given bit rate needs. A
// download takes whatever is free, but yields to a newcomer.
func (f *flow) sustain(bytes, bitRate int64, now time.Time) int64 {
	elapsed := now.Sub(f.sampledAt)
	f.sampledAt = now
	switch {
	case now.Sub(f.openedAt) <= Warmup:
		return 0
	case bitRate == 0:
		return bytes
	}
	allowedRate := allowance * float64(bitRate) / 8
	f.credit = min(f.credit+allowedRate*elapsed.Seconds(), allowedRate*maxCredit.Seconds())
	bytes = min(bytes, int64(f.credit))
	f.credit -= float64(bytes)
	return bytes
}

// commonCondition returns queued if the data of three quarters of the viewers is waiting. It returns
// behind if a quarter are also behind, because TCP shares a full line unevenly.
func commonCondition(viewers map[netip.AddrPort]condition) condition {
	var counts [behind + 1]int
	for _, c := range viewers {
		counts[c]++
	}
	waiting := counts[queued] + counts[behind]
	switch {
	case waiting < minViewers || 4*waiting < 3*len(viewers):
		return flowing
	case counts[behind] < 2 || 4*counts[behind] < len(viewers):
		return queued
	}
	return behind
}
