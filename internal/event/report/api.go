package report

import (
	"bytes"
	"fmt"
	"math"
	"net/http"
	"slices"
	"strconv"
	"time"

	"shoal/internal/api"
	"shoal/internal/catalog/attendance"
	"shoal/internal/event/talks"
	"shoal/internal/sys/spreadsheet"
)

// Routes serves /api/v1/shoal/event-report.
type Routes struct {
	Talks      *talks.Store
	Attendance *attendance.Recorder
}

type reportQuery struct {
	Room     string `json:"room" rule:"line,max=64" doc:"A stream's UUID. The default is every room that you own or crew."`
	From     string `json:"from" rule:"max=10" doc:"The first day, as YYYY-MM-DD."`
	To       string `json:"to" rule:"max=10" doc:"The last day."`
	TimeZone string `json:"timeZone" rule:"line,max=64" default:"UTC" doc:"IANA name of the zone for the days, and for the times in the CSV file."`
}

// Operations implements api.Routes.
func (r Routes) Operations() []api.Operation {
	return []api.Operation{
		api.Handle(api.Operation{
			ID: "getEventReport", Method: "GET", Path: "/event-report", Access: api.User,
			Summary: "List the talks that your rooms have broadcast, with their audience and replays.",
		}, r.get),
		api.Handle(api.Operation{
			ID: "exportEventReport", Method: "GET", Path: "/event-report.csv", Access: api.User, ReplyType: spreadsheet.ContentType,
			Summary: "Download each talk's peak audience and minutes watched.",
		}, r.export),
	}
}

func (r Routes) get(c *api.Call, q *reportQuery, _ *api.None) (eventReport, error) {
	zone, err := time.LoadLocation(q.TimeZone)
	if err != nil {
		return eventReport{}, api.Invalid("timeZone", "must be a name such as Europe/Berlin")
	}
	filter, err := q.filter(c, zone)
	if err != nil {
		return eventReport{}, err
	}
	report, err := r.build(c.Context(), filter, c.Now)
	if err != nil {
		return eventReport{}, err
	}
	for i, talk := range report.Talks {
		report.Talks[i].Start = talk.Start.In(zone)
		if err := addUndatedNames(c, talk); err != nil {
			return eventReport{}, err
		}
	}
	report.WithoutReplay, err = r.listMissing(c.Context(), c.Server.Catalog, report.Talks, filter, c.Now)
	return report, err
}

// addUndatedNames lets a page show the time between talks without a second, differently written date.
func addUndatedNames(c *api.Call, talk reportedTalk) error {
	if talk.Talk != "" {
		return nil
	}
	for i, replay := range talk.Replays {
		parts, err := c.Server.Catalog.DatedTitle(c.Context(), replay.UUID, replay.Name)
		if err != nil {
			return err
		}
		if parts != nil {
			talk.Replays[i].UndatedName = parts.Name
		}
	}
	return nil
}

func (q *reportQuery) filter(c *api.Call, zone *time.Location) (f talks.HistoryFilter, err error) {
	f.User = c.Caller()
	if q.From != "" {
		f.From, err = time.ParseInLocation(time.DateOnly, q.From, zone)
		if err != nil {
			return f, api.Invalid("from", "must have the form 2030-05-17")
		}
	}
	if q.To != "" {
		lastDay, err := time.ParseInLocation(time.DateOnly, q.To, zone)
		if err != nil {
			return f, api.Invalid("to", "must have the form 2030-05-17")
		}
		f.Until = lastDay.AddDate(0, 0, 1)
	}
	if q.Room == "" {
		return f, nil
	}
	room, err := c.Server.Catalog.Video(c.Context(), q.Room)
	if err != nil {
		return f, api.ConvertNotFound(err, "Room not found")
	}
	if !c.CanManage(&room) {
		return f, api.Errorf(http.StatusForbidden, "You don't have permission to manage another user's content.")
	}
	f.Room = room.ID
	return f, nil
}

// columns is the header of the CSV file. Scripts may rely on the order, so add only at the end.
var columns = []string{
	"start", "utc_offset", "room", "title", "speakers", "seconds_on_air", "peak_viewers", "minutes_watched", "may_contain_refused_talk",
}

func (r Routes) export(c *api.Call, q *reportQuery, _ *api.None) (api.Raw, error) {
	report, err := r.get(c, q, nil)
	if err != nil {
		return api.Raw{}, err
	}
	if report.Truncated {
		return api.Raw{}, api.Errorf(http.StatusBadRequest,
			"The report has more than %d talks and pauses. Choose a room or a shorter period.", maxSessions)
	}
	rows := [][]string{columns}
	for _, talk := range report.Talks {
		if talk.Talk != "" {
			rows = append(rows, talk.row())
		}
	}
	var file bytes.Buffer
	err = spreadsheet.NewWriter(&file).WriteAll(rows)
	c.Writer.Header().Set("Content-Disposition", `attachment; filename="event-report.csv"`)
	return api.Raw{Data: file.Bytes(), Cache: "private, no-store"}, err
}

// row returns a talk's line of the CSV file, in the order of columns. It has only whole numbers,
// because the decimal separator depends on the reader's locale.
func (t *reportedTalk) row() []string {
	minutes := ""
	if t.Watched != nil {
		minutes = fmt.Sprintf("%.0f", math.Round(*t.Watched/60))
	}
	marked := ""
	if slices.ContainsFunc(t.Replays, func(r reportedReplay) bool { return r.MayContainRefusedTalk }) {
		marked = "yes"
	}
	return []string{
		t.Start.Format(time.DateTime),
		t.Start.Format("UTC-07:00"),
		spreadsheet.Text(t.RoomName),
		spreadsheet.Text(t.Title),
		spreadsheet.Text(t.Speakers),
		fmt.Sprintf("%.0f", t.Duration),
		strconv.Itoa(t.Peak),
		minutes,
		marked,
	}
}
