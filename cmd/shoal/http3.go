package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/quic-go/quic-go"

	"shoal/cluster/transport"
	"shoal/internal/config"
	"shoal/internal/network/httpd"
	"shoal/internal/network/listen"
)

// What viewers over HTTP/3 may have of a socket that they share with nodes: the rest is for nodes behind NAT and those that
// join (see transport.Options.ServePublic). Who finds no place stays with TCP.
const (
	http3All  = 256
	http3Each = 96 // of an address
)

// http3 is where HTTP/3 comes in: at the socket of the nodes, or, on a node that is set up to be alone, at one of its own.
type http3 struct {
	places *listen.Places
	tls    atomic.Pointer[tls.Config]   // nil while nobody is let in
	server atomic.Pointer[httpd.Server] // set before tls is

	udp     *net.UDPConn // of its own; nil where the nodes' is used, like the next
	network *transport.Transport
}

// newHTTP3 opens a socket if there is none for the nodes, or gives nil if HTTP/3 is off.
func newHTTP3(ctx context.Context, cfg *config.Config, m *listen.Metrics, reg prometheus.Registerer) (h *http3, err error) {
	if !cfg.HTTP3 {
		return nil, nil
	}
	most := cfg.Listen.MaxConnections
	h = &http3{places: m.Places("http3", min(most, http3All), min(most, http3Each))}
	if cfg.Cluster.Listen != "" {
		return h, nil
	}
	if h.udp, err = listen.ListenUDP(ctx, "http3", cfg.HTTPS); err != nil {
		return nil, err
	}
	o := transport.Options{ID: "alone", Conn: h.udp, Credentials: stranger{}, Metrics: reg}
	h.offer(&o)
	if h.network, err = transport.New(o); err != nil {
		return nil, errors.Join(err, h.udp.Close())
	}
	return h, nil
}

// offer has a transport let clients of HTTP/3 in.
func (h *http3) offer(o *transport.Options) {
	if h == nil {
		return
	}
	o.Public = &tls.Config{GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
		if c := h.tls.Load(); c != nil {
			return c, nil
		}
		return nil, errors.New("HTTP/3 is not served now")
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

// serve lets clients in until ctx ends. Those that are in are the server's to end.
func (h *http3) serve(ctx context.Context, s *httpd.Server, c *tls.Config) error {
	h.server.Store(s)
	h.tls.Store(httpd.HTTP3TLS(c))
	<-ctx.Done()
	h.tls.Store(nil)
	return nil
}

// addr is where clients come in; nil if HTTP/3 is off.
func (h *http3) addr(f *fleet) *net.UDPAddr {
	switch {
	case h == nil:
		return nil
	case h.udp != nil:
		return h.udp.LocalAddr().(*net.UDPAddr)
	}
	return f.udp.LocalAddr().(*net.UDPAddr)
}

// port is that of addr, 0 if HTTP/3 is off.
func (h *http3) port(f *fleet) uint16 {
	if a := h.addr(f); a != nil {
		return uint16(a.Port)
	}
	return 0
}

// stranger is who has no part in a cluster.
type stranger struct{}

// Certificate implements transport.Credentials.
func (stranger) Certificate() (*tls.Certificate, error) { return nil, transport.ErrNotReady }

// Roots implements transport.Credentials.
func (stranger) Roots() *x509.CertPool { return nil }

// Now implements transport.Credentials.
func (stranger) Now() time.Time { return time.Now() }
