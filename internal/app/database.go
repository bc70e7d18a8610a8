package app

import (
	"context"
	"fmt"
	"path/filepath"

	"shoal/cluster"
	"shoal/cluster/agent"
	"shoal/cluster/session"
	"shoal/cluster/state"
	"shoal/firmware/update/rollout"
	"shoal/internal/admin/memberlist"
	"shoal/internal/admin/recovery"
	"shoal/internal/admin/startup"
	"shoal/internal/admin/venue"
	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
	"shoal/internal/catalog/expiry"
	"shoal/internal/catalog/grants"
	"shoal/internal/catalog/offline"
	"shoal/internal/catalog/redate"
	"shoal/internal/event/talks"
	"shoal/internal/storage/trim"
	"shoal/internal/sys/clock"
)

// database is the build step that holds the replicated state and the stores that use it.
type database struct {
	*sockets
	stores
	// updateTrial delays migrations until an update is confirmed. It is nil except on an appliance.
	updateTrial  *rollout.Trial
	agent        *agent.Agent
	venue        venue.Layout
	members      memberlist.Lists
	cluster      *cluster.Node
	catalog      *catalog.Catalog
	offline      *offline.Store // the catalog, with the changes made without quorum
	queue        *offline.Queue // the state for stores that work without quorum at a venue
	recuts       *trim.Recuts   // the edits of timelines that this node has yet to finish
	auth         *auth.Auth
	review       *grants.Review
	claims       *session.Store  // which node ingests each stream
	dates        *redate.Watcher // corrects stored dates after the clock jumps
	startup      *startup.State
	setupPending bool // the configured streams are not committed yet; see startup.State.Finish
}

// openDatabase opens the replicated state and creates the initial data, such as the root user (see
// setUpState).
func openDatabase(ctx context.Context, s *sockets) (_ *database, err error) {
	n := &database{sockets: s}
	o := n.agentOptions()
	o.RTMP, o.ShareSocket = n.rtmpAddresses, n.configureTransport
	if n.helper != nil {
		n.updateTrial = rollout.NewTrial(n.helper, n.log, n.metrics)
		o.HoldVersions = n.updateTrial.Held
	}
	// A prepared join is about to replace this node's state with the cluster's. The cluster's state
	// may lack restrictions (withdrawn content and revoked access) that this node has stored.
	// MarkBehind leaves a marker, so that they are applied to the new state.
	if staging := agent.PreparedJoin(n.cfg.Data); staging != "" {
		if err := recovery.MarkBehind(staging, recovery.Position{Joined: true}); err != nil {
			return nil, fmt.Errorf("record the join: %w", err)
		}
	}
	if n.agent, err = n.openAgent(ctx, o); err != nil {
		return nil, err
	}
	n.health.Ready("state", n.agent.CheckReady)

	n.venue = venue.Layout{Agent: n.agent}
	n.members = memberlist.Lists{Agent: n.agent}
	db := n.agent.Node()
	queue := offline.Options{
		Node:     db,
		Self:     n.agent.ID(),
		Registry: o.Registry,
		Enabled:  n.venue.QueuesChanges,
		InVenue:  n.venue.IsBoard,
		Peers:    n.agent.OnlinePeers,
		Open:     n.agent.Open,
		Trial:    db.Trial,
		Screen:   talks.Screening,

		Broadcasts: &n.later.livesForQueue,
		Calendar:   &n.later.calendarForQueue,
	}
	n.offline, n.queue = offline.OpenWithQueue(queue, filepath.Join(n.cfg.Data, "cluster", "offline.json"), n.log)
	n.onClose(n.offline.Close)
	n.agent.Handle(offline.CopyService, n.queue.ServeCopy)
	n.cluster, n.catalog = db, n.offline.Catalog
	n.stores = newStores(db, n.queue, n.offline, n.log)
	n.recuts = trim.OpenRecuts(filepath.Join(n.cfg.Data, "cluster", "edits.json"), n.log)
	n.review = grants.NewReview(&n.later.grants)
	n.auth = auth.New(auth.Options{
		Catalog: n.offline, Config: n.cfg.Auth, Now: db.Now, CatchUp: db.CatchUp, OnAPITokenUse: n.apiTokens.RecordUse,
		MayBindMediaTokens: n.upgradedTo(state.CommandSet030),
		Log:                n.log, Metrics: n.metrics,
	})
	n.startup = n.newStartup()
	if err := n.reportProgress(n.agent.StartupStatus, func() error { return n.awaitRepair(ctx) }); err != nil {
		return nil, err
	}
	err = n.reportProgress(n.agent.StartupStatus, func() error { return n.setUpState(ctx) })
	if n.agent.IsRemoved() { // while it was off
		return nil, ErrRemoved
	}
	if err != nil {
		return nil, err
	}

	claims := session.Options{
		Proposer: n.queue, Reader: n.queue, Self: n.agent.ID(), Local: &n.later.livesForClaims, Log: n.log,
		Folder:  filepath.Join(n.cfg.Data, "cluster"),
		Certain: db.Consistent, // a read barrier: it waits until reads include every committed change
	}
	if !n.agent.Standalone() {
		n.addrs.Set("cluster", n.agent.Addr())
		claims.Peers = n.agent
	}
	n.claims = session.New(claims)
	// The watcher needs a lower bound for the true time, to recognize a wrong clock. That bound is
	// the last change to the replicated state. In a cluster of several nodes, this node's stored
	// state may be empty or stale, so the cluster's time is used instead.
	earliest := db.LastChangeAtOpen()
	if len(db.Servers()) > 1 {
		earliest = db.Now()
	}
	// The leader corrects the dates, so the watcher works on committed state.
	n.dates = redate.New(db, n.clock, earliest, n.log)
	return n, nil
}

func (n *core) agentOptions() agent.Options {
	c := n.cfg.Cluster
	return agent.Options{
		Data: n.cfg.Data, Listen: c.Listen, Timing: cluster.Timing(c.Timing), Registry: commands(n.opts.Version),
		Name: c.Name, Site: c.Site, URL: c.URL, Advertise: c.Advertise, Log: n.log, Metrics: n.metrics, Now: n.clock.Now,
	}
}

// openAgent opens the replicated state, and closes it with the node.
func (n *core) openAgent(ctx context.Context, o agent.Options) (a *agent.Agent, err error) {
	err = n.reportProgress(func() string { return "opening the database" }, func() (err error) {
		a, err = agent.Open(ctx, o)
		return err
	})
	if err != nil {
		return nil, err
	}
	n.onClose(func() {
		if err := a.Close(); err != nil {
			n.log.Error("failed to close cluster state", "error", err)
		}
	})
	return a, nil
}

// upgradedTo returns a function that reports whether every node supports a command set.
func (n *database) upgradedTo(commandSet int) func() bool {
	return func() bool { return n.cluster.Versions().Commands >= commandSet }
}

// openAges opens a file in the data directory that tracks how old items are, independently of the
// wall clock.
func (n *database) openAges(name string) *clock.Ages {
	return clock.OpenAges(filepath.Join(n.cfg.Data, name), n.clock)
}

// expireRecords deletes old notifications and moderation records until ctx ends.
func (n *database) expireRecords(ctx context.Context) error {
	// Old records can wait for quorum, so this works on committed state.
	job := expiry.Job{Proposer: n.cluster, Reader: n.cluster, IsLeader: n.cluster.Leads, Ages: n.openAges("record-ages.json"), Log: n.log}
	return job.Run(ctx)
}
