package calendar

import (
	"context"
	"time"

	"shoal/internal/media"
)

// PlannedEnd returns the end of the scheduled period that includes start, or the zero time.
func (s *Service) PlannedEnd(ctx context.Context, id media.LiveID, start time.Time) (time.Time, error) {
	v, err := s.read(ctx, id)
	if v == nil {
		return time.Time{}, err
	}
	periods := v.periods(start, start, 1, notSkipped)
	if len(periods) == 0 {
		return time.Time{}, nil
	}
	return periods[0].End, nil
}
