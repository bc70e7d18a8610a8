package httpd

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"runtime/debug"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

const (
	// headBufferSize is the size of a connection's read buffer. Longer request heads go to
	// net/http, which has its own limit. Browsers send about 600 bytes.
	headBufferSize = 2 << 10
	// deadlineUpdateInterval is the minimum interval between updates of the idle deadline. Each
	// update takes a runtime lock.
	deadlineUpdateInterval = 10 * time.Second
)

// fastPath accepts connections from plaintext HTTP/1.1 listeners, and answers simple GET and HEAD
// requests without the overhead of net/http. A Direct is a handler for such requests, and a
// request's "head" is its request line and header fields. At the first request that no Direct
// answers, the connection is handed to net/http for good, with the bytes already read. Each
// connection has one goroutine.
type fastPath struct {
	routes       []*directRoute
	ctx          context.Context // the context of every request
	log          *slog.Logger
	writeTimeout time.Duration
	metrics      *middleware // shares its metrics and its list of trusted proxies

	mu       sync.Mutex
	conns    map[*fastConn]struct{} // guarded by mu
	stopping bool                   // guarded by mu
	running  sync.WaitGroup
}

// directRoute is a Direct with the paths that it answers.
type directRoute struct {
	Direct
	prefix string
	// counters caches the request counters for GET, indexed by status code.
	counters [600]atomic.Pointer[prometheus.Counter]
}

func newFastPath(ctx context.Context, o Options, m *middleware) *fastPath {
	routes := []*directRoute{{Direct: o.Direct, prefix: o.DirectPrefix}}
	for prefix, d := range o.DirectByPrefix {
		routes = append(routes, &directRoute{Direct: d, prefix: prefix})
	}
	return &fastPath{
		routes: routes, ctx: ctx, log: o.Log, writeTimeout: o.WriteTimeout, metrics: m,
		conns: map[*fastConn]struct{}{},
	}
}

// wrap starts serving ln on the fast path. The returned listener is for net/http, and yields the
// connections that the fast path hands over.
func (f *fastPath) wrap(ln net.Listener) net.Listener {
	h := &handoffListener{Listener: ln, conns: make(chan net.Conn), failed: make(chan error, 1), closed: make(chan struct{})}
	f.running.Go(func() { f.accept(ln, h) })
	return h
}

// accept runs until the listener is closed. It passes Accept errors to net/http, which backs off
// and retries.
func (f *fastPath) accept(ln net.Listener, h *handoffListener) {
	for {
		c, err := ln.Accept()
		if err != nil {
			select {
			case h.failed <- err:
				if errors.Is(err, net.ErrClosed) {
					return
				}
				continue
			case <-h.closed:
				return
			}
		}
		fc := &fastConn{fastPath: f, Conn: c, route: f.routes[0]}
		if !f.add(fc) {
			_ = c.Close()
			continue
		}
		f.running.Go(func() {
			if handOver := fc.serve(); handOver {
				f.remove(fc)
				_ = c.SetDeadline(time.Time{}) // net/http sets its own
				h.push(&replayConn{Conn: c, unread: fc.buf[:fc.buffered]})
				return
			}
			_ = c.Close()
			f.remove(fc)
		})
	}
}

func (f *fastPath) add(c *fastConn) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if !f.stopping {
		f.conns[c] = struct{}{}
	}
	return !f.stopping
}

func (f *fastPath) remove(c *fastConn) {
	f.mu.Lock()
	defer f.mu.Unlock()
	delete(f.conns, c)
}

// stop closes idle connections. Busy connections close after their current response.
func (f *fastPath) stop() {
	f.mu.Lock()
	f.stopping = true
	var idle []*fastConn
	for c := range f.conns {
		if !c.busy {
			idle = append(idle, c)
		}
	}
	f.mu.Unlock()
	for _, c := range idle {
		_ = c.Close()
	}
}

// wait waits for all connections to end. If ctx ends first, it closes them and returns ctx's error.
func (f *fastPath) wait(ctx context.Context) error {
	done := make(chan struct{})
	go func() { f.running.Wait(); close(done) }()
	select {
	case <-done:
		return nil
	case <-ctx.Done():
	}
	f.mu.Lock()
	for c := range f.conns {
		_ = c.Conn.Close() // does not wait
	}
	f.mu.Unlock()
	<-done
	return ctx.Err()
}

// markBusy marks a connection busy. It returns false if the server is stopping.
func (f *fastPath) markBusy(c *fastConn) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	c.busy = !f.stopping
	return c.busy
}

