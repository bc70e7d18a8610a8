package station

import (
	"context"
	"encoding/json"
	"time"

	"shoal/ingest/fallback"
	"shoal/internal/api"
	"shoal/internal/catalog/stations"
	"shoal/internal/live/jobs"
	"shoal/internal/media"
)

// HasFallback implements broadcast.Options.HasFallback. A scheduled playlist counts as a fallback.
func HasFallback(store *stations.Store) func(media.LiveID) bool {
	return func(id media.LiveID) bool {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		stream, _ := store.Get(ctx, id)
		return stream.Fallback != "" || stream.Schedule.HasPlaylist()
	}
}

// Register adds the jobs that play schedules and fallbacks, and returns the fallback's routes.
func (s *Service) Register(supervisor *jobs.Supervisor) api.Routes {
	jobs.Register(supervisor, jobs.Spec[stations.Schedule]{
		Name: stations.ScheduleSetting, OnIngestNode: true,
		// Give the job a constant, empty setting, and let it read the schedule from the store.
		// Saving the schedule then does not restart the job and interrupt a track.
		Split: func(schedule stations.Schedule) map[string]stations.Schedule {
			if !schedule.HasPlaylist() {
				return nil
			}
			return map[string]stations.Schedule{"": {}}
		},
		Run: func(ctx context.Context, job *jobs.Job, _ stations.Schedule) error {
			lineup := lineup{}
			return s.opts.Fallback.Play(ctx, job, func(ctx context.Context) ([]fallback.Program, error) {
				stream, err := s.opts.Store.Get(ctx, job.Stream)
				if err != nil {
					return nil, err
				}
				return lineup.programsAt(&stream, s.opts.Now())
			})
		},
	})
	return fallback.Register(supervisor, s.opts.Fallback)
}

// lineup caches a stream's programs, which are checked several times a second.
type lineup struct {
	schedule *stations.Schedule
	minute   time.Time // slots start on the minute
	programs []fallback.Program
}

// programsAt returns the programs to play at a given time, in order of preference. The scheduled
// playlist comes first, and then the fallback. As a last resort against dead air, the playlists of
// the other slots follow, except for slots that are shows.
func (l *lineup) programsAt(stream *stations.Stream, now time.Time) ([]fallback.Program, error) {
	schedule, minute := stream.Schedule, now.Truncate(time.Minute)
	if !schedule.HasPlaylist() {
		return nil, nil
	}
	if schedule == l.schedule && minute.Equal(l.minute) {
		return l.programs, nil
	}
	setting := func(slot *stations.Slot) fallback.Setting {
		return fallback.Setting{Playlist: slot.Playlist, Consent: (*fallback.Consent)(schedule.Consent)}
	}
	var programs []fallback.Program
	if a := schedule.At(now); a != nil && a.Playlist != "" {
		programs = append(programs, fallback.Program{Setting: setting(a.Slot), Name: a.Name, Show: a.EpisodeName()})
	}
	var filler fallback.Program // plays nothing if there is no fallback
	if stream.Fallback != "" {
		if err := json.Unmarshal([]byte(stream.Fallback), &filler.Setting); err != nil {
			return nil, err
		}
	}
	programs = append(programs, filler)
	listed := map[string]bool{"": true}
	for i := range schedule.Slots {
		if slot := &schedule.Slots[i]; !slot.Show && !listed[slot.Playlist] {
			listed[slot.Playlist] = true
			programs = append(programs, fallback.Program{Setting: setting(slot)})
		}
	}
	*l = lineup{schedule, minute, programs}
	return programs, nil
}
