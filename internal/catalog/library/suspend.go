package library

import "shoal/internal/media"

// SuspendRecording treats a stream as being in a talk that must not be recorded, until resume is
// called. It covers the time until the start of that talk is committed to the catalog.
func (l *Library) SuspendRecording(id media.LiveID) (resume func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.suspended[id]++
	return func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.suspended[id]--
		if l.suspended[id] == 0 {
			delete(l.suspended, id)
		}
	}
}

func (l *Library) isSuspended(id media.LiveID) bool {
	if l.Held != nil && l.Held(id) {
		return true
	}
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.suspended[id] > 0
}