// markIdle marks a connection idle and reports whether it may serve another request.
func (f *fastPath) markIdle(c *fastConn) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	c.busy = false
	return !f.stopping
}

// recordResponse records a response in the same metrics as the middleware.
func (f *fastPath) recordResponse(route *directRoute, method string, status int, size int64) {
	f.metrics.bytes.Add(float64(size))
	if method != http.MethodGet || status < 0 || status >= len(route.counters) {
		f.metrics.requests.WithLabelValues(route.prefix, method, strconv.Itoa(status)).Inc()
		return
	}
	counter := route.counters[status].Load()
	if counter == nil {
		c := f.metrics.requests.WithLabelValues(route.prefix, method, strconv.Itoa(status))
		counter = &c
		route.counters[status].Store(counter)
	}
	(*counter).Inc()
}

// fastConn is a connection served by the fast path. Its goroutine owns all fields except busy.
type fastConn struct {
	net.Conn
	fastPath *fastPath
	busy     bool // guarded by fastPath.mu

	buf      []byte
	buffered int      // unconsumed bytes in buf
	header   []byte   // the response header; header, bufs and raw are reused
	bufs     [][]byte // header and body
	raw      RawResponse
	route    *directRoute // the route of the current request

	readDeadlineSetAt, writeDeadlineSetAt time.Time
}

// serve answers requests until the connection ends or no Direct handles a request. In the second
// case it returns true and leaves the request's bytes in buf.
func (c *fastConn) serve() (handOver bool) {
	defer func() {
		if p := recover(); p != nil {
			c.fastPath.metrics.panics.Inc()
			c.fastPath.log.Error("HTTP handler panicked", "route", c.route.prefix, "panic", fmt.Sprint(p), "stack", string(debug.Stack()))
		}
	}()
	c.buf = make([]byte, headBufferSize)
	// activity tells the listener when a request is in progress, so that the listener does not
	// evict the connection as idle.
	activity := activityOf(c.Conn)
	timeout := headerTimeout // a new connection must send a request promptly
	for {
		n := c.readHead(timeout)
		switch n {
		case headConnectionEnded:
			return false
		case headTooLong:
			return true
		}
		r, plain := c.matchRoute(c.buf[:n])
		if !plain {
			return true
		}
		if !c.fastPath.markBusy(c) {
			return false
		}
		activity.AddBusy(1)
		handled, err := c.respond(&r)
		activity.AddBusy(-1)
		keepOpen := c.fastPath.markIdle(c)
		if !handled {
			return keepOpen // hand the request to net/http, unless the server is stopping
		}
		if err != nil {
			return false
		}
		if !keepOpen || r.close {
			return false
		}
		// Drop the answered request from buf, and keep any bytes of the next one.
		c.buffered = copy(c.buf, c.buf[n:c.buffered])
		timeout = idleTimeout
	}
}

// matchRoute parses a request head with each route's prefix in turn. plain means that the request
// is a simple GET or HEAD (see parseHead) for one of the routes, which is then left in c.route.
func (c *fastConn) matchRoute(head []byte) (r plainRequest, plain bool) {
	for _, route := range c.fastPath.routes {
		c.route = route
		r, plain = parseHead(head, route.prefix)
		if plain {
			break
		}
	}
	return r, plain
}

// The results of readHead that are not a length.
const (
	headConnectionEnded = 0
	headTooLong         = -1 // the head does not fit in buf
)

// readHead waits for a request head and returns its length, headConnectionEnded or headTooLong.
func (c *fastConn) readHead(timeout time.Duration) int {
	// scanned counts the bytes that were already searched for the end of the head. Once a request
	// has started to arrive, the rest must follow within the shorter headerTimeout.
	scanned := 0
	started := c.buffered > 0
	if started {
		timeout = headerTimeout
	}
	c.extendReadDeadline(timeout)
	for {
		if n := headLength(c.buf[:c.buffered], scanned); n > 0 {
			return n
		}
		scanned = c.buffered
		if c.buffered == len(c.buf) {
			return headTooLong
		}
		if c.buffered > 0 && !started { // do not let a slow client hold the goroutine
			started = true
			c.extendReadDeadline(headerTimeout)
		}
		n, err := c.Conn.Read(c.buf[c.buffered:])
		c.buffered += n
		if err != nil && n == 0 {
			return headConnectionEnded
		}
	}
}

