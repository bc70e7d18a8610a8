package main

import (
	"context"
	"errors"
	"net"

	"shoal/cluster/discover"
	"shoal/internal/network/control"
	"shoal/internal/network/listen"
)

// abandon gives back what a node holds that does not run.
func (n *node) abandon() {
	for _, l := range []*listen.TCP{n.httpAt, n.httpsAt, n.rtmpAt} {
		if l != nil {
			_ = l.Close()
		}
	}
	if n.http3 != nil && n.http3.udp != nil {
		_ = n.http3.udp.Close()
	}
	if n.lives != nil {
		ctx, cancel := context.WithTimeout(context.Background(), patience)
		n.lives.Close(ctx)
		cancel()
	}
	if n.acme != nil {
		n.acme.Close()
	}
	if n.abroad != nil {
		n.abroad.client.Close()
		n.abroad.carrier.close()
	}
	if n.cluster != nil {
		if err := n.cluster.Close(); err != nil {
			n.log.Error("the state could not be closed", "error", err)
		}
	}
	if n.fleet != nil {
		if err := n.fleet.stop(); err != nil {
			n.log.Error("the connections to the other nodes could not be closed", "error", err)
		}
	}
	n.unlock()
}

// run serves until ctx ends and stops in order: encoders first, so that what they sent is still cut, served and recorded;
// then those who watch; what the parts write down last, when nobody changes anything any more.
func (n *node) run(ctx context.Context) error {
	ready := make(chan struct{})
	n.health.Ready("listeners", func(context.Context) error {
		select {
		case <-ready:
			return nil
		default:
			return errors.New("not all sockets listen")
		}
	})
	g := group{log: n.log}
	g.add(untilCanceled("state", n.cluster.Run))
	if n.fleet != nil {
		g.add(untilCanceled("nodes", n.fleet.run))
		if on, ok := n.fleet.reach(); ok {
			g.add(untilCanceled("nearby nodes", discover.New(n.fleet.nearby, on, n.log).Run))
		}
		g.add(untilCanceled("autopilot", n.fleet.pilot.Run))
	}
	answers := control.NewServer(console{n}, n.log)
	socket, err := control.Listen(n.cfg.Data)
	if err != nil {
		n.abandon()
		return err
	}
	g.add(actor{"command line", func() error { return answers.Serve(socket) }, func(ctx context.Context) error {
		return answers.Close(ctx, n.cfg.Data)
	}})
	g.add(untilCanceled("restart", func(ctx context.Context) error {
		select {
		case <-n.restart:
			return errRestart
		case <-ctx.Done():
			return nil
		}
	}))
	if n.fleet != nil && !n.named {
		g.add(untilCanceled("name", n.followName))
	}
	g.add(untilCanceled("claims", func(ctx context.Context) error { return n.claims.Run(ctx, n.log) }))
	g.add(untilCanceled("picture", func(ctx context.Context) error {
		_ = n.board.Run(ctx) // the context's end
		return nil
	}))
	g.add(untilCanceled("copies", n.copies.Run))
	g.add(untilCanceled("bucket", n.copies.RunArchive))
	if n.fleet != nil {
		g.add(untilCanceled("requests of other nodes", n.passed.Serve))
		g.add(untilCanceled("lives of other nodes", func(ctx context.Context) error {
			<-ctx.Done()
			n.relay.Close()
			return nil
		}))
	}
	g.add(untilCanceled("broadcasts", n.lives.Run))
	g.add(untilCanceled("views", func(ctx context.Context) error { return n.audience.Run(ctx, n.catalog, n.log) }))
	g.add(untilCanceled("retention", n.keeper.Run))
	g.add(untilCanceled("gallery", n.gallery.Run))
	g.add(untilCanceled("uploads", n.uploads.Run))
	g.add(untilCanceled("tracker", n.tracker.Run))
	if n.abroad != nil {
		g.add(untilCanceled("videos of other instances", n.abroad.intake.Run))
		if n.abroad.stranded == "" {
			g.add(untilCanceled("viewers on other instances", n.abroad.views.Run))
			g.add(untilCanceled("deliveries", n.abroad.delivery.Run))
			g.add(untilCanceled("playlists of other instances", n.abroad.selections.Run))
			g.add(untilCanceled("channels of other instances", n.abroad.interest.Run))
			g.add(untilCanceled("help for other instances", n.abroad.carrier.herald.Run))
		}
	}
	if n.http3 != nil && n.http3.network != nil {
		g.add(untilCanceled("socket of http3", n.http3.network.Run))
	}
	g.add(actor{"http", func() error { return n.http.Serve(n.httpAt) }, func(ctx context.Context) error {
		n.hls.Close()
		return n.http.Shutdown(ctx)
	}})
	if n.tls != nil {
		g.add(actor{"https", func() error { return n.http.ServeTLS(n.httpsAt, n.tls) }, func(ctx context.Context) error {
			n.hls.Close()
			return n.http.Shutdown(ctx)
		}})
	}
	if n.http3 != nil {
		g.add(untilCanceled("http3", func(ctx context.Context) error { return n.http3.serve(ctx, n.http, n.tls) }))
	}
	if n.acme != nil {
		g.add(untilCanceled("certificates", func(ctx context.Context) error {
			if err := n.acme.Manage(ctx); err != nil {
				return err
			}
			<-ctx.Done()
			return nil
		}))
	}
	g.add(actor{"rtmp", func() error { return n.rtmp.Serve(n.rtmpAt) }, func(ctx context.Context) error {
		err := n.rtmp.Shutdown(ctx)
		n.lives.Close(ctx)
		return err
	}})
	g.add(untilCanceled("addresses", func(ctx context.Context) error {
		close(ready) // before the file: whoever waits for it may ask at once
		if err := listen.WriteAddresses(n.cfg.Data, n.addresses()); err != nil {
			return err
		}
		attrs := []any{"version", version, "data", n.cfg.Data}
		for name, a := range n.addresses() {
			attrs = append(attrs, name, a.String())
		}
		n.log.Info("listening", attrs...)
		<-ctx.Done()
		n.log.Info("stopping")
		return listen.RemoveAddresses(n.cfg.Data)
	}))
	err = g.run(ctx, patience)
	n.lives = nil // closed
	n.abandon()
	return err
}

// addresses are where the node listens, by protocol.
func (n *node) addresses() map[string]net.Addr {
	a := map[string]net.Addr{"http": n.httpAt.Addr(), "rtmp": n.rtmpAt.Addr()}
	if n.httpsAt != nil {
		a["https"] = n.httpsAt.Addr()
	}
	if n.fleet != nil {
		a["cluster"] = n.fleet.udp.LocalAddr()
	}
	if at := n.http3.addr(n.fleet); at != nil {
		a["http3"] = at
	}
	return a
}
