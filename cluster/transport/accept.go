package transport

import (
	"context"
	"errors"
	"net"
	"slices"

	"github.com/quic-go/quic-go"

	"shoal/internal/network/carrier"
	"shoal/internal/network/listen"
)

var errBusy = errors.New("too many connections")

// admit applies the connection limits before the handshake. At this point the source address may
// still be spoofed. A connection from any address other than a member's is a "guest". It occupies one
// of a limited number of slots until it ends, and its context is marked with guestKey.
func (t *Transport) admit(ctx context.Context, info *quic.ClientInfo) (context.Context, error) {
	if t.isMemberAddr(info.RemoteAddr) {
		// Members are exempt from the limits, so that a flood of other clients cannot lock them out.
		return ctx, nil
	}
	release, ok := t.guestSlots.Take(info.RemoteAddr)
	if !ok {
		t.metrics.refused.WithLabelValues("busy").Inc()
		return nil, errBusy
	}
	context.AfterFunc(ctx, release)
	return context.WithValue(ctx, guestKey{}, true), nil
}

// configForClient chooses a new connection's stream and flow control limits before it is
// authenticated. Connections from members' addresses get higher limits.
func (t *Transport) configForClient(info *quic.ClientInfo) (*quic.Config, error) {
	if t.isMemberAddr(info.RemoteAddr) {
		return t.acceptConfig, nil
	}
	return t.guestConfig, nil
}

func (t *Transport) isMemberAddr(addr net.Addr) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.memberAddrs[listen.HostOf(addr)]
}

// accept serves each incoming connection on its own goroutine, until ctx ends.
func (t *Transport) accept(ctx context.Context, listener *quic.Listener) error {
	for {
		conn, err := listener.Accept(ctx)
		if ctx.Err() != nil {
			if conn != nil {
				_ = conn.CloseWithError(codeBye, "")
			}
			return nil
		}
		if err != nil {
			return err
		}
		t.wg.Go(func() { t.serve(ctx, conn) })
	}
}

// serve dispatches an accepted connection by its ALPN.
func (t *Transport) serve(ctx context.Context, conn *quic.Conn) {
	alpn := conn.ConnectionState().TLS.NegotiatedProtocol
	if p, ok := t.guestProtocol(alpn); ok {
		p.serve(conn)
		return
	}
	if !t.serveCluster(ctx, carrier.QUIC(conn)) {
		t.opts.ServePublic(conn)
	}
}

// serveCluster serves a QUIC or TCP connection. It returns false if the protocol is not one of the
// cluster's.
func (t *Transport) serveCluster(ctx context.Context, conn carrier.Conn) bool {
	alpn := conn.ConnectionState().TLS.NegotiatedProtocol
	switch k := slices.Index(memberALPNs, alpn); {
	case k >= 0:
		t.serveMember(ctx, conn, linkKind(k))
	case alpn == ALPNJoin:
		t.serveJoin(ctx, conn, t.opts.Join)
	case alpn == ALPNPair:
		t.serveJoin(ctx, conn, t.opts.Pair)
	default:
		return false
	}
	return true
}

// serveMember serves a peer's connection until it ends.
func (t *Transport) serveMember(ctx context.Context, conn carrier.Conn, k linkKind) {
	l, p, err := t.acceptLink(ctx, conn, k)
	if err != nil {
		_ = conn.CloseWithError(t.closeReason(err))
		if closed, ok := errors.AsType[*quic.ApplicationError](err); ok && closed.Remote && carrier.IsTCP(conn) {
			// A TCP dialer races several attempts and closes those that lose. That is no rejection.
			return
		}
		t.metrics.refused.WithLabelValues(reasonLabel(err)).Inc()
		t.opts.Log.Debug("cluster connection rejected", "reason", reasonLabel(err), "error", err)
		return
	}
	p.run(ctx, l)
}

// acceptLink verifies that an accepted connection comes from a member, and exchanges hello frames.
func (t *Transport) acceptLink(ctx context.Context, conn carrier.Conn, k linkKind) (*link, *peer, error) {
	node, err := t.verifyPeer(conn.ConnectionState().TLS)
	if err != nil {
		return nil, nil, err
	}
	p := t.peer(node)
	if p == nil {
		return nil, nil, ErrNotMember
	}
	if k == kindRaft && !t.raftOpen() {
		return nil, nil, ErrSevered
	}
	const isDialer = false
	l := newLink(t, p, k, conn, isDialer)
	l.isGuest = conn.Context().Value(guestKey{}) != nil
	if err := l.exchangeHellos(ctx); err != nil {
		return nil, nil, err
	}
	return l, p, nil
}