// extendReadDeadline sets the read deadline. It updates the idle deadline at most once per
// deadlineUpdateInterval.
func (c *fastConn) extendReadDeadline(timeout time.Duration) {
	now := time.Now()
	if timeout == idleTimeout && now.Sub(c.readDeadlineSetAt) < deadlineUpdateInterval {
		return
	}
	// The shortcut above must never keep a short header deadline in place of an idle one.
	// readDeadlineSetAt is therefore set only for an idle deadline, and is zero after any other.
	c.readDeadlineSetAt = time.Time{}
	if timeout == idleTimeout {
		c.readDeadlineSetAt = now
	}
	_ = c.Conn.SetReadDeadline(now.Add(timeout))
}

// respond sends the Direct's response with one vectored write. It returns false, having sent
// nothing, if the Direct declines.
func (c *fastConn) respond(r *plainRequest) (handled bool, err error) {
	f, raw := c.fastPath, &c.raw
	f.metrics.inFlight.Inc()
	defer f.metrics.inFlight.Dec()
	raw.Status, raw.Fields, raw.Body, raw.Size = 0, raw.Fields[:0], raw.Body[:0], 0
	if peer, ok := c.Conn.RemoteAddr().(*net.TCPAddr); ok {
		r.From = r.client(peer, f.metrics.proxies)
	}
	if !c.route.AnswerDirect(f.ctx, &r.Head, raw) {
		clear(raw.Body)
		return false, nil
	}
	if done := raw.Done; done != nil {
		raw.Done = nil
		defer done()
	}
	if r.Method == http.MethodHead {
		clear(raw.Body) // release the unsent buffers
		raw.Body, raw.Size = raw.Body[:0], 0
	}
	h := appendResponseHead(c.header[:0], raw, r.close)

	c.extendWriteDeadline(raw.Size)
	// A small body is copied behind the header and sent with a plain write.
	if len(raw.Body) == 1 && raw.Size <= headBufferSize {
		h = append(h, raw.Body[0]...)
		_, err = c.Conn.Write(h)
	} else {
		c.bufs = append(append(c.bufs[:0], h), raw.Body...)
		rest := net.Buffers(c.bufs)
		_, err = rest.WriteTo(c.Conn) // consumes rest
		clear(c.bufs)                 // an idle connection must not retain media
	}
	clear(raw.Body)
	c.header = h
	f.metrics.countSent(r.From, raw.Size)
	f.recordResponse(c.route, r.Method, raw.Status, raw.Size)
	return true, err
}

// appendResponseHead appends the status line, the header fields and the empty line after them.
func appendResponseHead(h []byte, raw *RawResponse, closes bool) []byte {
	h = append(h, "HTTP/1.1 "...)
	h = strconv.AppendInt(h, int64(raw.Status), 10)
	h = append(h, ' ')
	h = append(h, http.StatusText(raw.Status)...)
	h = append(h, "\r\n"...)
	h = append(h, raw.Fields...)
	h = append(h, "X-Content-Type-Options: nosniff\r\n"...)
	if closes {
		h = append(h, "Connection: close\r\n"...)
	}
	h = append(h, "Date: "...)
	h = append(h, dateHeader()...)
	return append(h, "\r\n\r\n"...)
}

// extendWriteDeadline allows the client one write timeout for each 256 KiB of the response. To save
// updates, it may keep a deadline that is up to an eighth of the timeout old (see
// response.extendDeadline).
func (c *fastConn) extendWriteDeadline(size int64) {
	timeout := c.fastPath.writeTimeout
	now := time.Now()
	if size <= writeChunkSize && now.Sub(c.writeDeadlineSetAt) < timeout/8 {
		return
	}
	c.writeDeadlineSetAt = now
	if size > writeChunkSize {
		// The next response must not inherit this longer deadline, so force an update then.
		c.writeDeadlineSetAt = time.Time{}
		timeout += timeout * time.Duration(size/writeChunkSize)
	}
	_ = c.Conn.SetWriteDeadline(now.Add(timeout))
}

// dateCache caches the Date header value for one second.
type dateCache struct {
	second int64
	text   []byte
}

var cachedDate atomic.Pointer[dateCache]

// dateHeader returns the current Date header value (RFC 9110, section 6.6.1).
func dateHeader() []byte {
	now := time.Now()
	s := cachedDate.Load()
	if s == nil || s.second != now.Unix() {
		s = &dateCache{now.Unix(), now.UTC().AppendFormat(nil, http.TimeFormat)}
		cachedDate.Store(s)
	}
	return s.text
}
