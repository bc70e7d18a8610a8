package live

import (
	"slices"
	"time"

	"shoal/internal/media"
)

// requestMemory is how long a stream counts as watched after a request for a window. It exceeds the
// longest time between a player's requests for its playlist.
const requestMemory = 15 * time.Second

// RequestWindow is like Window, for an output that serves the window to its audience. The stream
// then counts as watched.
func (s *Stream) RequestWindow(id media.RenditionID) *Window {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.root().requestedAt = time.Now()
	return s.window(id)
}

// IsWatched reports whether anything waits for the stream's newest media:
//   - a safety delay, whose queue (s.backlog) feeds another node;
//   - a recent caller of RequestWindow;
//   - a Viewer, or another node's Reader, of the stream or of one of its lower qualities
//     (s.children).
//
// A recorder does not count.
func (s *Stream) IsWatched() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.backlog != nil || time.Since(s.requestedAt) < requestMemory ||
		s.hasSubscribers() || slices.ContainsFunc(s.children, (*Stream).hasSubscribers)
}

func (s *Stream) hasSubscribers() bool { return len(s.viewers)+len(s.readers) > 0 }
