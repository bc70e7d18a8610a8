package app

import (
	"context"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/event/calendar"
	"shoal/internal/event/program"
)

// guestPlans gives the API the planned ends of broadcasts.
type guestPlans struct {
	*program.Routes
	calendar *calendar.Service
}

// PlannedEnd returns the end of the scheduled period, or else of that day's talks.
func (g guestPlans) PlannedEnd(ctx context.Context, v *catalog.Video, start time.Time) (time.Time, error) {
	const night = 6 * time.Hour
	end, err := g.calendar.PlannedEnd(ctx, v.LiveID(), start)
	if err != nil || !end.IsZero() {
		return end, err
	}
	day, err := g.Period(ctx, v.ID, start, night)
	if err != nil || day.Start.Sub(start) > night {
		return time.Time{}, err
	}
	return day.End, nil
}
