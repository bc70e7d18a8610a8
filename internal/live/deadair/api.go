package deadair

import (
	"context"
	"time"

	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/catalog/library"
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/live"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
)

const (
	settingName    = "deadair"
	defaultSeconds = 30
	minSeconds     = 5
)

// setting is a stream's dead air setting, as the API accepts it and as it is stored.
type setting struct {
	Seconds int64 `json:"seconds" narrow:"none" rule:"min=0,max=3600" doc:"How long dead air must last to be reported, at least 5. 0 turns detection off."`
	Always  bool  `json:"always" narrow:"none" doc:"The stream should always be on the air, so having no broadcast is dead air too."`
}

// Declaration tells package streamconfig which edits of the setting make a stream publish less.
// None does, as the tags narrow:"none" say.
var Declaration = streamconfig.Declare[setting](settingName)

// Routes are the routes of the per-stream setting.
var Routes api.Routes = api.Setting[setting, setting, setting]{
	Name: settingName, Summary: "dead air detection", Grant: api.NoGrant,
	Save: func(_ context.Context, _ api.SettingRequest, in setting, _ *setting) (setting, error) {
		if in.Seconds != 0 && in.Seconds < minSeconds {
			return in, api.Invalid("seconds", "must be at least 5, or 0 to turn detection off")
		}
		return in, nil
	},
}

// Selector selects the streams that a node checks for dead air. It is not safe for concurrent use.
type Selector struct {
	Lives    *broadcast.Lives
	Hub      *live.Hub
	Library  *library.Library
	Settings *streamconfig.Store
	Cluster  interface {
		Index() uint64
		Leads() bool
	}
	// AudioOnly reports whether a stream's broadcast is known to have no video.
	AudioOnly func(media.LiveID) bool
	// ImpliedBy is the name of another per-stream setting. A stream that has that setting but no
	// dead air setting is monitored with the default threshold.
	ImpliedBy string

	index   uint64 // state index at which configs was read
	configs map[media.LiveID]setting
}

// List returns this node's broadcasts that have detection turned on, which is the default for
// audio-only broadcasts (see also ImpliedBy). On the Raft leader, it also returns the streams that
// should always be on the air but have no broadcast on any node.
func (sel *Selector) List(ctx context.Context) (all []Stream, err error) {
	if err := sel.refresh(ctx); err != nil {
		return nil, err
	}
	for _, id := range sel.Lives.LocalStreams() {
		config, ok := sel.configs[id]
		if !ok && sel.AudioOnly(id) {
			config.Seconds = defaultSeconds
		}
		if config.Seconds > 0 {
			all = append(all, Stream{
				ID:        id,
				Threshold: time.Duration(config.Seconds) * time.Second,
				HasSource: sel.Lives.HasSource(id),
				Window:    audioWindow(sel.Hub, id),
			})
		}
	}
	all = append(all, sel.missingBroadcasts()...)
	return all, nil
}

// missingBroadcasts returns the streams that should always be on the air, but have no broadcast.
func (sel *Selector) missingBroadcasts() (all []Stream) {
	for id, config := range sel.configs {
		// Only the leader checks for a missing broadcast, so that it is reported once. A stream
		// that is live on this node is checked like any other.
		if !config.Always || config.Seconds == 0 || sel.Lives.IsLocal(id) || !sel.Cluster.Leads() {
			continue
		}
		if v, ok := sel.Library.Video(string(id)); ok && v.State == catalog.WaitingForLive {
			all = append(all, Stream{ID: id, Threshold: time.Duration(config.Seconds) * time.Second})
		}
	}
	return all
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
		isImplied := e.Name == sel.ImpliedBy && !hasConfig // it must not replace an explicit setting
		if isExplicit || isImplied {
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
