package station

import (
	"context"
	"errors"
	"time"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/grants"
	"shoal/internal/catalog/stations"
	"shoal/internal/live"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
)

// A station's broadcast is recorded as a series of sessions, each of which becomes one replay. A
// rollover ends one session and starts the next. This file decides when to roll over, so that each
// scheduled show gets a session of its own, called an episode. Everything between shows is "music",
// and has the episode name "". A station may publish only its shows (ShowsOnly). Any replay that
// contains music must then stay private ("withheld").

// maxNewRecordingDuration is the maximum length of a recording that counts as new when
// Shows.Recording first sees it. A longer recording began before the schedule was saved.
const maxNewRecordingDuration = time.Minute

// These apply if a station publishes only its shows.
const (
	// minEpisodeLength keeps a failed attempt to connect out of the podcast.
	minEpisodeLength = 5 * time.Second
	// maxOverrun is how late an episode can be cut and still be published. A rollover waits while
	// the cluster has no quorum.
	maxOverrun = 2 * time.Minute
)

// Shows tracks which scheduled show each recording belongs to, so that every show gets its own
// replay. It implements register.Shows.
type Shows struct {
	Store   *stations.Store
	Catalog *catalog.Catalog
	Review  *grants.Review // may be nil
	Status  func(media.LiveID) (broadcast.Status, bool)
	Now     func() time.Time
	// CanOmitMusic, if set, reports whether every node leaves unrecorded media out of its recording.
	CanOmitMusic func() bool
}

// Recording reports whether a stream is recording a show, and whether a show has started or ended
// since the recording began. It is first called 30 s into a recording. The recording is therefore
// assigned to a show even if the presenter started a little early.
func (s Shows) Recording(ctx context.Context, id media.LiveID) (isShow, showChanged bool, err error) {
	stream, err := s.Store.Get(ctx, id)
	if err != nil {
		return false, false, err
	}
	if stream.Station == nil && stream.Schedule == nil {
		return false, false, nil
	}
	status, _ := s.Status(id)
	// name is the show that the recording is assigned to, and scheduledName the one that should be
	// recorded now. Both are "" for music. known is false until the recording has been assigned.
	name, known, err := s.Store.Episode(ctx, status.Session)
	scheduledName := s.showToRecord(&stream, &status, name)
	// Music from the fallback player spoils an episode only if the station publishes only shows.
	hasUnwantedMusic := stream.Station.ShowsOnly() && status.Recording.Fallback
	// Assign the recording now: to the scheduled show if it has only just begun, and otherwise to
	// music.
	if err == nil && !known && stream.Schedule != nil {
		if status.Recording.Duration < maxNewRecordingDuration && !hasUnwantedMusic {
			name = scheduledName
		}
		if err = s.Store.SetEpisode(ctx, status.Session, name); errors.Is(err, state.ErrNotYet) {
			return false, false, nil
		}
	}
	isShow = name != ""
	showChanged = name != scheduledName || isShow && hasUnwantedMusic // music in an episode ends it too
	return isShow, showChanged, err
}

// showToRecord returns the episode name under which a stream should be recorded now. The argument
// assigned is the name that its current recording has.
func (s Shows) showToRecord(stream *stations.Stream, status *broadcast.Status, assigned string) string {
	scheduled := stream.Schedule.At(s.Now()).EpisodeName()
	switch {
	case !stream.Station.ShowsOnly(): // the schedule alone decides
		return scheduled
	case status.Filler: // music is filling in, whatever the schedule says
		return ""
	case assigned != "" && assigned == stream.Schedule.At(s.Now().Add(-live.TargetDuration)).EpisodeName():
		// Treat the show as running for one more segment. A rollover cuts one segment in the past,
		// and would otherwise cut off the show's end.
		return assigned
	}
	return scheduled
}

// ReplayName returns the name of the show that a session has recorded, or "".
func (s Shows) ReplayName(ctx context.Context, session string) string {
	name, _, _ := s.Store.Episode(ctx, session) // a default name is better than no replay
	return name
}

// SeparatesFallback implements broadcast.SourceCuts. It reports whether a station publishes only
// its shows, so that its music must be recorded apart from them.
func (s Shows) SeparatesFallback(ctx context.Context, id media.LiveID) bool {
	// After an error the result is false, and music may be recorded into an episode. That is safe,
	// because Finish keeps such an episode private.
	stream, _ := s.Store.Get(ctx, id)
	return stream.Station.ShowsOnly()
}

