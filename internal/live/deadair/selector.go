package deadair

import (
	"context"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/catalog/library"
	"shoal/internal/catalog/stations"
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/live"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
)

const (
	defaultSeconds = 30
	// defaultVideoThreshold outlasts a minute of silence, or a speaker who looks for a slide.
	defaultVideoThreshold = 90 * time.Second
)

// Selector selects the streams that a node checks for dead air. It is not safe for concurrent use.
type Selector struct {
	Lives    *broadcast.Lives
	Hub      *live.Hub
	Catalog  *catalog.Catalog
	Library  *library.Library
	Settings *streamconfig.Store
	Stations *stations.Store
	Cluster  interface {
		Index() uint64
		Leads() bool
	}
	// AudioOnly reports whether a stream's broadcast is known to have no video.
	AudioOnly func(media.LiveID) bool
	// ImpliedBy is the name of another per-stream setting. A stream that has that setting but no
	// dead air setting is monitored like an audio-only one.
	ImpliedBy string

	index   uint64 // state index at which configs was read
	configs map[media.LiveID]setting
}

// List returns this node's broadcasts, except those that are paused or have detection turned off. On
// the Raft leader, it also returns the streams that should be on the air but have no broadcast on any
// node.
func (sel *Selector) List(ctx context.Context) (all []Stream, err error) {
	if err := sel.refresh(ctx); err != nil {
		return nil, err
	}
	for _, id := range sel.Lives.LocalStreams() {
		s := Stream{ID: id, HasSource: sel.Lives.HasSource(id), Window: audioWindow(sel.Hub, id)}
		switch c, ok := sel.configs[id]; {
		case ok:
			s.Threshold = c.threshold()
		case sel.AudioOnly(id):
			s.Threshold = defaultSeconds * time.Second
		case s.HasSource: // a video's encoder may be stopped on purpose, and a lost one has its own alert
			s.Threshold = defaultVideoThreshold
		}
		if s.Threshold > 0 && !sel.Lives.IsPaused(id) {
			all = append(all, s)
		}
	}
	all = append(all, sel.missingBroadcasts(ctx)...)
	return all, nil
}

// missingBroadcasts returns the streams that should be on the air, but have no broadcast.
func (sel *Selector) missingBroadcasts(ctx context.Context) (all []Stream) {
	for id, c := range sel.configs {
		// Only the leader checks for a missing broadcast, so that it is reported once. A stream
		// that is live on this node is checked like any other.
		if c.Seconds == 0 || sel.Lives.IsLocal(id) || !sel.Cluster.Leads() {
			continue
		}
		v, ok := sel.Library.Video(string(id))
		isOff := ok && v.State == catalog.WaitingForLive
		if isOff && (c.Always || sel.isStationDue(ctx, id)) {
			all = append(all, Stream{ID: id, Threshold: c.threshold()})
		}
	}
	return all
}

// isStationDue reports whether a stream is a station that has gone off the air without being told to,
// and is not simply between the shows of its schedule.
func (sel *Selector) isStationDue(ctx context.Context, id media.LiveID) bool {
	stream, _ := sel.Stations.Get(ctx, id)
	if stream.Station == nil {
		return false
	}
	isPartTime := stream.Schedule != nil && len(stream.Schedule.Slots) > 0 && stream.Fallback == ""
	if isPartTime && stream.Schedule.At(time.Now()) == nil {
		return false
	}
	event, _ := sel.Catalog.Event(ctx, string(id))
	if event.LastBroadcast == "" { // it is still being set up
		return false
	}
	outcome, _ := sel.Catalog.Outcome(ctx, event.LastBroadcast)
	return outcome.Reason != catalog.EndByOrganizer && outcome.Reason != catalog.EndAutomatic
}

// refresh rereads the streams' settings if the replicated state has changed.
func (sel *Selector) refresh(ctx context.Context) error {
	index := sel.Cluster.Index()
	if sel.configs != nil && index == sel.index {
		return nil
	}
	entries, err := sel.Settings.List(ctx, "")
	if err != nil {
		return err
	}
	configs := map[media.LiveID]setting{}
	for _, e := range entries {
		s := setting{Seconds: defaultSeconds}
		_, hasConfig := configs[e.Stream]
		isExplicit := e.Name == settingName && e.Decode(&s) == nil
		isImplied := e.Name == sel.ImpliedBy || e.Name == stations.StationSetting
		if isExplicit || isImplied && !hasConfig {
			configs[e.Stream] = s
		}
	}
	sel.index, sel.configs = index, configs
	return nil
}

// audioWindow returns the smallest rendition that has a stream's audio, or nil.
func audioWindow(hub *live.Hub, id media.LiveID) *live.Window {
	stream, ok := hub.Stream(id)
	if !ok {
		return nil
	}
	init := stream.Info().Init
	if init == nil || init.TrackOf(media.Main, media.Audio) == nil {
		return nil
	}
	if _, ok := init.Rendition(media.AudioOnly); ok {
		return stream.Window(media.AudioOnly)
	}
	return stream.Window(media.Main)
}
