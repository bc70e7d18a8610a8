package program

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// maxDateBytes limits a cell that is read as a date or a time.
const maxDateBytes = 80

// These patterns describe dates and times as people type them.
var (
	dateToken   = regexp.MustCompile(`\d+|\pL+`)
	numericDate = regexp.MustCompile(`\d ?[-./年] ?\d`)
	serialDate  = regexp.MustCompile(`^[4-7]\d{4}$`) // a spreadsheet's count of days, in a cell without a format
	fullDate    = regexp.MustCompile(`\d[-./]\d+[-./]\d`)
	dottedDate  = regexp.MustCompile(`\d\. ?\d`)
	dayRange    = regexp.MustCompile(`\d\.? ?[-–/&] ?\d`) // beside a month's name, as in "17-18 May"
	// dayCount and dayOrdinal match "Day 2" and "2nd day", but not the start of "Dia 7/5".
	dayCount = regexp.MustCompile(`(?i)\b(?:day|tag|jour|journée|d[ií]a|jornada|giorno|giornata|[dj]) ?#?\d\d?` +
		`(?:$|[^\d./-]|[./-](?:\D|$))`)
	dayOrdinal = regexp.MustCompile(`(?i)\b\d(?:st|nd|rd|th|er|e|ème|[.º°ª]) ?(?:day|tag|jour|d[ií]a|giorno)\b`)
	// doubledColon and strayColon match slips in a time, as in "9::00", "9; 00" and "9:00: AM".
	doubledColon = regexp.MustCompile(`(\d) ?[:;][:;.]* ?(\d)`)
	strayColon   = regexp.MustCompile(`(\d) ?[:;]+(\D|$)`)
	dateAndClock = regexp.MustCompile(`(?i)^(.*?)[T ,]+(\d\d?(?:[:h]|\.\d\d(?: |$)|(?:\.\d\d)? ?(?:[ap]\.? ?m\b|uhr)).*)$`)
	clockPattern = regexp.MustCompile(`(?i)^'?(\d\d?)(?:(?:[:.]| ?h ?)?([0-5]\d)(?:[:.][0-5]\d(?:\.\d+)?)?)?` +
		` ?(?:([ap])\.? ?m?|uhr|h|hrs?)?\.?$`)
	clockRange = regexp.MustCompile(`(?i)^(.+?)(?: ?[-–—−~]+ ?| (?:to|until|till|bis|à|a|às|alle) )(.+)$`)
	// clockRemark matches the words around a time, as in "from 18:00", "18:00 - late" and "2:30 PM EDT".
	clockRemark = regexp.MustCompile(`^(?i:from|ab|von|dès|de|desde|dalle|ore|das|ca\.?) |` +
		`(?i: onwards?| ?[-–—] ?(?:late|end|ende|open end|\?|…)?)$|` +
		` \(?[A-FH-Z][A-Z]{0,2}T\)?$`)
	// A negative offset must follow seconds. Otherwise it is the end of a range, as in 09:00-10:00.
	clockOffset   = regexp.MustCompile(`^(?:(.+?) ?(?:Z|UTC|GMT)|(.+?) ?(\+[01]\d):?(\d\d)?|(.+:.+:.+?) ?(-[01]\d):?(\d\d)?)$`)
	hoursLength   = regexp.MustCompile(`(?i)^(\d\d?(?:[.,]\d\d?)?) ?(?::|h\pL*|std\.?|stunden?|or[ae]) ?(?:(\d\d?)(?::\d\d| ?m\pL*\.?)?)?$`)
	minutesLength = regexp.MustCompile(`(?i)^(\d{1,4})(?:[.,]0+)? ?(?:m|min\pL*\.?|')?$`)
)

// monthNames holds each month's names in the UI's languages, each after a space.
var monthNames = []string{
	" january janner janvier enero gennaio janeiro",
	" february fevrier febrero febbraio fevereiro",
	" march marz mrz mars marzo marco",
	" april avril abril aprile",
	" may mai mayo maggio maio",
	" june juni juin junio giugno junho",
	" july juli juillet julio luglio julho",
	" august aout agosto",
	" september septembre septiembre settembre setembro",
	" october oktober octobre octubre ottobre outubro",
	" november novembre noviembre novembro",
	" december dezember decembre diciembre dicembre dezembro",
}

