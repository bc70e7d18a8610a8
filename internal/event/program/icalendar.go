package program

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	ics "github.com/arran4/golang-ical"

	"shoal/internal/event/talks"
)

// maxPropertyBytes limits a property that is parsed. Descriptions and attachments are skipped.
const maxPropertyBytes = 8 << 10

var (
	// unfolder joins folded lines (RFC 5545, section 3.1), whatever the line endings.
	unfolder = strings.NewReplacer("\r\n ", "", "\r\n\t", "", "\n ", "", "\n\t", "", "\r ", "", "\r\t", "", "\r\n", "\n", "\r", "\n")
	// calendarDuration is a positive duration (RFC 5545, section 3.3.6).
	calendarDuration = regexp.MustCompile(`^\+?P(?:(\d{1,2})W)?(?:(\d{1,3})D)?(?:T(?:(\d{1,4})H)?(?:(\d{1,5})M)?(?:(\d{1,7})S)?)?$`)
)

const calendarLayout = "20060102T150405"

var usedProperties = []string{"UID", "SUMMARY", "LOCATION", "DTSTART", "DTEND", "DURATION", "STATUS", "RRULE", "RDATE", "TZID", "TZOFFSETTO"}

// component holds the properties of a VEVENT or another component by name.
type component map[string]property

type property struct{ value, zone string }

func (c component) text(name string) string { return c[name].value }

// set parses the text after a property's name, and reports whether it is valid. The first value wins.
func (c component) set(name, rest string) bool {
	if _, repeated := c[name]; repeated {
		return true
	}
	parsed, err := ics.ParseProperty(ics.ContentLine(name + rest[:min(len(rest), maxPropertyBytes)]))
	if err != nil || parsed == nil {
		return false
	}
	p := property{value: strings.TrimSpace(parsed.Value)}
	for parameter, values := range parsed.ICalParameters {
		if strings.EqualFold(parameter, "TZID") {
			p.zone = cmp.Or(values...)
		}
	}
	c[name] = p
	return true
}

// readCalendar reads iCalendar (RFC 5545). It parses one property at a time instead of the whole
// calendar, which bounds the memory and ignores faults in properties that a program does not need.
func (im *importer) readCalendar(data []byte) error {
	const header = "BEGIN:VCALENDAR"
	if !bytes.EqualFold(data[:min(len(data), len(header))], []byte(header)) {
		return errFormat
	}
	im.note(noteNoOptOut)
	var open, events []component
	var zone string
	// Unfold before decoding, because a fold can split a character.
	for line := range bytes.Lines(toUTF8([]byte(unfolder.Replace(string(data))))) {
		i := bytes.IndexAny(line, ":;")
		if i < 0 {
			continue
		}
		switch name, rest := strings.ToUpper(string(line[:i])), string(bytes.TrimSpace(line[i:])); {
		case len(events) > maxFileTalks:
			return errTooMany
		case name == "BEGIN":
			open = append(open, component{})
			if len(open) > maxDepth {
				return errFormat
			}
		case len(open) == 0: // text after the calendar
		case name == "END":
			c := open[len(open)-1]
			open = open[:len(open)-1]
			if strings.EqualFold(rest, ":VEVENT") {
				events = append(events, c)
			} else if len(open) == 2 && len(im.observances) < maxObservances {
				if o, ok := parseObservance(open[1].text("TZID"), c); ok {
					im.observances = append(im.observances, o)
				}
			}
		case name == "X-WR-TIMEZONE":
			zone = rest[1:]
		case slices.Contains(usedProperties, name):
			if !open[len(open)-1].set(name, rest) {
				return fmt.Errorf("the line %q is not valid iCalendar", cleanText(string(line)))
			}
		}
	}
	if len(open) > 0 {
		return errors.New("the calendar is incomplete; download it again")
	}
	for _, e := range events { // time zones may follow the events
		if err := im.addCalendarEvent(e, zone); err != nil {
			return err
		}
	}
	return nil
}

func (im *importer) addCalendarEvent(e component, zone string) (err error) {
	switch {
	case strings.EqualFold(e.text("STATUS"), "CANCELLED"):
		return nil
	case len(e.text("DTSTART")) == len("20060102"):
		im.note(noteAllDay)
		return nil
	case e.text("RRULE") != "" || e.text("RDATE") != "":
		im.note(noteRecurring)
	}
	// frab and pretalx append " - " and the speakers, even if there are none.
	t := talks.Talk{ID: e.text("UID"), Title: strings.TrimSuffix(cleanText(e.text("SUMMARY")), " -")}
	t.Start, err = im.calendarTime(e, "DTSTART", zone)
	switch t.End = t.Start; {
	case err != nil:
	case e.text("DTEND") != "":
		t.End, err = im.calendarTime(e, "DTEND", zone)
	case e.text("DURATION") != "":
		var length time.Duration
		length, err = parseDuration(e.text("DURATION"), calendarDuration, 7*day, day, time.Hour, time.Minute, time.Second)
		t.End = t.Start.Add(length)
	}
	if err != nil {
		return fmt.Errorf("%q has an %w", t.Title, err)
	}
	return im.add(e.text("LOCATION"), t)
}

func (im *importer) calendarTime(e component, name, zone string) (time.Time, error) {
	value := strings.ToUpper(e.text(name))
	if t, err := time.Parse(calendarLayout+"Z0700", value); err == nil {
		return t, nil
	}
	local, err := time.Parse(calendarLayout, value)
	if err != nil {
		return local, fmt.Errorf("invalid %s %q", name, cleanText(value))
	}
	// For a name such as Europe/Berlin, the database is more complete than most files.
	zone = cmp.Or(e[name].zone, zone)
	if !strings.Contains(zone, "/") {
		if offset, ok := offsetAt(im.observances, zone, local); ok {
			return local.Add(-time.Duration(offset) * time.Second), nil
		}
	}
	return time.ParseInLocation(calendarLayout, value, im.zone(zone))
}

const day = 24 * time.Hour

// parseDuration adds up the groups of a pattern, each in its unit.
func parseDuration(text string, pattern *regexp.Regexp, units ...time.Duration) (sum time.Duration, err error) {
	groups := pattern.FindStringSubmatch(strings.TrimSpace(text))
	if groups == nil {
		return 0, fmt.Errorf("invalid duration %q", cleanText(text))
	}
	for i, unit := range units {
		n, _ := strconv.Atoi(groups[i+1]) // digits, or empty
		sum += time.Duration(n) * unit
	}
	return sum, nil
}
