package app

import (
	"context"
	"net"
	"slices"

	"shoal/ingest"
	"shoal/ingest/limit"
	"shoal/internal/catalog/stations"
	"shoal/internal/storage/trim"
)

// RunWithoutSockets runs the parts that a station needs, for a test in virtual time, which would
// stand still while a goroutine waits for a socket. It leaves out the correction of dates, so that
// the test can skip hours.
func (n *Node) RunWithoutSockets(ctx context.Context) error {
	defer n.Close()
	g := group{log: n.log}
	g.add(untilCanceled("replicated state", n.cluster.Run))
	g.add(untilCanceled("cluster membership", n.agent.Run))
	g.add(untilCanceled("stream ownership", func(ctx context.Context) error { return n.claims.Run(ctx, n.log) }))
	g.add(untilCanceled("recording replication", n.replicas.Run))
	splitter := &trim.Splitter{
		Editor: &trim.Editor{Store: n.trims, Catalog: n.catalog, Thumbnails: n.gallery, Recuts: n.recuts},
		OnAir:  func() bool { return len(n.hub.Streams()) > 0 },
		Files:  n.store, Replicas: n.replicas, Log: n.log,
	}
	g.add(untilCanceled("replay splitting", splitter.Run))
	for _, server := range n.servers {
		if slices.Contains([]string{"captions", "titles", "play log", "presenters", "breaks", "dead air", "checks", "alerts", "radio listeners", "audience history", "episodes from archives", "reviews"}, server.name) {
			g.add(server)
		}
	}
	g.add(untilCanceled("retention", n.retention.Run))
	g.add(task("calendar", n.calendar.Run))
	g.add(untilCanceled("stream jobs", n.jobs.Run))
	return g.run(ctx, stopTimeout)
}

// RunTalks releases the held recordings, which RunWithoutSockets leaves out so that they stay held.
func (n *Node) RunTalks(ctx context.Context) { n.legacyTalks.ReleaseHeld(ctx) }

// SetTitle does what the Icecast port does with a title and a password.
func (n *Node) SetTitle(ctx context.Context, password, title string) error {
	id, err := n.station.StreamByPassword(ctx, password)
	n.titles.Set(id, title)
	return err
}

// ServeIcecast serves Icecast connections as the node does, but opens their sessions with open.
func (n *Node) ServeIcecast(ctx context.Context, l net.Listener, open ingest.Open) error {
	return n.newIcecastServer(limit.New("icecast", n.cfg.Ingest, open, n.log, nil)).Serve(ctx, l)
}

// Stations returns the store that tells music from episodes.
func (n *Node) Stations() *stations.Store { return n.stations }