// ShowEnded implements broadcast.SourceCuts. It reports whether the schedule has moved on from what
// a session is recording.
func (s Shows) ShowEnded(ctx context.Context, id media.LiveID, session string) bool {
	stream, err := s.Store.Get(ctx, id)
	name, known := s.recordedShow(ctx, stream.Schedule, session)
	return err == nil && known && name != stream.Schedule.At(s.Now()).EpisodeName()
}

// AwaitsSource implements broadcast.SourceCuts. It reports whether a session's show is still
// scheduled, so that its recording can leave out the music until the presenter returns.
func (s Shows) AwaitsSource(ctx context.Context, id media.LiveID, session string) bool {
	stream, _ := s.Store.Get(ctx, id) // after any error, the episode ends
	name, _ := s.recordedShow(ctx, stream.Schedule, session)
	isRunning := name != "" && name == stream.Schedule.At(s.Now()).EpisodeName()
	return isRunning && s.CanOmitMusic != nil && s.CanOmitMusic()
}

// recordedShow returns the name of a session's episode. A session that is too short for Recording to
// have seen belongs to the show in which it started, if there is one.
func (s Shows) recordedShow(ctx context.Context, schedule *stations.Schedule, session string) (name string, known bool) {
	name, known, _ = s.Store.Episode(ctx, session)
	if known {
		return name, true
	}
	if entry, err := s.Catalog.Session(ctx, session); err == nil {
		name = schedule.At(entry.Start).EpisodeName()
	}
	return name, name != ""
}

// Finish reports whether a session's replay must be private, because its station publishes only
// shows and the session has recorded something else. It also assigns a show to a recording that was
// too short for Recording to see.
func (s Shows) Finish(ctx context.Context, session string, recorded broadcast.Recorded) (withheld bool, err error) {
	entry, stream, err := s.lookUp(ctx, session)
	if err != nil {
		return false, err
	}
	if !stream.Station.ShowsOnly() {
		return false, nil
	}
	// recorded.Fallback means that some of the recording is music.
	withheld = recorded.Fallback || recorded.Duration < minEpisodeLength
	name, known, err := s.Store.Episode(ctx, session)
	if err == nil && !known && stream.Schedule != nil {
		if !withheld && recorded.Duration < maxNewRecordingDuration {
			// Use the show that was scheduled at the middle of the recording.
			name = stream.Schedule.At(entry.Start.Add(recorded.Duration / 2)).EpisodeName()
		}
		if s.Store.SetEpisode(ctx, session, name) != nil {
			name = "" // a full disk refuses the name, and the session must still end
		}
	}
	if err != nil {
		return true, err
	}
	if withheld || name == "" {
		return true, nil
	}
	return hasOverrun(stream.Schedule, name, entry.Start, recorded.Duration), nil
}

// hasOverrun reports whether an episode continued for more than maxOverrun after its show's
// scheduled end. An episode may start a little early, so its show is searched for up to
// maxNewRecordingDuration after start.
func hasOverrun(schedule *stations.Schedule, name string, start time.Time, length time.Duration) bool {
	for _, airing := range schedule.Between(start, start.Add(maxNewRecordingDuration)) {
		if airing.EpisodeName() == name {
			return start.Add(length).Sub(airing.End) > maxOverrun
		}
	}
	return false
}

// ExcludesMusic reports whether a session is an episode of a station that publishes only shows.
func (s Shows) ExcludesMusic(ctx context.Context, session string) (bool, error) {
	_, stream, err := s.lookUp(ctx, session)
	if err != nil {
		return false, err
	}
	if !stream.Station.ShowsOnly() {
		return false, nil
	}
	name, _, err := s.Store.Episode(ctx, session)
	return name != "", err
}

// MusicRecovered makes a session's replay private if its station publishes only shows. It is called
// before recovered media that contains music is added to the replay. Such media can come from a
// node that kept recording while it was cut off from the cluster.
func (s Shows) MusicRecovered(ctx context.Context, session string) error {
	entry, stream, err := s.lookUp(ctx, session)
	if err == nil && stream.Station.ShowsOnly() && entry.Replay != "" {
		_, err = s.Catalog.UpdateVideo(ctx, entry.Replay, catalog.VideoChange{Privacy: new(catalog.Private)})
	}
	return err
}

// lookUp returns a session and its stream's settings, which are zero if the session is unknown.
func (s Shows) lookUp(ctx context.Context, session string) (entry catalog.Session, stream stations.Stream, err error) {
	entry, err = s.Catalog.Session(ctx, session)
	if err == nil {
		stream, err = s.Store.Get(ctx, media.LiveID(entry.Video))
	} else if errors.Is(err, catalog.ErrNotFound) {
		err = nil
	}
	return entry, stream, err
}
