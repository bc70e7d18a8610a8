package moq

import (
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"shoal/internal/live"
	"shoal/relay"
	"shoal/relay/moq/qmux"
)

// A session sends in batches: each time it is woken, it writes the new frames of all its
// subscriptions. The frames come from a broadcast, which all viewers of a stream share. The
// broadcast's pacer wakes the session, on a busy node only once per interval.

const (
	// requestTimeout is how long a new session may hold a connection slot without a request.
	requestTimeout = 10 * time.Second
	// stallTimeout is how long sending one batch may take before the session is closed.
	stallTimeout = 15 * time.Second
	// The lower and upper limits on the bytes that one track sends in a batch, before the session's
	// other tracks get their turn.
	minBatchBytes, maxBatchBytes = 2 << 10, 256 << 10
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
	errNoState  = errors.New("subscription to the stream's state has ended")
	errStalled  = errors.New("viewer has stopped reading")
	// errDisconnected replaces network errors, which contain the viewer's address.
	errDisconnected = errors.New("connection closed")
)

// ErrVersion means that a client supports none of the subprotocols that Protocols returns.
var ErrVersion = errors.New("unsupported subprotocol; use one of " + strings.Join(Protocols(), ", "))

// Optional methods of a Conn and its streams. Package qmux implements all of them.
type (
	notifier interface{ AfterReady(func()) }
	flusher  interface{ Flush() }
	queuer   interface {
		Queue(buffers [][]byte, fin bool) (int, error)
	}
)

// session serves one viewer. One goroutine sends all its tracks.
type session struct {
	server   *Server
	conn     Conn
	viewer   relay.Request
	metrics  *metrics
	interval time.Duration // time between batches on a busy node: shortInterval or longInterval
	wake     chan struct{}
	// maxVideoBytes limits the bytes of video per batch. On a slow link the limit falls to the
	// number of bytes that the link carries in shortInterval, so that audio does not wait behind
	// video. This limit does not apply to audio.
	maxVideoBytes int

	// waiting is true until a session that was opened before its stream joins the broadcast.
	waiting   atomic.Bool
	broadcast *broadcast // set by join
	leave     func()     // undoes join

	release      func()       // frees the session's connection slot
	readsJitter  bool         // the player sizes its buffer from the catalog, so it can use longInterval
	admit        func() error // reserves the node's capacity, once
	choosesStart bool         // the viewer's subscriptions carry a startPoint
	link         *linkMonitor // nil unless the player wants to be told when to move to WebSocket
	wantsPreload bool         // see preloadKey
	preloaded    []*preloaded // not modified after start

	ctx          context.Context
	fail         context.CancelCauseFunc // ends the session
	requestTimer *time.Timer             // ends the session if no request arrives
	running      sync.WaitGroup
	// batchAge is 0 between batches. During a batch it starts at 1, and checkStall increments it.
	batchAge atomic.Int32
	// groupCount counts the groups of all tracks. A new subscription starts numbering its groups at
	// this value, so that subscribing to a track again never repeats a number.
	groupCount atomic.Uint64

	mu            sync.Mutex
	subscriptions []*subscription // replaced, never modified
}

// run serves the viewer until the session ends, and returns the reason.
func (s *session) run(stream *live.Stream) error {
	ctx, fail := context.WithCancelCause(s.server.ctx)
	s.ctx, s.fail = ctx, fail
	s.requestTimer = time.AfterFunc(requestTimeout, func() { fail(errIdle) })
	defer s.requestTimer.Stop()
	if stream != nil {
		s.join(stream)
	}
	s.running.Add(1)
	context.AfterFunc(ctx, func() {
		defer s.running.Done()
		s.notify()
		s.close(context.Cause(ctx))
	})
	s.maxVideoBytes = maxBatchBytes / 4 // a starting value, which sendBatch adapts to the link
	s.start(ctx)
	for ctx.Err() == nil {
		took := s.sendBatch()
		s.checkLink(ctx, took)
		<-s.wake
	}
	s.running.Wait()
	for _, sub := range s.subscriptions {
		sub.release()
	}
	if s.leave != nil {
		s.leave()
	}
	return context.Cause(ctx)
}

