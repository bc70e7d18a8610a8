package app

import (
	"context"
	"errors"
	"slices"
	"time"

	"shoal/cluster/floating"
	"shoal/federation/notices"
	"shoal/federation/webhooks"
	"shoal/ingest/capture"
	"shoal/ingest/fallback"
	"shoal/ingest/limit"
	"shoal/ingest/pull"
	"shoal/internal/catalog/attendance"
	"shoal/internal/catalog/playlists"
	"shoal/internal/live/deadair"
	"shoal/internal/media"
	"shoal/internal/storage/trim"
	"shoal/relay/restream"
)

// attachFeatures registers the jobs and routes of the features that have no server of their own.
func attachFeatures(n *Node) error {
	limiter := func(name string) *limit.Limiter { return limit.New(name, n.cfg.Ingest, n.publish, n.log, n.metrics) }
	n.mountSetting(restream.Register(n.jobs, n.hub, n.source.Capacity, n.metrics))
	n.mountSetting(pull.Register(n.jobs, limiter(pull.Name), n.converter))
	n.mountSetting(n.ladder.Register(n.jobs, n.metrics, n.notifyDroppedRung))
	n.mountSetting(floating.API{Manager: n.floating, Board: n.board})
	n.mountSetting(trim.Routes{Editor: &trim.Editor{Store: n.trims, Catalog: n.catalog, Thumbnails: n.gallery}, Copies: n.copies})
	n.mountSetting(fallback.Register(n.jobs, fallback.Options{
		Player: fallback.Player{
			Library: fallback.Library{Catalog: n.catalog, Playlists: playlists.New(n.cluster, n.cluster)},
			Publish: n.publish, Fragments: n.copies.Fragments, Sandbox: n.sandbox,
		},
		Needed: n.lives.NeedsFallback, SetTitle: n.titles.Set,
		Init: func(id media.LiveID) []byte { init, _ := n.latestInit(id); return init },
	}))
	n.capture = &capture.Service{
		Capturer: &capture.Capturer{Sandbox: n.sandbox, Encoders: n.encoders, Log: n.log},
		Limiter:  limiter(capture.Name), Jobs: n.jobs, Self: n.agent.ID(), Nodes: n.captureNodes, Open: n.agent.Open,
	}
	n.mountSetting(n.capture.Register())
	n.agent.Handle(capture.DevicesService, capture.ServeDevices)
	return nil
}

// captureNodes returns the nodes that can have capture devices, this one first.
func (n *Node) captureNodes() (nodes []capture.Node) {
	if n.agent.Carries() {
		nodes = append(nodes, capture.Node{ID: n.agent.ID(), Name: n.agent.Name()})
	}
	for _, m := range slices.Concat(n.agent.MediaNodes()) {
		if m.ID != n.agent.ID() {
			nodes = append(nodes, capture.Node{ID: m.ID, Name: m.Name})
		}
	}
	return nodes
}

// latestInit returns the init segment of a stream's broadcast, and whether it is known to have no
// video. After a restart, only the recording can tell.
func (n *Node) latestInit(id media.LiveID) (init []byte, audioOnly bool) {
	s, ok := n.lives.Get(id)
	if !ok {
		return nil, false
	}
	if i := s.Info.Init; i != nil {
		return i.Data[media.Main], i.TrackOf(media.Main, media.Video) == nil
	}
	for _, session := range []string{s.Session, back{n.catalog}.previous(s.Session)} {
		rec, err := n.store.Open(session)
		if err != nil {
			continue
		}
		for _, run := range slices.Backward(rec.Runs(media.Main)) {
			if init, err := rec.Init(run); err == nil {
				return init, !run.HasVideo
			}
		}
	}
	return nil, false
}

func attachDeadAir(n *Node) error {
	streams := &deadair.Selector{
		Lives: n.lives, Hub: n.hub, Library: n.library, Settings: n.settings, Cluster: n.cluster, ImpliedBy: fallback.SettingName,
		AudioOnly: func(id media.LiveID) bool { _, audioOnly := n.latestInit(id); return audioOnly },
	}
	inbox := notices.New(n.cluster, n.cluster, n.cluster.Now)
	kinds := map[deadair.Reason]notices.Kind{deadair.NoSource: notices.NoSource, deadair.Silence: notices.Silence}
	monitor := deadair.New(deadair.Options{
		Streams: streams.List, Measure: deadair.Meter{Sandbox: n.sandbox}.Measure, Log: n.log, Metrics: n.metrics,
		Notify: func(ctx context.Context, id media.LiveID, r deadair.Reason) error {
			return errors.Join(inbox.AboutStream(ctx, string(id), kinds[r]), n.webhooks.ReportDeadAir(ctx, string(id), string(r)))
		},
	})
	n.mountSetting(deadair.Routes)
	n.serve(untilCanceled("dead air", monitor.Run))
	return nil
}

// attachAttendance records the audience of broadcasts and reports it to their owners.
func attachAttendance(n *Node) error {
	recorder := attendance.New(attendance.Options{
		Proposer: n.cluster, Reader: n.cluster, Sessions: n.catalog.OpenSessions, Leads: n.cluster.Leads, Now: n.cluster.Now, Log: n.log,
		Viewers: func(video string) int { return n.board.Watching(video, n.audience.Count(video, time.Now())) },
	})
	n.mountSetting(attendance.Routes{Recorder: recorder})
	n.serve(untilCanceled("audience history", recorder.Run))
	return nil
}

func attachWebhooks(n *Node) error {
	sender := &webhooks.Sender{
		Store: n.webhooks, Cluster: n.cluster, Nodes: n.webhookNodes, PublicURL: n.cfg.PublicURL, Log: n.log,
	}
	n.serve(untilCanceled("webhooks", sender.Run))
	return nil
}

func (n *Node) webhookNodes(ctx context.Context) (nodes []webhooks.Node, err error) {
	if !n.agent.Several() {
		return nil, nil
	}
	members, err := n.agent.Members(ctx)
	for _, m := range members {
		if !m.Expected {
			nodes = append(nodes, webhooks.Node{ID: m.ID, Name: m.Name, Online: n.agent.Alive(m.ID)})
		}
	}
	return nodes, err
}
