package moq

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quic-go/quic-go/quicvarint"

	"shoal/internal/live"
	"shoal/internal/sys/retry"
	"shoal/relay"
	"shoal/relay/moq/qmux"
)

const (
	// requestTimeout is how long a new session may hold a connection slot without a request.
	requestTimeout = 10 * time.Second
	// drainTimeout lets the last frames of a broadcast arrive. Closing a session discards them.
	drainTimeout = 500 * time.Millisecond
	// maxSubscriptions allows for a catalog and for switching both audio and video at once.
	maxSubscriptions = 6
)

// Session close codes.
const (
	codeNormal       = 0
	codeUnauthorized = 2
	codeProtocol     = 3
)

// Reasons for closing a session. They are sent to the viewer.
var (
	errShutdown = errors.New("server is shutting down")
	errEnded    = errors.New("broadcast has ended")
	errIdle     = errors.New("no request was received")
	errStalled  = errors.New("viewer has stopped reading")
	// errDisconnected replaces network errors, which contain the viewer's address.
	errDisconnected = errors.New("connection closed")
)

// ErrVersion reports a client that supports none of Protocols.
var ErrVersion = errors.New("unsupported subprotocol; use one of " + strings.Join(Protocols(), ", "))

var errRefused = errors.New("unknown track or too many subscriptions")

// session serves one viewer. Each of the viewer's requests has its own stream and goroutine.
type session struct {
	server   *Server
	conn     Conn
	viewer   relay.Request
	metrics  *metrics
	timeline *timeline

	fail          context.CancelCauseFunc
	idle          *time.Timer
	running       sync.WaitGroup
	subscriptions atomic.Int32
	// groups counts the groups of all tracks. A subscription numbers its own from there, so that
	// subscribing to a track again never repeats a number.
	groups atomic.Uint64
}

// run returns why the session ended.
func (s *session) run() error {
	ctx, fail := context.WithCancelCause(s.server.ctx)
	s.fail, s.idle = fail, time.AfterFunc(requestTimeout, func() { fail(errIdle) })
	defer s.idle.Stop()
	s.running.Go(func() { fail(s.acceptStreams(ctx)) })
	fail(s.watch(ctx))

	reason, code := context.Cause(ctx), uint32(codeNormal)
	switch {
	case errors.Is(reason, errMalformed), errors.Is(reason, ErrVersion), errors.Is(reason, qmux.ErrProtocol):
		s.metrics.violations.Inc()
		code = codeProtocol
	case errors.Is(reason, relay.ErrForbidden):
		code = codeUnauthorized
	}
	s.conn.Close(code, reason.Error())
	s.running.Wait()
	return reason
}

// watch counts the viewer and keeps the timeline current until the broadcast or the viewer's access
// ends. It never writes, so a slow viewer cannot delay it.
func (s *session) watch(ctx context.Context) error {
	sub, err := s.server.opts.Source.Subscribe(ctx, s.viewer, live.ViewerOptions{MaxBytes: maxQueueBytes})
	if err != nil {
		return err
	}
	defer sub.Close()
	for {
		item, err := sub.Next(ctx)
		if errors.Is(err, io.EOF) {
			_ = retry.Sleep(ctx, drainTimeout)
			return errEnded
		}
		if err != nil {
			return err
		}
		s.timeline.place(item)
	}
}

func (s *session) acceptStreams(ctx context.Context) error {
	if !slices.Contains(Protocols(), s.conn.Protocol()) {
		return ErrVersion
	}
	if s.conn.Protocol() == lite05 {
		// A failure here also fails AcceptStream.
		if stream, err := s.conn.OpenUniStream(ctx); err == nil {
			_, _ = stream.Write(setup())
			_ = stream.Close()
		}
	}
	for {
		stream, err := s.conn.AcceptStream(ctx)
		if errors.Is(err, qmux.ErrProtocol) {
			return err
		}
		if err != nil {
			return errDisconnected
		}
		s.running.Go(func() {
			switch err := s.serve(ctx, stream); {
			case errors.Is(err, errMalformed):
				s.fail(err)
			case err == nil, errors.Is(err, io.EOF), errors.Is(err, context.Canceled):
				_ = stream.Close()
			default:
				stream.Reset()
			}
		})
	}
}

func (s *session) serve(ctx context.Context, stream Stream) error {
	r := quicvarint.NewReader(stream)
	q, err := readRequest(r, s.conn.Protocol())
	if err != nil {
		return fmt.Errorf("read request: %w", err)
	}
	s.idle.Stop()

	// The viewer ends a request by closing its side. Updates until then only express preferences.
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	s.running.Go(func() {
		defer cancel()
		var err error
		for err == nil {
			_, err = readMessage(r)
		}
		if errors.Is(err, errMalformed) {
			s.fail(err)
		}
	})

	if q.kind == streamAnnounce {
		return s.announce(ctx, stream, q.path)
	}
	init, _ := s.timeline.current()
	track, rendition := findTrack(init, q.track)
	if q.path != broadcastName || (track == nil && q.track != catalogTrack) {
		return errRefused
	}
	if q.kind == streamTrack {
		_, err := stream.Write(trackInfo())
		return err
	}
	defer s.subscriptions.Add(-1)
	if s.subscriptions.Add(1) > maxSubscriptions {
		return errRefused
	}
	w := &trackWriter{session: s, id: q.id, sequence: s.groups.Load()}
	defer w.closeGroup()
	if _, err := stream.Write(subscribed(s.conn.Protocol(), w.sequence)); err != nil {
		return err
	}
	if track == nil {
		return w.sendCatalogs(ctx)
	}
	return w.sendMedia(ctx, q.track, rendition.ID)
}

func (s *session) announce(ctx context.Context, stream Stream, prefix string) error {
	var suffixes []string
	if prefix == "" || prefix == broadcastName {
		suffixes = append(suffixes, broadcastName[len(prefix):])
	}
	if _, err := stream.Write(announcement(s.conn.Protocol(), s.server.origin, suffixes...)); err != nil {
		return err
	}
	<-ctx.Done()
	return nil
}
