package station

import (
	"cmp"
	"slices"
	"time"

	"shoal/internal/api"
	"shoal/internal/api/schema"
	"shoal/internal/catalog/stations"
)

type listenersQuery struct {
	Month string `json:"month" rule:"max=7" doc:"YYYY-MM. The default is the current month."`
}

type showListening struct {
	Name string `json:"name" doc:"Empty for the time between shows."`
	listeningTotal
}

type listeningDetails struct {
	Month    string           `json:"month"`
	TimeZone string           `json:"timeZone" doc:"The schedule's, or else UTC."`
	Days     []listeningTotal `json:"days" doc:"One for each day of the month."`
	Hours    []listeningTotal `json:"hours" doc:"One for each hour of the day, from 0 to 23."`
	Shows    []showListening  `json:"shows" doc:"By their scheduled times, most hours first. Estimates are left out."`
}

func (s *Service) getListeners(c *api.Call, q *listenersQuery, _ *api.None) (listeningDetails, error) {
	zone, err := s.reportZone(c.Context(), c.Video.LiveID())
	if err != nil {
		return listeningDetails{}, err
	}
	month, err := time.Parse(monthLayout, cmp.Or(q.Month, s.opts.Now().In(zone).Format(monthLayout)))
	if err != nil {
		invalid := schema.FieldErrors{{Field: "month", Text: "must be a month such as 2026-01"}}
		return listeningDetails{}, api.InvalidFields(invalid, "query")
	}
	rows, err := s.listeningIn(c, month, zone)
	return groupListening(rows, month, zone), err
}

// groupListening adds up a month's audience by day, hour and show.
func groupListening(rows []stations.Listened, month time.Time, zone *time.Location) listeningDetails {
	daysInMonth := month.AddDate(0, 1, -1).Day()
	d := listeningDetails{
		Month:    month.Format(monthLayout),
		TimeZone: zone.String(),
		Days:     make([]listeningTotal, daysInMonth),
		Hours:    make([]listeningTotal, 24),
		Shows:    []showListening{},
	}
	for _, row := range rows {
		at := localHour(row, zone)
		d.Days[at.Day()-1].add(row)
		d.Hours[at.Hour()].add(row)
		if row.Estimated {
			continue
		}
		i := slices.IndexFunc(d.Shows, func(show showListening) bool { return show.Name == row.Show })
		if i < 0 {
			i = len(d.Shows)
			d.Shows = append(d.Shows, showListening{Name: row.Show})
		}
		d.Shows[i].add(row)
	}
	slices.SortFunc(d.Shows, func(a, b showListening) int {
		return cmp.Or(cmp.Compare(b.Seconds, a.Seconds), cmp.Compare(a.Name, b.Name))
	})
	return d
}
