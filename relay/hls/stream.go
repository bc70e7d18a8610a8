package hls

import (
	"maps"
	"sync"
	"sync/atomic"
	"weak"

	"shoal/internal/live"
	"shoal/internal/media"
)

// streamState is the server's state for one stream.
type streamState struct {
	// stream is a weak pointer, so that a streamState does not keep a stream's media in memory
	// after the hub has dropped the stream.
	stream       weak.Pointer[live.Stream]
	heldRequests atomic.Int64 // number of held requests

	mu sync.Mutex
	// caches holds, per rendition, the cache for the newest window requested so far.
	caches map[media.RenditionID]*playlistCache
}

// cacheFor returns the playlist cache for a window, creating it if necessary. It returns nil if a
// cache for a newer window already exists.
func (s *streamState) cacheFor(w *live.Window) *playlistCache {
	s.mu.Lock()
	defer s.mu.Unlock()
	p := s.caches[w.Rendition]
	// A change of access rules can hide the oldest segments without a new window version, so a
	// different first segment also needs a new cache.
	switch first := w.Retained()[0].Number; {
	case p == nil || p.version < w.Version || p.version == w.Version && p.first != first:
		p = &playlistCache{version: w.Version, first: first}
		s.caches[w.Rendition] = p
	case p.version > w.Version:
		return nil
	}
	return p
}

// streamStates holds the state of every stream that has been requested.
type streamStates struct {
	mu  sync.RWMutex
	all map[media.LiveID]*streamState
}

// get returns a stream's state, creating it if necessary. A stream that was dropped and reopened is
// a different live.Stream, and gets a new state.
func (ss *streamStates) get(s *live.Stream) *streamState {
	ss.mu.RLock()
	state := ss.all[s.ID()]
	ss.mu.RUnlock()
	if state != nil && state.stream.Value() == s {
		return state
	}
	ss.mu.Lock()
	defer ss.mu.Unlock()
	if state = ss.all[s.ID()]; state != nil && state.stream.Value() == s {
		return state
	}
	// Use the occasion to forget the streams that have been garbage collected.
	maps.DeleteFunc(ss.all, func(_ media.LiveID, state *streamState) bool { return state.stream.Value() == nil })
	state = &streamState{stream: weak.Make(s), caches: map[media.RenditionID]*playlistCache{}}
	ss.all[s.ID()] = state
	return state
}
