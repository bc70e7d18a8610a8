package app

import (
	"context"
	"time"

	"shoal/cluster/state"
	"shoal/federation"
	"shoal/federation/mirrors"
	"shoal/internal/catalog"
	"shoal/internal/media"
	"shoal/internal/network/fetch"
	"shoal/internal/storage/replica"
	"shoal/relay"
	"shoal/relay/edge"
)

// newFederation builds the service that federates with other instances over ActivityPub. If the
// node has no federation URL, the service is built with federation turned off.
func (n *services) newFederation(ctx context.Context) (_ *federation.Service, err error) {
	downloads := federation.Downloads{Movies: replica.NewMediaInfo(n.replicas)}
	o := federation.Options{
		BaseURL: n.cfg.FederationURL(), URLIsProvisional: n.urlOnTrial, Version: n.opts.Version, Private: n.cfg.Federation.PrivateNetworks,
		State: queuedWrites{Node: n.cluster, queue: n.queue}, Catalog: n.catalog, Faces: n.avatars, EarliestTime: n.agent.Now,
		Busy:    n.hub.HasLive,
		Viewers: n.viewerCount, AddViews: n.audience.Add, NewEdge: n.newEdge, EdgePrefix: edge.Prefix,
		FileSizes:         downloads.FileSizes,
		Qualities:         downloads.Qualities,
		IsMP3:             downloads.IsMP3,
		PodcastExclusions: n.stations.ReplaysBetweenShows,
		SafetyDelay:       func(uuid string) time.Duration { return n.delays.InEffect(media.LiveID(uuid)) },
		Icon:              n.brand.Icon,
		Accent:            n.brand.Accent,
		Zones:             n.calendar,
		FinishedUntil:     n.programs.FinishedUntil,
		ListedSegments:    n.listedSegments,
		Log:               n.log, Metrics: n.metrics,
	}
	o.MP3Size = func(v *catalog.Video) int64 {
		// Nodes before 0.4.0 do not serve MP3 files.
		if len(v.Recordings) != 1 || n.cluster.Versions().Commands < state.CommandSet040 {
			return 0
		}
		return downloads.Movies.Sizes(v.Recordings[0].Session).MP3File
	}
	if o.BaseURL == "" {
		err = n.warnIfNotFederating(ctx)
	} else {
		o.Roots, err = n.cfg.Federation.CertPool()
	}
	if err != nil {
		return nil, err
	}
	return federation.New(ctx, o)
}

// newEdge returns the cache that serves the remote videos that this instance mirrors.
func (n *services) newEdge(client *fetch.Client, m *mirrors.Mirrors) (federation.Edge, error) {
	return edge.New(edge.Options{Client: client, Cache: n.edgeCache, Metrics: n.metrics, Video: func(uuid string) (edge.Video, bool) {
		v, ok := m.LocalMirror(uuid)
		return edge.Video{Playlist: v.Playlist, Live: v.Live, Since: v.Since.UnixMilli()}, ok
	}})
}

// listedSegments returns the number of segments in a running stream's plain (not low-latency) HLS
// playlist, pulling the stream from another node if necessary. It returns false if this node cannot
// get the stream.
func (n *services) listedSegments(ctx context.Context, uuid string) (int, bool) {
	if !n.agent.Standalone() && !n.agent.Carries() { // a witness serves no media
		return 0, false
	}
	stream, err := n.source.Find(ctx, relay.Request{Stream: media.LiveID(uuid)})
	if err != nil {
		return 0, false
	}
	if w := stream.Window(media.Main); w != nil && !w.Ended {
		return len(w.Classic()), true
	}
	return 0, true // the stream is available, but has no running playlist
}
