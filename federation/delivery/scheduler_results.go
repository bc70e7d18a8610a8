package delivery

import (
	"slices"
	"time"
)

// This file updates the scheduler after a delivery. An inbox's cursor (seen) is its position in the
// change log, and a direct activity is a message for that inbox only. A host or inbox is lost when it
// has failed for a week (lostAfter). An extra attempt is a retry before the backoff has ended.
// A forwarded activity was written on another instance, which the recipient may have to contact.
// markDirty makes the next checkpoint save the change in the replicated state.

// recordResult records the result of a delivery. The lost result is true if the host or inbox has
// just exceeded lostAfter. The deleted result is true if the inbox answered 410 Gone after an
// earlier failure. A first 410 is retried a day later, so that one mistaken response does not
// remove followers.
func (s *scheduler) recordResult(h *host, work item, res result, now time.Time) (lost, deleted bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if res.responded {
		s.recordResponse(now)
	}
	// A forwarded activity may be slow because the recipient contacts its author, so it does not
	// mark the host as slow. The inbox is spared forwarded activities for a while instead. The
	// elapsed time is 0 if the result has no response time.
	if res.elapsed > 0 && !res.forwarded {
		h.slow = res.elapsed > slowThreshold
	}
	in := s.inboxes[work.inbox]
	if in == nil { // unsubscribed during the delivery
		return false, false
	}
	if res.elapsed >= slowThreshold && res.forwarded {
		in.skipForwardedUntil = now.Add(skipForwardedPeriod)
	}
	isExtraAttempt := in.failure.isExtraAttempt(now)
	switch res.outcome {
	case outcomeDone:
		if res.responded {
			s.recordSuccess(&h.failure, now)
			s.recordSuccess(&in.failure, now)
		}
		s.advance(in, work, res, now)
	case outcomeGone:
		s.recordSuccess(&h.failure, now) // the host has responded; only the inbox has failed
		// The inbox counts as deleted only if the previous failure was a 410 too, and the full
		// retry delay has passed since then.
		wasGoneBefore := in.failure.failures > 0 && in.failure.error == res.error
		deleted = wasGoneBefore && !isExtraAttempt
		lost = in.failure.recordFailure(now, res.error, lostRetryInterval, s.random())
		s.dropDirect(in, now)
	case outcomeRefused:
		s.recordSuccess(&h.failure, now) // the host has responded; only the inbox has failed
		lost = in.failure.recordFailure(now, res.error, res.minRetryDelay, s.random())
		// Only scheduled attempts count, so that early retries do not use up maxRefusals.
		if !isExtraAttempt {
			in.refusals[work.refusalIndex()]++
		}
		s.skipIfRefusedTooOften(in, work, res, now)
		if in.failure.lost {
			s.dropDirect(in, now)
		}
	case outcomeUnreachable:
		lost = h.failure.recordFailure(now, res.error, res.minRetryDelay, s.random())
		if h.failure.lost {
			for _, in := range h.inboxes {
				s.dropDirect(in, now)
			}
		}
	case outcomeLocalError:
		h.pausedUntil = now.Add(res.minRetryDelay)
		return false, false
	}
	s.markDirty(now)
	return lost, deleted
}

// skipIfRefusedTooOften skips an item after maxRefusals, so that it does not block the later ones.
func (s *scheduler) skipIfRefusedTooOften(in *inbox, work item, res result, now time.Time) {
	if in.refusals[work.refusalIndex()] < maxRefusals {
		return
	}
	s.advance(in, work, res, now)
	in.failure.nextAt = now // the next message may be accepted
}

// recordSuccess clears the failure state of a host or inbox, if it was failing.
func (s *scheduler) recordSuccess(failure *failureState, now time.Time) {
	if failure.failures > 0 {
		failure.clear()
		s.markDirty(now)
	}
}

// advance moves an inbox past a delivered or skipped item.
func (s *scheduler) advance(in *inbox, work item, r result, now time.Time) {
	in.refusals[work.refusalIndex()] = 0
	switch {
	case work.directID > 0:
		if k := slices.Index(in.direct, work.directID); k >= 0 {
			in.direct = slices.Delete(in.direct, k, k+1)
			s.finishedDirect = append(s.finishedDirect, work.directID)
		}
	case in.subscribed && r.seen > in.seen:
		in.seen, in.dirty = r.seen, true
		if r.caughtUp {
			in.caughtUpSeq = r.seen
		}
	}
	s.markDirty(now)
	s.removeIfUnused(in, now)
}

// dropDirect drops an inbox's direct activities.
func (s *scheduler) dropDirect(in *inbox, now time.Time) {
	s.finishedDirect = append(s.finishedDirect, in.direct...)
	in.direct = nil
	s.removeIfUnused(in, now)
}

// recordResponse records a response from any host. If no host had responded for at least
// minBackoff, this node's own network was probably down. Each host that began to fail during that
// silence is then retried at once, provided that it has been failing for at least minBackoff.
func (s *scheduler) recordResponse(now time.Time) {
	previousResponse := s.lastResponse
	s.lastResponse = now
	if now.Sub(previousResponse) < minBackoff {
		return
	}
	for _, h := range s.hosts {
		failure := &h.failure
		beganDuringSilence := failure.failures > 0 && failure.failingSince.After(previousResponse)
		if beganDuringSilence && now.Sub(failure.failingSince) >= minBackoff {
			failure.nextAt = now
		}
	}
}
