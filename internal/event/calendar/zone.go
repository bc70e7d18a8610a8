package calendar

import (
	"context"
	"time"

	"shoal/internal/api"
	"shoal/internal/catalog/stations"
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/media"
	"shoal/internal/sys/recurrence"
)

// zoneSetting holds the time zone of the last browser that opened a stream's studio.
const zoneSetting = "zone"

type streamZone struct {
	TimeZone string `json:"timeZone" rule:"required,line,max=64" doc:"An IANA name such as Europe/Paris."`
}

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
	return api.None{}, s.opts.Settings.Set(c.Context(), c.Video.LiveID(), zoneSetting, in, false)
}

// ReplayZone returns the time zone for the titles of a stream's replays, or nil if they must keep the
// default title, which is in UTC.
//
// On an unconfirmed clock it returns nil, because package redate later corrects the date only in
// default titles. It also does so for a station, because package stations takes a replay with any
// other title for an episode and not for music.
func (s *Service) ReplayZone(ctx context.Context, id media.LiveID) (*time.Location, error) {
	if _, confirmed := s.opts.Clock.Read(); !confirmed {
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

// streamTimeZone returns the zone of a stream's calendar, or else the site's, or else its studio's, or "".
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

// siteTimeZone returns the zone of the oldest scheduled stream, or else station, or "".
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