// writtenDate is a date that has not been validated.
type writtenDate struct {
	year, month, day int  // the year is 0 if it is missing
	swappable        bool // it was read with the day first, but may have the month first
}

// parseDate reads a date in numbers or with the month's name. It ignores other words, such as weekdays,
// and the number of the event's day, as in "May 17 (Day 1)".
func parseDate(text string) (writtenDate, bool) {
	if len(text) > maxDateBytes || !strings.ContainsAny(text, "0123456789") {
		return writtenDate{}, false
	}
	for _, pattern := range []*regexp.Regexp{dayCount, dayOrdinal} {
		if !pattern.MatchString(text) {
			continue
		}
		if d, ok := parseBareDate(pattern.ReplaceAllString(text, " ")); ok {
			return d, true
		}
	}
	return parseBareDate(text) // "día 7 de mayo" needs its number
}

// parseBareDate is like parseDate, but does not expect a count such as "Day 1". It takes every number
// for a part of the date.
func parseBareDate(text string) (d writtenDate, ok bool) {
	var numbers []int
	var lastNumber string
	for _, token := range dateToken.FindAllString(text, -1) {
		if n, err := strconv.Atoi(token); err == nil {
			numbers, lastNumber = append(numbers, n), token
		} else if month := monthOf(token); month > 0 {
			d.month = month // the last one, because "mar." is also a Tuesday
		}
	}
	// So far, d.month is set only if the text names a month. A number above 31 must be a year.
	switch count := len(numbers); {
	case count == 1 && numbers[0] > 1000_00_00: // YYYYMMDD
		return writtenDate{year: numbers[0] / 10000, month: numbers[0] / 100 % 100, day: numbers[0] % 100}, true
	case count == 1 && serialDate.MatchString(text):
		date := time.Date(1899, 12, 30+numbers[0], 0, 0, 0, 0, time.UTC) // spreadsheets count from 1899-12-30
		return writtenDate{year: date.Year(), month: int(date.Month()), day: date.Day()}, true
	case count == 1 && d.month > 0: // May 17
		d.day = numbers[0]
	case count == 2 && d.month > 0 && numbers[0] > 31: // 2030 May 17
		d.year, d.day = numbers[0], numbers[1]
	case count == 2 && d.month > 0 && !dayRange.MatchString(text): // 17 May 2030
		d.day, d.year = numbers[0], numbers[1]
	case !numericDate.MatchString(text), d.month > 0 && !fullDate.MatchString(text):
		return d, false // the remaining forms are all numeric
	case count == 3 && numbers[0] > 31: // 2030-05-17
		d.year, d.month, d.day = numbers[0], numbers[1], numbers[2]
	case count == 2, count == 3: // 17/05 or 17/05/2030
		d.day, d.month = numbers[0], numbers[1]
		// Dates with dots have the day first, unless that gives an impossible month.
		d.swappable = d.month > 12 || !dottedDate.MatchString(text)
		if count == 3 {
			d.year = numbers[2]
		}
	}
	d.year = fullYear(d.year, lastNumber)
	return d, d.isPlausible()
}

// fullYear returns a year with its century, or 0 if there is none. lastNumber is the text of the
// date's last number.
func fullYear(year int, lastNumber string) int {
	switch {
	case year < 10 && len(lastNumber) == 1: // one digit is no year, as in "May 17, hall 2"
		return 0
	case 0 < year && year < 100:
		return year + 2000
	}
	return year
}

// isPlausible checks the ranges. The month may be as high as a day, because the two may be swapped.
func (d writtenDate) isPlausible() bool {
	return min(d.day, d.month) > 0 && max(d.day, d.month) <= 31 && d.year <= 9999
}

// monthOf returns the number of the month with a name or an abbreviation, or 0.
func monthOf(word string) int {
	prefix := " " + plainWord(word)
	if len(prefix) <= 3 { // an abbreviation needs three letters after the space
		return 0
	}
	return 1 + slices.IndexFunc(monthNames, func(names string) bool { return strings.Contains(names, prefix) })
}

