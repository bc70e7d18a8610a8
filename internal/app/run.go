package app

import (
	"context"
	"errors"
	"maps"
	"net"
	"sync/atomic"
	"syscall"

	"shoal/cluster/floating"
	"shoal/ingest/capture"
	"shoal/ingest/fallback"
	"shoal/ingest/pull"
	"shoal/internal/media"
	"shoal/internal/network/control"
	"shoal/internal/network/forward"
	"shoal/internal/network/listen"
	"shoal/internal/storage/trim"
	"shoal/internal/sys/diskio"
	"shoal/internal/sys/obs"
)

// Run serves until ctx ends or a part fails, then stops the parts and closes the node. The
// protocols stop first. The replicated state stops last, when nothing writes to it any more.
func (n *Node) Run(ctx context.Context) error {
	defer n.Close()
	socket, err := control.Listen(n.cfg.Data)
	if err != nil {
		return err
	}
	cli := control.NewServer(n.backupAdmin(), n.log)

	// The group stops its actors in the reverse of the order in which they are added.
	g := group{log: n.log}
	g.add(untilCanceled("replicated state", n.cluster.Run))
	g.add(untilCanceled("cluster membership", n.agent.Run))
	if n.setupPending {
		g.add(task("deferred setup", n.startup.Finish))
	}
	g.add(n.controlActor(cli, socket))
	g.add(untilCanceled("restart", n.awaitRestart))
	g.add(untilCanceled("removal", n.awaitRemoval))
	n.addClusterActors(&g)
	n.addMediaActors(&g)
	n.addServerActors(&g)
	n.addApplianceActors(&g)
	g.add(n.readinessActor())
	err = g.run(ctx, stopTimeout)
	if errors.Is(err, ErrRestart) || errors.Is(err, ErrRemoved) {
		n.savePorts()
	}
	return err
}

// controlActor serves the command line.
func (n *core) controlActor(cli *control.Server, socket net.Listener) actor {
	return actor{
		name: "control socket",
		run:  func() error { return cli.Serve(socket) },
		stop: func(ctx context.Context) error { return cli.Close(ctx, n.cfg.Data) },
	}
}

// addClusterActors adds the work that this node shares with the other nodes.
func (n *Node) addClusterActors(g *group) {
	if !n.agent.Standalone() && !n.hasOwnDomain {
		g.add(untilCanceled("domain", n.restartOnDomainChange))
	}
	g.add(untilCanceled("stream ownership", func(ctx context.Context) error { return n.claims.Run(ctx, n.log) }))
	g.add(untilCanceled("node status", func(ctx context.Context) error {
		_ = n.statusBoard.Run(ctx) // returns only the context's error
		return nil
	}))
	g.add(untilCanceled("recording replication", n.replicas.Run))
	g.add(untilCanceled("S3 archive", n.replicas.RunArchive))
	if !n.agent.Standalone() {
		forwarded := forward.NewServer(classifyReplays(n.handler()), n.log)
		// Without quorum, the nodes at a venue queue their changes, such as making a video private.
		// Nodes outside the venue do not know of those changes, so Gated serves their requests only
		// after the queue has been committed.
		n.agent.Handle(forward.Service, n.queue.Gated(n.uplink.Handler(forwarded.Handle)))
		g.add(untilCanceled("forwarded requests", forwarded.Serve))
		g.add(onStop("stream relay", n.relay.Close))
	}
}

