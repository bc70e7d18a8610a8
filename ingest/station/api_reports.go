package station

import (
	"context"
	"math"
	"time"

	"shoal/internal/api"
	"shoal/internal/media"
)

// maxReportMonths is how many months getListenerHours returns.
const maxReportMonths = 25

type listeningMonth struct {
	Month string  `json:"month" doc:"YYYY-MM."`
	Hours float64 `json:"hours" doc:"The time that all listeners spent listening, from the highest count of each minute."`
	Peak  int     `json:"peak" doc:"The most simultaneous listeners."`
}

type listeningReport struct {
	TimeZone string           `json:"timeZone" doc:"The schedule's, or else UTC."`
	Months   []listeningMonth `json:"months" doc:"From the current month back to the first with a listener; at most 25."`
}

func (s *Service) getListenerHours(c *api.Call, _, _ *api.None) (listeningReport, error) {
	zone, err := s.reportZone(c.Context(), c.Video.LiveID())
	if err != nil {
		return listeningReport{}, err
	}
	year, month, _ := s.opts.Now().In(zone).Date()
	monthStart := func(ago int) time.Time { return time.Date(year, month-time.Month(ago), 1, 0, 0, 0, 0, zone) }
	months, oldest := make([]listeningMonth, maxReportMonths), 0
	for i := range months {
		minutes, peak, err := s.opts.Store.Listening(c.Context(), c.Video.ID, monthStart(i), monthStart(i-1))
		if err != nil {
			return listeningReport{}, err
		}
		name := time.Date(year, month-time.Month(i), 1, 0, 0, 0, 0, time.UTC).Format("2006-01")
		months[i] = listeningMonth{Month: name, Hours: math.Round(float64(minutes)/60*100) / 100, Peak: peak}
		if minutes > 0 {
			oldest = i
		}
	}
	return listeningReport{TimeZone: zone.String(), Months: months[:oldest+1]}, nil
}

// reportZone returns the time zone in which a station's reports count days and months.
func (s *Service) reportZone(ctx context.Context, id media.LiveID) (*time.Location, error) {
	stream, err := s.opts.Store.Get(ctx, id)
	if stream.Schedule == nil {
		return time.UTC, err
	}
	zone, _ := stream.Schedule.Location() // UTC if this node's database lacks the zone
	return zone, err
}
