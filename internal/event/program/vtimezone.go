package program

import (
	"regexp"
	"strconv"
	"strings"
	"time"
)

// maxObservances limits the rules of a calendar's time zones.
const maxObservances = 200

var (
	ruleMonth = regexp.MustCompile(`BYMONTH=(\d\d?)`)
	ruleDay   = regexp.MustCompile(`BYDAY=([+-]?[1-5])(SU|MO|TU|WE|TH|FR|SA)`)
	ruleUntil = regexp.MustCompile(`UNTIL=(\d{4})`)
)

// observance is a STANDARD or DAYLIGHT rule of a VTIMEZONE (RFC 5545, section 3.6.5). The file's rules
// matter because pretalx names a zone by its abbreviation: its "GMT" and "EST" have summer time.
type observance struct {
	zone   string
	start  time.Time // local time, stored as UTC
	offset int       // seconds east of UTC

	// The rule repeats each year on the nth weekday of a month, unless nth is 0.
	month, nth, weekday, lastYear int
}

func parseObservance(zone string, c component) (o observance, ok bool) {
	start, startErr := time.Parse(calendarLayout, c.text("DTSTART"))
	to, offsetErr := time.Parse("-0700", c.text("TZOFFSETTO"))
	o = observance{zone: zone, start: start, lastYear: 9999}
	_, o.offset = to.Zone()
	rule := c.text("RRULE")
	if month, day := ruleMonth.FindStringSubmatch(rule), ruleDay.FindStringSubmatch(rule); month != nil && day != nil {
		o.month, _ = strconv.Atoi(month[1]) // the patterns match only numbers
		o.nth, _ = strconv.Atoi(day[1])
		o.weekday = strings.Index("SU MO TU WE TH FR SA", day[2]) / 3 // each name takes three characters
	}
	if until := ruleUntil.FindStringSubmatch(rule); until != nil {
		o.lastYear, _ = strconv.Atoi(until[1])
	}
	return o, startErr == nil && offsetErr == nil
}

// onset returns when the rule takes effect in a year, or when it last did.
func (o *observance) onset(year int) time.Time {
	if o.nth == 0 || year < o.start.Year() {
		return o.start
	}
	// Find the first of the seven days that contain the nth weekday. A negative nth counts back from
	// the start of the next month, so -1 is the last seven days.
	month, day := time.Month(o.month), 7*o.nth-6
	if o.nth < 0 {
		month, day = month+1, 7*o.nth+1
	}
	week := time.Date(min(year, o.lastYear), month, day, o.start.Hour(), o.start.Minute(), 0, 0, time.UTC)
	return week.AddDate(0, 0, (o.weekday-int(week.Weekday())+7)%7)
}

// offsetAt returns the offset of the zone's rule that last took effect before a local time.
func offsetAt(rules []observance, zone string, local time.Time) (offset int, ok bool) {
	var latest time.Time
	for i := range rules {
		// The year before counts too, because the rule in effect in January began then.
		for year := local.Year() - 1; year <= local.Year() && rules[i].zone == zone; year++ {
			if onset := rules[i].onset(year); onset.After(latest) && !onset.After(local) {
				latest, offset, ok = onset, rules[i].offset, true
			}
		}
	}
	return offset, ok
}
