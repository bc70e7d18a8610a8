package hls

import (
	"context"
	"time"

	"shoal/internal/live"
	"shoal/internal/media"
	"shoal/internal/sys/retry"
)

const (
	// startPollInterval is how often a request checks whether a published stream has media yet.
	// Polling is necessary because no notification channel exists until this node has the stream.
	startPollInterval = 50 * time.Millisecond

	// firstSegmentTimeout bounds the wait for a classic playlist's first segment.
	firstSegmentTimeout = HoldFor + live.MaxGroupSegments*live.TargetDuration
)

// PublishedGate is a Gate that knows which streams the API advertises.
type PublishedGate interface {
	// Published reports whether the API gives out the stream's playlist URL.
	Published(media.LiveID) bool
}

// awaitStart holds a playlist request until the broadcast has media, for up to HoldFor. It reports
// whether it waited. The wait is needed because the API advertises a stream's playlist as soon as
// the encoder connects, which can be seconds before the first media.
func (s *Server) awaitStart(ctx context.Context, t *target) bool {
	// Only the playlists with which a player can start wait here: the multivariant (master) playlist,
	// and the two kinds of playlist without low-latency parts.
	mayWait := t.kind == masterKind || t.kind == classicKind || t.form == noPartsForm
	if !mayWait || !s.isStarting(t) {
		return false
	}
	// Count the wait against the limit on held requests. Over the limit, do not wait.
	defer s.heldRequests.Add(-1)
	if s.heldRequests.Add(1) > int64(s.cfg.MaxHeld) {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, HoldFor)
	defer cancel()
	defer context.AfterFunc(s.stopping, cancel)()
	s.follow(ctx, t.live) // starts to relay the stream if it is on another node
	for ctx.Err() == nil && s.isStarting(t) {
		if retry.Sleep(ctx, startPollInterval) == nil {
			s.follow(ctx, t.live)
		}
	}
	return true
}

// checkAfterWait refuses a request if the stream was made private during awaitStart, or has not
// arrived. The refusal does not fall back to the archive (the handler for recordings), because
// passing the request on would make it wait a second time.
func (s *Server) checkAfterWait(t *target, query string) (refused *refusal) {
	if s.gate != nil {
		t.token, refused = s.admit(t.live, query)
	}
	if _, arrived := s.hub.Stream(t.live); refused == nil && !arrived {
		return noStream
	}
	return refused
}

// isStarting reports whether the stream is published, but the target's rendition has no media yet.
func (s *Server) isStarting(t *target) bool {
	if stream, ok := s.hub.Stream(t.live); ok {
		// A window (the rendition's recent segments) means that there is media. The exception is a
		// request for the multivariant playlist when the window has ended: that window may be left
		// over from the previous broadcast.
		if w := AdmittedWindow(s.gate, stream, t.rendition); w != nil && !(w.Ended && t.kind == masterKind) {
			// Players read the list of renditions only once, so wait for alternates (lower
			// qualities) that are starting.
			return t.kind == masterKind && stream.AlternatesStarting()
		}
		if init := stream.Info().Init; init != nil && init.Data[t.rendition] == nil {
			return false // the stream has started without this rendition
		}
	}
	gate, ok := s.gate.(PublishedGate)
	return ok && gate.Published(t.live)
}
