package app

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"sync/atomic"
	"time"

	"github.com/quic-go/quic-go"

	"shoal/cluster/transport"
	"shoal/internal/network/httpd"
	"shoal/internal/network/listen"
)

// Limits on viewers' HTTP/3 connections. They leave room on the shared socket for joining nodes and
// those behind NAT (see transport.Options.ServePublic). Rejected viewers stay on TCP.
const (
	http3All  = 256
	http3Each = 96 // per address
)

// http3 accepts HTTP/3 connections on the cluster's socket or, on a standalone node, on its own.
type http3 struct {
	places *listen.Places
	tls    atomic.Pointer[tls.Config]   // nil while connections are rejected
	server atomic.Pointer[httpd.Server] // set before tls is

	network *transport.Transport // nil if the cluster's socket is shared
}

// newHTTP3 returns nil if HTTP/3 is disabled. It opens a socket unless it can share the cluster's.
func newHTTP3(ctx context.Context, n *Node) (*http3, error) {
	if !n.cfg.HTTP3 {
		return nil, nil
	}
	most := n.cfg.Listen.MaxConnections
	h := &http3{places: n.listenMetrics.Places("http3", min(most, http3All), min(most, http3Each))}
	if n.cfg.Cluster.Listen != "" {
		n.shareSocket = h.offer
		return h, nil
	}
	udp, err := n.listenUDP(ctx, "http3", n.cfg.HTTPS)
	if err != nil {
		return nil, err
	}
	o := transport.Options{ID: "alone", Conn: udp, Credentials: stranger{}, Metrics: n.metrics}
	h.offer(&o)
	h.network, err = transport.New(o)
	return h, err
}

// attach runs the dedicated socket, or records the address of the shared one.
func (h *http3) attach(n *Node) {
	if h.network == nil {
		n.addrs["http3"] = n.agent.Addr()
		return
	}
	n.serve(untilCanceled("http3 socket", h.network.Run))
}

// offer configures a transport to accept HTTP/3 clients.
func (h *http3) offer(o *transport.Options) {
	o.Public = &tls.Config{GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
		if c := h.tls.Load(); c != nil {
			return c, nil
		}
		return nil, errors.New("HTTP/3 is unavailable")
	}}
	o.ServePublic = func(conn *quic.Conn) {
		leave, ok := h.places.Take(conn.RemoteAddr())
		if !ok {
			httpd.RefuseQUIC(conn)
			return
		}
		defer leave()
		h.server.Load().ServeQUIC(conn)
	}
}

// serve accepts connections until ctx ends. s is responsible for closing the accepted ones.
func (h *http3) serve(ctx context.Context, s *httpd.Server, c *tls.Config) error {
	h.server.Store(s)
	h.tls.Store(httpd.HTTP3TLS(c))
	<-ctx.Done()
	h.tls.Store(nil)
	return nil
}

// stranger implements transport.Credentials for a node that belongs to no cluster.
type stranger struct{}

// Certificate implements transport.Credentials.
func (stranger) Certificate() (*tls.Certificate, error) { return nil, transport.ErrNotReady }

// Roots implements transport.Credentials.
func (stranger) Roots() *x509.CertPool { return nil }

// Now implements transport.Credentials.
func (stranger) Now() time.Time { return time.Now() }
