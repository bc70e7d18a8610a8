package pool

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"reflect"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quic-go/quic-go"
	"golang.org/x/time/rate"

	"shoal/internal/network/carrier"
	"shoal/internal/network/rpc"
	"shoal/relay/mesh"
	"shoal/relay/volunteer/link"
)

const (
	// controlTimeout is how long a relay may go without sending a report or reading a directive.
	controlTimeout   = 10 * link.ReportInterval
	firstByteTimeout = 3 * time.Second
	// A relay's reports and requests for media share one limit.
	messageRate  = 100 // per second
	messageBurst = 500

	revokedMessage = "the invitation has been revoked"
)

var errFlood = errors.New("too many messages")

// session is one relay's connection.
type session struct {
	pool        *Pool
	id          string
	conn        link.Conn
	connectedAt time.Time
	limiter     *rate.Limiter
	report      atomic.Pointer[link.Report]
	directives  chan *link.Directive // holds the newest directive that has not been sent
	joins       chan mesh.Need       // swarms of viewers that the relay is to be asked to join
	// swarms maps a link.Join to a time.Time. The time is zero while the relay is in that swarm.
	// After the relay has left, it is the earliest time at which the relay may be added again.
	swarms sync.Map

	// If packet loss limits QUIC, the relay opens a second connection over TCP for the media.
	media      atomic.Pointer[link.Conn] // the latest such connection
	mediaBytes atomic.Uint64             // sent on all such connections
	lossySince atomic.Pointer[time.Time] // when that loss was detected; nil while QUIC keeps up

	// Owned by Pool.Run.
	monitor carrier.Monitor // detects that loss
}

// Serve serves a relay's connection until it ends. The handshake must have used the configuration
// from Pool.TLS.
func (p *Pool) Serve(c *quic.Conn) { p.serve(link.Conn{Conn: c}) }

func (p *Pool) serve(c link.Conn) {
	s := &session{
		pool:        p,
		id:          link.PeerID(c.ConnectionState().TLS),
		conn:        c,
		connectedAt: time.Now(),
		limiter:     rate.NewLimiter(messageRate, messageBurst),
		directives:  make(chan *link.Directive, 1),
		joins:       make(chan mesh.Need, link.MaxSwarms),
	}
	switch invited, err := p.setting(c.Context()); {
	case err != nil: // the invitations cannot be read, so close without calling the relay revoked
	case invited.has(s.id):
		s.run()
	default:
		s.conn.Close(link.CodeRevoked, revokedMessage)
	}
	s.conn.Close(link.CodeNoError, "")
	p.noteRejection(s.id, context.Cause(c.Context()))
}

// noteRejection counts a connection that this node closed because of a revoked invitation or a
// protocol violation. It logs only a relay's first violation.
func (p *Pool) noteRejection(id string, cause error) {
	switch e, ok := errors.AsType[*quic.ApplicationError](cause); {
	case !ok || e.Remote: // this node did not close it with a code
	case e.ErrorCode == link.CodeRevoked:
		p.rejected.WithLabelValues("revoked").Inc()
	case e.ErrorCode == link.CodeProtocol:
		p.rejected.WithLabelValues("protocol").Inc()
		p.mu.Lock()
		repeated := p.problems[id] != ""
		p.problems[id] = e.ErrorMessage
		p.mu.Unlock()
		if !repeated {
			p.opts.Log.Warn("disconnected a relay that violated the protocol", "relay", id, "reason", e.ErrorMessage)
		}
	}
}

