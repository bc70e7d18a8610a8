// Package moq pushes live streams to viewers with moq-lite, a subset of Media over QUIC.
//
// A session carries one stream in moq-lite's media format, which is named "hang": a JSON catalog,
// and tracks whose frames are the stream's CMAF chunks. This package serves sessions over
// WebSocket, and package relay/webtransport adds sessions over QUIC.
//
// All viewers of a stream share one broadcast (moq-lite's term for a set of tracks), which reads
// the stream, checks access and keeps the recent frames of each track. A session holds only a
// position in each track, and sends whatever is new when the broadcast wakes it.
//
// One more track carries the stream's State. A session may subscribe to it before the stream is
// live, and join the broadcast later.
package moq

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/live"
	"shoal/internal/media"
	"shoal/internal/network/httpd"
	"shoal/internal/sys/obs"
	"shoal/relay"
)

// Prefix is where a Server is mounted. A stream's endpoint is Prefix followed by its UUID.
const Prefix = "/moq/"

// The transports, as named in viewer counts and metrics.
const (
	WebTransport = "webtransport"
	WebSocket    = "websocket"
)

// Conn is a multiplexed connection to one viewer. It limits how many streams the viewer may open.
type Conn interface {
	// Protocol returns the negotiated moq-lite subprotocol.
	Protocol() string
	AcceptStream(context.Context) (Stream, error)
	OpenUniStream(context.Context) (SendStream, error)
	// Close sends the reason and unblocks all calls on the connection and its streams.
	Close(code uint32, reason string)
}

// SendStream is a unidirectional stream.
type SendStream interface {
	io.WriteCloser
	// Reset abandons the stream. It may be called during Write.
	Reset()
}

// Stream is a bidirectional stream. Close ends the sending side only, and Reset ends both.
type Stream interface {
	io.Reader
	SendStream
}

// Options holds the dependencies of a Server. All are required.
type Options struct {
	Config
	Source *relay.Source
	// InitSegment returns the ftyp and moov boxes for a set of tracks.
	InitSegment func([]media.Track) ([]byte, error)
	Log         *slog.Logger
	Metrics     prometheus.Registerer
}

// Server runs a node's moq-lite sessions. It is safe for concurrent use.
type Server struct {
	opts     Options
	originID uint64 // random ID that identifies this node to moq-lite relays
	metrics  map[string]*metrics
	ctx      context.Context
	cancel   context.CancelCauseFunc
	running  sync.WaitGroup

	readState  func(context.Context, media.LiveID) (State, error) // nil without UseState
	maxWaiting int

	mu           sync.Mutex
	sessionCount int // excludes waiting sessions
	waitingCount int
	feeds        map[media.LiveID]*stateFeed
	broadcasts   map[*live.Stream]*broadcast
}

var errFull = &httpd.Error{
	Status:  http.StatusServiceUnavailable,
	Message: "the server has reached its push connection limit; try again later or use HLS",
}

// New returns a server. The caller must close it.
func New(o Options) *Server {
	s := &Server{opts: o, originID: 1 + rand.Uint64N(1<<52), metrics: map[string]*metrics{
		WebTransport: newMetrics(o.Metrics, WebTransport),
		WebSocket:    newMetrics(o.Metrics, WebSocket),
	}}
	s.broadcasts = map[*live.Stream]*broadcast{}
	s.feeds = map[media.LiveID]*stateFeed{}
	obs.Must(o.Metrics).GaugeFunc("shoal_moq_waiting_sessions", "Open moq-lite sessions that have not yet requested media.",
		func() float64 { return float64(s.waitingSessions()) })
	s.ctx, s.cancel = context.WithCancelCause(context.Background())
	return s
}

// Close ends all sessions and waits for them.
func (s *Server) Close() {
	s.mu.Lock()
	s.cancel(errShutdown)
	s.mu.Unlock()
	s.running.Wait()
}

// Full reports whether a new session would be refused for lack of room.
func (s *Server) Full() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.ctx.Err() != nil || s.sessionCount >= s.opts.MaxConnections
}

// Accept checks a viewer's request, calls the upgrade function to get the connection, and runs a
// session in the background. If a step fails, it sends an HTTP error.
func (s *Server) Accept(w http.ResponseWriter, r *http.Request, transport string, upgrade func() (Conn, error)) {
	err := s.accept(r, transport, upgrade)
	switch {
	case err == nil:
		return
	case errors.Is(err, errFull), errors.Is(err, relay.ErrFull):
		w.Header().Set("Retry-After", "10")
	case errors.Is(err, relay.ErrUnavailable):
		err = &httpd.Error{Status: http.StatusServiceUnavailable, Message: err.Error()}
	case errors.Is(err, relay.ErrNotLive):
		err = &httpd.Error{Status: http.StatusNotFound, Message: err.Error()}
	case errors.Is(err, relay.ErrForbidden):
		err = &httpd.Error{Status: http.StatusForbidden, Message: err.Error()}
	default:
		err = &httpd.Error{Status: http.StatusBadRequest, Message: err.Error()}
	}
	s.metrics[transport].refused.Inc()
	httpd.WriteError(w, err)
}

