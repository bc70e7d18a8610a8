package app

import (
	"context"
	"net/http"

	"shoal/federation/rest"
	"shoal/internal/network/httpd"
	"shoal/internal/network/listen"
	"shoal/internal/sys/obs"
	"shoal/relay/edge"
	"shoal/relay/hls"
)

// listenHTTP serves n.mux over HTTP and, if configured, HTTPS and HTTP/3.
func listenHTTP(ctx context.Context, n *Node) (func() error, error) {
	listeners := 1
	if n.cfg.HTTPS != "" {
		listeners = 2
	}
	limit, idle := httpd.ConnectionLimits(n.cfg.Listen.MaxConnections, listeners, n.cfg.Limits.MemoryBytes(), n.log)
	plain, err := n.listenTCP(ctx, "http", n.cfg.HTTP, limit)
	if err != nil {
		return nil, err
	}
	plain.EvictIdle(idle)
	var secure *listen.TCP
	if n.cfg.HTTPS != "" {
		if secure, err = n.listenTCP(ctx, "https", n.cfg.HTTPS, limit); err != nil {
			return nil, err
		}
		secure.EvictIdle(idle)
	}
	h3, err := newHTTP3(ctx, n)
	if err != nil {
		return nil, err
	}
	return func() error {
		n.mux.Handle("/healthz", http.HandlerFunc(n.health.HandleAlive))
		n.mux.Handle("/readyz", http.HandlerFunc(n.health.HandleReady))
		n.mux.Handle("/metrics", httpd.Private(n.cfg.Metrics.Allow, obs.MetricsHandler(n.metrics, n.log)))
		if h3 != nil {
			h3.attach(n)
		}
		server := httpd.New(httpd.Options{
			Handler: n.handler(), Log: n.log, Metrics: n.metrics, Direct: n.hls, DirectPrefix: hls.Prefix,
			MoreDirect: map[string]httpd.Direct{edge.ProxyPrefix: n.edge},
			MaxBody:    rest.MaxBody, Long: rest.IsUpload, HTTP3Port: n.port("http3"), Proxies: n.cfg.Listen.Proxies,
			Sent: &n.capacity.Sent,
		})
		shutdown := func(ctx context.Context) error {
			n.hls.Close() // releases blocked playlist requests
			return server.Shutdown(ctx)
		}
		n.serve(actor{"http", func() error { return server.Serve(plain) }, shutdown})
		if secure != nil {
			n.serve(actor{"https", func() error { return server.ServeTLS(secure, n.tls) }, shutdown})
		}
		if h3 != nil {
			n.serve(untilCanceled("http3", func(ctx context.Context) error { return h3.Run(ctx, server, n.tls) }))
		}
		if n.acme != nil {
			n.serve(untilCanceled("certificates", n.acme.Run))
		}
		return nil
	}, nil
}

// handler returns the handler for all HTTP requests, including those forwarded by other nodes.
func (n *Node) handler() http.Handler {
	h := n.captivePortal(&n.mux.handler)
	if n.acme != nil {
		return n.acme.Challenges(h)
	}
	return h
}
