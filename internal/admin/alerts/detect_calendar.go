package alerts

import (
	"context"

	"shoal/internal/catalog"
	"shoal/internal/media"
)

// calendarProblems reports the scheduled streams that will not start.
func (d *Detector) calendarProblems(ctx context.Context) (all []Problem) {
	add := func(kind Kind, streams []media.LiveID) {
		for _, id := range streams {
			if v, ok := d.Library.Video(string(id)); ok && v.State != catalog.LiveEnded {
				all = append(all, Problem{Kind: kind, Subject: v.UUID, Name: v.Name})
			}
		}
	}
	noSource, noClock := d.Calendar.Problems(ctx)
	add(SourceMissing, noSource)
	add(ClockUnconfirmed, noClock)
	return all
}
