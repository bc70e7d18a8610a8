package rest

import (
	"fmt"
	"mime"
	"net/http"
	"strings"
	"time"
	"unicode"

	ics "github.com/arran4/golang-ical"

	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/sys/recurrence"
)

const typeCalendar = "text/calendar" // UTF-8 by default (RFC 5545, section 3.1.4)

// getCalendar serves a stream's scheduled start times as an iCalendar file.
func (a *API) getCalendar(c *call, _, _ *None) (api.Raw, error) {
	v := &c.Video
	e, err := a.Offline.Event(c.Context(), v.UUID)
	if err != nil {
		return api.Raw{}, err
	}
	if len(e.Schedules) == 0 {
		return api.Raw{}, api.Errorf(http.StatusNotFound, "This video has no scheduled start time.")
	}
	var periods []recurrence.Period
	for _, start := range e.Schedules {
		end, err := c.plannedEnd(v, start)
		if err != nil {
			return api.Raw{}, err
		}
		periods = append(periods, recurrence.Period{Start: start, End: end})
	}
	pageURL := c.absolute("/w/" + v.UUID)
	if v.Remote != nil {
		pageURL = v.Remote.Page
	}
	disposition := mime.FormatMediaType("attachment", map[string]string{"filename": catalog.ShortUUID(v.UUID) + ".ics"})
	c.Writer.Header().Set("Content-Disposition", disposition)
	return api.Raw{Data: buildCalendar(v, periods, pageURL), Cache: "private, no-store"}, nil
}

// buildCalendar returns an RFC 5545 file with one event per period.
func buildCalendar(v *catalog.Video, periods []recurrence.Period, pageURL string) []byte {
	cal := ics.NewCalendarFor("Shoal")
	for i, period := range periods {
		// The UID stays the same when a time changes, so that importing the file again moves the
		// existing event.
		e := cal.AddEvent(fmt.Sprintf("%s-%d", v.UUID, i+1))
		e.SetDtStampTime(v.Updated)
		// A calendar accepts a changed event only if its sequence number has grown. The seconds
		// between the video's creation and its last update grow with each edit.
		e.SetSequence(int(max(0, v.Updated.Sub(v.Created)/time.Second)))
		e.SetStartAt(period.Start)
		e.SetEndAt(period.End)
		e.SetSummary(calendarText(v.Name))
		e.SetDescription(calendarText(strings.TrimSpace(v.Description + "\n\n" + pageURL)))
		e.SetURL(strings.ReplaceAll(calendarText(pageURL), "\n", ""))
		// A remote video is public, although it has a privacy value of its own (RemotePublic).
		if v.Privacy != catalog.Public && v.Remote == nil {
			e.SetClass(ics.ClassificationPrivate)
		}
	}
	return []byte(cal.Serialize(ics.WithNewLineWindows))
}

// calendarText removes the control characters that an iCalendar TEXT value cannot contain (RFC
// 5545, section 3.3.11).
func calendarText(s string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) && r != '\n' && r != '\t' {
			return -1
		}
		return r
	}, s)
}
