package moq

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"shoal/internal/media"
	"shoal/relay/moq/qmux"
)

// Preloading starts a viewer's subscriptions before the viewer has asked for them. The server and
// Shoal's player use fixed subscription IDs for that. When the player's SUBSCRIBE request with such
// an ID arrives, it "claims" the running subscription instead of starting a new one. Subscriptions
// that are not claimed within requestTimeout are ended.

// preloadKey is the query parameter that asks for the catalog and the main tracks before any
// request. Media then arrives while the page's scripts still load.
const preloadKey = "preload"

// The subscription IDs of the preloaded tracks. They must match ui/moq/subscriber.ts.
const (
	preloadVideo = iota
	preloadAudio
	preloadCatalog
)

// preloadBacklog is how much past media a preloaded subscription starts with. It is about what Shoal's
// player requests on a link that it does not know yet.
const preloadBacklog = time.Second

// preloadCredit holds the flow-control limits that a client implicitly grants by sending
// preloadKey. The byte limit is enough for the first second of most streams. It also bounds what is
// wasted on a page whose scripts never run.
var preloadCredit = qmux.Credit{Bytes: 256 << 10, UniStreams: 16, UniWindow: 4 << 20}

var errPreloadMismatch = errors.New("tracks have changed since they were preloaded")

// preloaded is a subscription that the server has started before the viewer's request.
type preloaded struct {
	*subscription
	claimed atomic.Bool
}

// preload starts to send the catalog and the main tracks. If it cannot, the viewer's requests are
// answered as in any other session. It must return before the first request is served.
func (s *session) preload(ctx context.Context) {
	if s.admit() != nil { // reserves the node's capacity for this viewer
		return // the first request gets the same result
	}
	keys := map[uint64]trackKey{preloadCatalog: {name: catalogTrack, interval: s.interval}}
	init, _ := s.broadcast.timeline.current()
	for _, t := range listTracks(s.broadcast.stream, init) {
		switch {
		case t.kind == media.Audio:
			keys[preloadAudio] = t.trackKey
		case t.rendition == media.Main:
			keys[preloadVideo] = t.trackKey
		}
	}
	for _, id := range []uint64{preloadCatalog, preloadAudio, preloadVideo} {
		key, ok := keys[id]
		if !ok {
			continue
		}
		sub := s.newSubscription(id, key, startPoint{backlog: preloadBacklog})
		sub.session = s
		sub.ctx, sub.cancel = context.WithCancel(ctx)
		_ = s.add(sub) // cannot fail, because the session has no other subscriptions
		s.preloaded = append(s.preloaded, &preloaded{subscription: sub})
		s.awaitFirstFrame(sub.track)
	}
	timer := time.AfterFunc(requestTimeout, s.dropUnclaimed)
	context.AfterFunc(ctx, func() { timer.Stop() })
}

// awaitFirstFrame waits briefly for a track that has just been started for its first viewer.
// Otherwise video could fill the connection ahead of the catalog and the audio, without which it
// cannot be played.
func (s *session) awaitFirstFrame(t *track) {
	timeout := time.After(shortInterval / 2)
	for t.isEmpty() {
		select {
		case <-s.wake:
		case <-timeout:
			return
		}
	}
}

// takePreloaded returns the unclaimed subscription with an ID and marks it as claimed. It returns
// nil if there is none.
func (s *session) takePreloaded(id uint64) *subscription {
	i := slices.IndexFunc(s.preloaded, func(p *preloaded) bool { return p.id == id })
	if i < 0 || s.preloaded[i].claimed.Swap(true) {
		return nil
	}
	return s.preloaded[i].subscription
}

// dropUnclaimed ends the subscriptions that the viewer has not requested.
func (s *session) dropUnclaimed() {
	for _, p := range s.preloaded {
		if !p.claimed.Swap(true) {
			p.abort()
		}
	}
	s.notify()
}

// claim answers a SUBSCRIBE request with a preloaded subscription. From then on, the end of the
// request ends the subscription, and the reverse.
func (s *session) claim(stream Stream, name string, sub *subscription) error {
	if name != sub.track.key.name {
		s.fail(errPreloadMismatch) // the viewer would decode one track's frames as another's
		return errPreloadMismatch
	}
	s.afterRequest(stream, func() {
		sub.abort()
		s.notify()
	})
	const firstGroup = 0 // a preloaded subscription numbers its groups from 0
	_, err := stream.Write(subscribeReply(s.conn.Protocol(), firstGroup))
	context.AfterFunc(sub.ctx, func() { _ = stream.Close() })
	return err
}
