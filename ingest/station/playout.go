package station

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"time"

	"shoal/ingest/fallback"
	"shoal/ingest/internal/playout"
	"shoal/ingest/internal/remote"
	"shoal/ingest/internal/rotation"
	"shoal/internal/api"
	"shoal/internal/catalog/grants"
	"shoal/internal/catalog/stations"
	"shoal/internal/live/jobs"
	"shoal/internal/media"
	"shoal/internal/media/mpegaudio"
	"shoal/internal/sys/recurrence"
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

// schedulePromise declares the health check that a station plays what its schedule says. A failure
// is an error and not just a warning (the false argument).
var schedulePromise = &jobs.Promise{Check: "playout", Failed: jobs.NewReason("playout_failed", false)}

// Register adds the jobs that play schedules and fallbacks, and returns the fallback's routes.
func (s *Service) Register(supervisor *jobs.Supervisor) api.Routes {
	jobs.Register(supervisor, jobs.Spec[stations.Schedule]{
		Name: stations.ScheduleSetting, OnIngestNode: true, Grants: ScheduleGrants, Promise: schedulePromise,
		// Give the job a constant, empty setting, and let it read the schedule from the store.
		// Saving the schedule then does not restart the job and interrupt a track.
		Split: func(schedule stations.Schedule) map[string]stations.Schedule {
			if !isPlayed(&schedule) {
				return nil
			}
			return map[string]stations.Schedule{"": {}}
		},
		Run: func(ctx context.Context, job *jobs.Job, _ stations.Schedule) error {
			return s.opts.Fallback.Play(ctx, job, s.lineup(job.Stream, supervisor.Unconfirmed))
		},
	})
	return fallback.Register(supervisor, s.opts.Fallback)
}

// isPlayed reports whether a schedule, which may be nil, needs its own player.
func isPlayed(schedule *stations.Schedule) bool {
	return schedule.HasPlaylist() || schedule != nil && schedule.Jingles.Playlist != ""
}

// hasMusic reports whether a stream has something to play now without a live source.
func (s *Service) hasMusic(stream *stations.Stream) bool {
	return slices.ContainsFunc(programsAt(stream.Schedule, fallbackOf(stream), s.opts.Now()), func(p fallback.Program) bool {
		// A slot that only relays a URL has just a Name. An unset fallback has none of the three.
		hasContent := p.Name != "" || p.Video != "" || p.Playlist != ""
		return p.Jingles == nil && hasContent
	})
}

// lineup returns the function from which the player gets a stream's programs (see programsAt). It
// caches them, because they are checked several times a second. unconfirmed lists the grants, such
// as relayed URLs, that a restored backup has brought back and that still wait for review.
func (s *Service) lineup(
	id media.LiveID,
	unconfirmed func(context.Context) grants.Waiting,
) func(context.Context) ([]fallback.Program, error) {
	var schedule *stations.Schedule
	var minute time.Time // slots start on the minute
	var waitingCount int
	var programs []fallback.Program
	return func(ctx context.Context) ([]fallback.Program, error) {
		waiting := unconfirmed(ctx)
		stream, err := s.opts.Store.Get(ctx, id)
		if err != nil {
			return nil, err
		}
		if !isPlayed(stream.Schedule) {
			return nil, nil
		}
		now := s.opts.Now().Truncate(time.Minute)
		// Rebuild the programs if the schedule, the minute or the number of grants that wait for
		// review has changed.
		if stream.Schedule != schedule || !now.Equal(minute) || len(waiting) != waitingCount {
			schedule, minute, waitingCount = stream.Schedule, now, len(waiting)
			confirmed := suspendWaiting(schedule, id, waiting)
			programs = programsAt(confirmed, fallbackOf(&stream), now)
			if a := confirmed.At(now); a != nil && isRelayed(confirmed, a.Slot) {
				// programsAt has put the scheduled slot first.
				programs[0].Relay = s.origin(id, confirmed.Origins[a.URL])
			}
		}
		return programs, nil
	}
}

