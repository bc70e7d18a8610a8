package calendar

import (
	"context"
	"time"

	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/catalog/stations"
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/media"
	"shoal/internal/sys/recurrence"
)

// zoneSetting holds the time zone of the last browser that opened a stream's studio.
const zoneSetting = "zone"

type streamZone struct {
	TimeZone string `json:"timeZone" narrow:"none" rule:"required,line,max=64" doc:"An IANA name such as Europe/Paris."`
}

// ZoneDeclaration declares that the time zone publishes nothing.
var ZoneDeclaration = streamconfig.Declare[streamZone](zoneSetting)

func errInvalidZone() error {
	return api.Invalid("timeZone", "must be the name of a time zone, such as Europe/Paris")
}

func (s *Service) putZone(c *api.Call, _ *api.None, in *streamZone) (api.None, error) {
	if err := c.CheckConfigure(); err != nil {
		return api.None{}, err
	}
	if _, err := recurrence.Zone(in.TimeZone); err != nil {
		return api.None{}, errInvalidZone()
	}
	stored, err := streamconfig.Get[streamZone](c.Context(), s.opts.Settings, c.Video.LiveID(), zoneSetting)
	if err != nil {
		return api.None{}, err
	}
	if stored != nil && *stored == *in {
		return api.None{}, nil
	}
	const savedByAdmin = false
	if err := s.opts.Settings.Set(c.Context(), c.Video.LiveID(), zoneSetting, in, savedByAdmin); err != nil {
		return api.None{}, err
	}
	return api.None{}, s.announceAgain(c.Context(), c.Video.UUID)
}

// announceAgain sends a stream's start times to its followers again, by saving them unchanged. The
// followers' post gives the next start in the stream's time zone.
func (s *Service) announceAgain(ctx context.Context, stream string) error {
	event, err := s.opts.Catalog.Event(ctx, stream)
	if err != nil {
		return err
	}
	if len(event.Schedules) == 0 {
		return nil
	}
	return s.opts.Catalog.UpdateEvent(ctx, stream, catalog.EventChange{Schedules: &event.Schedules})
}

// IsClockConfirmed reports whether the time is known to be correct.
func (s *Service) IsClockConfirmed() bool {
	_, confirmed := s.opts.Clock.Read()
	return confirmed
}

// ReplayZone returns the time zone for the titles of a stream's replays, or nil if they must keep the
// default title, which is in UTC.
//
// It returns nil on an unconfirmed clock, because package redate later corrects a wrong date only in
// default titles. It also returns nil for a radio station, because package stations treats a replay
// with a default or numbered title as music, and one with a local time as an episode of a show.
func (s *Service) ReplayZone(ctx context.Context, id media.LiveID) (*time.Location, error) {
	if !s.IsClockConfirmed() {
		return nil, nil
	}
	for _, name := range []string{stations.StationSetting, stations.ScheduleSetting} {
		setting, err := streamconfig.Get[struct{}](ctx, s.opts.Settings, id, name)
		if err != nil {
			return nil, err
		}
		if setting != nil {
			return nil, nil
		}
	}
	name, err := s.streamTimeZone(ctx, id)
	if err != nil {
		return nil, err
	}
	if name == "" {
		return nil, nil
	}
	return recurrence.Zone(name)
}

// streamTimeZone returns the first time zone that is known: that of the stream's calendar, that of
// the site (see siteTimeZone), or the one that the studio's browser has reported. It returns "" if
// none is known.
func (s *Service) streamTimeZone(ctx context.Context, id media.LiveID) (string, error) {
	v, err := s.read(ctx, id)
	if err != nil {
		return "", err
	}
	if v != nil {
		return v.TimeZone, nil
	}
	name, err := s.siteTimeZone(ctx)
	if err != nil {
		return name, err
	}
	if name != "" {
		return name, nil
	}
	reported, err := streamconfig.Get[streamZone](ctx, s.opts.Settings, id, zoneSetting)
	if reported == nil {
		return "", err
	}
	return reported.TimeZone, nil
}

// siteTimeZone returns the time zone of the oldest stream that has a calendar. If there is none, it
// returns that of the oldest station with a schedule, or else "".
func (s *Service) siteTimeZone(ctx context.Context) (string, error) {
	for _, name := range []string{settingName, stations.ScheduleSetting} {
		entries, err := s.opts.Settings.List(ctx, name)
		if err != nil {
			return "", err
		}
		if len(entries) > 0 {
			var schedule struct{ TimeZone string }
			err := entries[0].Decode(&schedule)
			return schedule.TimeZone, err
		}
	}
	return "", nil
}
