package app

import (
	"context"
	"crypto/tls"
	"net/http"

	"shoal/cluster/backup"
	"shoal/cluster/transport"
	"shoal/federation/rest"
	"shoal/firmware/machine"
	"shoal/firmware/portal"
	"shoal/internal/admin/netconfig/internet"
	"shoal/internal/config"
	"shoal/internal/network/carrier"
	"shoal/internal/network/httpd"
	"shoal/internal/network/listen"
	"shoal/internal/network/webrtc"
	"shoal/internal/sys/late"
	"shoal/internal/sys/obs"
	"shoal/relay/edge"
	"shoal/relay/hls"
)

// httpSockets holds the listeners of the HTTP server.
type httpSockets struct {
	limit  int // of open connections, for each listener
	plain  *listen.TCP
	secure *late.Ref[*listen.TCP] // unbound while HTTPS is off
	h3     *httpd.HTTP3Acceptor   // nil if HTTP/3 is off
	// quic is the UDP transport that carries HTTP/3 on a standalone node. It is nil on a cluster
	// node, where HTTP/3 shares the cluster's socket.
	quic *transport.Transport
}

// listenHTTP opens the sockets for HTTP and, if configured, HTTPS and HTTP/3.
func (n *core) listenHTTP(ctx context.Context) (s httpSockets, err error) {
	limit, idleLimit := n.connectionLimits(n.cfg)
	s.limit = limit
	if s.plain, err = n.listenTCP(ctx, "http", n.cfg.HTTP, limit); err != nil {
		return s, err
	}
	s.plain.EvictIdle(idleLimit)
	s.secure = new(late.Ref[*listen.TCP])
	if n.cfg.HTTPS != "" {
		if err := n.listenHTTPS(ctx, n.cfg, s); err != nil {
			return s, err
		}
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

// connectionLimits returns the limits of each HTTP listener; see httpd.ConnectionLimits.
func (n *core) connectionLimits(cfg *config.Config) (limit, idleLimit int) {
	listenerCount := 1
	if cfg.HTTPS != "" {
		listenerCount = 2
	}
	return httpd.ConnectionLimits(cfg.Listen.MaxConnections, listenerCount, cfg.Limits.MemoryBytes(), n.log)
}

// listenHTTPS opens the HTTPS socket, which shares the node's file descriptors with that of HTTP.
func (n *core) listenHTTPS(ctx context.Context, cfg *config.Config, s httpSockets) error {
	limit, idleLimit := n.connectionLimits(cfg)
	secure, err := n.listenTCP(ctx, "https", cfg.HTTPS, limit)
	if err != nil {
		return err
	}
	secure.EvictIdle(idleLimit)
	s.plain.SetLimits(limit, idleLimit)
	// The router may still forward this port, so refuse Internet clients until they are allowed.
	internet.Shield(cfg, secure)
	s.secure.Bind(secure)
	return nil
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
	} else if listeners.h3 != nil { // HTTP/3 shares the cluster's socket
		n.addrs.Set("http3", n.agent.Addr())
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
	n.serve(n.httpsActor(server, shutdown))
	if listeners.h3 != nil {
		n.serve(untilCanceled("http3", func(ctx context.Context) error { return listeners.h3.Run(ctx, server, n.tls) }))
	}
	if n.acme != nil {
		n.serve(untilCanceled("certificates", n.acme.Run))
	}
	return server
}

// httpsActor serves HTTPS from the moment that it is on.
func (n *streams) httpsActor(server *httpd.Server, shutdown func(context.Context) error) actor {
	stopped := make(chan struct{})
	run := func() error {
		select {
		case certificates := <-n.httpsReady:
			secure := n.http.secure.Get()
			secure.Observe(n.line.Watch)
			// WebRTC shares the port, for clients whose firewall blocks all others.
			return server.ServeTLS(secure.Split(webrtc.IsTCP, n.webrtc.ServeTCP), certificates)
		case <-stopped:
			return nil
		}
	}
	return actor{"https", run, func(ctx context.Context) error {
		close(stopped)
		return shutdown(ctx)
	}}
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
