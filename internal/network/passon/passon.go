package passon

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
)

// Service is the name of the streams between nodes that requests are passed on over.
const Service = "http"

const (
	// maxHeader bounds the header of a request and of an answer: the viewer's request was bounded by less.
	maxHeader = 64 << 10
	// openFor bounds how long it takes to open a stream, answerFor how long until the answer begins. The other node is alive,
	// and needs no longer than we do.
	openFor   = 3 * time.Second
	answerFor = 20 * time.Second
	// stallFor bounds how long no byte of an answer comes.
	stallFor = 30 * time.Second
	// pieceSize is how much of an answer is copied at once.
	pieceSize = 64 << 10
)

// Errors of Pass. Nothing was written to the viewer.
var (
	// ErrLoop says that the request was passed on to here: it goes no further.
	ErrLoop = errors.New("request was already forwarded")
	// ErrNoAnswer says that the other node could not be asked or gave no answer.
	ErrNoAnswer = errors.New("no response from the other node")
)

// Open opens a stream to a node: the cluster's transport does.
type Open func(ctx context.Context, node, service string) (net.Conn, error)

// Proxy passes requests on. Safe for concurrent use.
type Proxy struct {
	open   Open
	passed *prometheus.CounterVec
	bytes  prometheus.Counter
}

// New makes a proxy. Metrics are registered on reg; it fails if they are there already.
func New(open Open, reg prometheus.Registerer) (*Proxy, error) {
	p := &Proxy{
		open: open,
		passed: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "shoal_passon_requests_total", Help: "Requests forwarded to another node, by result.",
		}, []string{"result"}),
		bytes: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "shoal_passon_answers_bytes_total", Help: "Response bytes proxied from other nodes to clients.",
		}),
	}
	if err := errors.Join(reg.Register(p.passed), reg.Register(p.bytes)); err != nil {
		return nil, fmt.Errorf("register request forwarding metrics: %w", err)
	}
	return p, nil
}

// hopByHop are the headers that are of one connection (RFC 9110, section 7.6.1), and those that say who asks.
var hopByHop = []string{
	"Connection", "Proxy-Connection", "Keep-Alive", "Te", "Trailer", "Transfer-Encoding", "Upgrade", "Proxy-Authorization", "Proxy-Authenticate", "Expect",
	"Forwarded", "X-Forwarded-For", "X-Real-Ip", "Via",
}

// strip takes out what does not go over.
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

// Pass has another node answer a request, and returns when the viewer has the answer. An error says that nothing was
// written, so that another node may be tried: wrapping ErrLoop, or ErrNoAnswer. What breaks off later ends the viewer's
// connection (http.ErrAbortHandler), so that half an answer is never taken for a whole one. When the viewer goes, so does
// the stream.
func (p *Proxy) Pass(w http.ResponseWriter, r *http.Request, node string) error {
	if Passed(r) {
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

// ask sends the request, and reads the answer up to its body, which closes the stream.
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
	stop func() bool // the end of the request closes it no more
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
		out.Header["User-Agent"] = nil // else the package adds its own
	}
	if r.ContentLength == 0 {
		out.Body = nil
	} else {
		out.Body = &sent{r.Body, s}
	}
	if err := s.SetDeadline(time.Now().Add(answerFor)); err != nil {
		return nil, err
	}
	// Who needs no more of a body answers before it has all of it, and takes no more: the answer counts.
	unsent := out.Write(s.Conn)
	head := &io.LimitedReader{R: s.Conn, N: maxHeader}
	answer, err := http.ReadResponse(bufio.NewReader(head), out)
	if err != nil && unsent != nil {
		return nil, fmt.Errorf("send request: %w", unsent)
	}
	if err == nil && answer.StatusCode < 200 { // nothing was asked that has one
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

// sent is the body of a request, which may be long: each piece of it has its time.
type sent struct {
	io.ReadCloser
	s *stream
}

func (b *sent) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	_ = b.s.SetDeadline(time.Now().Add(answerFor))
	return n, err
}

// body is that of an answer. It ends the stream, and does not wait for ever.
type body struct {
	io.ReadCloser
	s *stream
}

func (b *body) Read(p []byte) (int, error) {
	// It fails if the other side has closed the stream, of which there may be something to read yet.
	_ = b.s.SetReadDeadline(time.Now().Add(stallFor))
	return b.ReadCloser.Read(p)
}

// Close ends the stream first: what is left of the answer is not waited for.
func (b *body) Close() error { return errors.Join(b.s.Close(), ignoreClosed(b.ReadCloser.Close())) }

func ignoreClosed(err error) error {
	if errors.Is(err, net.ErrClosed) || errors.Is(err, io.ErrClosedPipe) || errors.Is(err, io.ErrUnexpectedEOF) {
		return nil
	}
	return err
}

// deliver copies an answer to the viewer, each piece as it comes.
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
