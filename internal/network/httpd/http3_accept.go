package httpd

import (
	"context"
	"crypto/tls"
	"errors"
	"sync/atomic"

	"github.com/quic-go/quic-go"

	"shoal/internal/network/listen"
)

// Limits on viewers' HTTP/3 connections. The UDP socket is shared with the cluster, so the limits
// leave room for nodes that are joining or are behind NAT. Rejected viewers stay on TCP.
const (
	maxHTTP3Conns      = 256
	maxHTTP3PerAddress = 96
)

// HTTP3Acceptor passes HTTP/3 connections from a QUIC socket to a Server. The socket may be opened
// before the Server exists.
type HTTP3Acceptor struct {
	limiter *listen.ConnLimiter
	tls     atomic.Pointer[tls.Config] // nil while connections are rejected
	server  atomic.Pointer[Server]     // must be stored before the tls field
}

// NewHTTP3Acceptor returns an acceptor of at most limit connections. It rejects them until Run
// is called.
func NewHTTP3Acceptor(limit int, m *listen.Metrics) *HTTP3Acceptor {
	return &HTTP3Acceptor{limiter: m.NewConnLimiter("http3", min(limit, maxHTTP3Conns), min(limit, maxHTTP3PerAddress))}
}

// ConfigForClient implements tls.Config.GetConfigForClient.
func (a *HTTP3Acceptor) ConfigForClient(*tls.ClientHelloInfo) (*tls.Config, error) {
	if c := a.tls.Load(); c != nil {
		return c, nil
	}
	return nil, errors.New("HTTP/3 is unavailable")
}

// Serve serves a connection that was accepted with ConfigForClient.
func (a *HTTP3Acceptor) Serve(conn *quic.Conn) {
	release, ok := a.limiter.Take(conn.RemoteAddr()) // reserve a connection slot
	if !ok {
		RefuseQUIC(conn)
		return
	}
	defer release()
	a.server.Load().ServeQUIC(conn)
}

// Run enables the acceptor until ctx ends: handshakes use c, and Serve passes connections to s. The
// Server is responsible for closing the accepted connections.
func (a *HTTP3Acceptor) Run(ctx context.Context, s *Server, c *tls.Config) error {
	a.server.Store(s)
	a.tls.Store(HTTP3TLS(c))
	<-ctx.Done()
	a.tls.Store(nil)
	return nil
}
