package forward

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/sys/obs"
)

// Service is the cluster transport service that carries forwarded requests.
const Service = "http"

const (
	// maxHeaderBytes limits request and response headers. The public HTTP server has already
	// applied a lower limit to the client's request.
	maxHeaderBytes = 64 << 10
	// openTimeout is the timeout for opening a stream, and responseTimeout is the timeout for the
	// response header. The other node is known to be reachable and is no slower than this one.
	openTimeout     = 3 * time.Second
	responseTimeout = 20 * time.Second
	// stallTimeout is the timeout for each read of a response body.
	stallTimeout = 30 * time.Second
	// copyBufferSize is the size of the copy buffer.
	copyBufferSize = 64 << 10
)

// Errors returned by Pass. In both cases, Pass has written nothing to the client.
var (
	// ErrLoop reports that the request was already forwarded once.
	ErrLoop = errors.New("request was already forwarded")
	// ErrNoAnswer reports that the other node was unreachable or did not respond.
	ErrNoAnswer = errors.New("no response from the other node")
)

// Open opens a stream to a node. The cluster transport provides it.
type Open func(ctx context.Context, node, service string) (net.Conn, error)

// Proxy forwards HTTP requests to other nodes. It is safe for concurrent use.
type Proxy struct {
	open      Open
	forwarded *prometheus.CounterVec
	bytes     prometheus.Counter
}

// New returns a proxy. It fails if its metrics are already registered on reg.
func New(open Open, reg prometheus.Registerer) (*Proxy, error) {
	f := obs.Try(reg)
	p := &Proxy{
		open:      open,
		forwarded: f.CounterVec("shoal_passon_requests_total", "Requests forwarded to another node, by result.", "result"),
		bytes:     f.Counter("shoal_passon_answers_bytes_total", "Response bytes proxied from other nodes to clients."),
	}
	return p, f.Err()
}

// strippedHeaders lists the hop-by-hop headers (RFC 9110, section 7.6.1) and those that
// identify the client.
var strippedHeaders = []string{
	"Connection", "Proxy-Connection", "Keep-Alive", "Te", "Trailer", "Transfer-Encoding",
	"Upgrade", "Proxy-Authorization", "Proxy-Authenticate", "Expect",
	"Forwarded", "X-Forwarded-For", "X-Real-Ip", "Via",
}

// stripHeaders removes the headers that must not be forwarded.
func stripHeaders(h http.Header) {
	for _, line := range h["Connection"] {
		for name := range strings.SplitSeq(line, ",") {
			h.Del(strings.TrimSpace(name))
		}
	}
	for _, name := range strippedHeaders {
		h.Del(name)
	}
}

// Pass forwards r to node and copies the response to w. An error wraps ErrLoop or ErrNoAnswer and
// means that nothing was written, so the caller may try another node. A failure after the response
// has started panics with http.ErrAbortHandler, so that the client cannot mistake a partial
// response for a complete one. The stream is closed if the client disconnects.
func (p *Proxy) Pass(w http.ResponseWriter, r *http.Request, node string) error {
	if IsForwarded(r) {
		return ErrLoop
	}
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	resp, err := p.roundTrip(ctx, r, node)
	if err != nil {
		p.forwarded.WithLabelValues("no_answer").Inc()
		return err
	}
	defer resp.Body.Close()
	stripHeaders(resp.Header)
	h := w.Header()
	maps.Copy(h, resp.Header)
	w.WriteHeader(resp.StatusCode)
	n, err := copyResponse(w, resp.Body)
	p.bytes.Add(float64(n))
	if err != nil {
		p.forwarded.WithLabelValues("broken").Inc()
		panic(http.ErrAbortHandler)
	}
	p.forwarded.WithLabelValues("answered").Inc()
	return nil
}