// addMediaActors adds the broadcasts, and the background work on the catalog and the recordings.
func (n *Node) addMediaActors(g *group) {
	g.add(untilCanceled("broadcasts", n.lives.Run))
	g.add(untilCanceled("changes without quorum", func(ctx context.Context) error {
		return n.offline.Run(ctx, n.cluster, func(video string) bool { return n.lives.EndPending(media.LiveID(video)) })
	}))
	g.add(untilCanceled("view counts", func(ctx context.Context) error { return n.audience.Run(ctx, n.catalog, n.log) }))
	g.add(untilCanceled("capacity", n.capacity.Run))
	g.add(untilCanceled("clock", n.dates.Run))
	g.add(untilCanceled("segment hashes", func(ctx context.Context) error { return n.trims.PrepareHashes(ctx, n.store, n.log) }))
	g.add(untilCanceled("expiry", n.expireRecords))
	g.add(untilCanceled("retention", n.retention.Run))
	g.add(untilCanceled("thumbnails", n.gallery.Run))
	splitter := &trim.Splitter{
		Editor: &trim.Editor{Store: n.trims, Catalog: n.catalog, Thumbnails: n.gallery, Recuts: n.recuts},
		Files:  n.store, Replicas: n.replicas, Log: n.log,
		OnAir:        func() bool { return len(n.hub.Streams()) > 0 },
		Restrictions: n.backups,
	}
	g.add(untilCanceled("replay splitting", splitter.Run))
	g.add(untilCanceled("uploads", n.runUploads))
}

// addServerActors adds the protocols' servers, and the jobs that start or send streams.
func (n *Node) addServerActors(g *group) {
	if n.floating != nil { // added before the servers, so the address is released after they stop
		local := floating.Node{
			Listeners:    maps.Clone(n.tcpListeners), // openListener adds to the original
			HTTPS:        n.http.secure.Get,
			Lives:        n.lives,
			Audience:     n.audience,
			LocalSources: []string{pull.Name, capture.Name, fallback.Protocol},
		}
		g.add(untilCanceled("floating IP", func(ctx context.Context) error { return n.floating.Run(ctx, local) }))
	}
	for _, server := range n.servers {
		g.add(server)
	}
	g.add(task("calendar", n.calendar.Run))
	g.add(untilCanceled("stream jobs", n.jobs.Run))
	g.add(onStop("state of sources", n.lives.PrepareStop)) // added after all sources, so it stops before them
}

// addApplianceActors adds the management of the network and of software updates.
func (n *Node) addApplianceActors(g *group) {
	if n.helper != nil && !n.agent.Standalone() {
		g.add(task("spare line", n.chooseLine))
	}
	if n.updates != nil {
		g.add(untilCanceled("updates", n.updates.Run))
	}
	if n.updateTrial != nil {
		// After an update, the new version is on trial, and is rolled back unless it becomes healthy.
		// Probe through the node's own listener, so that a version that cannot serve HTTP fails.
		// Ignore the certificate check, because a rollback would not fix DNS or Internet access.
		healthy := func(ctx context.Context) error {
			ignoredCheck := certificatesCheck
			return obs.ProbeReady(ctx, *n.Addr("http").(*net.TCPAddr), ignoredCheck)
		}
		g.add(task("update trial", func(ctx context.Context) { n.updateTrial.Run(ctx, healthy, n.agent.MigrateIfAlone) }))
	}
	g.add(task("network settings", n.network.Run))
	g.add(untilCanceled("internet", n.internet.Run))
}

// readinessActor returns the actor that marks the node ready and writes addresses.json. It removes
// the file when the node stops accepting clients.
func (n *Node) readinessActor() actor {
	var ready atomic.Bool
	n.health.Ready("listeners", func(context.Context) error {
		if !ready.Load() {
			return errors.New("listeners are starting")
		}
		return nil
	})
	return untilCanceled("addresses", func(ctx context.Context) error {
		ready.Store(true) // first: a client waiting for the file may connect as soon as it exists
		if err := listen.WriteAddresses(n.cfg.Data, n.addrs.All()); errors.Is(err, syscall.ENOSPC) {
			n.log.Warn("disk is full; starting without addresses.json", "error", err)
		} else if err != nil {
			return err
		}
		attrs := []any{"version", n.opts.Version, "data", n.cfg.Data}
		for name, a := range n.addrs.All() {
			attrs = append(attrs, name, a.String())
		}
		n.log.Info("listening", attrs...)
		<-ctx.Done()
		n.log.Info("stopping")
		err := listen.RemoveAddresses(n.cfg.Data)
		if diskio.IsReadOnly(err) {
			return nil // the file cannot be removed, which must not make the stop fail
		}
		return err
	})
}
