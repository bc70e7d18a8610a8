package app

import (
	"context"
	"errors"
	"net"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/admin/startup"
	"shoal/internal/network/control"
	"shoal/internal/network/httpd"
	"shoal/internal/network/listen"
)

// awaitRepair serves a waiting page while this node, whose damaged database was set back to an
// older state, catches up with the other members. It returns ErrRestart if the operator forces a
// promotion instead.
func (n *database) awaitRepair(ctx context.Context) error {
	if !n.startup.NeedsRepair() {
		return nil
	}
	handler, err := startup.WaitingHandler(n.carrierHandler(), n.health.HandleAlive, n.log)
	if err != nil {
		return err
	}
	g := group{log: n.log}
	// This server gets a registry of its own, because the node's real server registers the same
	// metrics later.
	server := httpd.New(httpd.Options{
		Handler: handler,
		Log:     n.log,
		Metrics: prometheus.NewRegistry(),
		Proxies: n.cfg.Listen.TrustedProxies,
	})
	g.add(borrowListener("http", n.http.plain, server.Serve))
	if secure := n.http.secure.Get(); secure != nil {
		if certificates, err := n.tlsWithoutState(); err != nil {
			n.log.Warn("serving the waiting page without HTTPS", "error", err)
		} else {
			g.add(borrowListener("https", secure, func(l net.Listener) error { return server.ServeTLS(l, certificates) }))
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
	}, startup.ErrAwaitingRepair, n.log)
	g.add(actor{
		name: "control socket",
		run:  func() error { return cli.Serve(socket) },
		stop: func(ctx context.Context) error {
			// The HTTP server must shut down before its borrowed listeners close. Actors stop in
			// reverse order, so this actor stops before them, and does that too.
			return errors.Join(server.Shutdown(ctx), cli.Close(ctx, n.cfg.Data))
		},
	})
	g.add(untilCanceled("restart", n.awaitRestart))

	// Serve the page while waiting for the state to be ready. Whichever ends first cancels the
	// other.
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

// borrowListener returns an actor that passes a listener's connections to serve, and leaves the
// listener open for the node's real server. The caller must shut down the server behind serve
// before this actor stops.
func borrowListener(name string, l *listen.TCP, serve func(net.Listener) error) actor {
	borrowed := startup.Borrow(l)
	return actor{
		name: name,
		run:  func() error { return borrowed.Serve(serve) },
		stop: func(context.Context) error { return borrowed.Close() },
	}
}
