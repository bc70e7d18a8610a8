package app

import (
	"context"
	"errors"
	"net"
	"net/http"

	"shoal/firmware/portal"
	"shoal/firmware/update/rollout"
	"shoal/internal/network/listen"
	"shoal/internal/sys/obs"
)

// This file has the parts shared by Relay, Recovery and Removed, which run instead of a Node.

// statelessMux routes the requests for a single page, its API and the health checks.
func (n *core) statelessMux(pages, routes http.Handler) *http.ServeMux {
	mux := http.NewServeMux()
	mux.Handle("/", pages)
	mux.Handle("/api/", routes)
	mux.HandleFunc("/healthz", n.health.HandleAlive)
	mux.HandleFunc("/readyz", n.health.HandleReady)
	return mux
}

// withPortal sends the clients of an appliance's Wi-Fi access point to the home page.
func (n *core) withPortal(h http.Handler) http.Handler {
	if n.helper == nil {
		return h
	}
	return portal.Redirect(n.cfg.PublicURL, func(*http.Request) string { return "/" }, h)
}

// attachSupervision writes addresses.json and handles restarts. On an appliance, it also reports
// the result of /readyz while an update is on trial, that is, while the update can still be rolled
// back.
func (n *core) attachSupervision() {
	n.serve(untilCanceled("addresses", func(ctx context.Context) error {
		if err := listen.WriteAddresses(n.cfg.Data, n.addrs.All()); err != nil {
			n.log.Warn("starting without addresses.json", "error", err)
		}
		return errors.Join(n.awaitRestart(ctx), listen.RemoveAddresses(n.cfg.Data))
	}))
	if n.helper == nil {
		return
	}
	trial := rollout.NewTrial(n.helper, n.log, n.metrics)
	healthy := func(ctx context.Context) error { return obs.ProbeReady(ctx, *n.Addr("http").(*net.TCPAddr)) }
	noMigration := func(context.Context) error { return nil } // there is no state to migrate
	n.serve(task("update trial", func(ctx context.Context) { trial.Run(ctx, healthy, noMigration) }))
}

// runServers runs the registered servers until ctx ends or one fails, and then calls Close.
func (n *core) runServers(ctx context.Context) error {
	defer n.Close()
	g := group{log: n.log, actors: n.servers}
	err := g.run(ctx, stopTimeout)
	if errors.Is(err, ErrRestart) {
		n.savePorts()
	}
	return err
}
