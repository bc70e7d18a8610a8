// Package station runs radio stations. It plays the weekly schedule, authenticates presenters,
// saves each show as a named replay, and keeps the play log. It builds on three other features:
// fallback playback (package fallback), track titles, and rollover (the splitting of a long
// recording into several replays).
package station

import (
	"context"
	"errors"
	"sync"
	"time"

	"shoal/ingest/convert"
	"shoal/ingest/fallback"
	"shoal/ingest/internal/playout"
	"shoal/internal/catalog"
	"shoal/internal/catalog/grants"
	"shoal/internal/catalog/stations"
	"shoal/internal/live/broadcast"
	"shoal/internal/live/titles"
	"shoal/internal/media"
	"shoal/internal/media/mpegaudio"
	"shoal/internal/network/rpc"
	"shoal/internal/sys/budget"
)

// Broadcasts controls the broadcasts on all nodes.
type Broadcasts interface {
	Inspect(context.Context, media.LiveID) (broadcast.Status, bool)
	Expel(media.LiveID) // disconnects the stream's source
}

// Options holds the dependencies of a Service.
type Options struct {
	Store      *stations.Store
	Catalog    *catalog.Catalog
	Lives      *broadcast.Lives // the broadcasts on this node
	Broadcasts Broadcasts       // the broadcasts on all nodes
	PlayLog    *PlayLog
	// Fallback configures the player for both fallbacks and schedules. New sets its fields
	// HasSchedule, Station and Deck.
	Fallback fallback.Options
	// Title returns a stream's current title.
	Title func(media.LiveID) string
	// Listeners returns the number of a stream's listeners on all nodes.
	Listeners func(liveID string) int
	// Now returns the cluster's time.
	Now func() time.Time

	// The other fields are optional.

	// Review holds back a schedule that a restore has brought back.
	Review *grants.Review
	// SetTrack replaces Fallback.SetTitle, and also receives the track's tags.
	SetTrack func(id media.LiveID, title string, track titles.Track)
	// Self is this node's ID, Peers lists the other reachable nodes, and Open connects to one.
	Self  string
	Peers func() []string
	Open  rpc.Open
	// Upgraded reports whether every node supports all features of a station.
	Upgraded func() bool
	// SupportsDates reports whether every node supports slots that differ from week to week.
	SupportsDates func() bool
	// WebRTC reports whether the node accepts a browser's microphone.
	WebRTC bool
	// WebRTCTurnedOn, if set, reports whether it has begun to accept one since the start.
	WebRTCTurnedOn func() bool
	// HasCalendar reports whether a stream goes live and ends by itself.
	HasCalendar func(ctx context.Context, uuid string) (bool, error)
	// Converter converts the audio of relayed streams.
	Converter *convert.Converter
	// PullMemory is the part of the node's budget that holds the media of relayed URLs.
	PullMemory *budget.Pool
	// Silent reports whether a stream on this node has been silent for the given time.
	Silent func(context.Context, media.LiveID, time.Duration) bool
	// Audible reports whether MP3 or ADTS frames contain sound.
	Audible func(ctx context.Context, frames []byte) bool
}

// Service runs a node's stations. It is safe for concurrent use.
type Service struct {
	opts     Options
	admitted chan struct{} // wakes Run

	mu      sync.Mutex
	streams map[media.LiveID]*streamState
}

// New returns a Service.
func New(o Options) *Service {
	s := &Service{opts: o, admitted: make(chan struct{}, 1), streams: map[media.LiveID]*streamState{}}
	f := &s.opts.Fallback
	f.HasSchedule = func(ctx context.Context, id media.LiveID) bool {
		stream, _ := o.Store.Get(ctx, id)
		return isPlayed(stream.Schedule)
	}
	if o.SetTrack != nil {
		f.SetTitle = s.announce
	}
	f.Deck = func(id media.LiveID) *playout.Deck { return s.state(id).deck }
	f.Station = func(ctx context.Context, id media.LiveID, video int64) (mpegaudio.Format, float64) {
		gain, _ := o.Store.Gain(ctx, video) // on an error, play at the original volume
		return s.Format(ctx, id), gain
	}
	return s
}

// Format returns a station's format, or zero for any other stream.
func (s *Service) Format(ctx context.Context, id media.LiveID) mpegaudio.Format {
	if stream, _ := s.opts.Store.Get(ctx, id); stream.Station != nil {
		return stream.Station.Format()
	}
	return mpegaudio.Format{}
}

// StreamByPassword returns the stream that a password identifies, for setting its title. The
// password is a stream key or a presenter's password; any other value gives
// broadcast.ErrUnknownKey. For a presenter who is not on the air, StreamByPassword returns "", so
// that the presenter's software does not announce tracks that are only being prepared.
func (s *Service) StreamByPassword(ctx context.Context, password string) (media.LiveID, error) {
	presenter, key, err := s.opts.Store.Login(ctx, password)
	// Login returns the stream key for a presenter's password. Any other password may be a key
	// itself.
	if presenter == "" {
		key = password
	}
	v, keyErr := s.opts.Catalog.LiveByKey(ctx, key)
	switch {
	case errors.Is(keyErr, catalog.ErrNotFound) && err == nil:
		return "", broadcast.ErrUnknownKey
	case keyErr != nil:
		return "", errors.Join(keyErr, err)
	case presenter != "" && s.presenterStream(ctx, v.LiveID(), presenter) == "":
		// A presenter who is being checked for silence (see audition) is not on the air yet. An
		// Icecast source looks its stream up only once, just after it was accepted, so that one
		// lookup must still succeed.
		if _, ok := s.state(v.LiveID()).auditioning.LoadAndDelete(presenter); !ok {
			return "", nil
		}
	}
	return v.LiveID(), nil
}

// presenterStream returns the ID of the stream that has the presenter as its source, checking both
// the given stream and its rehearsal. It returns "" if the presenter is connected to neither.
func (s *Service) presenterStream(ctx context.Context, id media.LiveID, presenter string) media.LiveID {
	for _, id := range []media.LiveID{id, catalog.RehearsalID(id)} {
		status, _ := s.opts.Broadcasts.Inspect(ctx, id)
		if sourceOf(&status) == stations.SourcePresenter && status.SourceName == presenter {
			return id
		}
	}
	return ""
}

// sourceOf returns the kind of source that feeds a broadcast, or "" if there is no source.
func sourceOf(s *broadcast.Status) string {
	switch {
	case s.State != broadcast.Running:
		return ""
	// For the fallback player, SourceName is the name of the scheduled slot that it is playing.
	case s.Fallback && s.SourceName != "":
		return stations.SourceSchedule
	case s.Fallback, s.Protocol == fallback.Protocol:
		return stations.SourceFallback
	case s.SourceName != "":
		return stations.SourcePresenter
	}
	return stations.SourceEncoder
}
