package station

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"

	"shoal/cluster/state"
	"shoal/ingest/fallback"
	"shoal/ingest/pull"
	"shoal/internal/api"
	"shoal/internal/catalog/stations"
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/network/fetch"
)

// scheduleForm is the weekly schedule as it appears in API requests and replies.
type scheduleForm struct {
	TimeZone       string           `json:"timeZone" rule:"required,line,max=64" doc:"An IANA name such as Europe/Paris."`
	Slots          []stations.Slot  `json:"slots" rule:"max=100" doc:"A show may overlap slots that are not shows. No others may overlap."`
	IncludePrivate bool             `json:"includePrivate" doc:"Also broadcast the playlists' videos that are not public, including those added later. Only their owner can set this."`
	Jingles        stations.Jingles `json:"jingles,omitzero"`

	SuspendedURLs []string `json:"suspendedUrls,omitempty" rule:"max=100" item:"line,max=2000" doc:"URLs that are not relayed, because a user who may have entered them lost access. Ignored in requests."`
	ResumeURL     string   `json:"resumeUrl,omitempty" rule:"line,max=2000" doc:"In a request, one of suspendedUrls to relay again."`
}

// saveSchedule validates a schedule and converts it to its stored form. It replaces each playlist
// reference with the playlist's UUID, and records the owner's consent to broadcast non-public
// videos.
func (s *Service) saveSchedule(
	ctx context.Context,
	r api.SettingRequest,
	in scheduleForm,
	_ *stations.Schedule,
) (stations.Schedule, error) {
	schedule := stations.Schedule{TimeZone: in.TimeZone, Slots: in.Slots, Jingles: in.Jingles, Origins: map[string]stations.Origin{}}
	schedule.AddedBy = r.User.ID
	if _, err := schedule.Location(); err != nil {
		return schedule, api.Invalid("timeZone", "must be the name of a time zone, such as Europe/Paris")
	}
	stream, err := s.opts.Store.Get(ctx, r.Video.LiveID())
	if err != nil {
		return schedule, err
	}
	for i := range in.Slots {
		if err := checkSlot(&in.Slots[i], i, &stream); err != nil {
			return schedule, err
		}
		if err := addOrigin(&schedule, i, &stream, r); err != nil {
			return schedule, err
		}
	}
	resumeURL(&schedule, in.ResumeURL, r.User.ID)
	if e, ok := errors.AsType[*stations.SlotError](schedule.CheckSlots(s.opts.Now())); ok {
		return schedule, api.Invalid(slotField(e.Index, e.Field), e.Text)
	}
	if j := in.Jingles; j.Playlist != "" && j.Every == 0 && !j.OnTheHour {
		return schedule, api.Invalid("jingles.every", "must be at least 1, unless jingles play on the hour")
	}
	if err := s.checkUpgraded(); err != nil && schedule.NeedsUpgrade() {
		return schedule, err
	}
	hasDates := slices.ContainsFunc(schedule.Slots, func(slot stations.Slot) bool { return !slot.IsEveryWeek() })
	if hasDates && s.opts.SupportsDates != nil && !s.opts.SupportsDates() {
		return schedule, state.ErrNotYet // an older node would play the slot every week
	}
	err = s.choosePlaylists(ctx, r, &schedule, in.IncludePrivate)
	return schedule, err
}

func slotField(index int, name string) string { return fmt.Sprintf("slots[%d].%s", index, name) }

// checkSlot validates a slot's name and presenters. It trims the name, gives each presenter's name
// its saved spelling, and removes duplicates and revoked presenters.
func checkSlot(slot *stations.Slot, index int, stream *stations.Stream) error {
	slot.Name = strings.TrimSpace(slot.Name)
	if slot.Name == "" {
		return api.Invalid(slotField(index, "name"), "must not be blank")
	}
	if len(slot.Presenters) > 0 && !slot.Show {
		return api.Invalid(slotField(index, "presenters"), "can be set only for a show")
	}
	var names []string
	for _, name := range slot.Presenters {
		i := slices.IndexFunc(stream.Presenters, func(p stations.Presenter) bool {
			return strings.EqualFold(p.Name, strings.TrimSpace(name))
		})
		switch {
		// An unknown name is an error, unless the saved schedule has it. That presenter has been
		// revoked since, and is silently dropped.
		case i < 0 && !hasShow(stream.Schedule, name):
			return api.Invalid(slotField(index, "presenters"), fmt.Sprintf("includes %q, who is not a presenter of this station", name))
		case i >= 0 && !slices.Contains(names, stream.Presenters[i].Name):
			names = append(names, stream.Presenters[i].Name)
		}
	}
	slot.Presenters = names
	return nil
}

// hiddenPassword replaces the password of a URL in replies.
const hiddenPassword = "xxxxx"

