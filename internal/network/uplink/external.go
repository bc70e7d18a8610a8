package uplink

import (
	"context"
	"math"
	"time"

	"shoal/internal/sys/retry"
)

// Wait waits until size bytes of a replay may be sent to a host outside the cluster, such as an S3
// server. It returns ErrHeld while replays are held. A nil Scheduler never waits.
func (s *Scheduler) Wait(ctx context.Context, size int) error {
	if s == nil {
		return nil
	}
	for !s.replaysHeld.Load() {
		// The Scheduler measures a line (a path) only to cluster nodes that receive live media. The
		// host is not such a node, so pace its bytes on one of those lines. Each pass reserves some
		// of the bytes. Without such a line, there is no live media to yield to.
		l := s.bestRemoteLine(time.Now())
		if l == nil || size == 0 {
			return nil
		}
		n, wait := l.reserve(Replay, size, time.Now())
		if err := retry.Sleep(ctx, max(wait, 0)); err != nil {
			return err
		}
		size -= n
	}
	return ErrHeld
}

// bestRemoteLine returns the busy line with the least backlog among those that leave the local
// network, or nil. That line is the best measure of this node's own uplink: a full uplink delays
// every line, whereas a backlog on only one may be due to the machine at its other end.
func (s *Scheduler) bestRemoteLine(now time.Time) (best *line) {
	s.mu.Lock()
	defer s.mu.Unlock()
	least := time.Duration(math.MaxInt64)
	for _, l := range s.lines {
		l.mu.Lock()
		for _, f := range l.flows {
			if backlog := f.backlog(now); backlog < least && l.rtt.least() >= localRTT && now.Sub(f.mediaAt) < idleTimeout {
				best, least = l, backlog
			}
		}
		l.mu.Unlock()
	}
	return best
}
