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

type socket struct {
	raw      syscall.RawConn
	network  netip.Prefix
	openedAt time.Time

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

// commonCondition returns the worst condition that three quarters of the viewers have reached.
func commonCondition(viewers map[netip.Prefix]condition) condition {
	var counts [behind + 1]int
	for _, c := range viewers {
		counts[c]++
	}
	affected := 0
	for c := behind; c > flowing; c-- {
		affected += counts[c]
		if affected >= minViewers && 4*affected >= 3*len(viewers) {
			return c
		}
	}
	return flowing
}
