package app

import (
	"context"
	"errors"

	"shoal/cluster/floating"
	"shoal/cluster/state"
	"shoal/federation/notices"
	"shoal/federation/webhooks"
	"shoal/ingest/capture"
	"shoal/ingest/fallback"
	"shoal/ingest/pull"
	"shoal/ingest/station"
	"shoal/internal/admin/alerts"
	"shoal/internal/admin/streammon"
	"shoal/internal/catalog/tracks"
	"shoal/internal/event/crew"
	"shoal/internal/event/rooms"
	"shoal/internal/live/breaks"
	"shoal/internal/live/capacity"
	"shoal/internal/live/deadair"
	"shoal/internal/media"
	"shoal/internal/storage/review"
	"shoal/internal/storage/timeline"
	"shoal/internal/storage/trim"
	"shoal/segmenter/replay"
)

// A node is built in steps, and each step's struct embeds the previous one (see the package
// documentation). n.mount adds routes to the REST API, n.serve registers background work, and
// n.agent.Handle serves requests from other nodes.

// features is the build step that adds the features without a server of their own. It holds the
// services that later steps need.
type features struct {
	*outputs
	capture *capture.Service
	station *station.Service
	monitor *streammon.Monitor
	alerts  *alerts.Monitor
}

// newFeatures registers the jobs and routes of the features that have no server of their own.
func newFeatures(o *outputs) *features {
	n := &features{outputs: o}
	n.mount(replay.Routes)
	n.mount(capacity.Routes{Limiter: n.capacity, NodeName: n.nameInCluster, UplinkConfigured: n.cfg.Limits.Uplink > 0})
	n.attachLimits()
	n.mount(rooms.Routes{Catalog: n.catalog, Now: n.cluster.Now, Capacity: n.capacity, OnReplay: n.gallery.Want})
	n.mount(crew.Routes{Catalog: n.catalog, Auth: n.auth, Store: n.siteConfig})
	n.mount(floating.API{Manager: n.floating, Board: n.statusBoard})
	n.attachRestream()
	n.mount(n.ladder.Register(n.jobs, n.metrics, n.ownerNotifier(notices.RungDropped)))
	editor := &trim.Editor{Store: n.trims, Catalog: n.catalog, Thumbnails: n.gallery, Recuts: n.recuts, Stations: n.stations}
	trims := trim.Routes{Editor: editor, Replicas: n.replicas}
	n.mount(trims)
	n.mount(review.Routes{Proposer: n.queue, State: n.queue, Trims: trims})
	n.station = n.attachStations()
	archive := n.attachStationArchive()
	n.mount(&timeline.Service{
		Editor: editor, Talks: n.talks, State: n.queue, Replicas: n.replicas, Files: n.store, Now: n.cluster.Now, Archive: archive,
		Copies: n.publishing.VisibleCopies,
	})
	n.capture = &capture.Service{
		Capturer: &capture.Capturer{Sandbox: n.sandbox, Encoders: n.encoders, Log: n.log},
		Limiter:  n.limiter(capture.Name), Jobs: n.jobs, Self: n.agent.ID(), Nodes: n.members.ForCapture, Open: n.agent.Open,
	}
	n.mount(n.capture.Register())
	n.agent.Handle(capture.DevicesService, capture.ServeDevices)
	n.attachSoundOutput()
	n.mount(tracks.Routes{Store: n.tracks, Playlists: n.playlists})
	n.mount(pull.RegisterOn(&pull.Node{
		Catalog: n.catalog, Lives: n.lives, Sandbox: n.sandbox, SetTitle: n.titles.Set, StationFormat: n.station.Format,
		MaxBitRate: n.cfg.Ingest.MaxBitRate, Federated: n.cfg.FederationURL() != "", Memory: n.pullMemory,
		Upgraded: n.upgradedTo(state.CommandSet040),
		SoundCards: &pull.SoundCards{
			Self: n.agent.ID(), HasNode: n.capture.HasNode, Listen: n.capture.Listen, Upgraded: n.upgradedTo(state.CommandSet050),
		},
	}, n.jobs, n.limiter(pull.Name), n.converter))
	n.mount(breaks.Routes(n.lives))
	deadAir := n.attachDeadAir(n.station)
	n.monitor = n.attachStreamMonitor(deadAir)
	n.attachPublishing()
	n.attachChecks()
	n.alerts = n.attachAlerts()
	n.attachAttendance()
	n.attachArchive()
	n.attachDelay()
	n.attachLanguages()
	n.attachSpeechChecks()
	n.attachTalks()
	n.attachAutomation()
	sender := &webhooks.Sender{
		Store:     n.webhooks,
		Cluster:   n.cluster,
		Nodes:     n.members.ForWebhooks,
		PublicURL: n.cfg.PublicURL,
		Review:    n.review,
		Log:       n.log,
	}
	n.serve(untilCanceled("webhooks", sender.Run))
	return n
}

// nameInCluster returns this node's name, or "" if the cluster has no other nodes.
func (n *services) nameInCluster() string {
	if !n.agent.Several() {
		return ""
	}
	return n.statusBoard.NameOf(n.agent.ID())
}

// ownerNotifier returns a function that sends one kind of notification to a stream's owner.
func (n *database) ownerNotifier(kind notices.Kind) func(context.Context, media.LiveID) {
	return func(ctx context.Context, stream media.LiveID) {
		err := n.notices.AboutStream(ctx, string(stream), kind)
		if err != nil && ctx.Err() == nil {
			n.log.Warn("failed to notify a stream's owner", "stream", stream, "kind", kind, "error", err)
		}
	}
}

// attachDeadAir reports streams that are silent or have no source, by notification and webhook.
func (n *streams) attachDeadAir(stations *station.Service) *deadair.Monitor {
	selector := &deadair.Selector{
		Lives: n.lives, Hub: n.hub, Library: n.library, Settings: n.settings, Cluster: n.cluster, ImpliedBy: fallback.SettingName,
		Catalog: n.catalog, Stations: n.stations,
		AudioOnly: func(id media.LiveID) bool { _, audioOnly := n.recorder.LatestInit(n.lives, id); return audioOnly },
	}
	kinds := map[deadair.Reason]notices.Kind{deadair.NoSource: notices.NoSource, deadair.Silence: notices.Silence}
	monitor := deadair.New(deadair.Options{
		Streams: selector.List, Measure: deadair.Meter{Sandbox: n.sandbox}.Measure, Log: n.log, Metrics: n.metrics,
		OnSilence: stations.SilenceDetected, ExpectsSilence: n.talkIntervals().ExpectsSilence,
		Notify: func(ctx context.Context, id media.LiveID, r deadair.Reason) error {
			return errors.Join(n.notices.AboutStream(ctx, string(id), kinds[r]), n.webhooks.ReportDeadAir(ctx, string(id), string(r)))
		},
	})
	n.mount(deadair.Routes)
	n.serve(untilCanceled("dead air", monitor.Run))
	return monitor
}