// addOrigin validates a slot's URL, if it has one. The schedule is shown to users, so addOrigin
// replaces the password in slot.URL with hiddenPassword. It stores the real URL and password as an
// "origin" in schedule.Origins, with slot.URL as the key. An unchanged URL keeps its saved password
// and the privileges of the user who entered it.
func addOrigin(schedule *stations.Schedule, index int, old *stations.Stream, r api.SettingRequest) error {
	slot, field := &schedule.Slots[index], slotField(index, "url")
	slot.URL = strings.TrimSpace(slot.URL)
	if slot.URL == "" {
		return nil
	}
	if old.Station == nil {
		return api.Invalid(field, "can be relayed only by a radio station")
	}
	if old.Schedule != nil && old.Schedule.Origins[slot.URL].URL != "" {
		// The URL was saved before. Keep its old origin, unless an earlier slot of this request has
		// already set one, perhaps with a new password.
		if _, isSet := schedule.Origins[slot.URL]; !isSet {
			schedule.Origins[slot.URL] = old.Schedule.Origins[slot.URL]
		}
		return nil
	}
	invalid := api.Invalid(field, "must be an http:// or https:// URL with a host, or an srt:// URL with a host and port")
	source, err := pull.Request{URL: slot.URL}.Apply(nil)
	if err != nil {
		return invalid
	}
	shown, err := url.Parse(source.URL)
	if err != nil {
		return invalid
	}
	switch {
	case strings.HasPrefix(shown.Scheme, "rtsp"):
		return invalid
	case source.Password == hiddenPassword:
		return api.Invalid(field, "has changed, so its password must be entered again")
	case !r.Admin:
		if err := fetch.CheckHost(source.Host()); err != nil {
			return err
		}
	}
	if source.Username+source.Password != "" {
		shown.User = url.UserPassword(source.Username, hiddenPassword)
	}
	slot.URL = shown.String()
	schedule.Origins[slot.URL] = stations.Origin{
		URL:        source.URL,
		Username:   source.Username,
		Password:   source.Password,
		Admin:      r.Admin,
		Authorship: streamconfig.Authorship{AddedBy: r.User.ID},
	}
	return nil
}

// choosePlaylists checks that the stream may play the playlists of the schedule's slots and
// jingles. It replaces each reference with the playlist's UUID, and adds any consent for non-public
// videos to the schedule. It also rejects a slot that has nothing to play and is not a show.
func (s *Service) choosePlaylists(ctx context.Context, r api.SettingRequest, schedule *stations.Schedule, includePrivate bool) error {
	// uuids maps the references that have been checked to their UUIDs. "" means no playlist.
	uuids := map[string]string{"": ""}
	choose := func(playlist *string, field, name string) error {
		if uuid, ok := uuids[*playlist]; ok {
			*playlist = uuid
			return nil
		}
		const noVideo = ""
		choice, err := s.opts.Fallback.Player.Library.ChooseForStation(ctx, r.Video, r.User.ID, noVideo, *playlist, includePrivate)
		if err != nil {
			return playlistError(err, field, name)
		}
		if choice.Consent != nil {
			addConsent(schedule, choice.Consent)
		}
		uuids[*playlist] = choice.Playlist
		*playlist = choice.Playlist
		return nil
	}
	for i := range schedule.Slots {
		slot, field := &schedule.Slots[i], slotField(i, "playlist")
		if slot.Playlist == "" && slot.URL == "" && !slot.Show {
			return api.Invalid(field, "must be set unless the slot is a show or has a URL")
		}
		if err := choose(&slot.Playlist, field, fmt.Sprintf("%q", slot.Name)); err != nil {
			return err
		}
	}
	return choose(&schedule.Jingles.Playlist, "jingles.playlist", "the jingles")
}

// playlistError converts the reason why a playlist cannot be chosen into an error about a field of
// the request. The name says what the playlist is for: a slot, or the jingles.
func playlistError(err error, field, name string) error {
	switch {
	case errors.Is(err, fallback.ErrNotFound):
		return api.Invalid(field, "must be on this instance, and be public or belong to the stream's owner")
	case errors.Is(err, fallback.ErrNothingToPlay):
		return api.Invalid(field, fmt.Sprintf("of %s is empty, or none of its videos is ready", name))
	case errors.Is(err, fallback.ErrConsent):
		return api.Invalid("includePrivate", fmt.Sprintf("must be set, because the videos of %s are not public", name))
	case errors.Is(err, fallback.ErrNotOwner):
		return api.Invalid("includePrivate", "can be set only by the owner of the videos")
	}
	return err
}

// addConsent merges the consent for one playlist into the schedule's consent.
func addConsent(schedule *stations.Schedule, c *fallback.Consent) {
	if schedule.Consent == nil {
		schedule.Consent = (*stations.Consent)(c)
		return
	}
	maps.Copy(schedule.Consent.Videos, c.Videos)
	schedule.Consent.NotPrivate.Merge(c.NotPrivate)
	schedule.Consent.Playlists = append(schedule.Consent.Playlists, c.Playlists...)
}

// airing is one occurrence of a weekly slot.
type airing struct {
	Name  string    `json:"name"`
	Show  bool      `json:"show"`
	Start time.Time `json:"start"`
	End   time.Time `json:"end"`
}

// comingWeek returns the airings of the next seven days, starting with the current one.
func comingWeek(schedule *stations.Schedule, now time.Time) []airing {
	all := []airing{}
	for _, a := range schedule.Between(now, now.Add(7*24*time.Hour)) {
		all = append(all, airing{a.Name, a.Show, a.Start.UTC(), a.End.UTC()})
	}
	return all
}

type programReply struct {
	TimeZone string    `json:"timeZone" doc:"The station's; empty without a schedule."`
	Now      time.Time `json:"now" doc:"By the server's clock."`
	Airings  []airing  `json:"airings" doc:"In order, from the current one on."`
}

func (s *Service) getProgram(c *api.Call, _, _ *api.None) (programReply, error) {
	stream, err := s.opts.Store.Get(c.Context(), c.Video.LiveID())
	now := s.opts.Now()
	reply := programReply{Now: now.UTC(), Airings: comingWeek(stream.Schedule, now)}
	if stream.Schedule != nil {
		reply.TimeZone = stream.Schedule.TimeZone
	}
	if awaitsReview(c.Context(), s.opts.Review, c.Video.LiveID()) {
		reply.Airings = []airing{}
	}
	return reply, err
}
