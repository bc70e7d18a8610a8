package calendar

import (
	"context"
	"time"

	"shoal/internal/media"
	"shoal/internal/sys/recurrence"
)

// PlannedEnd returns the end of the scheduled period that includes start, or the zero time.
func (s *Service) PlannedEnd(ctx context.Context, id media.LiveID, start time.Time) (time.Time, error) {
	v, err := s.read(ctx, id)
	if v == nil {
		return time.Time{}, err
	}
	periods := v.periods(start, start, 1, false)
	if len(periods) == 0 {
		return time.Time{}, nil
	}
	return periods[0].End, nil
}

// ReplayZone returns the time zone for the titles of a stream's replays: its calendar's, or else the
// site's. It returns nil if neither is known. It also does so on an unconfirmed clock, because package
// redate corrects only titles in UTC.
func (s *Service) ReplayZone(ctx context.Context, id media.LiveID) (*time.Location, error) {
	if _, confirmed := s.opts.Clock.read(); !confirmed {
		return nil, nil
	}
	v, err := s.read(ctx, id)
	if err != nil {
		return nil, err
	}
	if v != nil {
		return recurrence.Zone(v.TimeZone)
	}
	name, err := s.siteTimeZone(ctx)
	if err != nil || name == "" {
		return nil, err
	}
	return recurrence.Zone(name)
}
