package app

import (
	"time"

	"shoal/cluster"
	"shoal/cluster/admin"
	"shoal/federation"
	"shoal/federation/rest"
	"shoal/firmware/machine"
	"shoal/firmware/update/rollout"
	"shoal/internal/admin/guesttalks"
	"shoal/internal/api/appliance"
	clusterapi "shoal/internal/api/cluster"
	"shoal/internal/catalog"
	"shoal/internal/catalog/inventory"
	"shoal/internal/media"
	"shoal/internal/network/listen"
	"shoal/internal/network/nodes"
	"shoal/internal/storage/replica"
	"shoal/relay/vod"
)

// mountAPI builds the REST API and registers its routes. rest.Options documents the fields.
func (n *features) mountAPI(index searchIndex) (*rest.API, error) {
	o := rest.Options{
		Version: n.opts.Version, Source: n.opts.SourceURL, PublicURL: n.cfg.PublicURL, Log: n.log,

		Catalog: n.catalog, Auth: n.auth, Faces: n.avatars, Plugins: n.plugins, Webhooks: n.webhooks, Offline: n.offline,
		Settings: n.settings, SiteConfig: n.siteConfig, SearchIndex: index,

		Posters:   n.gallery,
		Storage:   monitoredStore{clusterStore: clusterStore{Store: n.store, replicas: n.replicas}, monitor: n.monitor},
		Uploads:   n.uploads,
		Trims:     n.trims,
		Downloads: federation.Downloads{Movies: replica.NewMediaInfo(n.replicas), Cluster: n.cluster},

		Node: nodeStatus{n.cluster, n.started}, Isolated: n.cluster.Isolated, Nodes: n.statusBoard, Ways: nodeAddresses(n.statusBoard),
		FloatingIP: n.floating.Held, Hosts: listen.Hosts,

		Lives: n.controller, Broadcasts: n.lives, Jobs: n.jobs, CaptureDevices: n.capture.Devices,
		RTMPAddr: n.addrPort("rtmp").Addr(), RTMPPort: int(n.port("rtmp")), RTMPSPort: int(n.port("rtmps")),
		Endpoints: n.openEndpoints,

		Audience: n.audience, Mesh: n.mesh, WHEP: n.playback.WHEPPath, MoQ: n.playback.PushURLs,
		Delivery: func(id media.LiveID) nodes.Delivery { return n.statusBoard.Delivery(string(id), n.held.Delivery(id)) },
	}
	for _, l := range n.cfg.Lives {
		o.Declared = append(o.Declared, l.ID())
	}
	if demo := n.opts.Demo; demo != nil {
		o.Encoders = []rest.Encoder{demo.Encoder}
		o.Mesh = optInMesh{n.mesh}
	}
	if !n.agent.Standalone() {
		// A node is at a venue if this node is outside that node's private network.
		o.AtVenue = func(node string) bool {
			isSelfOutside, _ := n.statusBoard.Outside(n.agent.ID(), node)
			return isSelfOutside
		}
		o.Cluster = admin.API{Service: n.admin()}
		// A player must not move to a node whose viewers a safety delay puts ahead or behind.
		o.Servers = &clusterapi.Balancer{Board: n.statusBoard, Holders: n.replicas.VideoHolders, Excluded: n.delays.Separates}
	}
	if n.firstBoot != nil {
		o.FirstAdmin = n.firstBoot
	}
	if n.updates != nil {
		o.Updates = rollout.API{Service: n.updates}
	}
	n.federation.ConfigureAPI(&o)
	hardware := machine.Machine{Helper: n.helper, Streams: n.runningStreams, OnClockSet: n.clockSet}
	o.Board = monitoredBoard{Machine: hardware, monitor: n.monitor}
	if n.helper != nil {
		o.BoardControl = hardware
	}
	api, err := rest.New(o)
	if err != nil {
		return nil, err
	}
	api.UseLiveCaptions(n.captions.Languages)
	api.UseCuts(n.controller.AwaitCut)
	api.UseTalks(guesttalks.New(n.programs, n.talks, n.eventNames, n.queue, n.cluster))
	api.UsePlans(n.calendar, n.programs)
	api.UseCollections(n.listings)
	api.UseGrants(n.grants)
	api.UseInventories(append(inventory.All(), n.retention.Inventory(), n.grants.Inventory())...)
	api.UseUpdateCheck(n.updateCheck.IsAvailable())
	api.UseLine(n.videoAdmission().Access)
	api.UseListeners(n.webListeners(n.cfg))
	for _, prefix := range rest.Prefixes {
		// SyncBeforeReply delays the reply to a change that withdraws content or access until the
		// change is also stored beside the backups.
		n.mux.Handle(prefix, n.backups.SyncBeforeReply(api))
	}
	// Forward the requests that concern another node's hardware, or an upload on another node.
	machineHandler := machine.Forward(api, n.proxy, n.agent.ID(), n.agent.MayBeMember)
	n.mux.Handle(appliance.BoardPath, machineHandler)
	n.mux.Handle(appliance.BoardPath+"/", machineHandler)
	uploadHandler := n.uploads.ForwardToOwner(api, n.proxy, n.agent.MayBeMember)
	for _, path := range []string{rest.ResumablePath, rest.TranscodingPath} {
		n.mux.Handle(path, uploadHandler)
		n.mux.Handle(path+"/{$}", uploadHandler)
	}
	torrents := n.replays.Torrents(vod.TorrentOptions{
		Origin: api.Origin,
		Public: func(uuid string) bool {
			v, ok := n.library.Video(uuid)
			return ok && v.Privacy == catalog.Public
		},
	})
	n.mux.Handle("GET "+vod.TorrentPrefix, torrents)
	n.mux.Handle("GET "+vod.TorrentDownloadPrefix, torrents)
	return api, nil
}

// nodeStatus adapts cluster.Node to rest.Node.
type nodeStatus struct {
	node    *cluster.Node
	started time.Time
}

// Status implements rest.Node.
func (n nodeStatus) Status() rest.NodeStatus {
	s := n.node.Status()
	out := rest.NodeStatus{Node: s.ID, Leader: s.Leader, Term: s.Term, Applied: s.Applied, DiskFull: s.DiskFull, Started: n.started}
	out.CommandSet = n.node.Versions().Commands
	if s.Err != nil {
		out.Error = s.Err.Error()
	}
	return out
}

// nodeAddresses returns a function that lists the encoder and viewer addresses of the nodes that
// are alive and not draining.
func nodeAddresses(board *nodes.Board) func() []rest.NodeAddresses {
	return func() []rest.NodeAddresses {
		var all []rest.NodeAddresses
		for _, route := range board.Routes() {
			if route.Alive && !route.Draining {
				all = append(all, rest.NodeAddresses{
					Node: route.Node,
					Name: board.NameOf(route.Node),
					Self: route.Self,
					Site: route.Site,
					URL:  route.URL,
					RTMP: route.RTMP,
				})
			}
		}
		return all
	}
}