// suspendWaiting returns a copy of a schedule in which the URLs that wait for review are suspended.
func suspendWaiting(schedule *stations.Schedule, id media.LiveID, waiting grants.Waiting) *stations.Schedule {
	confirmed := *schedule
	confirmed.Origins = maps.Clone(schedule.Origins)
	for url, origin := range confirmed.Origins {
		origin.Suspended = origin.Suspended || waiting.Has(URLGrants.Name, string(id), url)
		confirmed.Origins[url] = origin
	}
	return &confirmed
}

// fallbackOf returns a stream's fallback setting. It plays nothing if the stream has none.
func fallbackOf(stream *stations.Stream) (s fallback.Setting) {
	_ = json.Unmarshal([]byte(stream.Fallback), &s)
	return s
}

// programsAt returns the programs to play at a given time, in order of preference: the scheduled
// slot, the music that a show overrides, and the fallback. As a last resort against dead air, the
// playlists of the other slots follow, except those of shows. The jingles, if any, come last.
// filler is the stream's fallback, and schedule may be nil.
func programsAt(schedule *stations.Schedule, filler fallback.Setting, now time.Time) (programs []fallback.Program) {
	if schedule == nil {
		return []fallback.Program{{Setting: filler}}
	}
	setting := func(playlist string, shuffle bool) fallback.Setting {
		return fallback.Setting{Playlist: playlist, Shuffle: shuffle, Consent: (*fallback.Consent)(schedule.Consent)}
	}
	if a := schedule.At(now); a != nil && (a.Playlist != "" || isRelayed(schedule, a.Slot)) {
		programs = append(programs, fallback.Program{Setting: setting(a.Playlist, a.Shuffle), Name: a.Name, Show: a.EpisodeName()})
	}
	addMusic := func(slot *stations.Slot) {
		music := setting(slot.Playlist, slot.Shuffle)
		isListed := slices.ContainsFunc(programs, func(p fallback.Program) bool { return p.Setting == music && p.Show == "" })
		if !slot.Show && slot.Playlist != "" && !isListed {
			programs = append(programs, fallback.Program{Setting: music, Name: slot.Name})
		}
	}
	if a := schedule.MusicAt(now); a != nil {
		addMusic(a.Slot)
	}
	programs = append(programs, fallback.Program{Setting: filler})
	for _, slot := range recurringSlotsFirst(schedule) {
		addMusic(slot)
	}
	if j := schedule.Jingles; j.Playlist != "" {
		zone, _ := schedule.Location()
		jingles := &rotation.Jingles{Every: j.Every, OnTheHour: j.OnTheHour, Zone: zone}
		programs = append(programs, fallback.Program{Setting: setting(j.Playlist, false), Jingles: jingles})
	}
	return programs
}

// recurringSlotsFirst returns a schedule's slots with the one-time slots last, because those may
// hold music that suits only their date.
func recurringSlotsFirst(schedule *stations.Schedule) []*stations.Slot {
	var recurring, oneTime []*stations.Slot
	for i := range schedule.Slots {
		slot := &schedule.Slots[i]
		if slot.Repeat == recurrence.Once {
			oneTime = append(oneTime, slot)
		} else {
			recurring = append(recurring, slot)
		}
	}
	return append(recurring, oneTime...)
}

// origin returns the options with which the player relays a slot's URL, or nil if it is invalid.
func (s *Service) origin(id media.LiveID, o stations.Origin) *playout.Origin {
	u, err := url.Parse(o.URL)
	if err != nil {
		return nil
	}
	return &playout.Origin{ID: fmt.Sprint(o), Options: remote.Options{
		URL: u, Username: o.Username, Password: o.Password, AllowPrivate: o.Admin,
		MaxHeight: 1, // video is discarded, so take the smallest
		Converter: s.opts.Converter, Sandbox: s.opts.Fallback.Player.Sandbox, Memory: s.opts.PullMemory,
		Format: func(ctx context.Context) mpegaudio.Format { return s.Format(ctx, id) },
		IsOwn: func(ctx context.Context, other media.LiveID) bool {
			v, err := s.opts.Catalog.Video(ctx, string(other))
			return err == nil && v.Remote == nil
		},
	}}
}
