package vod

import (
	"math"
	"sync"
	"time"

	"shoal/internal/live"
	"shoal/internal/media"
	"shoal/relay"
)

// maxRewindPause is how long a viewer who has rewound may pause once the broadcast has ended.
const maxRewindPause = 10 * time.Minute

// retainingHub wraps the hub, the registry of live streams. It keeps an ended stream after the hub
// has dropped it, for as long as viewers who have rewound are still reading its recording. It
// drops a stream whose whole recording the gate withholds, and leaves other checks to the server.
type retainingHub struct {
	relay.Lives
	gate relay.Gate

	mu       sync.Mutex
	retained map[media.LiveID]*retainedStream
}

type retainedStream struct {
	stream  *live.Stream
	session string
	expiry  *time.Timer
}

// Stream implements relay.Lives.
func (h *retainingHub) Stream(id media.LiveID) (*live.Stream, bool) {
	if s, ok := h.Lives.Stream(id); ok {
		return s, true
	}
	h.mu.Lock()
	r := h.retained[id]
	h.mu.Unlock()
	if r != nil && r.stream.Info().Ended && h.mayRewind(id) {
		return r.stream, true
	}
	return nil, false
}

// mayRewind reports whether the gate allows any of a stream's recording.
func (h *retainingHub) mayRewind(id media.LiveID) bool {
	_, firstRecorded := relay.FirstSegment(h.gate, id)
	return firstRecorded < math.MaxUint64
}

// retain keeps a stream for another maxRewindPause, because a viewer is reading its recording. It
// does nothing if the stream ended longer ago than it takes to watch the whole rewind window, so that
// requests cannot prolong access forever.
func (h *retainingHub) retain(s *live.Stream, rewind Live) {
	if info := s.Info(); info.Ended && time.Since(info.Updated) > rewind.Back {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if old := h.retained[s.ID()]; old != nil {
		old.expiry.Stop()
	}
	r := &retainedStream{stream: s, session: rewind.Session}
	r.expiry = time.AfterFunc(maxRewindPause, func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		if h.retained[s.ID()] == r {
			delete(h.retained, s.ID())
		}
	})
	h.retained[s.ID()] = r
}

func (h *retainingHub) streamOf(session string) *live.Stream {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, r := range h.retained {
		if r.session == session {
			return r.stream
		}
	}
	return nil
}

// Rewinding reports whether viewers who have rewound a broadcast may still need its recording. That
// is the case while the session's stream is retained and the gate does not withhold all of it.
func (s *Server) Rewinding(session string) bool {
	stream := s.hub.streamOf(session)
	return stream != nil && s.hub.mayRewind(stream.ID()) && relay.AdmittedWindow(s.gate, stream, media.Main) != nil
}
