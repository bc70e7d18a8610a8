package transport

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/quic-go/quic-go"

	"shoal/internal/network/carrier"
	"shoal/internal/network/listen"
)

// JoinConn is a connection between a member and a node that has no certificate yet. Messages must
// be authenticated with a value from Export, which a man in the middle does not know.
type JoinConn interface {
	net.Conn
	// CloseWrite closes the sending side, so that the peer reads EOF.
	CloseWrite() error
	// Export returns n bytes of keying material that only the two ends of this TLS session know;
	// see RFC 9266.
	Export(label string, n int) ([]byte, error)
}

// joinConn implements JoinConn for both ends.
type joinConn struct {
	carrier.Stream
	conn      carrier.Conn
	remaining int64 // bytes that may still be read
	closeOnce sync.Once
	onClose   func() // called by Close, if set
}

func (c *joinConn) Export(label string, n int) ([]byte, error) {
	state := c.conn.ConnectionState().TLS
	key, err := state.ExportKeyingMaterial(label, nil, n)
	if err != nil {
		return nil, fmt.Errorf("export TLS keying material: %w", err)
	}
	return key, nil
}

func (c *joinConn) Read(b []byte) (int, error) {
	if c.remaining <= 0 {
		return 0, fmt.Errorf("peer sent more than %d bytes", maxJoinBytes)
	}
	n, err := c.Stream.Read(b[:min(int64(len(b)), c.remaining)])
	c.remaining -= int64(n)
	return n, err
}

func (c *joinConn) Close() error {
	c.closeOnce.Do(func() {
		_ = c.Stream.Close()
		if c.onClose != nil {
			c.onClose()
		}
	})
	return nil
}

// serveJoin accepts the only stream of a join or pairing connection, and passes it to the serve
// function. The connection lasts at most joinTimeout.
func (t *Transport) serveJoin(ctx context.Context, conn carrier.Conn, serve func(JoinConn)) {
	release, ok := t.joinSlots.Take(conn.RemoteAddr())
	if !ok {
		t.metrics.refused.WithLabelValues("busy").Inc()
		_ = conn.CloseWithError(codeBusy, "too many nodes are joining, try again in a minute")
		return
	}
	defer release()
	ctx, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()
	defer context.AfterFunc(ctx, func() { _ = conn.CloseWithError(codeBye, "") })()
	acceptCtx, stop := context.WithTimeout(ctx, headerTimeout)
	s, err := conn.Accept(acceptCtx)
	stop()
	if err != nil {
		_ = conn.CloseWithError(codeProtocol, "")
		return
	}
	c := &joinConn{Stream: s, conn: conn, remaining: maxJoinBytes}
	serve(c)
	_ = c.Close() // returns nil
	// The client closes the connection once it has read the response.
	linger := time.NewTimer(joinLinger)
	defer linger.Stop()
	select {
	case <-linger.C:
	case <-conn.Context().Done():
	}
	_ = conn.CloseWithError(codeBye, "")
}

// DialJoin connects to a member without a client certificate. The verify function receives the
// member's DER certificates, leaf first, and is the only check on them. If addr resolves to several
// addresses, they are tried in turn. If all of them fail, the host's web port is tried. The context
// applies only to dialing. The member closes the connection after 30 s.
//
// The socket pc must not be in use by a Transport. It stays open when the connection is closed.
func DialJoin(ctx context.Context, pc net.PacketConn, addr string, verify func(rawCerts [][]byte) error) (JoinConn, error) {
	return dialNonMember(ctx, pc, addr, ALPNJoin, verify)
}

// DialPair is like DialJoin for a member that dials a new node. It accepts any certificate, so the
// caller must authenticate the node with Export.
func DialPair(ctx context.Context, pc net.PacketConn, addr string) (JoinConn, error) {
	c, err := dialNonMember(ctx, pc, addr, ALPNPair, func([][]byte) error { return nil })
	// A node that is not waiting to be paired fails the TLS handshake. Over QUIC that appears as a
	// crypto error from the other end, and over TCP as carrier.ErrHandshake.
	refused, ok := errors.AsType[*quic.TransportError](err)
	rejectedByPeer := ok && refused.Remote && refused.ErrorCode.IsCryptoError()
	if rejectedByPeer || errors.Is(err, carrier.ErrHandshake) {
		return nil, ErrNotPairing
	}
	return c, err
}

// dialNonMember dials a join or pairing connection, which has no client certificate.
func dialNonMember(ctx context.Context, pc net.PacketConn, addr, alpn string, verify func(rawCerts [][]byte) error) (JoinConn, error) {
	conf := &tls.Config{
		MinVersion: tls.VersionTLS13, NextProtos: []string{alpn},
		InsecureSkipVerify: true, // VerifyConnection checks the chain
		VerifyConnection: func(cs tls.ConnectionState) error {
			raw := make([][]byte, len(cs.PeerCertificates))
			for i, cert := range cs.PeerCertificates {
				raw[i] = cert.Raw
			}
			return verify(raw)
		},
	}
	addrs, err := resolve(ctx, pc, []string{addr})
	if err != nil {
		return nil, err
	}
	transport := &quic.Transport{Conn: pc}
	conn, err := dialEitherCarrier(ctx, transport, addrs, carrier.URLs([]string{addr}), conf)
	if err != nil {
		_ = transport.Close() // it has no connections
		return nil, fmt.Errorf("connect to node at %s: %w", addr, err)
	}
	c := &joinConn{conn: conn, remaining: maxJoinBytes}
	c.onClose = func() {
		_ = conn.CloseWithError(codeBye, "")
		_ = transport.Close() // this leaves the caller's socket open
	}
	if c.Stream, err = conn.Open(ctx); err != nil {
		c.onClose()
		return nil, fmt.Errorf("connect to node at %s: %w", addr, err)
	}
	return c, nil
}

// dialEitherCarrier tries each address over QUIC, and then the URLs of the node's web port over TCP.
// It tries TCP even if the other end has rejected the QUIC handshake, because that rejection may come
// from a reverse proxy such as Caddy, which serves HTTP/3 on its HTTPS port.
func dialEitherCarrier(
	ctx context.Context,
	transport *quic.Transport,
	addrs []net.Addr,
	urls []string,
	conf *tls.Config,
) (carrier.Conn, error) {
	quicCtx := ctx
	if len(urls) > 0 { // leave time for TCP
		var cancel context.CancelFunc
		quicCtx, cancel = context.WithTimeout(ctx, 2*dialTimeout)
		defer cancel()
	}
	var failure error
	for _, addr := range addrs {
		// A stream limit of -1 means that the other side may not open any streams.
		conn, err := transport.Dial(quicCtx, addr, conf, &quic.Config{
			InitialPacketSize:    listen.QUICPacketSize,
			HandshakeIdleTimeout: dialTimeout, MaxIdleTimeout: joinTimeout, MaxIncomingStreams: -1, MaxIncomingUniStreams: -1,
		})
		if err == nil {
			return carrier.QUIC(conn), nil
		}
		failure = errors.Join(failure, err)
	}
	if len(urls) == 0 {
		return nil, failure
	}
	conn, err := carrier.Dial(ctx, urls, conf, carrier.Limits{})
	if err != nil {
		return nil, fmt.Errorf("over UDP: %w; over TCP: %w", failure, err)
	}
	return conn, nil
}
