package rest

import (
	"context"
	"slices"
	"time"

	"shoal/federation/rest/shape"
	"shoal/internal/catalog"
)

// planSource knows the schedules and programs of local streams. Its methods return the zero time if
// there is no answer.
type planSource interface {
	// PlannedEnd returns the end of the broadcast with an announced start.
	PlannedEnd(ctx context.Context, v *catalog.Video, start time.Time) (time.Time, error)
	// FinishedUntil returns the planned end of a program that has no talk left to start.
	FinishedUntil(ctx context.Context, stream int64) (time.Time, error)
}

// UsePlans lets announced start times follow schedules and programs. It must be called before the
// API serves requests.
func (a *API) UsePlans(source planSource) { a.plans = source }

// plannedEnd returns when a broadcast ends in a guest's calendar.
func (c *call) plannedEnd(v *catalog.Video, start time.Time) (end time.Time, err error) {
	const defaultLength = time.Hour
	if c.api.plans != nil && v.Remote == nil {
		end, err = c.api.plans.PlannedEnd(c.Context(), v, start)
	}
	if !end.After(start) {
		end = start.Add(defaultLength)
	}
	return end, err
}

// nextStart is like Event.NextStart, but omits the start of a program that was broadcast early.
func (c *call) nextStart(v *catalog.Video, e catalog.Event) (*time.Time, error) {
	if c.api.plans != nil && e.LastBroadcast != "" && len(e.Schedules) > 0 {
		until, err := c.api.plans.FinishedUntil(c.Context(), v.ID)
		if err != nil {
			return nil, err
		}
		e.Schedules = slices.DeleteFunc(slices.Clone(e.Schedules), until.After)
	}
	return shape.Time(e.NextStart(c.Now)), nil
}

// endedAt returns the end of a permanent stream's last broadcast, unless another one is running or
// announced. PeerTube's state for such a stream is "waiting", which also applies after an error.
func (c *call) endedAt(v *catalog.Video) *time.Time {
	if v.Live == nil || !v.Live.Permanent || v.State != catalog.WaitingForLive {
		return nil
	}
	e, err := c.api.Offline.Event(c.Context(), v.UUID)
	if err != nil {
		return nil
	}
	next, err := c.nextStart(v, e)
	if err != nil || next != nil {
		return nil
	}
	end, _ := c.sessionEnd(e.LastBroadcast)
	return end
}