// join makes the session a viewer of a stream's broadcast, with which it then ends.
func (s *session) join(stream *live.Stream) {
	if s.readsJitter && s.server.isCrowded() {
		s.interval = longInterval
	}
	b := s.server.openBroadcast(stream)
	s.broadcast = b
	s.waiting.Store(false)
	b.pacer.add(s)
	s.authorize() // access may have been revoked between admission and joining the pacer
	s.metrics.sessions.Inc()
	uncount := s.server.opts.Source.Count(s.viewer)
	context.AfterFunc(s.ctx, uncount) // without waiting for the connection to close
	detach := context.AfterFunc(b.ctx, func() { s.fail(context.Cause(b.ctx)) })
	s.leave = func() {
		detach()
		uncount()
		b.pacer.remove(s)
		s.server.closeBroadcast(b)
		s.metrics.sessions.Dec()
	}
}

func (s *session) close(reason error) {
	code := uint32(codeNormal)
	switch {
	case errors.Is(reason, errMalformed), errors.Is(reason, ErrVersion), errors.Is(reason, qmux.ErrProtocol):
		s.metrics.violations.Inc()
		code = codeProtocol
	case errors.Is(reason, relay.ErrForbidden):
		code = codeUnauthorized
	}
	s.conn.Close(code, reason.Error())
}

// notify makes the session send what is new. It does not block.
func (s *session) notify() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// authorize ends the session if the viewer has lost access.
func (s *session) authorize() {
	if err := s.server.opts.Source.Authorize(s.viewer); err != nil {
		s.fail(err)
	}
}

// checkAccess ends the session unless it may receive f and the frames after it.
func (s *session) checkAccess(f *frame) {
	switch {
	case f.chunk == nil:
		// A frame without a media chunk (the track list or the stream's state) always needs a check,
		// because broadcast.public, the cached result below, is current only while media flows.
		s.authorize()
	// The access rules now hide this chunk's segment or encoder connection.
	case !s.broadcast.admits(f.chunk):
		s.fail(relay.ErrNotLive)
	case !s.broadcast.public.Load():
		s.authorize()
	}
}

// checkStall ends the session if one batch has been in progress for stallTimeout. It is called
// every checkInterval, which saves a timer for each write.
func (s *session) checkStall() {
	n := s.batchAge.Load()
	// The swap fails if the batch has ended in the meantime.
	isStillSending := n > 0 && s.batchAge.CompareAndSwap(n, n+1)
	if isStillSending && time.Duration(n)*checkInterval > stallTimeout {
		s.fail(errStalled)
	}
}

// sendBatch sends the new frames of all tracks, in one write if the transport supports queuing.
// It returns how long that took.
func (s *session) sendBatch() (took time.Duration) {
	s.batchAge.Store(1)
	defer s.batchAge.Store(0)
	s.mu.Lock()
	subscriptions := s.subscriptions
	s.mu.Unlock()
	w := writers.Get().(*writer)
	defer writers.Put(w)
	w.sentBytes = 0
	began := time.Now()
	for _, sub := range subscriptions {
		if !sub.send(w) {
			s.unsubscribe(sub)
		}
	}
	s.flush()
	// Adapt the video limit. After a slow batch, lower it to what the link carries in
	// shortInterval. After a fast batch that reached the limit, double it.
	took = time.Since(began)
	if took > shortInterval {
		s.maxVideoBytes = max(minBatchBytes, int(int64(w.sentBytes)*int64(shortInterval)/int64(took)))
	} else if w.sentBytes >= s.maxVideoBytes {
		s.maxVideoBytes *= 2
	}
	s.maxVideoBytes = min(s.maxVideoBytes, maxBatchBytes)
	s.metrics.sentBytes.Add(float64(w.sentBytes))
	s.server.opts.Source.Capacity.CountSentTo(s.viewer.From, w.sentBytes)
	return took
}

func (s *session) flush() {
	if f, ok := s.conn.(flusher); ok {
		f.Flush()
	}
}

// whenReady runs f in its own goroutine. The input is the Conn or Stream from which f reads. If the
// input supports it, whenReady starts the goroutine only when input is available, because the
// stacks of waiting goroutines would be most of a session's memory.
func (s *session) whenReady(input any, f func()) {
	n, ok := input.(notifier)
	if !ok {
		s.running.Go(f)
		return
	}
	s.running.Add(1)
	n.AfterReady(func() {
		defer s.running.Done()
		f()
	})
}
