package station

import (
	"cmp"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"time"

	"shoal/internal/api"
	"shoal/internal/api/schema"
	"shoal/internal/catalog/stations"
	"shoal/internal/sys/spreadsheet"
)

const (
	// recentPlays is how many entries listPlays returns.
	recentPlays = 50
)

type playList struct {
	Plays []stations.Play `json:"plays"`
}

func (s *Service) listPlays(c *api.Call, _, _ *api.None) (playList, error) {
	// Save the newest entries first, so that the store has them.
	s.opts.PlayLog.flush(c.Context())
	plays, err := s.opts.Store.Recent(c.Context(), c.Video.LiveID(), recentPlays)
	slices.Reverse(plays)
	return playList{api.EmptyIfNil(plays)}, err
}

type exportQuery struct {
	From string `json:"from" rule:"max=10" doc:"The first day, as YYYY-MM-DD in the time zone of the schedule, or else in UTC."`
	To   string `json:"to" rule:"max=10" doc:"The last day."`
}

// period returns the start of the first day and the end of the last.
func (q exportQuery) period(zone *time.Location) (from, to time.Time, err error) {
	var invalid schema.FieldErrors
	parse := func(field, text, defaultText string) time.Time {
		t, err := time.ParseInLocation(time.DateOnly, cmp.Or(text, defaultText), zone)
		if err != nil {
			invalid = append(invalid, schema.FieldError{Field: field, Text: "must be a date such as 2026-01-31"})
		}
		return t
	}
	// A missing date leaves that end of the period open.
	from, to = parse("from", q.From, "1900-01-01"), parse("to", q.To, "9000-01-01").AddDate(0, 0, 1)
	if invalid == nil && !from.Before(to) {
		invalid = schema.FieldErrors{{Field: "to", Text: "must not be before from"}}
	}
	if invalid != nil {
		return from, to, api.InvalidFields(invalid, "query")
	}
	return from, to, nil
}

// exportPlays writes the play log as CSV. It streams the reply, because a year of entries would use
// up the free memory of a small board.
func (s *Service) exportPlays(c *api.Call) error {
	ctx, id := c.Context(), c.Video.LiveID()
	var q exportQuery
	if err := c.ReadQuery(&q); err != nil {
		return err
	}
	zone, err := s.reportZone(ctx, id)
	if err != nil {
		return err
	}
	from, to, err := q.period(zone)
	if err != nil {
		return err
	}
	s.opts.PlayLog.flush(ctx)
	h := c.Writer.Header()
	h.Set("Content-Type", spreadsheet.ContentType)
	h.Set("Content-Disposition", `attachment; filename="play-log.csv"`)
	h.Set("Cache-Control", "private, no-store")
	out := spreadsheet.NewWriter(c.Writer)
	_ = out.Write(playColumns)
	for p, err := range s.opts.Store.Plays(ctx, id, from, to) {
		if err != nil {
			panic(http.ErrAbortHandler) // a truncated report must not look complete
		}
		if out.Write(playRow(&p, zone)) != nil {
			return nil // the client has gone
		}
	}
	out.Flush()
	return nil
}

// playColumns is the header of the CSV file. Scripts may rely on the order, so add only at the end.
var playColumns = []string{
	"time", "utc_offset", "title", "source", "source_name", "listeners",
	"artist", "track", "album", "isrc", "seconds_played",
}

func playRow(p *stations.Play, zone *time.Location) []string {
	at, played := p.At.In(zone), ""
	if p.Played > 0 { // in whole seconds, because the decimal separator depends on the reader's locale
		played = strconv.FormatFloat(p.Played, 'f', 0, 64)
	}
	return []string{
		at.Format(time.DateTime), at.Format("UTC-07:00"), spreadsheet.Text(p.Title),
		p.Source, spreadsheet.Text(p.Name), strconv.Itoa(p.Listeners),
		spreadsheet.Text(p.Artist), spreadsheet.Text(p.Track), spreadsheet.Text(p.Album), escapeISRC(p.ISRC), played,
	}
}

// isrcPattern matches a recording code. Some, such as DECA12600001, look like a date to spreadsheet.Text.
var isrcPattern = regexp.MustCompile(`^[A-Z]{2}[A-Z0-9]{3}\d{7}$`)

func escapeISRC(cell string) string {
	if isrcPattern.MatchString(cell) {
		return cell
	}
	return spreadsheet.Text(cell)
}
