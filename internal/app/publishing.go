package app

import (
	"shoal/cluster/state"
	"shoal/internal/admin/publishedmedia"
	"shoal/internal/network/uplink"
	"shoal/internal/storage/publishing"
	"shoal/internal/storage/replica"
)

// attachPublishing copies videos and streams to users' accounts on other servers.
func (n *features) attachPublishing() {
	files := publishedmedia.Media{
		Catalog: n.catalog,
		Auth:    n.auth,
		Info:    replica.NewMediaInfo(n.replicas),
		Replays: n.replays,
		Gallery: n.gallery,
		Trims:   n.trims,
	}
	queue := publishing.New(publishing.Options{
		Store:     n.publishing,
		Catalog:   n.catalog,
		Media:     files,
		Uploads:   n.uploads,
		Restreams: n.restreamAccounts,
		Uplink:    &uplink.Background{Scheduler: n.uplink, IsLive: n.isAnyStreamLive},
		Review:    n.review,
		Log:       n.log,
		Cluster: publishing.Cluster{
			Node:             n.cluster,
			Network:          n.agent,
			Boards:           n.venue.OtherBoards,
			HasRecording:     n.replicas.IsRegistered,
			IsPartial:        n.monitor.IsPartial,
			HasQueuedChanges: n.queue.ChangesVideos,
			IsUpgraded:       n.upgradedTo(state.CommandSet070),
		},
	})
	n.agent.Handle(publishing.Service, queue.Serve)
	n.mount(queue)
	n.checks.Add(queue.Checks()...)
	n.serve(untilCanceled("publishing", queue.Run))
}

// isAnyStreamLive includes the streams of other nodes, which may share this one's line.
func (n *streams) isAnyStreamLive() bool {
	return n.hub.HasLive() || len(n.lives.Running()) > 0
}
