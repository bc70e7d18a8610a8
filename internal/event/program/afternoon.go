package program

import (
	"regexp"
	"slices"
	"strings"
	"time"
)

const noon = day / 2

// bareClock matches a time from 1:00 to 12:59 without AM, PM or an offset.
var bareClock = regexp.MustCompile(`(?i)^(0?[1-9]|1[0-2])(?:[:.]\d\d){0,2}(?: ?uhr)?$`)

// parseBareClock reads a time that could also be meant twelve hours later.
func parseBareClock(text string) (time.Duration, bool) {
	clock, ok := parseClock(text)
	return clock, ok && bareClock.MatchString(text)
}

// uses24Hours reports whether a time such as 14:00 shows that 2:00 is at night.
func uses24Hours(r row) bool {
	return slices.ContainsFunc([]string{r.cells[startColumn], r.cells[endColumn]}, func(text string) bool {
		clock, ok := parseClock(text)
		return ok && clock >= noon+time.Hour && !strings.ContainsAny(text, "pP")
	})
}

// halfDayGuesser decides which start times without AM or PM are in the afternoon. It must see the rows in order.
type halfDayGuesser struct {
	uses24Hours bool
	hasMorning  bool // a talk starts between 10:00 and noon

	date     string
	previous time.Duration            // the start in the row above, on the same date
	latest   map[string]time.Duration // by room, on that date
}

func newHalfDayGuesser(rows []row) *halfDayGuesser {
	return &halfDayGuesser{
		uses24Hours: slices.ContainsFunc(rows, uses24Hours),
		hasMorning: slices.ContainsFunc(rows, func(r row) bool {
			clock, ok := parseClock(r.cells[startColumn])
			return ok && 10*time.Hour <= clock && clock < noon
		}),
		latest: map[string]time.Duration{},
	}
}

// next reports whether a row's start is twelve hours later than it is written.
func (g *halfDayGuesser) next(date string, r *row) bool {
	if date != g.date {
		g.date, g.previous = date, 0
		clear(g.latest)
	}
	clock, isBare := parseBareClock(r.cells[startColumn])
	isAfternoon := isBare && clock < noon && g.isAfternoon(clock, r)
	if isAfternoon {
		clock += noon
	}
	g.previous, g.latest[r.cells[roomColumn]] = clock, clock
	return isAfternoon
}

// isAfternoon guesses whether a start before noon, without AM or PM, means twelve hours later. The
// evidence for that is an end with PM, earlier rows that lead up to the later time, and an hour at
// which talks are unlikely. A leading zero, as in 02:00, is evidence against it.
func (g *halfDayGuesser) isAfternoon(clock time.Duration, r *row) bool {
	const maxGap = 3 * time.Hour // a longer one suggests that the list starts again in the morning
	afternoonClock, previousInRoom := clock+noon, g.latest[r.cells[roomColumn]]
	continuesRoom := previousInRoom > clock && previousInRoom <= afternoonClock && afternoonClock-previousInRoom <= maxGap
	hasLeadingZero := strings.HasPrefix(r.cells[startColumn], "0")
	end, hasEnd := parseClock(r.cells[endColumn])
	endsLaterWithPM := hasEnd && end > afternoonClock && strings.ContainsAny(r.cells[endColumn], "pP") // 7:00 to 8:00 PM
	// g.previous is the start in the row above, in any room.
	isParallelToAbove := afternoonClock == g.previous
	isEarlyAfterAfternoon := clock < 8*time.Hour && g.previous >= noon
	// The hours below are rules of thumb: hardly any talk starts before 6:00, and few before 8:00.
	switch {
	case endsLaterWithPM:
		return true
	case g.uses24Hours:
		return continuesRoom && !hasLeadingZero && clock < 6*time.Hour
	case continuesRoom, isParallelToAbove, isEarlyAfterAfternoon:
		return true
	case hasLeadingZero:
		return clock < 6*time.Hour && g.previous >= 9*time.Hour
	}
	return clock < 6*time.Hour || clock < 7*time.Hour && !g.hasMorning
}

// endsInAfternoon reports whether an end without AM or PM, which is before its start, is twelve hours
// later. Otherwise it is a mistake, as in 10:00 to 9:45.
func endsInAfternoon(text string, start, end time.Time) bool {
	const maxLength = 6 * time.Hour
	clock, isBare := parseBareClock(text)
	length := end.Add(noon).Sub(start)
	return isBare && end.Before(start) && length > 0 && (clock < 8*time.Hour || length <= maxLength)
}
