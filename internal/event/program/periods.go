package program

import (
	"context"
	"slices"
	"time"

	"shoal/internal/event/talks"
	"shoal/internal/sys/recurrence"
)

// Period divides a stream's program at pauses longer than gap. It returns the first period that ends
// after the given time, or else the last one. Without a program, the result is zero.
func (r *Routes) Period(ctx context.Context, stream int64, after time.Time, gap time.Duration) (recurrence.Period, error) {
	p, err := r.load(ctx, stream)
	if err != nil {
		return recurrence.Period{}, err
	}
	var period recurrence.Period
	for i, talk := range p.Talks {
		startsPeriod := i == 0 || talk.Start.Sub(period.End) > gap
		if startsPeriod {
			if period.End.After(after) {
				break
			}
			period.Start = talk.Start
		}
		if talk.End.After(period.End) {
			period.End = talk.End
		}
	}
	return period, nil
}

// DayEnd returns the end of the day's talks for a broadcast that begins at start. It returns the zero
// time if that day has no talk left.
func (r *Routes) DayEnd(ctx context.Context, stream int64, start time.Time) (time.Time, error) {
	const night = 6 * time.Hour // a longer pause separates two days
	day, err := r.Period(ctx, stream, start, night)
	if err != nil {
		return time.Time{}, err
	}
	if !day.End.After(start) || day.Start.Sub(start) > night {
		return time.Time{}, nil
	}
	return day.End, nil
}

// FinishedUntil returns the planned end of a stream's program if the crew has started its last talk,
// and otherwise the zero time.
func (r *Routes) FinishedUntil(ctx context.Context, stream int64) (time.Time, error) {
	p, err := r.load(ctx, stream)
	if err != nil {
		return time.Time{}, err
	}
	if len(p.Talks) == 0 || p.hasTalkLeft() {
		return time.Time{}, nil
	}
	return p.Talks[len(p.Talks)-1].End, nil
}

// hasTalkLeft reports whether the program has an entry from s.Next on that is not a break.
func (s *snapshot) hasTalkLeft() bool {
	return s.Next != nil && slices.ContainsFunc(s.Talks, func(t talks.Talk) bool {
		return !t.Start.Before(s.Next.Start) && !slices.Contains(s.breaks, t.ID)
	})
}
