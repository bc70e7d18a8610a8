package lifecycle

import (
	"maps"
	"slices"
	"sync"
)

// settledSizes holds the size of each recording when Sweep last found nothing left to do for it.
// Sweep skips such a "settled" recording until its size changes or its entry is forgotten. It is
// safe for concurrent use. It uses a plain map, because each track of a music library has an entry
// and a sync.Map would take too much memory.
type settledSizes struct {
	mu    sync.Mutex
	sizes map[string]int64
}

// update records a session's size, and reports whether it is new or has changed.
func (s *settledSizes) update(session string, size int64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.sizes == nil {
		s.sizes = map[string]int64{}
	}
	previous, ok := s.sizes[session]
	s.sizes[session] = size
	return !ok || previous != size
}

func (s *settledSizes) forget(session string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.sizes, session)
}

// keepOnly forgets the sessions that are not in a sorted list.
func (s *settledSizes) keepOnly(sessions []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.sizes, func(session string, _ int64) bool {
		_, found := slices.BinarySearch(sessions, session)
		return !found
	})
}