// run waits for the relay's first report, registers the session in place of any earlier one, and
// then serves the relay for as long as it keeps reporting.
func (s *session) run() {
	ctx := s.conn.Context()
	acceptCtx, cancel := context.WithTimeout(ctx, controlTimeout)
	defer cancel()
	stream, err := s.conn.Accept(acceptCtx)
	if err != nil {
		return
	}
	control := rpc.Service{MaxSize: link.MaxReportSize, Timeout: controlTimeout, Streaming: true}.Attach(ctx, stream)
	defer control.Close()
	if !s.readReport(control) {
		return
	}
	previous, ok := s.pool.add(s)
	if !ok {
		return
	}
	defer s.pool.remove(s)
	if previous != nil {
		previous.conn.Close(link.CodeReplaced, "another relay has connected with the same invitation")
	}
	// Lift the limits for untrusted TCP connections only now that this is the relay's only session.
	// Before that, one relay could open many connections.
	carrier.Trust(s.conn.TCP)
	var tasks sync.WaitGroup
	tasks.Go(func() { s.write(control, &tasks) })
	tasks.Go(func() { s.acceptRequests(s.conn, &tasks) })
	var countedBytes uint64
	for more := true; more; {
		more = s.readReport(control)
		sent := s.sentBytes()
		s.pool.sent.Add(float64(sent - countedBytes))
		countedBytes = sent
	}
	s.conn.Close(link.CodeNoError, "the relay has stopped reporting")
	tasks.Wait()
}

func (s *session) readReport(control *rpc.Conn) bool {
	report, err := link.ReadMessage(s.conn, control, link.ParseReport)
	if err != nil {
		return false
	}
	if !s.allow() {
		return false
	}
	s.report.Store(&report)
	return true
}

func (s *session) allow() bool {
	ok := s.limiter.Allow()
	if !ok {
		s.conn.Reject(errFlood)
	}
	return ok
}

func (s *session) acceptRequests(conn link.Conn, tasks *sync.WaitGroup) {
	for {
		stream, err := conn.Accept(conn.Context())
		if err != nil {
			return
		}
		if !s.allow() {
			return
		}
		tasks.Go(func() { s.serveRequest(conn.Context(), stream) })
	}
}

// serveRequest serves a relay's request for captions or media, and tells them apart by their first
// byte. A request for captions is a JSON object, so it starts with "{". A request for media starts
// with a four-byte big-endian length, which is too small for its first byte to be "{".
func (s *session) serveRequest(ctx context.Context, stream net.Conn) {
	first := make([]byte, 1)
	_ = stream.SetReadDeadline(time.Now().Add(firstByteTimeout))
	if _, err := io.ReadFull(stream, first); err != nil {
		_ = stream.Close()
		return
	}
	_ = stream.SetReadDeadline(time.Time{})
	whole := mediaStream{Conn: stream, session: s, reader: io.MultiReader(bytes.NewReader(first), stream)}
	if opts := &s.pool.opts; first[0] == '{' && opts.ServeCaptions != nil {
		opts.ServeCaptions(ctx, whole)
	} else {
		opts.ServeMedia(s.id, whole, opts.Gate, s.conn.Reject)
	}
}

// queueDirective queues a directive, and discards any earlier directive that has not been sent.
// Only Run calls it.
func (s *session) queueDirective(d *link.Directive) {
	select {
	case <-s.directives:
	default:
	}
	s.directives <- d
}

// write sends directives when they change, and starts the relay's swarms.
func (s *session) write(control *rpc.Conn, tasks *sync.WaitGroup) {
	var last *link.Directive
	for {
		select {
		case d := <-s.directives:
			if !reflect.DeepEqual(d, last) && control.Send(d) != nil {
				s.conn.Close(link.CodeNoError, "the relay has stopped reading")
			}
			last = d
		case need := <-s.joins:
			tasks.Go(func() { s.serveSwarm(need) })
		case <-s.conn.Context().Done():
			return
		}
	}
}

// serveSwarm asks the relay to join a swarm of viewers, and carries its mesh messages until it
// leaves. The relay is not added to the same swarm again for rejoinDelay.
func (s *session) serveSwarm(need mesh.Need) {
	join := joinOf(need)
	defer func() { s.swarms.Store(join, time.Now().Add(rejoinDelay)) }()
	ctx, cancel := context.WithTimeout(s.conn.Context(), controlTimeout)
	defer cancel()
	stream, err := s.conn.Open(ctx)
	if err != nil {
		return
	}
	defer stream.Close()
	if sendJoin(stream, join) != nil {
		return
	}
	if err := s.pool.opts.Mesh.ServeRelay(stream, need, s.report.Load().Dialed); errors.Is(err, mesh.ErrViolation) {
		s.conn.Reject(err)
	}
}

func sendJoin(stream net.Conn, j link.Join) error {
	return rpc.Service{Timeout: controlTimeout}.Attach(context.Background(), stream).Send(j)
}
