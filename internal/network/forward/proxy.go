package forward

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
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
	// maxHeader limits request and response headers. The client's request already met a lower
	// limit.
	maxHeader = 64 << 10
	// openFor is the timeout for opening a stream, and answerFor the timeout for the response
	// header. The other node is known to be reachable and is no slower than this one.
	openFor   = 3 * time.Second
	answerFor = 20 * time.Second
	// stallFor is the timeout for each read of a response body.
	stallFor = 30 * time.Second
	// pieceSize is the size of the copy buffer.
	pieceSize = 64 << 10
)

// Errors returned by Pass, which has then written nothing to the client.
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
	open   Open
	passed *prometheus.CounterVec
	bytes  prometheus.Counter
}

// New returns a proxy. It fails if its metrics are already registered on reg.
func New(open Open, reg prometheus.Registerer) (*Proxy, error) {
	f := obs.Try(reg)
	p := &Proxy{
		open:   open,
		passed: f.CounterVec("shoal_passon_requests_total", "Requests forwarded to another node, by result.", "result"),
		bytes:  f.Counter("shoal_passon_answers_bytes_total", "Response bytes proxied from other nodes to clients."),
	}
	return p, f.Err()
}

// hopByHop lists the hop-by-hop headers (RFC 9110, section 7.6.1) and those that identify the
// client.
var hopByHop = []string{
	"Connection", "Proxy-Connection", "Keep-Alive", "Te", "Trailer", "Transfer-Encoding", "Upgrade", "Proxy-Authorization", "Proxy-Authenticate", "Expect",
	"Forwarded", "X-Forwarded-For", "X-Real-Ip", "Via",
}

// strip removes the headers that must not be forwarded.
func strip(h http.Header) {
	for _, line := range h["Connection"] {
		for name := range strings.SplitSeq(line, ",") {
			h.Del(strings.TrimSpace(name))
		}
	}
	for _, name := range hopByHop {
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
	answer, err := p.ask(ctx, r, node)
	if err != nil {
		p.passed.WithLabelValues("no_answer").Inc()
		return err
	}
	defer answer.Body.Close()
	strip(answer.Header)
	h := w.Header()
	for name, values := range answer.Header {
		h[name] = values
	}
	w.WriteHeader(answer.StatusCode)
	n, err := deliver(w, answer.Body)
	p.bytes.Add(float64(n))
	if err != nil {
		p.passed.WithLabelValues("broken").Inc()
		panic(http.ErrAbortHandler)
	}
	p.passed.WithLabelValues("answered").Inc()
	return nil
}

// ask sends the request and reads the response header. Closing the response body closes the stream.
func (p *Proxy) ask(ctx context.Context, r *http.Request, node string) (*http.Response, error) {
	opening, opened := context.WithTimeout(ctx, openFor)
	c, err := p.open(opening, node, Service)
	opened()
	if err != nil {
		return nil, fmt.Errorf("%w: open stream: %w", ErrNoAnswer, err)
	}
	s := &stream{Conn: c}
	s.stop = context.AfterFunc(ctx, func() { _ = c.Close() })
	answer, err := s.ask(r)
	if err != nil {
		_ = s.Close()
		return nil, fmt.Errorf("%w: %w", ErrNoAnswer, err)
	}
	return answer, nil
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

func (s *stream) ask(r *http.Request) (*http.Response, error) {
	out := &http.Request{
		Method: r.Method, Host: r.Host, Header: r.Header.Clone(), Body: r.Body, ContentLength: r.ContentLength, Close: true,
		URL: &url.URL{Path: r.URL.Path, RawPath: r.URL.RawPath, RawQuery: r.URL.RawQuery},
	}
	strip(out.Header)
	if out.Header["User-Agent"] == nil {
		out.Header["User-Agent"] = nil // otherwise net/http adds its default
	}
	if r.ContentLength == 0 {
		out.Body = nil
	} else {
		out.Body = &sent{r.Body, s}
	}
	if err := s.SetDeadline(time.Now().Add(answerFor)); err != nil {
		return nil, err
	}
	// The node may respond without reading the whole body, so a response overrides a write error.
	unsent := out.Write(s.Conn)
	head := &io.LimitedReader{R: s.Conn, N: maxHeader}
	answer, err := http.ReadResponse(bufio.NewReader(head), out)
	if err != nil && unsent != nil {
		return nil, fmt.Errorf("send request: %w", unsent)
	}
	if err == nil && answer.StatusCode < 200 { // Expect and Upgrade were stripped
		err = errors.Join(errors.New("unexpected 1xx response"), answer.Body.Close())
	}
	if err != nil {
		return nil, fmt.Errorf("read response: %w", err)
	}
	head.N = 1<<63 - 1
	_ = s.SetDeadline(time.Time{}) // see Read
	answer.Body = &body{answer.Body, s}
	return answer, nil
}

// sent is a request body of any length. Each Read extends the stream's deadline.
type sent struct {
	io.ReadCloser
	s *stream
}

func (b *sent) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	_ = b.s.SetDeadline(time.Now().Add(answerFor))
	return n, err
}

// body is a response body with a read timeout. Closing it closes the stream.
type body struct {
	io.ReadCloser
	s *stream
}

func (b *body) Read(p []byte) (int, error) {
	// This fails if the peer has closed the stream, but data may remain to be read.
	_ = b.s.SetReadDeadline(time.Now().Add(stallFor))
	return b.ReadCloser.Read(p)
}

// Close closes the stream first, to avoid waiting for the rest of the response.
func (b *body) Close() error { return errors.Join(b.s.Close(), ignoreClosed(b.ReadCloser.Close())) }

func ignoreClosed(err error) error {
	if errors.Is(err, net.ErrClosed) || errors.Is(err, io.ErrClosedPipe) || errors.Is(err, io.ErrUnexpectedEOF) {
		return nil
	}
	return err
}

// deliver copies a response body to the client, flushing after each read.
func deliver(w http.ResponseWriter, from io.Reader) (sum int64, err error) {
	b := make([]byte, pieceSize)
	flusher := http.NewResponseController(w)
	for {
		n, err := from.Read(b)
		if n > 0 {
			if _, err := w.Write(b[:n]); err != nil {
				return sum, err
			}
			sum += int64(n)
			if err := flusher.Flush(); err != nil && !errors.Is(err, http.ErrNotSupported) {
				return sum, err
			}
		}
		if errors.Is(err, io.EOF) {
			return sum, nil
		}
		if err != nil {
			return sum, err
		}
	}
}
