package app

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/network/carrier"
	"shoal/internal/network/control"
	"shoal/internal/network/httpd"
	"shoal/internal/network/listen"
	"shoal/internal/web"
)

var errAwaitingRepair = errors.New("this node's database was damaged, and the node is waiting for the other nodes to restore it")

// awaitRepair serves a waiting page until a member whose database was set back has caught up. It
// returns ErrRestart if the operator forces a promotion instead.
func (n *database) awaitRepair(ctx context.Context) error {
	if !n.cluster.Status().Stale || n.agent.Promoted() {
		return nil
	}
	handler, err := n.waitingHandler()
	if err != nil {
		return err
	}
	g := group{log: n.log}
	// The node's real server registers the same metrics later.
	server := httpd.New(httpd.Options{
		Handler: handler,
		Log:     n.log,
		Metrics: prometheus.NewRegistry(),
		Proxies: n.cfg.Listen.TrustedProxies,
	})
	g.add(borrowListener("http", n.http.plain, server.Serve))
	if n.http.secure != nil {
		if certificates, err := n.tlsWithoutState(); err != nil {
			n.log.Warn("serving the waiting page without HTTPS", "error", err)
		} else {
			g.add(borrowListener("https", n.http.secure, func(l net.Listener) error { return server.ServeTLS(l, certificates) }))
		}
	}
	socket, err := control.Listen(n.cfg.Data)
	if err != nil {
		return err
	}
	cli := control.NewWaitingServer(func() error {
		err := n.agent.PromoteAlone()
		if err == nil {
			n.requestRestart()
		}
		return err
	}, errAwaitingRepair, n.log)
	g.add(actor{
		name: "control socket",
		run:  func() error { return cli.Serve(socket) },
		stop: func(ctx context.Context) error {
			return errors.Join(server.Shutdown(ctx), cli.Close(ctx, n.cfg.Data))
		},
	})
	g.add(untilCanceled("restart", n.awaitRestart))

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	served := make(chan error, 1)
	go func() {
		served <- g.run(ctx, stopTimeout)
		cancel()
	}()
	err = n.cluster.Ready(ctx)
	cancel()
	return errors.Join(err, <-served)
}

// waitingHandler serves the recovery page, which offers no actions while the node is waiting.
func (n *database) waitingHandler() (http.Handler, error) {
	pages, err := web.NewRecovery(n.log)
	if err != nil {
		return nil, err
	}
	unavailable := httpd.HandlerFunc(func(http.ResponseWriter, *http.Request) error {
		return &httpd.Error{Status: http.StatusServiceUnavailable, Message: errAwaitingRepair.Error()}
	})
	mux := http.NewServeMux()
	mux.Handle("/", pages)
	mux.Handle(carrier.Path, n.carrierHandler())
	mux.Handle("/api/", unavailable)
	mux.Handle("/readyz", unavailable)
	mux.HandleFunc("/healthz", n.health.HandleAlive)
	mux.HandleFunc("GET /api/v1/shoal/recovery", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		w.Header().Set("Cache-Control", "no-store")
		_, _ = io.WriteString(w, `{"waiting":true}`)
	})
	return mux, nil
}

// borrowListener returns an actor that passes a listener's connections to serve, and leaves the
// listener open for the node's real server. The caller must shut the server down first.
func borrowListener(name string, l *listen.TCP, serve func(net.Listener) error) actor {
	ctx, cancel := context.WithCancel(context.Background())
	b := &borrowedListener{addr: l.Addr(), conns: make(chan net.Conn), closed: ctx.Done(), cancel: cancel}
	return actor{
		name: name,
		run: func() error {
			served := make(chan error, 1)
			go func() { served <- serve(b) }()
			l.Divert(ctx, b.offer)
			return <-served
		},
		stop: func(context.Context) error { return b.Close() },
	}
}

type borrowedListener struct {
	addr   net.Addr
	conns  chan net.Conn
	closed <-chan struct{}
	cancel func()
}

func (b *borrowedListener) offer(c net.Conn, _ []byte) bool {
	select {
	case b.conns <- c:
		return true
	case <-b.closed:
		return false
	}
}

func (b *borrowedListener) Accept() (net.Conn, error) {
	select {
	case c := <-b.conns:
		return c, nil
	case <-b.closed:
		return nil, net.ErrClosed
	}
}

func (b *borrowedListener) Addr() net.Addr { return b.addr }

func (b *borrowedListener) Close() error {
	b.cancel()
	return nil
}
