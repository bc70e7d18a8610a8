package app

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"

	"shoal/cluster/backup"
	"shoal/cluster/transport"
	"shoal/federation/rest"
	"shoal/firmware/machine"
	"shoal/firmware/portal"
	"shoal/internal/admin/netconfig/internet"
	"shoal/internal/network/carrier"
	"shoal/internal/network/httpd"
	"shoal/internal/network/listen"
	"shoal/internal/network/webrtc"
	"shoal/internal/sys/obs"
	"shoal/relay/edge"
	"shoal/relay/hls"
)

// httpSockets holds the listeners of the HTTP server.
type httpSockets struct {
	limit  int // of open connections, for each listener
	plain  *listen.TCP
	secure *listen.TCP          // nil if HTTPS is off
	h3     *httpd.HTTP3Acceptor // nil if HTTP/3 is off
	// quic is the UDP transport that carries HTTP/3 on a standalone node. It is nil on a cluster
	// node, where HTTP/3 shares the cluster's socket.
	quic *transport.Transport
}

// listenHTTP opens the sockets for HTTP and, if configured, HTTPS and HTTP/3.
func (n *core) listenHTTP(ctx context.Context) (s httpSockets, err error) {
	listenerCount := 1
	if n.cfg.HTTPS != "" {
		listenerCount = 2
	}
	limit, idleLimit := httpd.ConnectionLimits(n.cfg.Listen.MaxConnections, listenerCount, n.cfg.Limits.MemoryBytes(), n.log)
	s.limit = limit
	if s.plain, err = n.listenTCP(ctx, "http", n.cfg.HTTP, limit); err != nil {
		return s, err
	}
	s.plain.EvictIdle(idleLimit)
	if n.cfg.HTTPS != "" {
		if s.secure, err = n.listenTCP(ctx, "https", n.cfg.HTTPS, limit); err != nil {
			return s, err
		}
		s.secure.EvictIdle(idleLimit)
		internet.Shield(n.cfg, s.secure)
	}
	if n.cfg.HTTP3 {
		s.h3 = httpd.NewHTTP3Acceptor(n.cfg.Listen.MaxConnections, n.listenMetrics)
	}
	// A cluster node serves HTTP/3 on the cluster's UDP socket. Only a standalone node needs a
	// socket and a transport of its own, which has no peers and so no credentials.
	if !n.cfg.HTTP3 || n.cfg.Cluster.Listen != "" {
		return s, nil
	}
	udp, err := n.listenUDP(ctx, "http3", n.cfg.HTTPS)
	if err != nil {
		return s, err
	}
	o := transport.Options{ID: "alone", Conn: udp, Credentials: transport.NoCredentials{}, Metrics: n.metrics}
	s.offerHTTP3(&o)
	s.quic, err = transport.New(o)
	return s, err
}

// offerHTTP3 makes a transport accept HTTP/3 clients, if HTTP/3 is on.
func (s httpSockets) offerHTTP3(o *transport.Options) {
	if s.h3 != nil {
		o.Public, o.ServePublic = &tls.Config{GetConfigForClient: s.h3.ConfigForClient}, s.h3.Serve
	}
}

// serveHTTP serves n.mux over HTTP and, if configured, HTTPS and HTTP/3.
func (n *outputs) serveHTTP() *httpd.Server {
	n.mux.Handle("/healthz", http.HandlerFunc(n.health.HandleAlive))
	n.mux.Handle("/readyz", http.HandlerFunc(n.health.HandleReady))
	n.mux.Handle("/metrics", httpd.RestrictToNetworks(n.cfg.Metrics.Allow, obs.MetricsHandler(n.metrics, n.log)))
	n.mux.Handle(carrier.Path, n.carrierHandler())
	listeners := n.http
	if listeners.quic != nil {
		n.serve(untilCanceled("http3 socket", listeners.quic.Run))
	} else if listeners.h3 != nil {
		n.addrs["http3"] = n.agent.Addr()
	}
	server := httpd.New(httpd.Options{
		Handler: n.internet.Guard(n.handler()), Log: n.log, Metrics: n.metrics, Direct: n.hls, DirectPrefix: hls.Prefix,
		DirectByPrefix: map[string]httpd.Direct{edge.ProxyPrefix: n.edge},
		MaxBody:        rest.MaxBody, IsLongRequest: isUpload, HTTP3Port: n.port("http3"), Proxies: n.cfg.Listen.TrustedProxies,
		BytesSent: &n.capacity.Sent, OnSent: n.line.Meter.Count,
	})
	shutdown := func(ctx context.Context) error {
		n.hls.Close() // releases blocked playlist requests
		return server.Shutdown(ctx)
	}
	n.serve(actor{"http", func() error { return server.Serve(listeners.plain) }, shutdown})
	if listeners.secure != nil {
		n.serve(actor{"https", func() error { return server.ServeTLS(n.httpsListener(), n.tls) }, shutdown})
	}
	if listeners.h3 != nil {
		n.serve(untilCanceled("http3", func(ctx context.Context) error { return listeners.h3.Run(ctx, server, n.tls) }))
	}
	if n.acme != nil {
		n.serve(untilCanceled("certificates", n.acme.Run))
	}
	return server
}

// httpsListener shares the HTTPS port with WebRTC, for clients whose firewall blocks all others.
func (n *sockets) httpsListener() net.Listener {
	if n.webrtc == nil {
		return n.http.secure
	}
	return n.http.secure.Split(webrtc.IsTCP, n.webrtc.ServeTCP)
}

// isUpload reports whether a request uploads a large file.
func isUpload(r *http.Request) bool { return rest.IsUpload(r) || backup.IsUpload(r) }

// handler returns the handler for all HTTP requests, including those forwarded by other nodes.
func (n *identity) handler() http.Handler {
	var h http.Handler = &n.mux.handler
	if n.helper != nil { // on an appliance, act as a captive portal for its Wi-Fi access point
		h = portal.Redirect(n.cfg.PublicURL, machine.PortalPage(n.catalog), h)
	}
	if n.acme != nil {
		return n.acme.HTTPChallengeHandler(h)
	}
	return h
}
