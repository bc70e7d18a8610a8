package app

import (
	"context"
	"errors"
	"path/filepath"
	"time"

	"shoal/federation/links"
	"shoal/federation/rest/shape"
	"shoal/internal/catalog"
	"shoal/internal/event/livecaptions"
	"shoal/internal/media"
	"shoal/internal/storage/blob"
	"shoal/relay/vod"
)

// memoryPerCaptionReader, in bytes, turns the memory budget into a limit on readers of live captions.
const memoryPerCaptionReader = 128 << 10

// attachCaptions sets up live captions. servePush runs them.
func (n *streams) attachCaptions() {
	n.captions = livecaptions.New(livecaptions.Options{
		Dir: filepath.Join(n.cfg.Data, "captions"), MaxReaders: int(min(n.cfg.Limits.MemoryBytes()/memoryPerCaptionReader, 1<<20)),
		Hub: n.hub, Lives: n.lives, Catalog: n.catalog, Library: n.library, Settings: n.settings, Talks: n.talks,
		Timeline: n.captionTimeline, Peers: n.agent.OnlinePeers, Open: n.queue.GatedOpen(n.agent.Open), Log: n.log,
		Delayed: n.delays.IsDelayed,
		Follow:  func(ctx context.Context, id media.LiveID) { _, _ = n.relay.Follow(ctx, id) },
	})
	n.later.captions.Bind(n.captions)
	n.agent.Handle(livecaptions.ServiceName, n.captions.Serve)
	n.captions.Mount(n.mux.Handle)
	n.mount(livecaptions.Routes())
}

// captionTimeline implements livecaptions.Options.Timeline.
func (n *streams) captionTimeline(ctx context.Context, session string) (*livecaptions.Timeline, error) {
	partial := n.replicas.IsShort(ctx, session)
	rec, err := n.replicas.Open(session)
	if errors.Is(err, blob.ErrNotFound) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	points, duration, err := rec.CutPoints()
	if err != nil {
		return nil, err
	}
	status, err := n.catalog.RecordingStatus(ctx, session)
	if err != nil {
		return nil, err
	}
	trim, err := n.trims.Get(ctx, session)
	if err != nil {
		return nil, err
	}
	end := status.EndSegment  // this node may have recorded past a rollover
	if trim.Section.Limited { // the rest is a talk that must not be recorded
		end = min(end, trim.Section.Limit)
	}
	t := &livecaptions.Timeline{Starts: map[livecaptions.SegmentID]time.Duration{}, Duration: duration, Partial: partial}
	for _, p := range points {
		if p.Number >= end {
			t.Duration = p.Time
			break
		}
		t.Starts[livecaptions.SegmentID(p.Position)] = p.Time
	}
	return t, nil
}

// replayCaptions implements vod.CaptionLister.
func (n *streams) replayCaptions(ctx context.Context, uuid string) (all []vod.Caption, err error) {
	tracks, err := n.catalog.Captions(ctx, uuid)
	for _, track := range tracks {
		all = append(all, vod.Caption{
			Language: track.Language,
			Name:     shape.Spoken(track.Language).Label,
			Path:     links.Caption(&catalog.Video{UUID: uuid}, track.Language),
		})
	}
	return all, err
}
