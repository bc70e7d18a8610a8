package app

import (
	"net"
	"time"

	"shoal/cluster"
	"shoal/cluster/admin"
	"shoal/federation"
	"shoal/federation/rest"
	"shoal/firmware/machine"
	"shoal/firmware/update/rollout"
	"shoal/internal/api/appliance"
	"shoal/internal/config"
	"shoal/internal/media"
	"shoal/internal/network/listen"
	"shoal/internal/network/nodes"
	"shoal/internal/storage/replica"
)

// mountAPI builds the REST API and registers its routes.
func (n *Node) mountAPI() (*rest.API, error) {
	o := rest.Options{
		Catalog: n.catalog, Auth: n.auth, Faces: n.faces, Audience: n.audience, Lives: n.controller,
		Posters: n.gallery, Storage: storage{n.store, n.copies}, Uploads: n.uploads,
		Downloads: federation.Downloads{Movies: replica.NewMovies(n.copies)},
		Node:      nodeStatus{n.cluster, n.started}, Nodes: n.board, Ways: ways(n.board), Mesh: n.mesh,
		Version: n.opts.Version, Source: n.opts.SourceURL, PublicURL: n.cfg.PublicURL,
		RTMPAddr: n.Addr("rtmp").(*net.TCPAddr).AddrPort().Addr(),
		RTMPPort: int(n.port("rtmp")), Hosts: listen.Hosts, Declared: declared(n.cfg), Log: n.log,
		CaptureDevices: n.capture.Devices,
		Full:           n.fullFor,
		FloatingIP:     n.floating.Held,
		Trims:          n.trims,

		Plugins: n.plugins, Webhooks: n.webhooks, Offline: n.offline, Isolated: n.cluster.Isolated,

		RTMPSPort: int(n.port("rtmps")),
		WHEP:      n.whepEndpoint, MoQ: n.moqEndpoint, Delivery: n.clusterDelivery,
		Settings: n.settings, SiteConfig: n.siteConfig, Jobs: n.jobs, Endpoints: func() []rest.Endpoint { return n.endpoints },
	}
	for _, l := range n.cfg.Lives {
		if l.Name == n.opts.DemoStream {
			o.Encoders = []rest.Encoder{{Live: l.ID(), Key: string(l.Key)}}
		}
	}
	if !n.agent.Standalone() {
		o.Cluster = admin.API{Service: n.admin()}
		o.Servers = &rest.Balancer{Board: n.board, Holders: n.copies.VideoHolders}
	}
	if n.firstBoot != nil {
		o.FirstAdmin = n.firstBoot
	}
	if n.updates != nil {
		o.Updates = rollout.API{Service: n.updates}
	}
	n.federation.ConfigureAPI(&o)
	board := machine.Machine{Helper: n.helper, Streams: n.runningStreams, OnClockSet: n.dates.ClockSet}
	if o.Board = board; n.helper != nil {
		o.BoardControl = board
	}
	api, err := rest.New(o)
	if err != nil {
		return nil, err
	}
	n.api = api
	for _, prefix := range rest.Prefixes {
		n.mux.Handle(prefix, api)
	}
	boards := machine.Forward(api, n.proxy, n.agent.ID(), n.agent.Knows)
	n.mux.Handle(appliance.BoardPath, boards)
	n.mux.Handle(appliance.BoardPath+"/", boards)
	uploads := n.uploads.ForwardToOwner(api, n.proxy, n.agent.Knows)
	for _, path := range []string{rest.ResumablePath, rest.MakingPath} {
		n.mux.Handle(path, uploads)
		n.mux.Handle(path+"/{$}", uploads)
	}
	n.mountTorrents(api)
	return api, nil
}

// declared returns the IDs of the streams in the configuration.
func declared(cfg *config.Config) []media.LiveID {
	all := make([]media.LiveID, len(cfg.Lives))
	for i, l := range cfg.Lives {
		all[i] = l.ID()
	}
	return all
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
	if s.Err != nil {
		out.Error = s.Err.Error()
	}
	return out
}

// ways returns a function that lists the nodes that accept encoders.
func ways(board *nodes.Board) func() []rest.Way {
	return func() []rest.Way {
		var all []rest.Way
		for _, w := range board.Ways() {
			if w.Alive && !w.Draining {
				all = append(all, rest.Way{Node: w.Node, Name: board.NameOf(w.Node), Self: w.Self, Site: w.Site, URL: w.URL, RTMP: w.RTMP})
			}
		}
		return all
	}
}
