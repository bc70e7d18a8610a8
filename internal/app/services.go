package app

import (
	"context"
	"os"
	"time"

	"shoal/cluster/admin"
	"shoal/cluster/agent"
	"shoal/cluster/floating"
	"shoal/federation"
	"shoal/firmware/board/metrics"
	"shoal/firmware/firstboot"
	"shoal/firmware/update/rollout"
	"shoal/internal/admin/hallcheck"
	"shoal/internal/admin/nodesettings"
	"shoal/internal/admin/recovery"
	"shoal/internal/admin/updatecheck"
	"shoal/internal/catalog/grants"
	"shoal/internal/catalog/grants/access"
	"shoal/internal/media"
	"shoal/internal/network/acme"
	"shoal/internal/network/nodes"
	"shoal/internal/storage/uploads"
	"shoal/internal/sys/budget"
	"shoal/internal/sys/obs"
	"shoal/relay/edge"
)

// services is the step of building a node that follows streams. It holds the parts outside the live
// media path. Parts of different steps reach each other through n.later, whose references are set
// with Bind.
type services struct {
	*streams
	edgeCache  *edge.Cache // shared by edge mode and mirrored videos
	pullMemory *budget.Pool
	federation *federation.Service
	uploads    *uploads.Uploads
	updates    *rollout.Service // nil on a standalone node that is not an appliance
	hallCheck  *hallcheck.Service
	grants     *grants.Registry
	revoker    *admin.Revoker
	backups    *recovery.Scheduler
	firstBoot  *firstboot.Service // nil unless this is an appliance

	keyRollover   *acme.Rollover // replaces the ACME account keys
	updateCheck   *updatecheck.Service
	pullsUnlisted <-chan struct{} // closed once the streams pulled from other servers are unlisted
}

func newServices(ctx context.Context, s *streams) (_ *services, err error) {
	// The edge cache and the pulled sources can each use up to a quarter of the memory budget.
	n := &services{streams: s, edgeCache: edge.NewCache(min(edge.MaxCacheSize, s.cfg.Limits.MemoryBytes()/4))}
	n.pullMemory = budget.NewPool(s.cfg.Limits.MemoryBytes() / 4)
	n.pullsUnlisted, err = n.attachPullUnlisting(ctx)
	if err != nil {
		return nil, err
	}
	if n.federation, err = n.newFederation(ctx); err != nil {
		return nil, err
	}
	n.onClose(n.federation.Close)
	if n.uploads, err = n.newUploads(); err != nil {
		return nil, err
	}
	n.agent.Handle(uploads.Service, n.uploads.Handle)
	n.attachUpdates()
	n.hallCheck = n.attachHallCheck()
	n.keyRollover = n.attachKeyRollover()
	n.grants = n.newGrants()
	n.later.grants.Bind(n.grants)
	if err := n.review.Load(ctx); err != nil {
		return nil, err
	}
	n.mount(access.Routes{Registry: n.grants})
	if err := n.attachBackups(ctx); err != nil {
		return nil, err
	}
	if n.helper != nil {
		n.firstBoot = firstboot.New(firstboot.Options{
			Helper: n.helper, Catalog: n.catalog, Auth: n.auth, Cluster: n.agent, IsJoinRefused: agent.IsJoinRefused,
			Restart: n.requestRestart, Relay: relayTaskStore{n.relayStore()}, CheckClaim: n.checkClaim, Log: n.log,
		})
		n.health.Ready("setup", n.firstBoot.Ready)
		n.serve(task("first boot", n.firstBoot.Run))
		n.serve(task("setup Wi-Fi", n.firstBoot.KeepReachable))
	}
	if err := n.attachMembership(); err != nil {
		return nil, err
	}
	obs.Must(n.metrics).GaugeFunc("shoal_cluster_quorum", "1 if this node is in contact with a quorum.",
		func() float64 { return obs.OneIf(n.cluster.Quorum()) })
	n.later.services.Bind(n)
	return n, n.metrics.Register(metrics.Collector{Root: os.DirFS("/")})
}

// newStatusBoard returns the table of all nodes' statuses. The table also samples this node's own
// status.
func (n *streams) newStatusBoard() *nodes.Board {
	o := nodes.Options{
		Version: n.opts.Version, Started: n.started, RTMPPort: n.port("rtmp"), HTTPPort: n.port("http"),
		HTTPSPort:     func() uint16 { return n.port("https") },
		AtVenue:       n.agent.AtVenue,
		Disk:          func() (free, total int64, low bool) { d := n.store.Disk(); return d.Free, d.Total, d.Low },
		Full:          func() bool { return n.capacity.Status().Full },
		Viewers:       func() int { return n.audience.Total(time.Now()) },
		Traffic:       func() (ingest, sentBytes int64) { return n.later.lives.Get().IngestBitRate(), n.capacity.Sent.Load() },
		Held:          func() []nodes.HeldStream { return n.later.outputs.Get().held.List() },
		RemoteViewers: func() []nodes.RemoteViewerCount { return n.later.services.Get().federation.RemoteViewers() },
		Bandwidth: func() (uplinkBudget, peakIngest int64) {
			for _, s := range n.hub.Streams() {
				if info := s.Info(); !info.Ended && n.later.lives.Get().IsLocal(s.ID()) {
					peakIngest += int64(info.Rates[media.Main].Peak)
				}
			}
			return n.capacity.Status().UplinkBudget, peakIngest
		},
	}
	if addr := n.addrPort("http").Addr().Unmap(); !addr.IsUnspecified() {
		o.HTTPAddr = addr
	}
	if !n.agent.Standalone() {
		o.Claim = func(streamID string) (owner, shadow string, ok bool) {
			st, ok := n.later.broadcastStatus(media.LiveID(streamID))
			// A claim says which node ingests a stream, and Shadow is its standby node. A cluster
			// of one node reports no claims.
			return st.Node, st.Shadow, ok && n.agent.Several()
		}
	}
	return n.agent.NewBoard(o)
}

// viewerCount returns a stream's viewer count over all nodes and remote instances.
func (n *services) viewerCount(streamID string) int {
	return n.statusBoard.Watching(streamID, n.audience.Count(streamID, time.Now()))
}

// admin returns the operations of the command line and the admin pages.
func (n *services) admin() *admin.Service {
	return &admin.Service{
		Agent: n.agent, Data: n.cfg.Data, Version: n.opts.Version, Catalog: n.catalog, Auth: n.auth, Store: n.store,
		Replicas: n.replicas, Broadcasts: n.controller, Board: n.statusBoard, Restart: n.requestRestart, Revoker: n.revoker,
		Grants:     n.grants,
		Music:      n.tracks.Sessions,
		Settings:   func() string { return nodesettings.Export(n.cfg, n.log) },
		FloatingIP: floating.API{Manager: n.floating, Board: n.statusBoard}.ControlStatus,

		ReplaceACMEKeys: n.keyRollover.Request,
	}
}