// roundTrip sends the request and reads the response header. Closing the response body closes the
// stream.
func (p *Proxy) roundTrip(ctx context.Context, r *http.Request, node string) (*http.Response, error) {
	openCtx, cancelOpen := context.WithTimeout(ctx, openTimeout)
	c, err := p.open(openCtx, node, Service)
	cancelOpen()
	if err != nil {
		return nil, fmt.Errorf("%w: open stream: %w", ErrNoAnswer, err)
	}
	s := &stream{Conn: c}
	s.stop = context.AfterFunc(ctx, func() { _ = c.Close() })
	resp, err := s.roundTrip(r)
	if err != nil {
		_ = s.Close()
		return nil, fmt.Errorf("%w: %w", ErrNoAnswer, err)
	}
	return resp, nil
}

// stream is a connection for one request.
type stream struct {
	net.Conn
	stop func() bool // stops the request's context from closing the stream
}

func (s *stream) Close() error {
	s.stop()
	return s.Conn.Close()
}

func (s *stream) roundTrip(r *http.Request) (*http.Response, error) {
	out := &http.Request{
		Method: r.Method, Host: r.Host, Header: r.Header.Clone(), Body: r.Body, ContentLength: r.ContentLength, Close: true,
		URL: &url.URL{Path: r.URL.Path, RawPath: r.URL.RawPath, RawQuery: r.URL.RawQuery},
	}
	stripHeaders(out.Header)
	if out.Header["User-Agent"] == nil {
		// Add the key without a value. If the key is missing, net/http sends its own User-Agent.
		out.Header["User-Agent"] = nil
	}
	if r.ContentLength == 0 {
		out.Body = nil
	} else {
		out.Body = &requestBody{r.Body, s}
	}
	if err := s.SetDeadline(time.Now().Add(responseTimeout)); err != nil {
		return nil, err
	}
	// The node may respond without reading the whole body, so a response overrides a write error.
	writeErr := out.Write(s.Conn)
	head := &io.LimitedReader{R: s.Conn, N: maxHeaderBytes}
	resp, err := http.ReadResponse(bufio.NewReader(head), out)
	if err != nil && writeErr != nil {
		return nil, fmt.Errorf("send request: %w", writeErr)
	}
	if err == nil && resp.StatusCode < 200 { // Expect and Upgrade were stripped
		err = errors.Join(errors.New("unexpected 1xx response"), resp.Body.Close())
	}
	if err != nil {
		return nil, fmt.Errorf("read response: %w", err)
	}
	head.N = 1<<63 - 1             // the limit applies only to the header
	_ = s.SetDeadline(time.Time{}) // from here on, responseBody.Read sets the deadline
	resp.Body = &responseBody{resp.Body, s}
	return resp, nil
}

// requestBody is a request body of any length. Each Read extends the stream's deadline.
type requestBody struct {
	io.ReadCloser
	s *stream
}

func (b *requestBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	_ = b.s.SetDeadline(time.Now().Add(responseTimeout))
	return n, err
}

// responseBody is a response body with a read timeout. Closing it closes the stream.
type responseBody struct {
	io.ReadCloser
	s *stream
}

func (b *responseBody) Read(p []byte) (int, error) {
	// Ignore the error. Setting the deadline fails if the peer has closed the stream, but data may
	// remain to be read.
	_ = b.s.SetReadDeadline(time.Now().Add(stallTimeout))
	return b.ReadCloser.Read(p)
}

// Close closes the stream first, to avoid waiting for the rest of the response.
func (b *responseBody) Close() error {
	return errors.Join(b.s.Close(), ignoreClosed(b.ReadCloser.Close()))
}

func ignoreClosed(err error) error {
	if errors.Is(err, net.ErrClosed) || errors.Is(err, io.ErrClosedPipe) || errors.Is(err, io.ErrUnexpectedEOF) {
		return nil
	}
	return err
}

// copyResponse copies a response body to the client, flushing after each read.
func copyResponse(w http.ResponseWriter, from io.Reader) (total int64, err error) {
	b := make([]byte, copyBufferSize)
	flusher := http.NewResponseController(w)
	for {
		n, err := from.Read(b)
		if n > 0 {
			if _, err := w.Write(b[:n]); err != nil {
				return total, err
			}
			total += int64(n)
			if err := flusher.Flush(); err != nil && !errors.Is(err, http.ErrNotSupported) {
				return total, err
			}
		}
		if errors.Is(err, io.EOF) {
			return total, nil
		}
		if err != nil {
			return total, err
		}
	}
}
