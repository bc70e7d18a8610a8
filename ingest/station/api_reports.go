package station

import (
	"context"
	"math"
	"slices"
	"strconv"
	"time"

	"shoal/internal/api"
	"shoal/internal/catalog/stations"
	"shoal/internal/media"
	"shoal/internal/sys/spreadsheet"
)

// maxReportMonths is how many months getListenerHours returns.
const maxReportMonths = 25

const monthLayout = "2006-01"

type listeningTotal struct {
	Hours     float64 `json:"hours" doc:"The time that all listeners spent listening, to two decimals."`
	Seconds   int64   `json:"seconds" doc:"The same time in seconds."`
	Peak      int     `json:"peak" doc:"The most simultaneous listeners."`
	Estimated bool    `json:"estimated" doc:"Some of the time was not measured, but added up from each minute's peak, which overstates it."`
}

func (t *listeningTotal) add(l stations.Listened) {
	t.Seconds += l.Seconds
	t.Hours = math.Round(float64(t.Seconds)/3600*100) / 100
	t.Peak = max(t.Peak, l.Peak)
	t.Estimated = t.Estimated || l.Estimated
}

type listeningMonth struct {
	Month string `json:"month" doc:"YYYY-MM."`
	listeningTotal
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
	// months[0] is the current month. oldest is the index of the earliest month that had listeners.
	months, oldest := make([]listeningMonth, maxReportMonths), 0
	for i := range months {
		first := time.Date(year, month-time.Month(i), 1, 0, 0, 0, 0, time.UTC)
		rows, err := s.listeningIn(c, first, zone)
		if err != nil {
			return listeningReport{}, err
		}
		months[i].Month = first.Format(monthLayout)
		for _, row := range rows {
			months[i].add(row)
			oldest = i
		}
	}
	return listeningReport{TimeZone: zone.String(), Months: months[:oldest+1]}, nil
}

func (s *Service) exportListenerHours(c *api.Call) error {
	report, err := s.getListenerHours(c, nil, nil)
	if err != nil {
		return err
	}
	h := c.Writer.Header()
	h.Set("Content-Type", spreadsheet.ContentType)
	h.Set("Content-Disposition", `attachment; filename="listener-hours.csv"`)
	h.Set("Cache-Control", "private, no-store")
	out := spreadsheet.NewWriter(c.Writer)
	// A write fails only if the client has gone.
	_ = out.Write([]string{"month", "listener_hours", "listener_seconds", "peak_listeners", "estimated"})
	for _, m := range slices.Backward(report.Months) {
		_ = out.Write([]string{
			m.Month,
			strconv.FormatFloat(m.Hours, 'f', 2, 64),
			strconv.FormatInt(m.Seconds, 10),
			strconv.Itoa(m.Peak),
			strconv.FormatBool(m.Estimated),
		})
	}
	out.Flush()
	return nil
}

// listeningIn returns the audience of a local month, which is given as its first day in UTC.
func (s *Service) listeningIn(c *api.Call, month time.Time, zone *time.Location) ([]stations.Listened, error) {
	// Rows are stored by UTC hour. Read an extra day at each end, and keep the rows of the local
	// month.
	rows, err := s.opts.Store.Listening(c.Context(), c.Video.ID, month.AddDate(0, 0, -1), month.AddDate(0, 1, 1))
	return slices.DeleteFunc(rows, func(row stations.Listened) bool {
		return localHour(row, zone).Month() != month.Month()
	}), err
}

// localHour returns a time in the local hour that a row counts for. A row covers one UTC hour,
// which spans two local hours in a zone such as India's. It counts for the one in which it ends.
func localHour(row stations.Listened, zone *time.Location) time.Time {
	return row.Hour.Add(time.Hour - time.Second).In(zone)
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
