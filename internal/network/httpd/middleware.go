package httpd

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/netip"
	"runtime/debug"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/sys/obs"
)

// middleware wraps the handler with limits, panic recovery, metrics and error logging.
type middleware struct {
	next          http.Handler
	log           *slog.Logger
	writeTimeout  time.Duration
	bodyTimeout   time.Duration
	maxBody       int64
	isLongRequest func(*http.Request) bool
	proxies       []netip.Prefix
	sent          *atomic.Int64
	altSvc        []string // header value for responses over TLS, or nil

	requests *prometheus.CounterVec // by route, method and code
	bytes    prometheus.Counter
	inFlight prometheus.Gauge
	panics   prometheus.Counter
	onSent   func(netip.Addr, int64) // may be nil
}

func newMiddleware(o Options) *middleware {
	f := obs.Must(o.Metrics)
	m := &middleware{
		next: o.Handler, log: o.Log, sent: cmp.Or(o.BytesSent, new(atomic.Int64)), onSent: o.OnSent,
		writeTimeout: o.WriteTimeout, bodyTimeout: o.BodyTimeout, maxBody: o.MaxBody, isLongRequest: o.IsLongRequest, proxies: o.Proxies,
		requests: f.CounterVec("shoal_httpd_requests_total", "HTTP requests by route, method and status.", "route", "method", "code"),
		bytes:    f.Counter("shoal_httpd_response_bytes_total", "Bytes sent in HTTP response bodies."),
		inFlight: f.Gauge("shoal_httpd_requests_in_flight", "HTTP requests in flight, including blocking requests."),
		panics:   f.Counter("shoal_httpd_panics_total", "Panics in HTTP handlers. Stack traces are logged."),
	}
	if o.HTTP3Port != 0 {
		m.altSvc = []string{altSvc(o.HTTP3Port)}
	}
	return m
}

func (m *middleware) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	m.inFlight.Inc()
	rw := &response{ResponseWriter: w, control: http.NewResponseController(w), timeout: m.writeTimeout, counter: m}
	defer func() {
		m.inFlight.Dec()
		mustAbort := m.handlePanic(rw, r, recover())
		m.recordRequest(rw, r)
		if mustAbort {
			panic(http.ErrAbortHandler) // the only way to signal a truncated response
		}
	}()

	// For a request from a trusted proxy, replace RemoteAddr with the real client's address.
	if from := clientAddr(r, m.proxies); from != r.RemoteAddr {
		clone := *r
		r = &clone
		r.RemoteAddr = from
	}
	client, _ := netip.ParseAddrPort(r.RemoteAddr)
	rw.client = client.Addr()
	if r.ProtoMajor == 2 && r.ContentLength == 0 {
		r.Body = http.NoBody // HTTP/2 gives every request a body, and limiting it costs a timer
	}
	// Mark the connection busy during the request, so that the listener does not evict it as idle.
	// With a request body, trackedBody does that only once the body has arrived.
	activity := activityFrom(r.Context())
	if r.Body != nil && r.Body != http.NoBody {
		// Copy the request, because net/http inspects the original's body to handle "100 Continue".
		clone := *r
		r = &clone
		body := &trackedBody{ReadCloser: r.Body, conn: activity}
		defer body.finish()
		r.Body = body
		if m.isLongRequest != nil && m.isLongRequest(r) {
			r.Body = &longBody{r.Body, rw.control, m.bodyTimeout}
		} else {
			r.Body = http.MaxBytesReader(w, r.Body, m.maxBody)
		}
		_ = rw.control.SetReadDeadline(time.Now().Add(m.bodyTimeout))
	} else {
		activity.AddBusy(1)
		defer activity.AddBusy(-1)
	}
	w.Header().Set("X-Content-Type-Options", "nosniff")
	if m.altSvc != nil && r.TLS != nil {
		w.Header()["Alt-Svc"] = m.altSvc
	}
	m.next.ServeHTTP(rw, r)
	isHTTP3Head := r.Method == http.MethodHead && r.ProtoMajor == 3
	if h := w.Header(); isHTTP3Head && rw.bodyBytes == 0 && len(h["Content-Length"]) == 0 {
		// A key with a nil value suppresses the header.
		h["Content-Length"] = nil // otherwise http3 reports an unknown length as 0
	}
	// A response without a body is written after this returns. Extend the deadline for that write,
	// unless the connection was hijacked, which sets the timeout to 0.
	if rw.timeout > 0 {
		rw.extendDeadline()
	}
}

func (m *middleware) countSent(to netip.Addr, bytes int64) {
	m.sent.Add(bytes)
	if m.onSent != nil {
		m.onSent(to, bytes)
	}
}

// longBody is a long request body whose read deadline restarts with each Read.
type longBody struct {
	io.ReadCloser
	control     *http.ResponseController
	readTimeout time.Duration
}

func (p *longBody) Read(b []byte) (int, error) {
	_ = p.control.SetReadDeadline(time.Now().Add(p.readTimeout))
	return p.ReadCloser.Read(b)
}

// handlePanic converts a panic to a 500. It reports whether the connection must be aborted instead,
// because the response has started.
func (m *middleware) handlePanic(w *response, r *http.Request, p any) (mustAbort bool) {
	if p == nil {
		return false
	}
	if err, ok := p.(error); ok && errors.Is(err, http.ErrAbortHandler) {
		return true
	}
	m.panics.Inc()
	m.log.Error("HTTP handler panicked",
		"route", routeLabel(r), "method", methodLabel(r), "panic", fmt.Sprint(p), "stack", string(debug.Stack()))
	if w.status != 0 {
		return true
	}
	WriteError(w, &Error{Status: http.StatusInternalServerError, Message: "internal server error; see the server log for details"})
	w.cause = nil // already logged
	return false
}

// recordRequest counts a finished request in the metrics, and logs the cause of a server error.
func (m *middleware) recordRequest(w *response, r *http.Request) {
	status := w.status
	if status == 0 {
		status = http.StatusOK // net/http's default
	}
	m.requests.WithLabelValues(routeLabel(r), methodLabel(r), strconv.Itoa(status)).Inc()
	m.bytes.Add(float64(w.bodyBytes))
	// 503 is the normal result of a blocking request that times out.
	if w.cause != nil && status >= 500 && status != http.StatusServiceUnavailable {
		m.log.Error("HTTP request failed", "route", routeLabel(r), "method", methodLabel(r), "status", status, "error", w.cause)
	}
}

// routeLabel returns the mux pattern. The path is not used, because it can be private and has
// unbounded cardinality.
func routeLabel(r *http.Request) string {
	if r.Pattern == "" {
		return "none"
	}
	return r.Pattern
}

// methodLabel returns the method's metric label. Clients can send arbitrary methods.
func methodLabel(r *http.Request) string {
	switch r.Method {
	case http.MethodGet, http.MethodHead, http.MethodPost, http.MethodPut, http.MethodPatch, http.MethodDelete, http.MethodOptions:
		return r.Method
	}
	return "other"
}
