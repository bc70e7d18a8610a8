// Package stations stores the data of radio stations. A station is a live stream that has an
// Icecast mount name, presenters and a weekly schedule.
//
// The name, presenters and schedule are stored as stream settings (see package streamconfig). The
// play log, episodes (recordings of scheduled shows) and loudness of uploads are stored in this
// package's own tables. Package ingest/station uses this data to run the broadcast.
package stations

import (
	"context"
	"errors"
	"strings"
	"sync"

	"shoal/cluster/state"
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/media"
	"shoal/internal/media/mpegaudio"
)

// Names of the stream settings.
const (
	StationSetting  = "station"
	ScheduleSetting = "schedule"
	fallbackSetting = "fallback"
	// Each presenter is stored as a separate setting, so that no concurrent change can undo a
	// revocation.
	PresenterPrefix = "presenter/"
)

// Settings holds a station's name and codec. A stream is a station if it has these settings.
type Settings struct {
	Name    string `json:"name" narrow:"title" rule:"line,max=100" doc:"The mount point on the Icecast port, and the name under /listen/. May be empty."`
	Codec   string `json:"codec" narrow:"none" enum:"mp3,aac" doc:"What the station broadcasts: MP3 at 44.1 kHz (the default) or AAC at 48 kHz, in stereo."`
	Publish string `json:"publish,omitempty" narrow:"prefer=shows" enum:"shows,all" doc:"Which replays get the stream's replay privacy; the others are private. Unchanged if omitted. A new station has shows. One from an earlier release has no value, which works like all."`
}

// PublishShows is the value of Settings.Publish that keeps the time between shows private.
const PublishShows = "shows"

// ShowsOnly reports whether only the replays of shows are published. s may be nil.
func (s *Settings) ShowsOnly() bool { return s != nil && s.Publish == PublishShows }

// Format returns the format to which the station converts all audio. Uploads are stored in one of
// the same two formats.
func (s *Settings) Format() mpegaudio.Format {
	if s.Codec == "aac" {
		return mpegaudio.Format{Codec: mpegaudio.AAC, SampleRate: 48000, Channels: 2}
	}
	return mpegaudio.Format{Codec: mpegaudio.MP3, SampleRate: 44100, Channels: 2}
}

// Stream holds a live stream's radio settings. It is shared and must not be modified.
type Stream struct {
	Station    *Settings // nil unless the stream is a station
	Schedule   *Schedule // nil if it has none
	Archive    *Archive  // nil if it has none
	Presenters []Presenter
	// Fallback is the stream's fallback setting as JSON (see package ingest/fallback), or "".
	Fallback string
}

// Store reads and changes stations. It is safe for concurrent use.
type Store struct {
	proposer state.Proposer
	reader   state.Reader
	settings *streamconfig.Store

	mu     sync.Mutex
	cached *snapshot
}

// snapshot holds all stations at one index of the state. It is cached because the settings are
// needed for every listener, source and segment.
type snapshot struct {
	index   uint64
	streams map[media.LiveID]Stream
	names   map[string]media.LiveID // by station name in lower case
	logins  map[string]login        // by presenter ID
}

// New returns a Store for the replicated state.
func New(p state.Proposer, r state.Reader) *Store {
	settings := streamconfig.New(p, r, StationDeclaration, ScheduleDeclaration, PresenterDeclaration)
	return &Store{proposer: p, reader: r, settings: settings}
}

// Get returns a stream's settings.
func (s *Store) Get(ctx context.Context, id media.LiveID) (Stream, error) {
	snap, err := s.load(ctx)
	return snap.streams[id], err
}

// load returns the current snapshot, which is cached. The result is not nil, even with an error.
func (s *Store) load(ctx context.Context) (*snapshot, error) {
	index := s.reader.Index()
	s.mu.Lock()
	snap := s.cached
	s.mu.Unlock()
	if snap != nil && snap.index == index {
		return snap, nil
	}
	snap = &snapshot{index, map[media.LiveID]Stream{}, map[string]media.LiveID{}, map[string]login{}}
	entries, err := s.settings.List(ctx, "") // the empty name lists all settings
	for _, e := range entries {
		err = errors.Join(err, snap.add(e))
	}
	if err == nil {
		s.mu.Lock()
		s.cached = snap
		s.mu.Unlock()
	}
	return snap, err
}

// add adds one stream setting to the snapshot. It ignores the settings of other features.
func (snap *snapshot) add(e streamconfig.Entry) (err error) {
	stream := snap.streams[e.Stream]
	switch {
	case e.Name == StationSetting:
		stream.Station = new(Settings)
		err = e.Decode(stream.Station)
		// If two requests took a name at the same moment, the older stream keeps the name.
		if name := strings.ToLower(stream.Station.Name); name != "" && snap.names[name] == "" {
			snap.names[name] = e.Stream
		}
	case e.Name == ScheduleSetting:
		stream.Schedule = new(Schedule)
		err = e.Decode(stream.Schedule)
	case e.Name == ArchiveSetting:
		stream.Archive = new(Archive)
		err = e.Decode(stream.Archive)
	case e.Name == fallbackSetting:
		stream.Fallback = e.JSON
	case strings.HasPrefix(e.Name, PresenterPrefix):
		var p Presenter
		err = e.Decode(&p)
		stream.Presenters = append(stream.Presenters, p)
		snap.logins[p.ID()] = login{p, e.Key}
	default:
		return nil
	}
	snap.streams[e.Stream] = stream
	return err
}
