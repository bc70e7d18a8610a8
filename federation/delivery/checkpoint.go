package delivery

import "time"

// uncommittedSince returns the time of the oldest uncommitted change, or the zero time if there is
// none. The urgent result is true if delivery to a host is blocked until the next checkpoint.
func (s *scheduler) uncommittedSince() (since time.Time, urgent bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.dirtySince, s.uncommittedInboxes > 0
}

// takeCheckpoint returns a bounded batch of uncommitted progress. The caller must report the result
// of committing it with finishCheckpoint.
func (s *scheduler) takeCheckpoint(now time.Time) checkpoint {
	s.mu.Lock()
	defer s.mu.Unlock()
	var cp checkpoint
	cp.Left, s.removedInboxes = s.removedInboxes, nil // the fields are described at the checkpoint type
	cp.Letters, s.finishedDirect = s.finishedDirect, nil
	cp.Well, s.recovered = s.recovered, nil
	more := false
	for _, h := range s.hosts {
		urgent := false
		for _, in := range h.inboxes {
			urgent = urgent || s.missesStream(in)
		}
		more = cp.addFailure(h.name, &h.failure, urgent, now) || more
		for _, in := range h.inboxes {
			more = cp.addFailure(in.url, &in.failure, s.missesStream(in), now) || more
			switch {
			case !in.dirty:
			case len(cp.Seen) >= maxCheckpointEntries:
				more = true
			default:
				in.dirty = false
				cp.Seen = append(cp.Seen, cursor{in.url, in.seen, in.caughtUpAt})
			}
		}
	}
	s.dirtySince = time.Time{}
	if more {
		s.dirtySince = now
	}
	return cp
}

// addFailure adds the failure state of a host or inbox to the checkpoint if that state has changed.
// It returns true if the checkpoint has no room for the state.
func (cp *checkpoint) addFailure(subject string, t *failureState, urgent bool, now time.Time) (full bool) {
	switch {
	case !t.dirty:
		return false
	case len(cp.Failing)+len(cp.Well) >= maxCheckpointEntries:
		return true
	case t.failures == 0:
		cp.Well = append(cp.Well, subject) // the host or inbox has recovered
	default:
		cp.Failing = append(cp.Failing, failureRecord{
			subject, t.failures, now.Sub(t.failingSince).Milliseconds(), max(t.nextAttempt(urgent).Sub(now), 0).Milliseconds(), t.error,
		})
	}
	t.dirty = false
	return false
}

// finishCheckpoint records whether cp was committed. If the commit failed, the contents of cp are
// included in a later checkpoint.
func (s *scheduler) finishCheckpoint(cp *checkpoint, ok bool, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, c := range cp.Seen {
		in := s.inboxes[c.URL]
		switch {
		case in == nil || !in.subscribed:
			// The inbox has unsubscribed since, and s.removedInboxes deletes its cursor.
		case !ok:
			in.dirty = true
		case !in.committed:
			in.committed = true
			s.uncommittedInboxes--
			s.enqueueIfDue(in.host, now)
		}
	}
	if ok {
		return
	}
	for _, url := range cp.Left {
		if in := s.inboxes[url]; in == nil || !in.subscribed {
			s.removedInboxes = append(s.removedInboxes, url)
		}
	}
	s.finishedDirect = append(s.finishedDirect, cp.Letters...)
	for _, f := range cp.Failing {
		s.markUncommitted(f.Subject)
	}
	for _, subject := range cp.Well {
		s.markUncommitted(subject)
	}
	s.markDirty(now)
}

// markUncommitted marks the failure record of a host or inbox as uncommitted, even if it was
// cleared.
func (s *scheduler) markUncommitted(subject string) {
	if t := s.failureOf(subject); t != nil {
		t.dirty = true
	} else {
		s.recovered = append(s.recovered, subject)
	}
}
