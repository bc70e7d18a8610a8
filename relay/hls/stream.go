package hls

import (
	"maps"
	"sync"
	"sync/atomic"
	"weak"

	"shoal/internal/live"
	"shoal/internal/media"
)

// room is the server's state for one stream.
type room struct {
	// stream is a weak pointer, so that a room does not keep the media of a stream that the hub has
	// dropped.
	stream weak.Pointer[live.Stream]
	held   atomic.Int64 // number of held requests

	mu    sync.Mutex
	pages map[media.RenditionID]*page // for each rendition's newest requested window
}

// page returns the page for a window, creating it if necessary. It returns nil if a newer window
// already has one.
func (r *room) page(w *live.Window) *page {
	r.mu.Lock()
	defer r.mu.Unlock()
	p := r.pages[w.Rendition]
	switch first := w.Kept()[0].Number; {
	case p == nil || p.version < w.Version || p.version == w.Version && p.first != first:
		p = &page{version: w.Version, first: first}
		r.pages[w.Rendition] = p
	case p.version > w.Version:
		return nil
	}
	return p
}

// rooms holds the room of every stream that has been requested.
type rooms struct {
	mu  sync.RWMutex
	all map[media.LiveID]*room
}

// of returns a stream's room, creating it if necessary. A stream that was dropped and reopened is a
// different live.Stream, and gets a new room.
func (rs *rooms) of(s *live.Stream) *room {
	rs.mu.RLock()
	r := rs.all[s.ID()]
	rs.mu.RUnlock()
	if r != nil && r.stream.Value() == s {
		return r
	}
	rs.mu.Lock()
	defer rs.mu.Unlock()
	if r = rs.all[s.ID()]; r != nil && r.stream.Value() == s {
		return r
	}
	maps.DeleteFunc(rs.all, func(_ media.LiveID, r *room) bool { return r.stream.Value() == nil })
	r = &room{stream: weak.Make(s), pages: map[media.RenditionID]*page{}}
	rs.all[s.ID()] = r
	return r
}
