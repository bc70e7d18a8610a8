package app

import (
	"context"
	"net"

	"shoal/cluster/state"
	"shoal/cluster/transport"
	"shoal/firmware/update/rollout"
	"shoal/internal/admin/updatecheck"
	"shoal/internal/catalog/siteconfig"
)

// attachUpdates builds the services that find updates, and install them on the cluster's appliances.
func (n *services) attachUpdates() {
	plans := updatecheck.Plans{Catalog: n.catalog, Settings: n.settings, Talks: n.talks}
	o := updatecheck.Options{
		Version:   n.opts.Version,
		Setting:   siteconfig.Cached[updatecheck.Setting](n.siteConfig, updatecheck.SettingName),
		Review:    n.review,
		Clock:     n.calendarClock.Read,
		Streaming: n.isStreaming,
		IsPlanned: plans.HasAny,
		Upgraded:  n.upgradedTo(state.CommandSet060),
		Log:       n.log,
	}
	if source := updatecheck.NewSource(n.cfg.Appliance.UpdateURL, n.opts.UpdateKeyring); source != nil {
		o.Host, o.Fetch = source.Host(), source.Fetch
	}
	// Every cluster node runs the update service, even if it is not an appliance. It must be able
	// to report that to its peers, and to serve the update page for the nodes that are appliances.
	if n.helper != nil || !n.agent.Standalone() {
		n.updates = n.newRollouts()
		n.agent.Handle(rollout.PeerService, n.updates.Handle)
		o.Rollouts = n.updates
	}
	if n.opts.AdjustUpdateCheck != nil {
		n.opts.AdjustUpdateCheck(&o)
	}
	n.updateCheck = updatecheck.New(o)
	n.mount(n.updateCheck)
	if n.updateCheck.IsAvailable() {
		n.serve(task("update check", n.updateCheck.Run))
	}
}

func (n *services) newRollouts() *rollout.Service {
	// All nodes must agree on whose turn it is, so rollouts work on committed state.
	return rollout.New(rollout.Options{
		Self: n.agent.ID(), Helper: n.helper, URL: n.cfg.Appliance.UpdateURL, State: n.cluster,
		Members: n.members.ForRollouts, Alive: n.agent.Alive, CheckReady: n.agent.CheckReady,
		Open: func(ctx context.Context, node string) (net.Conn, error) {
			return n.agent.Open(ctx, node, rollout.PeerService)
		},
		ErrNoService: transport.ErrService,
		Streaming:    n.isStreaming,
		MayInstall:   func(ctx context.Context) bool { return n.later.services.Get().updateCheck.MayInstall(ctx) },
		Log:          n.log, Metrics: n.metrics,
	})
}

// isStreaming reports whether any node has a broadcast or a rehearsal.
func (n *streams) isStreaming() bool { return len(n.lives.Running()) > 0 }
