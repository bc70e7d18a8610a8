package fallback

import (
	"context"
	"errors"
	"time"

	"shoal/ingest/internal/playout"
	"shoal/internal/api"
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/live/jobs"
	"shoal/internal/media"
	"shoal/internal/media/mpegaudio"
)

// SettingName is the name of the per-stream setting.
const SettingName = "fallback"

// choice is the fallback setting as it appears in API requests and replies.
type choice struct {
	Video          string `json:"video" rule:"line,max=100" doc:"UUID of an upload or replay. Set either this or playlist."`
	Playlist       string `json:"playlist" rule:"line,max=100" doc:"UUID of a playlist."`
	IncludePrivate bool   `json:"includePrivate" doc:"Also broadcast the selected videos that are not public. Only their owner can set this."`
	Shuffle        bool   `json:"shuffle,omitempty" doc:"Play the playlist in random order."`
}

// Options holds the dependencies that all Players on a node share.
type Options struct {
	// Player has the fields that do not depend on the stream: Library, Publish, Fragments, Sandbox
	// and Log.
	Player Player
	// Needed reports whether a stream's broadcast is open and has no source.
	Needed func(media.LiveID) bool
	// Init returns the init segment of a stream's broadcast, or nil.
	Init func(media.LiveID) []byte
	// SetTitle sets a stream's "now playing" title.
	SetTitle func(id media.LiveID, title string)

	// The other fields are optional.

	// HasSchedule reports whether a stream has a schedule. The schedule's job then plays the
	// fallback too.
	HasSchedule func(context.Context, media.LiveID) bool
	// OnProgram is called when a video starts, with the name of its Program.
	OnProgram func(id media.LiveID, name, title string)
	// Station and MediaDeficit work like the Player fields of the same names, but also take a
	// stream ID.
	Station      func(ctx context.Context, id media.LiveID, video int64) (mpegaudio.Format, float64)
	MediaDeficit func(media.LiveID) time.Duration
	// Deck returns the state that a stream's Player shares with its station.
	Deck func(media.LiveID) *playout.Deck
}

// promise declares the health check that the fallback plays when it is needed. A failure is an
// error and not just a warning (the false argument).
var promise = &jobs.Promise{Check: "fallback", Failed: jobs.NewReason("fallback_failed", false)}

// Register adds the job that plays a stream's fallback, and returns the setting's routes.
func Register(s *jobs.Supervisor, o Options) api.Routes {
	jobs.Register(s, jobs.Spec[Setting]{Name: SettingName, OnIngestNode: true, Promise: promise, Run: o.run})
	return api.Setting[choice, Setting, choice]{
		Name: SettingName, Summary: "fallback", Grant: Grants.Name, Save: o.save,
		Show: func(s Setting) choice {
			return choice{
				Video:          s.Video,
				Playlist:       s.Playlist,
				IncludePrivate: s.Consent != nil,
				Shuffle:        s.Shuffle,
			}
		},
	}
}

// Configured returns a function that reports whether a stream has a fallback.
func Configured(settings *streamconfig.Store) func(media.LiveID) bool {
	return func(id media.LiveID) bool {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		s, _ := streamconfig.Get[Setting](ctx, settings, id, SettingName)
		return s != nil
	}
}

// run is the fallback job. It plays nothing while the stream has a schedule, because the schedule's
// job then plays the fallback.
func (o Options) run(ctx context.Context, job *jobs.Job, s Setting) error {
	scheduled := func() bool { return o.HasSchedule != nil && o.HasSchedule(ctx, job.Stream) }
	// o is a copy, so these changes apply only to this job.
	needed := o.Needed
	o.Player.Setting = s
	o.Needed = func(id media.LiveID) bool { return needed(id) && !scheduled() }
	return o.Play(ctx, job, func(context.Context) ([]Program, error) {
		if scheduled() {
			return nil, nil
		}
		return []Program{{Setting: s}}, nil
	})
}

// Play runs a Player as a job. The function argument becomes Player.Programs.
func (o Options) Play(ctx context.Context, job *jobs.Job, programs func(context.Context) ([]Program, error)) error {
	p, id := o.Player, job.Stream
	p.Stream, p.Key = id, job.StreamKey
	p.Programs = programs
	p.OnIdle = job.Waiting
	p.Needed = func() bool { return o.Needed(id) }
	p.Init = func() []byte { return o.Init(id) }
	p.OnPlay = func(title string) { o.SetTitle(id, title) }
	p.onProblem = func(problem error) { p.reportToJob(job, problem) }
	if o.Deck != nil {
		p.deck = o.Deck(id)
	}
	p.OnProgram = func(name, title string, problem error) {
		p.onProblem(problem)
		if o.OnProgram != nil {
			o.OnProgram(id, name, title)
		}
	}
	if o.Station != nil {
		p.Station = func(ctx context.Context, video int64) (mpegaudio.Format, float64) { return o.Station(ctx, id, video) }
	}
	if o.MediaDeficit != nil {
		p.MediaDeficit = func() time.Duration { return o.MediaDeficit(id) }
	}
	return jobs.WithReason(p.Run(ctx), map[string]error{"nothing_to_play": ErrNothingToPlay})
}

// reportToJob shows a problem in the job's status. If the scheduled program is on the air despite
// the problem, as after a skipped track, the job counts as Recovered. Otherwise it is Degraded. A
// nil problem clears the status's problem.
func (p *Player) reportToJob(job *jobs.Job, problem error) {
	reasons := map[string]error{"empty_playlist": ErrEmptyProgram, "unreadable": ErrUnreadable, "relay_failed": errRelayFailed}
	if problem != nil && !p.isOffSchedule() {
		job.Recovered(jobs.WithReason(problem, reasons))
		return
	}
	job.Degraded(jobs.WithReason(problem, reasons))
}

// save validates a choice and converts it to the stored Setting.
func (o Options) save(ctx context.Context, r api.SettingRequest, in choice, _ *Setting) (Setting, error) {
	field := "video"
	if in.Playlist != "" {
		field = "playlist"
	}
	if (in.Video == "") == (in.Playlist == "") {
		return Setting{}, api.Invalid("video", "or playlist must be set, but not both")
	}
	choose := o.Player.Library.Choose
	if o.Station != nil {
		// Only a radio station has a fixed format. The video ID matters only for the gain, which is
		// not needed.
		const noVideo = 0
		if format, _ := o.Station(ctx, r.Video.LiveID(), noVideo); format.Codec != 0 {
			choose = o.Player.Library.ChooseForStation
		}
	}
	s, err := choose(ctx, r.Video, r.User.ID, in.Video, in.Playlist, in.IncludePrivate)
	s.Shuffle = in.Shuffle
	s.AddedBy = r.User.ID
	switch {
	case errors.Is(err, ErrNotFound):
		err = api.Invalid(field, "must be ready to play, be stored on this instance, and be public or belong to the stream's owner")
	case errors.Is(err, ErrNothingToPlay):
		err = api.Invalid(field, "has no videos that can be played")
	case errors.Is(err, ErrConsent):
		err = api.Invalid("includePrivate", "must be set to broadcast videos that are not public")
	case errors.Is(err, ErrNotOwner):
		err = api.Invalid("includePrivate", "can be set only by the owner of the videos")
	}
	return s, err
}
