package volunteer

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/quic-go/quic-go"
	"golang.org/x/time/rate"

	"shoal/internal/media"
	"shoal/internal/network/listen"
	"shoal/internal/sys/retry"
	"shoal/relay"
	"shoal/relay/volunteer/link"
)

// Relays pass streams on to each other along a tree. This file serves this relay's children in that
// tree. The primary node, the first cluster node that the relay connected to, assigns them.

const (
	// admissionDelay is how long a connection from an unknown relay is kept before it is rejected.
	// The connection may arrive before the directive (see link.Directive) that assigns that relay
	// as a child.
	admissionDelay = time.Second
	maxUnadmitted  = 32 // connections not yet admitted as children, including handshakes
	requestRate    = 20 // per second and child
	requestBurst   = 100
)

var (
	errBusy  = errors.New("too many connections")
	errFlood = errors.New("too many requests")
)

var childConfig = &quic.Config{
	InitialPacketSize:     listen.QUICPacketSize,
	HandshakeIdleTimeout:  3 * time.Second,
	MaxIdleTimeout:        6 * time.Second,
	MaxIncomingStreams:    64,
	MaxIncomingUniStreams: -1, // none are allowed
	// The windows are small, because children send only requests and acknowledgements.
	InitialStreamReceiveWindow:     16 << 10,
	MaxStreamReceiveWindow:         16 << 10,
	InitialConnectionReceiveWindow: 64 << 10,
	MaxConnectionReceiveWindow:     64 << 10,
}

// admittedKey is the context key of a function that stops counting a connection as unadmitted.
type admittedKey struct{}

// newTransport returns a transport on which unknown clients can use only bounded resources.
func newTransport(conn net.PacketConn) *quic.Transport {
	unadmitted := make(chan struct{}, maxUnadmitted)
	return &quic.Transport{
		Conn: conn, VerifySourceAddress: func(net.Addr) bool { return true },
		ConnContext: func(ctx context.Context, _ *quic.ClientInfo) (context.Context, error) {
			select {
			case unadmitted <- struct{}{}:
			default:
				return nil, errBusy
			}
			release := sync.OnceFunc(func() { <-unadmitted })
			context.AfterFunc(ctx, release)
			return context.WithValue(ctx, admittedKey{}, release), nil
		},
	}
}

// acceptChildren serves the child relays that the primary node assigns to this relay, until ctx
// ends.
func (r *Relay) acceptChildren(ctx context.Context, listener *quic.Listener) {
	for {
		conn, err := listener.Accept(ctx)
		if err != nil {
			return
		}
		r.tasks.Go(func() { r.serveChild(ctx, link.Conn{Conn: conn}) })
	}
}

// serveChild serves a child, which is another relay that gets streams through this one. It refuses
// a relay that the primary node has not assigned, replaces the child's earlier connection, and
// disconnects the child once it is no longer assigned.
func (r *Relay) serveChild(ctx context.Context, conn link.Conn) {
	defer conn.Close(link.CodeNoError, "the cluster has not assigned this relay")
	gate := childGate{Relay: r, id: link.PeerID(conn.ConnectionState().TLS)}
	if !gate.isAssigned() {
		// The directive that assigns this child may still be on its way, so wait and check again.
		if retry.Sleep(ctx, admissionDelay) != nil || !gate.isAssigned() {
			return
		}
	}
	markAdmitted := conn.Context().Value(admittedKey{}).(func())
	markAdmitted()
	if previous, ok := r.children.Swap(gate.id, conn); ok {
		previous.(link.Conn).Close(link.CodeReplaced, "")
	}
	defer r.children.CompareAndDelete(gate.id, conn)
	r.tasks.Go(func() { r.acceptChildRequests(conn, gate) })
	for range retry.Every(ctx, time.Second) {
		if !gate.isAssigned() || conn.Context().Err() != nil {
			return
		}
	}
}

// acceptChildRequests serves each QUIC stream that a child opens, until the connection ends. It
// rejects a child that opens them too fast.
func (r *Relay) acceptChildRequests(conn link.Conn, gate childGate) {
	limit := rate.NewLimiter(requestRate, requestBurst)
	for {
		stream, err := conn.Accept(conn.Context())
		if err != nil {
			return
		}
		if !limit.Allow() {
			conn.Reject(errFlood)
		}
		r.tasks.Go(func() {
			throttled := limitedConn{Conn: stream, ctx: conn.Context(), relay: r}
			r.Streams.ServeGuest(gate.id, throttled, gate, conn.Reject)
		})
	}
}

// childGate is the access check for one child relay. It allows a stream only if the primary node
// has assigned the child to this relay for that stream.
type childGate struct {
	*Relay
	id string
}

var _ relay.FullGate = childGate{}

func (g childGate) isChildFor(s link.Stream) bool {
	return slices.ContainsFunc(s.Children, func(p link.Peer) bool { return p.ID == g.id })
}

func (g childGate) isAssigned() bool { return slices.ContainsFunc(g.streams(), g.isChildFor) }

// Admit implements relay.Gate.
func (g childGate) Admit(id media.LiveID, _ string) relay.Verdict {
	if s, _ := g.stream(id); g.isChildFor(s) {
		return relay.Open
	}
	return relay.Unknown
}

// limitedConn throttles writes to a child, so that they stay within the relay's upload limit.
type limitedConn struct {
	net.Conn
	ctx   context.Context
	relay *Relay
}

func (c limitedConn) Write(b []byte) (n int, err error) {
	for piece := range slices.Chunk(b, c.relay.uploadLimiter.Burst()) {
		if err := c.relay.uploadLimiter.WaitN(c.ctx, len(piece)); err != nil {
			return n, err
		}
		written, err := c.Conn.Write(piece)
		c.relay.remoteBytes.Add(int64(written))
		n += written
		if err != nil {
			return n, err
		}
	}
	return n, nil
}
