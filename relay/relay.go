// Package relay provides the functions that all output protocols share: finding a live stream on
// any node, checking a viewer's access to it, and subscribing to its chunks.
//
// Lives is the registry of the streams in memory, and a Follower is a registry that can also fetch
// a stream from another node. A Gate decides who may access a video. A WindowGate can also withhold
// the segments of an earlier broadcast (see AdmittedWindow). Capacity turns new viewers away when
// the node is overloaded.
package relay

import (
	"context"

	"shoal/internal/live"
	"shoal/internal/live/m3u8"
	"shoal/internal/media"
)

// Lives is a registry of live streams. It finds the streams that this node has in memory.
type Lives interface {
	Stream(media.LiveID) (*live.Stream, bool)
}

// Follower is implemented by a stream registry (Lives) that can relay a stream from another node.
// Relaying continues for as long as the stream is looked up with Lives.Stream every few seconds.
type Follower interface {
	// Follow waits a few seconds for the stream's first part. It fails if no node has the stream.
	Follow(context.Context, media.LiveID) (*live.Stream, error)
}

// Preloader is implemented by a Follower whose streams may list media that is on another node.
type Preloader interface {
	// Preload fetches the media from the stream's latest keyframe on. It waits only briefly.
	Preload(context.Context, *live.Stream)
}

// Fetcher is implemented by a Follower that can get parts whose bytes are only on other nodes (see
// media.Part.Absent).
type Fetcher interface {
	// Fetch returns the bytes of a part or segment that the stream's window lists, waiting for them
	// if necessary.
	Fetch(context.Context, media.LiveID, m3u8.Name) ([]byte, error)
}

// Gate decides who may access a video's media. It is called for every request and every pushed
// chunk, so it must answer from memory.
type Gate interface {
	// Admit checks a request by its raw URL query.
	Admit(id media.LiveID, query string) Verdict
}

// WindowGate is a Gate that can withhold an earlier broadcast that is still in memory, for example
// because it was private. An epoch identifies one encoder connection.
type WindowGate interface {
	// AdmitEpoch reports whether a stream's media of the given epoch may be served to a request
	// that Admit has accepted. The last argument is true if this node has seen the broadcast end.
	AdmitEpoch(id media.LiveID, epoch media.Epoch, ended bool) bool
}

// SegmentGate is a Gate that can withhold the earlier part of a broadcast.
type SegmentGate interface {
	// FirstSegment returns the lowest media sequence numbers that a stream may serve from memory
	// and from its recordings.
	FirstSegment(id media.LiveID) (buffered, recorded uint64)
}

// RewindGate is a Gate that can withhold media from rewinding, although live viewers still get it.
type RewindGate interface {
	// FirstKept returns the first segment after the last talk that must not be recorded.
	FirstKept(media.LiveID) uint64
}

// FullGate is a Gate that answers every question about access. An output withholds nothing for a
// method that its gate lacks, so Shoal's own gates and their wrappers must all be of this type.
type FullGate interface {
	Gate
	WindowGate
	SegmentGate
	RewindGate
}

// FirstSegment returns gate.FirstSegment(id) if the gate is a SegmentGate. It returns zeros for any
// other gate, and for nil.
func FirstSegment(gate Gate, id media.LiveID) (buffered, recorded uint64) {
	if g, ok := gate.(SegmentGate); ok {
		return g.FirstSegment(id)
	}
	return 0, 0
}

// AdmittedWindow returns the newest window of a rendition without the segments that the gate
// withholds, or nil if none are left. The gate may be nil.
func AdmittedWindow(gate Gate, s *live.Stream, r media.RenditionID) *live.Window {
	w := s.RequestWindow(r)
	if w == nil {
		return nil
	}
	if g, ok := gate.(WindowGate); ok && !g.AdmitEpoch(s.ID(), w.Last().Init.Epoch, w.Ended) {
		return nil
	}
	first, _ := FirstSegment(gate, s.ID())
	return w.From(first)
}

// Verdict is the decision of a Gate. Open and Token grant access.
type Verdict uint8

// The verdicts.
const (
	Open        Verdict = iota // the video is public or unlisted, and caches may store it
	Token                      // the query has a valid token (m3u8.TokenKey)
	Forbidden                  // the token is missing, invalid or revoked
	Unknown                    // the video does not exist
	Unavailable                // the video could not be looked up; a retry may succeed
	Expired                    // like Forbidden, but a response that has begun may finish
)
