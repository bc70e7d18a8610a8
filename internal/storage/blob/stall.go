package blob

import "time"

// writeStallTimeout is how long a recorder's write may take. It is longer than a disk needs to spin
// up. It is shorter than the time for which a stream keeps media in memory, so that the fault is
// reported before media is lost.
const writeStallTimeout = 20 * time.Second

// WatchWrite tells the store that the recorder uses the disk until it calls done. If that takes too
// long, Store.Err reports that the disk does not respond.
func (t *Target) WatchWrite() (done func()) {
	s := t.store
	// A spooled recording is written to the data directory, so it says nothing about the disk.
	if t.spooled {
		return func() {}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.writingSince[t] = s.now()
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.writingSince, t)
	}
}

// hasStalledWrite reports whether a write has exceeded writeStallTimeout.
func (s *Store) hasStalledWrite() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, since := range s.writingSince {
		if s.now().Sub(since) > writeStallTimeout {
			return true
		}
	}
	return false
}
