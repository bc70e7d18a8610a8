package moq

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/quic-go/quic-go/quicvarint"

	"shoal/relay/moq/qmux"
)

// maxSubscriptions limits a session's active subscriptions. It leaves room for the catalog, the state,
// and the old and new tracks while a viewer switches both audio and video.
const maxSubscriptions = 6

var errRefused = errors.New("unknown track or too many subscriptions")

// start sets the session up and begins to accept requests.
func (s *session) start(ctx context.Context) {
	if !slices.Contains(Protocols(), s.conn.Protocol()) {
		s.fail(ErrVersion)
		return
	}
	if s.conn.Protocol() == lite05 {
		// Ignore an error here, because AcceptStream will fail in the same way.
		if stream, err := s.conn.OpenUniStream(ctx); err == nil {
			s.reply(stream, setupMessage())
		}
	}
	if s.wantsPreload {
		s.preload(ctx)
	}
	s.acceptNext(ctx)
}

// acceptNext accepts and serves the viewer's next request. Later requests are served concurrently.
func (s *session) acceptNext(ctx context.Context) {
	s.whenReady(s.conn, func() {
		stream, err := s.conn.AcceptStream(ctx)
		if err != nil {
			if !errors.Is(err, qmux.ErrProtocol) {
				err = errDisconnected
			}
			s.fail(err)
			return
		}
		s.acceptNext(ctx)
		switch err := s.serve(ctx, stream); {
		case err == nil:
		case errors.Is(err, errMalformed):
			s.fail(err)
		case errors.Is(err, io.EOF):
			_ = stream.Close()
		default:
			stream.Reset()
		}
	})
}

// serve answers a request. Unless it fails, the stream is closed when the request ends.
func (s *session) serve(ctx context.Context, stream Stream) error {
	req, err := readRequest(quicvarint.NewReader(stream), s.conn.Protocol())
	if err != nil {
		return fmt.Errorf("read request: %w", err)
	}
	s.requestTimer.Stop()
	isSubscription := req.kind == streamSubscribe && req.path == broadcastName
	// The state track reports the stream's status. It is available before the stream is live, so it
	// is served before s.admit, which reserves capacity for sending media.
	if isSubscription && req.track == stateTrack && s.server.readState != nil {
		return s.subscribeState(ctx, stream, req.id)
	}
	if err := s.admit(); err != nil {
		s.fail(err)
		return err
	}
	if req.kind == streamAnnounce {
		return s.announce(stream, req.path)
	}
	if isSubscription {
		// The server may have started this subscription in advance, to save a round trip.
		if sub := s.takePreloaded(req.id); sub != nil {
			return s.claim(stream, req.track, sub)
		}
	}
	key, ok := s.findTrack(req.track)
	if !ok || req.path != broadcastName {
		return errRefused
	}
	if req.kind == streamTrack {
		s.reply(stream, trackInfo())
		s.afterRequest(stream, func() {}) // only reads the stream to its end; reply has closed our side
		return nil
	}
	sub := s.newSubscription(req.id, key, req.start)
	sub.request = stream
	return s.subscribe(ctx, sub)
}

// findTrack looks up the catalog track, or one of the stream's current media tracks, by name.
func (s *session) findTrack(name string) (trackKey, bool) {
	if name == catalogTrack {
		return trackKey{name: name, interval: s.interval}, true
	}
	init, _ := s.broadcast.timeline.current()
	for _, t := range listTracks(s.broadcast.stream, init) {
		if t.name == name {
			return t.trackKey, true
		}
	}
	return trackKey{}, false
}

// newSubscription opens a track of the broadcast for the viewer.
func (s *session) newSubscription(id uint64, key trackKey, requested startPoint) *subscription {
	start := s.startPoint(requested, key)
	t := s.broadcast.openTrack(key, start.backlog)
	return &subscription{
		id:      id,
		track:   t,
		cursor:  t.start(start, s.broadcast.admits),
		release: func() { s.broadcast.closeTrack(t) },
	}
}

// reply sends the only message of a stream.
func (s *session) reply(stream SendStream, message []byte) {
	w := writer{buffers: [][]byte{message}}
	const fin = true // close the stream after the message
	if w.writeTo(stream, fin) != nil {
		stream.Reset()
	}
	s.flush()
}

// afterRequest runs the callback once the viewer ends a request by closing its side of the stream.
// Messages that arrive until then only update the viewer's preferences, and are ignored.
func (s *session) afterRequest(stream Stream, onEnd func()) {
	s.whenReady(stream, func() {
		_, err := readMessage(quicvarint.NewReader(stream))
		switch {
		case err == nil:
			s.afterRequest(stream, onEnd)
		case errors.Is(err, errMalformed):
			s.fail(err)
		default:
			onEnd()
		}
	})
}

// announce answers a request for the broadcasts whose names start with prefix.
func (s *session) announce(stream Stream, prefix string) error {
	var suffixes []string
	if prefix == "" || prefix == broadcastName {
		suffixes = append(suffixes, broadcastName[len(prefix):])
	}
	if _, err := stream.Write(announcement(s.conn.Protocol(), s.server.originID, suffixes...)); err != nil {
		return err
	}
	s.afterRequest(stream, func() { _ = stream.Close() })
	return nil
}

// subscribe answers a SUBSCRIBE request and starts sending the track.
func (s *session) subscribe(ctx context.Context, sub *subscription) error {
	sub.session, sub.sequence = s, s.groupCount.Load()
	sub.ctx, sub.cancel = context.WithCancel(ctx)
	// The reply is only queued, so that it shares a write with the first frames.
	reply := writer{buffers: [][]byte{subscribeReply(s.conn.Protocol(), sub.sequence)}}
	const fin = false // the stream stays open for as long as the subscription lasts
	err := reply.writeTo(sub.request, fin)
	if err == nil {
		err = s.add(sub)
	}
	if err != nil {
		sub.cancel()
		sub.release()
		return err
	}
	s.afterRequest(sub.request, func() {
		sub.abort()
		s.notify()
	})
	s.notify()
	return nil
}

func (s *session) add(sub *subscription) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	active := 0
	for _, other := range s.subscriptions {
		if other.ctx.Err() == nil {
			active++
		}
	}
	if active >= maxSubscriptions {
		return errRefused
	}
	// Clip makes append copy the slice, because sendBatch reads the old one without the lock.
	s.subscriptions = append(slices.Clip(s.subscriptions), sub)
	return nil
}

func (s *session) unsubscribe(sub *subscription) {
	s.mu.Lock()
	s.subscriptions = slices.DeleteFunc(slices.Clone(s.subscriptions), func(other *subscription) bool { return other == sub })
	s.mu.Unlock()
	sub.abort()
	sub.release()
	if sub.request != nil {
		_ = sub.request.Close()
	}
}
