package delivery

import "time"

// The scheduler tracks delivery progress in memory. A checkpoint is the Raft command that saves
// this progress, so that the next leader can resume from it. It holds cursors (each inbox's
// position in the change log) and the failure states of hosts and inboxes. A value is dirty if it
// has changed since it was last put into a checkpoint.

// uncommittedSince returns the time of the oldest uncommitted change, or the zero time if there is
// none. The blocksDelivery result is true if a host gets nothing until the next checkpoint has
// stored the first cursor of a new inbox.
func (s *scheduler) uncommittedSince() (since time.Time, blocksDelivery bool) {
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
	// Move the pending deletions into the checkpoint: the cursors of removed inboxes (Left),
	// finished direct activities (Letters) and obsolete failure records (Well).
	cp.Left, s.removedInboxes = s.removedInboxes, nil
	cp.Letters, s.finishedDirect = s.finishedDirect, nil
	cp.Well, s.recovered = s.recovered, nil
	hasMore := false
	for _, h := range s.hosts {
		if full := s.addHostProgress(&cp, h, now); full {
			hasMore = true
		}
	}
	// Nothing remains uncommitted, unless some progress did not fit into this checkpoint.
	s.dirtySince = time.Time{}
	if hasMore {
		s.dirtySince = now
	}
	return cp
}

// addHostProgress adds the dirty failure states and cursors of a host and its inboxes to cp. It returns
// true if cp has no room for some of them. The caller must hold s.mu.
func (s *scheduler) addHostProgress(cp *checkpoint, h *host, now time.Time) (full bool) {
	// An inbox is urgent if it has not yet been notified of a live stream that is running, and a host
	// is urgent if any of its inboxes is. Urgent ones are retried sooner, so addFailure needs this flag
	// to store the right time for the next attempt.
	hostIsUrgent := false
	for _, in := range h.inboxes {
		hostIsUrgent = hostIsUrgent || s.missesStream(in)
	}
	full = cp.addFailure(h.name, &h.failure, hostIsUrgent, now)
	for _, in := range h.inboxes {
		failuresFull := cp.addFailure(in.url, &in.failure, s.missesStream(in), now)
		cursorsFull := cp.addCursor(in)
		full = full || failuresFull || cursorsFull
	}
	return full
}

// addCursor adds an inbox's cursor to the checkpoint if it has changed. It returns true if the
// checkpoint has no room for the cursor.
func (cp *checkpoint) addCursor(in *inbox) (full bool) {
	if !in.dirty {
		return false
	}
	if len(cp.Seen) >= maxCheckpointEntries {
		return true
	}
	in.dirty = false
	cp.Seen = append(cp.Seen, cursor{in.url, in.seen, in.caughtUpSeq})
	return false
}

// addFailure adds the failure state of a host or inbox to the checkpoint if that state has changed.
// It returns true if the checkpoint has no room for the state.
// An urgent host or inbox is retried sooner (see addHostProgress).
func (cp *checkpoint) addFailure(subject string, failure *failureState, urgent bool, now time.Time) (full bool) {
	switch {
	case !failure.dirty:
		return false
	case len(cp.Failing)+len(cp.Well) >= maxCheckpointEntries:
		return true
	case failure.failures == 0:
		cp.Well = append(cp.Well, subject) // the host or inbox has recovered
	default:
		cp.Failing = append(cp.Failing, failureRecord{
			Subject:  subject,
			Failures: failure.failures,
			Lasted:   now.Sub(failure.failingSince).Milliseconds(),
			Wait:     max(failure.nextAttempt(urgent).Sub(now), 0).Milliseconds(),
			Error:    failure.error,
		})
	}
	failure.dirty = false
	return false
}

// finishCheckpoint records whether cp was committed. If the commit failed, the contents of cp are
// included in a later checkpoint. Seen holds the cursors, and Failing the failure states. See
// takeCheckpoint for Left, Letters and Well.
func (s *scheduler) finishCheckpoint(cp *checkpoint, committed bool, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, c := range cp.Seen {
		in := s.inboxes[c.URL]
		switch {
		case in == nil || !in.subscribed:
			// The inbox has unsubscribed since, and s.removedInboxes deletes its cursor.
		case !committed:
			in.dirty = true
		case !in.committed:
			// The inbox's first cursor is now stored, so deliveries to its host can start.
			in.committed = true
			s.uncommittedInboxes--
			s.enqueueIfDue(in.host, now)
		}
	}
	if committed {
		return
	}
	// The commit failed, so queue its deletions and failure records again. The cursor of an inbox
	// that has subscribed again in the meantime must not be deleted.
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

// markUncommitted makes the next checkpoint include the failure state of a host or inbox again. If
// the scheduler no longer has that host or inbox, the checkpoint deletes its stored record.
func (s *scheduler) markUncommitted(subject string) {
	if failure := s.failureOf(subject); failure != nil {
		failure.dirty = true
	} else {
		s.recovered = append(s.recovered, subject)
	}
}
