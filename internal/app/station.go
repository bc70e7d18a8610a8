package app

import (
	"context"
	"time"

	"shoal/cluster/state"
	"shoal/ingest"
	"shoal/ingest/fallback"
	"shoal/ingest/station"
	"shoal/internal/live/broadcast"
	"shoal/internal/live/deadair"
	"shoal/internal/media"
	"shoal/internal/storage/aircheck"
)

// attachStations sets up radio stations and fallbacks. A fallback plays stored videos while a
// stream has no source.
func (n *services) attachStations() *station.Service {
	meter := deadair.Meter{Sandbox: n.sandbox}
	s := station.New(station.Options{
		Store: n.stations, Catalog: n.catalog, Lives: n.lives, Broadcasts: n.controller, PlayLog: n.playLog,
		Listeners: n.viewerCount, Now: n.cluster.Now, PullMemory: n.pullMemory, SetTrack: n.titles.SetTrack,
		Title: func(id media.LiveID) string { title, _ := n.titles.Get(id); return title },
		Self:  n.agent.ID(), Peers: n.agent.OnlinePeers, Open: n.agent.Open, Converter: n.converter, Audible: meter.Audible,
		Upgraded:       n.upgradedTo(state.CommandSet040),
		SupportsDates:  n.upgradedTo(state.CommandSet050),
		WebRTCTurnedOn: n.webrtc.IsOn,
		Review:         n.review,
		HasCalendar:    n.calendar.Has,
		Silent: func(ctx context.Context, id media.LiveID, span time.Duration) bool {
			return meter.Silent(ctx, n.hub, id, span)
		},
		Fallback: fallback.Options{
			Player: fallback.Player{
				Library: fallback.Library{Catalog: n.catalog, Playlists: n.playlists, Tracks: n.tracks},
				Publish: n.pipeline, Fragments: n.replicas.Fragments, MediaMissing: n.replicas.MediaMissing,
				Origins: n.origins, Sandbox: n.sandbox, Log: n.log,
			},
			Needed: n.lives.NeedsFallback, MediaDeficit: n.lives.MediaDeficit,
			Init: func(id media.LiveID) []byte { init, _ := n.recorder.LatestInit(n.lives, id); return init },
		},
	})
	n.agent.Handle(station.ControlService, s.Serve)
	n.mount(s.Register(n.jobs))
	n.mount(s)
	n.checks.Add(s.PresenterCheck())
	n.serve(task("presenters", s.Run))
	n.serve(untilCanceled("play log", func(ctx context.Context) error { return n.playLog.Run(ctx, n.viewerCount) }))
	return s
}

// attachStationArchive lets owners download a station's output by the clock, and copy it into episodes.
func (n *services) attachStationArchive() *aircheck.Archive {
	archive := aircheck.New(aircheck.Options{
		Self: n.agent.ID(), State: n.queue, Proposer: n.queue, Catalog: n.catalog, Stations: n.stations, Trims: n.trims,
		Files: n.store, Replicas: n.replicas, Retention: n.retention, Gallery: n.gallery, Now: n.cluster.Now, Log: n.log,
	})
	n.mount(archive)
	n.serve(untilCanceled("episodes from archives", archive.Run))
	return archive
}

// publish is called by a source to start publishing. It applies the stations' rules first.
func (n *features) publish(ctx context.Context, r broadcast.Request) (ingest.Session, error) {
	return n.station.Admit(ctx, r, n.pipeline)
}
