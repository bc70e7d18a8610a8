package linemeter

import (
	"net/netip"
	"time"
)

const (
	// Data is backlogged if the kernel cannot send it yet, or if it has been on its way for minWait
	// longer than the shortest round trip.
	minWait = 50 * time.Millisecond
	// minMediaBytes is the least that a connection with media delivers between two samples.
	minMediaBytes = 1000
	// ackBytes is about what one acknowledgment covers.
	ackBytes = 3000
	// maxCheckpoints limits socket.unacked. Once it is full, no checkpoints are added, which is
	// harmless because only the oldest one is needed to detect a backlog.
	maxCheckpoints = 32
)

// Stats holds a connection's TCP statistics. The byte counts are totals, except Unsent and Sacked.
type Stats struct {
	Written, Acked int64
	Unsent         int64 // the part of Written that the kernel still holds back
	Sacked         int64 // bytes that have arrived beyond a loss
	RTT, MinRTT    time.Duration
}

// Conn is a TCP connection, as the Meter uses it.
type Conn interface {
	// Stats returns false if the connection is closed.
	Stats() (Stats, bool)
	// SetMaxRate limits the sending rate, in bit/s. A rate of 0 removes the limit.
	SetMaxRate(bitRate int64)
}

// Purpose says what a connection currently carries.
type Purpose uint8

// The purposes. A connection carries Media unless Meter.Mark says otherwise.
const (
	// Media is a viewer's own copy of a video.
	Media Purpose = iota
	// Shared is media for the mesh, in which viewers share it peer to peer. The mesh rations its
	// traffic itself and is never throttled.
	Shared
	// Bulk is a page or a download. It takes whatever is free, so its backlog means nothing.
	Bulk
)

// observation is what one sample shows of a connection, or of all those of a viewer.
type observation struct {
	bytes      int64 // delivered since the previous sample
	backlogged bool
	queueDelay time.Duration // how much longer the round trip is than the shortest one
}

// checkpoint records that a connection had been given a number of bytes by a time.
type checkpoint struct {
	at      time.Time
	written int64
}

// socket is a TCP connection that the Meter samples periodically. A handler "marks" it with
// Meter.Mark while it sends a response that is not ordinary media. The marked purpose lasts until
// that response has been delivered, and then returns to Media.
type socket struct {
	conn Conn
	peer netip.AddrPort

	// Guarded by Meter.mu.
	marked    Purpose
	marks     int  // responses that are in progress
	wasMarked bool // at some time since the last sample

	// Owned by Run.
	purpose      Purpose
	isMarked     bool
	purposeEnd   int64 // the value of written at the end of the marked responses
	maxRate      int64
	written      int64
	delivered    int64
	unacked      []checkpoint // oldest first
	isBacklogged bool
	busyAt       time.Time // when it last had a backlog, or delivered at least minMediaBytes
}

// readMarks applies the calls of Meter.Mark to the next sample. The caller holds Meter.mu.
func (s *socket) readMarks() {
	// A response counts for this sample even if it has already ended. One that is still in progress
	// counts for the next sample too.
	s.isMarked = s.wasMarked
	s.wasMarked = s.marks > 0
	switch {
	case s.isMarked:
		s.purpose = s.marked
	case s.delivered >= s.purposeEnd:
		s.purpose = Media // with HTTP/2, one connection carries both a page and its media
	}
}

// observe takes a sample.
func (s *socket) observe(stats Stats, now time.Time) observation {
	arrived := min(stats.Acked+stats.Sacked, stats.Written)
	o := observation{bytes: max(0, arrived-s.delivered)}
	s.delivered += o.bytes
	s.written = stats.Written
	if s.isMarked {
		s.purposeEnd = stats.Written
	}

	// Drop the checkpoints that have been acknowledged, and add one for the bytes still on their
	// way. The age of the oldest checkpoint then shows how long data has been waiting.
	for len(s.unacked) > 0 && s.unacked[0].written <= stats.Acked {
		s.unacked = s.unacked[1:]
	}
	if stats.Written > stats.Acked && len(s.unacked) < maxCheckpoints {
		s.unacked = append(s.unacked, checkpoint{at: now, written: stats.Written})
	}
	isWaiting := len(s.unacked) > 0 && now.Sub(s.unacked[0].at) >= stats.MinRTT+minWait
	o.backlogged = isWaiting || stats.Unsent > 0
	s.isBacklogged = o.backlogged
	if o.backlogged || o.bytes >= minMediaBytes {
		s.busyAt = now
	}
	o.queueDelay = stats.RTT - stats.MinRTT
	return o
}

func (s *socket) isBusy(now time.Time) bool { return now.Sub(s.busyAt) < recentSpan }

// setMaxRate makes a system call only if the rate has changed.
func (s *socket) setMaxRate(bitRate int64) {
	if bitRate != s.maxRate {
		s.maxRate = bitRate
		s.conn.SetMaxRate(bitRate)
	}
}