// cutDate splits a cell that has a date and then a time.
func cutDate(text string) (date, clock string, ok bool) {
	if len(text) > maxDateBytes {
		return "", "", false
	}
	m := dateAndClock.FindStringSubmatch(text)
	if m == nil {
		return "", "", false
	}
	if _, _, isRange := cutRange(text); isRange {
		return "", "", false
	}
	return m[1], m[2], namesDay(m[1])
}

// parseClock returns a time of day in whole minutes, up to 24:00.
func parseClock(text string) (time.Duration, bool) {
	if word := plainWord(text); word == "noon" || word == "12noon" || word == "midi" {
		return noon, true
	}
	m := clockPattern.FindStringSubmatch(text)
	if m == nil {
		return 0, false
	}
	// The pattern's groups are the hour, the minutes, and the "a" or "p" of AM or PM.
	hour, _ := strconv.Atoi(m[1]) // digits, or empty
	minute, _ := strconv.Atoi(m[2])
	switch half := strings.ToLower(m[3]); {
	case half == "a" && hour > 12:
		return 0, false
	case half == "a":
		hour %= 12
	case half == "p" && hour < 12:
		hour += 12
	}
	clock := time.Duration(hour)*time.Hour + time.Duration(minute)*time.Minute
	return clock, clock <= day
}

// repairClock removes stray colons from a cell, if that makes it a time or a range.
func repairClock(text string) string {
	if len(text) > maxDateBytes || !strings.ContainsAny(text, ":;") {
		return text
	}
	if _, isClock := parseClock(text); isClock {
		return text
	}
	repaired := strayColon.ReplaceAllString(doubledColon.ReplaceAllString(text, "$1:$2"), "$1$2")
	_, isClock := parseClock(repaired)
	_, _, isRange := cutRange(repaired)
	if isClock || isRange {
		return repaired
	}
	return text
}

func timeOfDay(t time.Time) time.Duration {
	return time.Duration(t.Hour())*time.Hour + time.Duration(t.Minute())*time.Minute
}

// cutRange splits a cell such as "2:00-3:30 PM" into two complete times.
func cutRange(text string) (start, end string, ok bool) {
	m := clockRange.FindStringSubmatch(text)
	if _, zone := cutOffset(text); m == nil || zone != nil {
		return "", "", false
	}
	start, end = m[1], m[2]
	_, startOK := parseClock(start)
	endClock, endOK := parseClock(end)
	// The end's PM also applies to the start, if the start then still comes first.
	if startWithPM, ok := parseClock(start + " PM"); ok && startWithPM < endClock && strings.ContainsAny(end, "pP") {
		start += " PM"
	}
	return start, end, startOK && endOK
}

// cutOffset splits the offset from UTC off a time. The zone is nil if there is none.
func cutOffset(text string) (clock string, zone *time.Location) {
	m := clockOffset.FindStringSubmatch(text)
	if m == nil {
		return text, nil
	}
	// Only one of the pattern's alternatives has matched, so the groups of the others are empty.
	clock = m[1] + m[2] + m[5]
	hours, minutes := m[3]+m[6], m[4]+m[7]
	// The "0" stands in for missing minutes. For UTC, which has no hours, parsing fails and returns 0.
	offset, _ := time.ParseDuration(hours + "h0" + minutes + "m")
	return clock, time.FixedZone("", int(offset.Seconds()))
}

// parseLength reads a duration such as 45, "45 min", 1:30 or "1.5 h".
func parseLength(text string) (time.Duration, error) {
	if m := minutesLength.FindStringSubmatch(text); m != nil {
		return time.ParseDuration(m[1] + "m")
	}
	if m := hoursLength.FindStringSubmatch(text); m != nil {
		// m[1] is the hours, perhaps with a decimal comma. The "0" keeps the text valid without
		// minutes.
		length, err := time.ParseDuration(strings.Replace(m[1], ",", ".", 1) + "h0" + m[2] + "m")
		if length < 10*time.Hour || !strings.Contains(text, ":") { // 45:00 may be minutes and seconds
			return length, err
		}
	}
	return 0, fmt.Errorf("invalid duration %q; expected minutes, or a form such as 1:30", text)
}
