package updatecheck

import (
	"context"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/catalog/offline"
	"shoal/internal/catalog/stations"
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/event/talks"
	"shoal/internal/sys/recurrence"
)

// Plans reads what the site's users intend to broadcast.
type Plans struct {
	Catalog  *catalog.Catalog
	Settings *streamconfig.Store
	Talks    *talks.Store
}

// HasAny reports whether an announced start, a talk, a stream's calendar or a station's schedule falls
// between two times.
func (p Plans) HasAny(ctx context.Context, from, to time.Time) (bool, error) {
	for _, has := range []func(context.Context, time.Time, time.Time) (bool, error){
		p.Catalog.HasStartBetween, p.Talks.HasTalkBetween, p.hasRecurringTime,
	} {
		found, err := has(ctx, from, to)
		if err != nil {
			return found, err
		}
		if found {
			return true, nil
		}
	}
	return false, nil
}

// hasRecurringTime also counts a period that was skipped, because its owner may still undo that.
func (p Plans) hasRecurringTime(ctx context.Context, from, to time.Time) (bool, error) {
	for _, name := range []string{offline.CalendarSetting, stations.ScheduleSetting} {
		entries, err := p.Settings.List(ctx, name)
		if err != nil {
			return false, err
		}
		for _, entry := range entries {
			var schedule struct {
				TimeZone     string
				Times, Slots []recurrence.Rule // of a calendar and of a station
			}
			if err := entry.Decode(&schedule); err != nil {
				return false, err
			}
			zone, _ := recurrence.Zone(schedule.TimeZone) // it was valid when it was saved
			for _, rule := range append(schedule.Times, schedule.Slots...) {
				// The first occurrence in the range is enough.
				for range rule.Between(from, to, zone) {
					return true, nil
				}
			}
		}
	}
	return false, nil
}
