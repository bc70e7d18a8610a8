package station

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"shoal/ingest/fallback"
	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/catalog/stations"
)

// scheduleForm is the weekly schedule as it appears in API requests and replies.
type scheduleForm struct {
	TimeZone       string          `json:"timeZone" rule:"required,line,max=64" doc:"An IANA name such as Europe/Paris."`
	Slots          []stations.Slot `json:"slots" rule:"max=100" doc:"They must not overlap."`
	IncludePrivate bool            `json:"includePrivate" doc:"Also broadcast the playlists' videos that are not public, including those added later. Only their owner can set this."`
}

// saveSchedule validates a schedule and converts it to its stored form. It replaces each playlist
// reference with the playlist's UUID, and records the owner's consent to broadcast non-public
// videos.
func (s *Service) saveSchedule(ctx context.Context, r api.SettingRequest, in scheduleForm, _ *stations.Schedule) (stations.Schedule, error) {
	schedule := stations.Schedule{TimeZone: in.TimeZone, Slots: in.Slots}
	invalid := func(index int, field, text string) error {
		return api.Invalid(fmt.Sprintf("slots[%d].%s", index, field), text)
	}
	if _, err := schedule.Location(); err != nil {
		return schedule, api.Invalid("timeZone", "must be the name of a time zone, such as Europe/Paris")
	}
	for i := range in.Slots {
		slot := &in.Slots[i]
		slices.Sort(slot.Days)
		if slot.Days, slot.Name = slices.Compact(slot.Days), strings.TrimSpace(slot.Name); slot.Name == "" {
			return schedule, invalid(i, "name", "must not be blank")
		}
	}
	if e, ok := errors.AsType[*stations.SlotError](schedule.CheckSlots()); ok {
		return schedule, invalid(e.Index, e.Field, e.Text)
	}
	playlistUUIDs := map[string]string{}
	for i := range in.Slots {
		slot := &in.Slots[i]
		if slot.Playlist == "" && !slot.Show {
			return schedule, invalid(i, "playlist", "must be set unless the slot is a show")
		}
		if uuid, ok := playlistUUIDs[slot.Playlist]; ok || slot.Playlist == "" {
			slot.Playlist = uuid
			continue
		}
		choice, err := s.opts.Fallback.Player.Library.ChooseForStation(ctx, r.Video, r.User.ID, "", slot.Playlist, in.IncludePrivate)
		switch {
		case errors.Is(err, fallback.ErrNotFound):
			return schedule, invalid(i, "playlist", "must be on this instance, and be public or belong to the stream's owner")
		case errors.Is(err, fallback.ErrNothingToPlay):
			return schedule, invalid(i, "playlist", fmt.Sprintf("of %q is empty, or none of its videos is ready", slot.Name))
		case errors.Is(err, fallback.ErrConsent):
			return schedule, api.Invalid("includePrivate", fmt.Sprintf("must be set, because the videos of %q are not public", slot.Name))
		case errors.Is(err, fallback.ErrNotOwner):
			return schedule, api.Invalid("includePrivate", "can be set only by the owner of the videos")
		case err != nil:
			return schedule, err
		case choice.Consent != nil:
			addConsent(&schedule, choice.Consent)
		}
		playlistUUIDs[slot.Playlist], slot.Playlist = choice.Playlist, choice.Playlist
	}
	return schedule, nil
}

// addConsent merges the consent for one playlist into the schedule's consent.
func addConsent(schedule *stations.Schedule, c *fallback.Consent) {
	if len(c.Playlists) > 0 {
		// Consent to the playlist covers its private videos, so do not list thousands of them.
		maps.DeleteFunc(c.Videos, func(_ string, p catalog.Privacy) bool { return p == catalog.Private })
	}
	if schedule.Consent == nil {
		schedule.Consent = (*stations.Consent)(c)
		return
	}
	maps.Copy(schedule.Consent.Videos, c.Videos)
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
	return reply, err
}