func (s *Server) accept(r *http.Request, transport string, upgrade func() (Conn, error)) error {
	id, err := media.ParseLiveID(strings.TrimPrefix(r.URL.Path, Prefix))
	if err != nil {
		return relay.ErrNotLive
	}
	from, _ := netip.ParseAddrPort(r.RemoteAddr)
	viewer := relay.Request{Stream: id, Query: r.URL.RawQuery, From: from.Addr(), Sender: httpd.SenderOf(r)}
	query := r.URL.Query()
	// Shoal's player is already counted by the heartbeats that it sends to the REST API.
	// Its Transport stays empty, which keeps it from being counted twice.
	if !query.Has("heartbeat") {
		viewer.Transport = transport
	}
	// With "wait", a page connects before the stream is live, and follows only its state until
	// then.
	if query.Has("wait") && transport == WebSocket && s.readState != nil {
		return s.acceptWaiting(r, viewer, upgrade)
	}
	stream, admit, err := s.find(r.Context(), viewer, transport, query.Has("early"))
	if err != nil {
		return err
	}
	release, ok := s.reserve(viewer, transport)
	if !ok {
		return errFull
	}
	conn, err := upgrade()
	if err != nil {
		release()
		return err
	}
	sess := s.newSession(conn, viewer, transport, query)
	sess.admit, sess.release = admit, release
	sess.wantsPreload = transport == WebSocket && query.Has(preloadKey)
	go s.run(sess, stream)
	return nil
}

func (s *Server) newSession(conn Conn, viewer relay.Request, transport string, query url.Values) *session {
	sess := &session{
		server:       s,
		conn:         conn,
		viewer:       viewer,
		metrics:      s.metrics[transport],
		interval:     shortInterval,
		wake:         make(chan struct{}, 1),
		choosesStart: query.Has("start"), // its subscriptions say where in the stream to begin
	}
	// With "advice", the player wants to be told if it should move to WebSocket. That needs a
	// connection that reports its link statistics.
	if _, ok := conn.(LinkReporter); ok && query.Has("advice") {
		sess.link = &linkMonitor{sampledAt: time.Now()}
	}
	// The catalog's jitter field tells a player how long it may have to wait for a frame. Only a player
	// that reads the field can be sent frames less often (longInterval). Third-party players read it,
	// and Shoal's player does if it sends the jitter parameter.
	isShoalPlayer := query.Has("heartbeat")
	sess.readsJitter = !isShoalPlayer || query.Has("jitter")
	return sess
}

// find returns a viewer's stream, and a function that must succeed before a request is served. A
// page opens an early session before it knows whether it will use it. Such a session takes its
// share of the node's capacity only at its first request.
func (s *Server) find(ctx context.Context, viewer relay.Request, transport string, early bool) (*live.Stream, func() error, error) {
	if !early {
		stream, err := s.opts.Source.Admit(ctx, viewer, nil) // nil: at the stream's own bit rate
		return stream, func() error { return nil }, err
	}
	stream, err := s.opts.Source.Find(ctx, viewer)
	return stream, sync.OnceValue(func() error {
		_, err := s.opts.Source.Admit(s.ctx, viewer, nil)
		if err != nil {
			s.metrics[transport].refused.Inc()
		}
		return err
	}), err
}

// reserve takes a connection slot and, for WebTransport, a share of the CPU.
func (s *Server) reserve(viewer relay.Request, transport string) (release func(), ok bool) {
	if !s.acquire(&s.sessionCount, s.opts.MaxConnections) {
		return nil, false
	}
	releaseSlot := func() { s.release(&s.sessionCount) }
	if transport != WebTransport {
		return releaseSlot, true
	}
	releaseCPU, ok := s.opts.Source.Capacity.AdmitCPUIntensive(viewer)
	if !ok {
		releaseSlot()
		return nil, false
	}
	return func() { releaseCPU(); releaseSlot() }, true
}

// run serves a session. The stream is nil if the session waits for it.
func (s *Server) run(sess *session, stream *live.Stream) {
	reason := sess.run(stream)
	s.opts.Log.Debug("moq-lite session ended", "live", sess.viewer.Stream, "reason", reason)
	sess.release()
}

func (s *Server) isPublic(id media.LiveID) bool {
	return s.opts.Source.Authorize(relay.Request{Stream: id}) == nil
}

// openBroadcast returns a stream's broadcast, starting it for the first viewer.
func (s *Server) openBroadcast(stream *live.Stream) *broadcast {
	init := stream.Info().Init
	s.mu.Lock()
	defer s.mu.Unlock()
	b := s.broadcasts[stream]
	if b == nil || b.ended.Load() {
		b = startBroadcast(s, stream, init)
		s.broadcasts[stream] = b
	}
	b.sessionCount++
	return b
}

func (s *Server) closeBroadcast(b *broadcast) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if b.sessionCount--; b.sessionCount > 0 {
		return
	}
	b.cancel(errEnded)
	if s.broadcasts[b.stream] == b {
		delete(s.broadcasts, b.stream)
	}
}

// isCrowded reports whether the node has too many viewers to send each frame immediately.
func (s *Server) isCrowded() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.sessionCount > smallAudience
}

// acquire takes a slot from sessionCount or waitingCount.
func (s *Server) acquire(count *int, limit int) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ctx.Err() != nil || *count >= limit {
		return false
	}
	*count++
	s.running.Add(1)
	return true
}

func (s *Server) release(count *int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	*count--
	s.running.Done()
}
