package app

import (
	"context"

	"shoal/cluster/state"
	"shoal/internal/event/languages"
	"shoal/internal/live"
	"shoal/internal/live/broadcast"
	"shoal/internal/live/m3u8"
	"shoal/internal/media"
	"shoal/internal/storage/replaylanguages"
	"shoal/relay/icecast"
	"shoal/relay/moq"
	"shoal/relay/vod"
	"shoal/relay/whep"
	"shoal/segmenter/cutter"
	"shoal/segmenter/replay"
)

// attachLanguages serves the routes for interpreters and their listeners.
func (n *features) attachLanguages() {
	routes := languages.API{
		Register: n.languages, Lives: n.lives, Interrupted: n.controller.Interrupted, HasWebRTC: n.webrtc.IsOn, SoundCards: n.capture,
		CanRecord: n.upgradedTo(state.CommandSet070),
	}
	if n.whep != nil {
		routes.WHEP = whep.Prefix
	}
	if n.moq != nil {
		routes.Push = moq.Prefix
	}
	if n.radio != nil {
		routes.Listen = icecast.Prefix
	}
	routes.RegisterJobs(n.jobs)
	n.mount(routes)
	n.serve(untilCanceled("languages", n.languages.Store.WatchTalks))
	n.checks.Add(routes.RecordingCheck(n.recorder.Languages))
	n.mount(replaylanguages.Routes{Store: n.replayLanguages, Replicas: n.replicas, FilePath: vod.LanguagePath})
}

// newLanguageRecorder returns the part that adds interpreters' audio to recordings.
func (n *streams) newLanguageRecorder(store *languages.Store) *replay.Languages {
	find := func(id media.LiveID) (*live.Stream, bool) {
		if n.relay == nil {
			return n.hub.Stream(id)
		}
		return n.relay.Request(id)
	}
	fetch := func(ctx context.Context, s *media.Segment) {
		if n.relay != nil {
			const count = 1
			_, _ = n.relay.Fetch(ctx, s.Init.Live, m3u8.SegmentName(media.Main, s.Init.Epoch, s.Number, count)) // the mixer retries
		}
	}
	ingestNode := func(id media.LiveID) string {
		status, _ := n.later.broadcastStatus(id)
		return status.Node
	}
	return replay.NewLanguages(replay.LanguageOptions{
		Store:      store,
		Find:       find,
		Fetch:      fetch,
		IngestNode: ingestNode,
		IsOnline:   n.agent.Alive,
		Sandbox:    n.sandbox,
	})
}

// isLanguage reports whether a stream is an interpreter's audio. Any other stream is its own
// parent.
func (n *streams) isLanguage(id media.LiveID) bool { return n.languages.Store.Parent(id) != id }

// newCutter implements broadcast.NewCutter. The listeners of a language (an interpreter's audio)
// sit in the room and need the lowest latency, so its audio frames are sent one by one instead of
// being grouped.
func (n *streams) newCutter(id media.LiveID, e media.Epoch, at media.Position, out broadcast.Output) broadcast.Cutter {
	cfg := cutter.DefaultConfig()
	if n.isLanguage(id) {
		cfg.AudioPartTarget, cfg.SingleAudioFrames = cfg.PartTarget, true
	}
	return cutter.New(id, e, at, out, cfg)
}
