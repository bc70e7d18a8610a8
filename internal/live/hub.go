package live

import (
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"shoal/internal/media"
)

// Hub holds a node's streams. It is safe for concurrent use.
type Hub struct {
	cfg Config
	// windowLimit is the time.Duration that LimitWindows has set, or 0. The streams read it through
	// a pointer.
	windowLimit atomic.Int64
	captioned   sync.Map // by stream ID, the language of the closed captions that it is known to have

	mu      sync.RWMutex
	streams map[media.LiveID]*Stream
	pinned  map[media.LiveID]bool // see Pin
}

// NewHub returns an empty Hub. cfg must be valid.
func NewHub(cfg Config) *Hub {
	return &Hub{cfg: cfg, streams: map[media.LiveID]*Stream{}, pinned: map[media.LiveID]bool{}}
}

// Stream returns the stream with the given ID, if the hub has it.
func (h *Hub) Stream(id media.LiveID) (*Stream, bool) {
	h.mu.RLock()
	defer h.mu.RUnlock()
	s, ok := h.streams[id]
	return s, ok
}

// Open returns the stream with the given ID. If there is none, it creates one that starts at the
// given position.
func (h *Hub) Open(id media.LiveID, at media.Position) *Stream {
	h.mu.Lock()
	defer h.mu.Unlock()
	s, ok := h.streams[id]
	if !ok {
		s = newStream(id, h.cfg, at)
		s.windowLimit = &h.windowLimit
		if language, ok := h.captioned.Load(id); ok {
			s.captions = closedCaptions{found: true, language: language.(string)}
		}
		h.streams[id] = s
	}
	return s
}

// Remove removes a stream from the hub. Windows that readers already hold stay valid.
func (h *Hub) Remove(id media.LiveID) {
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.streams, id)
}

// Streams returns all streams, sorted by ID.
func (h *Hub) Streams() []*Stream {
	h.mu.RLock()
	defer h.mu.RUnlock()
	all := make([]*Stream, 0, len(h.streams))
	for _, s := range h.streams {
		all = append(all, s)
	}
	slices.SortFunc(all, func(a, b *Stream) int { return strings.Compare(string(a.id), string(b.id)) })
	return all
}

// HasLive reports whether any stream has not ended. An ended one stays in the hub for its last viewers.
func (h *Hub) HasLive() bool {
	return slices.ContainsFunc(h.Streams(), func(s *Stream) bool { return !s.Info().Ended })
}

// Pin keeps Drop from removing a stream until Unpin. A node pins the streams that it ingests: its
// source continues the stream that it has relayed so far, and the relay learns of that only later.
func (h *Hub) Pin(id media.LiveID) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.pinned[id] = true
}

// Unpin ends a Pin.
func (h *Hub) Unpin(id media.LiveID) {
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.pinned, id)
}

// Drop removes s from the hub, unless it is pinned or another stream has already replaced it.
func (h *Hub) Drop(s *Stream) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.streams[s.id] == s && !h.pinned[s.id] {
		delete(h.streams, s.id)
	}
}
