package station

import (
	"context"
	"errors"
	"time"

	"shoal/cluster/state"
	"shoal/internal/catalog/stations"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
)

// maxNewRecordingDuration is the maximum length of a recording that counts as new when
// Shows.Recording first sees it. A longer recording began before the schedule was saved.
const maxNewRecordingDuration = time.Minute

// Shows tracks which scheduled show each recording belongs to, so that every show gets its own
// replay. It implements register.Shows.
type Shows struct {
	Store  *stations.Store
	Status func(media.LiveID) (broadcast.Status, bool)
	Now    func() time.Time
}

// Recording reports whether a stream is recording a show, and whether a show has started or ended
// since the recording began. It is first called 30 s into a recording. The recording is therefore
// assigned to a show even if the presenter started a little early.
func (s Shows) Recording(ctx context.Context, id media.LiveID) (isShow, showChanged bool, err error) {
	stream, err := s.Store.Get(ctx, id)
	if err != nil || stream.Station == nil && stream.Schedule == nil {
		return false, false, err
	}
	status, _ := s.Status(id)
	name, known, err := s.Store.Episode(ctx, status.Session)
	scheduledName := stream.Schedule.At(s.Now()).EpisodeName()
	if err == nil && !known && stream.Schedule != nil {
		if status.Recording.Duration < maxNewRecordingDuration {
			name = scheduledName
		}
		if err = s.Store.SetEpisode(ctx, status.Session, name); errors.Is(err, state.ErrNotYet) {
			return false, false, nil
		}
	}
	return name != "", name != scheduledName, err
}

// ReplayName returns the name of the show that a session has recorded, or "".
func (s Shows) ReplayName(ctx context.Context, session string) string {
	name, _, _ := s.Store.Episode(ctx, session) // a default name is better than no replay
	return name
}
