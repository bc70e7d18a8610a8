package mesh

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/url"
	"time"

	"github.com/gorilla/websocket"

	"shoal/internal/media"
	"shoal/internal/network/nodes"
	"shoal/internal/network/rpc"
	"shoal/relay/mesh/wire"
)

const (
	// relayScale multiplies a relay's queue and request rate, because it has many more links.
	relayScale = wire.MaxRelaySlots / wire.MaxSlots
	// relayIdleTimeout is how long a relay without children stays in a swarm. The timeout is short
	// because the node keeps sending the stream to an idle relay.
	relayIdleTimeout = 20 * time.Second
)

// ErrViolation is wrapped by the error that ServeRelay returns if a relay sends an invalid message
// or too many messages.
var ErrViolation = errors.New("mesh protocol error")

// Need describes a swarm that would benefit from a relay. A relay is a volunteer's server with a
// fast uplink.
type Need struct {
	Stream    media.LiveID
	Rendition media.RenditionID
	BitRate   int // in bit/s
	Copies    int // how many copies of the stream the node sends, because too few viewers upload
}

// Needs lists the swarms in which another relay would reduce the node's upload. Only swarms with
// a scope that spans networks are listed, because relays learn their children's addresses.
func (s *Server) Needs() (needs []Need) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for key, sw := range s.swarms {
		// The node must send a relay one copy of the stream, so a relay helps only from two copies on.
		if copies := int(sw.unservedCopies.Load()); copies > 1 && key.scope.spansNetworks() {
			needs = append(needs, Need{key.stream.ID(), key.rendition, key.stream.Info().Rates[key.rendition].Average, copies})
		}
	}
	return needs
}

// ServeRelay adds an authenticated relay to a swarm, and returns once the relay has left. The
// connection carries mesh messages, one per line, and ServeRelay closes it. The last argument is
// the host name that the relay uses to reach this node.
func (s *Server) ServeRelay(conn net.Conn, need Need, host string) error {
	socket := &lineSocket{rpc.Service{MaxSize: wire.MaxRequest + 1}.Attach(context.Background(), conn), conn}
	defer socket.close(nil)
	stream, ok := s.opts.Source.Lives.Stream(need.Stream)
	scope := s.opts.Scope()
	if !ok || !s.isPublic(need.Stream) || !scope.spansNetworks() {
		return errNotShared
	}
	sw, err := s.acquire(swarmKey{stream, need.Rendition, scope})
	if err != nil {
		return err
	}
	defer s.release(sw)
	// A relay that reaches this node by a local host name is on the node's private network.
	loc := location{isRelay: true, isOwnRelay: nodes.IsLocalHost((&url.URL{Host: host}).Hostname())}
	// The STUN callback expects a viewer's HTTP request. A relay has none, so pass only its host
	// name.
	c := newClient(sw, socket, loc, s.opts.STUN(&http.Request{Host: host}))
	c.run()
	if reason, ok := errors.AsType[*websocket.CloseError](context.Cause(c.ctx)); ok && reason.Code == websocket.ClosePolicyViolation {
		return violation(reason.Text)
	}
	return nil
}

// violation is an ErrViolation with its reason.
type violation string

func (v violation) Error() string { return ErrViolation.Error() + ": " + string(v) }
func (violation) Unwrap() error   { return ErrViolation }

// reviewRelays disconnects idle relays, and records whether the swarm needs another relay.
func (sw *swarm) reviewRelays() {
	// Relays join only swarms that span networks. All peers of such a swarm have the network "".
	planner, unserved := sw.planners[""], 0
	if planner != nil {
		unserved = planner.CopiesFromNode()
	}
	for _, c := range sw.clients {
		switch {
		case !c.isRelay:
		case planner.HasChildren(c.id):
			c.lastUsedAt = time.Now()
		case time.Since(c.lastUsedAt) > relayIdleTimeout:
			c.stop(closeError(websocket.CloseNormalClosure, "relay is not needed"))
		default:
			unserved = 0 // another relay would be as idle as this one
		}
	}
	sw.unservedCopies.Store(int64(unserved))
}

// lineSocket is a relay's socket. It carries one message per line.
type lineSocket struct {
	lines *rpc.Conn
	conn  net.Conn
}

func (s *lineSocket) read(deadline time.Time) ([]byte, error) {
	_ = s.conn.SetReadDeadline(deadline)
	var line rpc.Line
	err := s.lines.Receive(&line)
	if errors.Is(err, rpc.ErrTooLarge) {
		// Return an oversized message, which the parser rejects.
		return make([]byte, wire.MaxRequest+1), nil
	}
	return []byte(line), err
}

func (s *lineSocket) write(message []byte, deadline time.Time) error {
	_ = s.conn.SetWriteDeadline(deadline)
	return s.lines.Send(rpc.Line(message))
}

func (s *lineSocket) close(*websocket.CloseError) { s.lines.Close() }
