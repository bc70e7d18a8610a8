package rest

import (
	"context"
	"slices"
	"time"

	"shoal/federation/rest/shape"
	"shoal/internal/catalog"
	"shoal/internal/media"
)

// scheduleSource knows the repeating schedules of local streams.
type scheduleSource interface {
	// PlannedEnd returns the end of the scheduled period that includes start, or the zero time.
	PlannedEnd(ctx context.Context, id media.LiveID, start time.Time) (time.Time, error)
}

// programSource knows the programs of local streams.
type programSource interface {
	// DayEnd returns the end of the day's talks for a broadcast that begins at start, or the zero time.
	DayEnd(ctx context.Context, stream int64, start time.Time) (time.Time, error)
	// FinishedUntil returns the planned end of a program that has no talk left to start, or the zero time.
	FinishedUntil(ctx context.Context, stream int64) (time.Time, error)
}

// UsePlans lets announced start times follow schedules and programs. It must be called before the
// API serves requests.
func (a *API) UsePlans(schedules scheduleSource, programs programSource) {
	a.schedules = schedules
	a.programs = programs
}

// plannedEnd returns the end time for the calendar entry of a broadcast that begins at start. That
// is the end of the scheduled period, or else of the day's talks, or else one hour after start.
func (c *call) plannedEnd(v *catalog.Video, start time.Time) (time.Time, error) {
	defaultEnd := start.Add(time.Hour)
	if c.api.schedules == nil || v.Remote != nil {
		return defaultEnd, nil
	}
	end, err := c.api.schedules.PlannedEnd(c.Context(), v.LiveID(), start)
	if err == nil && end.IsZero() {
		end, err = c.api.programs.DayEnd(c.Context(), v.ID, start)
	}
	if !end.After(start) {
		end = defaultEnd
	}
	return end, err
}

// nextStart is like Event.NextStart, but allows for a program of talks that was broadcast ahead of
// its plan. Once no talk is left, start times before the program's planned end are not announced.
func (c *call) nextStart(v *catalog.Video, e catalog.Event) (*time.Time, error) {
	hasBeenLive := e.LastBroadcast != ""
	if c.api.programs != nil && hasBeenLive && len(e.Schedules) > 0 {
		until, err := c.api.programs.FinishedUntil(c.Context(), v.ID)
		if err != nil {
			return nil, err
		}
		// Drop the start times before until. If talks are left, until is zero and none is dropped.
		e.Schedules = slices.DeleteFunc(slices.Clone(e.Schedules), until.After)
	}
	return shape.Time(e.NextStart(c.Now)), nil
}

// endedAt returns when a permanent stream's last broadcast ended. It returns nil if another
// broadcast is running or announced. It also returns nil after an error, in which case clients show
// the stream as waiting.
func (c *call) endedAt(v *catalog.Video) *time.Time {
	if v.Live == nil || !v.Live.Permanent || v.State != catalog.WaitingForLive {
		return nil
	}
	e, err := c.api.Offline.Event(c.Context(), v.UUID)
	if err != nil {
		return nil
	}
	next, err := c.nextStart(v, e)
	if err != nil {
		return nil
	}
	if next != nil {
		return nil
	}
	end, _ := c.sessionEnd(e.LastBroadcast)
	return end
}
