package library

import (
	"math"

	"shoal/internal/catalog"
	"shoal/internal/media"
)

// SuspendRecording treats a stream as being in a talk that must not be recorded, until resume is
// called. It covers the time until the start of that talk is committed to the catalog.
func (l *Library) SuspendRecording(id media.LiveID) (resume func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.suspended[id]++
	return func() {
		index := l.catalog.Index()
		l.mu.Lock()
		defer l.mu.Unlock()
		// The catalog may have the talk by now, so only a lookup that succeeds may end the pause.
		l.unrecordedAt[id] = max(l.unrecordedAt[id], index)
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

// InUnrecordedTalk reports whether a stream is in a talk that must not be recorded, even if the start
// of that talk is not committed. While the catalog cannot be read, the last answer stands. A caller
// that writes media must therefore have called Cutoff successfully before its first frame.
func (l *Library) InUnrecordedTalk(id media.LiveID) bool {
	if l.isSuspended(id) { // before the catalog, as in FirstKept
		return true
	}
	if cutoff, err := l.Cutoff(id); err == nil {
		return inUnrecordedTalk(cutoff)
	}
	l.mu.RLock()
	defer l.mu.RUnlock()
	_, wasInTalk := l.unrecordedAt[id]
	return wasInTalk
}

// Cutoff returns a stream's cutoff, and remembers it for InUnrecordedTalk.
func (l *Library) Cutoff(id media.LiveID) (catalog.Cutoff, error) {
	index := l.catalog.Index()
	e, err := l.lookup(string(id))
	if err != nil {
		return catalog.Cutoff{}, err
	}
	l.rememberTalk(id, index, inUnrecordedTalk(e.cutoff))
	return e.cutoff, nil
}

func inUnrecordedTalk(c catalog.Cutoff) bool { return c.FirstKept() == math.MaxUint64 }

// rememberTalk stores what was read at an index of the replicated state, unless a later answer is known.
func (l *Library) rememberTalk(id media.LiveID, index uint64, inTalk bool) {
	l.mu.RLock()
	_, wasInTalk := l.unrecordedAt[id]
	l.mu.RUnlock()
	if !inTalk && !wasInTalk { // nearly every frame
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case index < l.unrecordedAt[id]:
	case inTalk:
		l.unrecordedAt[id] = index
	default:
		delete(l.unrecordedAt, id)
	}
}
