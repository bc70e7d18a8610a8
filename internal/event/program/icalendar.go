package program

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	ics "github.com/arran4/golang-ical"

	"shoal/internal/catalog/breaktitle"
	"shoal/internal/media/charset"
)

// maxPropertyBytes limits a property that is parsed. Attachments are skipped.
const maxPropertyBytes = 8 << 10

var (
	// unfolder joins folded lines (RFC 5545, section 3.1), whatever the line endings.
	unfolder = strings.NewReplacer("\r\n ", "", "\r\n\t", "", "\n ", "", "\n\t", "", "\r ", "", "\r\t", "", "\r\n", "\n", "\r", "\n")
	// calendarDuration is a positive duration (RFC 5545, section 3.3.6).
	calendarDuration = regexp.MustCompile(`^\+?P(?:(\d{1,2})W)?(?:(\d{1,3})D)?(?:T(?:(\d{1,4})H)?(?:(\d{1,5})M)?(?:(\d{1,7})S)?)?$`)
)

const calendarLayout, calendarDateLayout = "20060102T150405", "20060102"

const outlookAllDay = "X-MICROSOFT-CDO-ALLDAYEVENT"

var usedProperties = []string{
	"UID", "SUMMARY", "DESCRIPTION", "LOCATION", "DTSTART", "DTEND", "DURATION", "STATUS", "CATEGORIES", outlookAllDay,
	"RRULE", "RDATE", "EXDATE", "RECURRENCE-ID", "TZID", "TZOFFSETTO",
}

// component holds the properties of a VEVENT or another component by name.
type component map[string]property

type property struct {
	value, zone string
	onward      bool       // RANGE=THISANDFUTURE: a change also applies to the later occurrences
	repeats     []property // the further lines of RDATE and EXDATE, and all of otherText
}

// otherText is the key in a component for the whole lines that may have remarks about recording.
const otherText = ""

// mayHaveRemark reports whether a property is free text, or an extension that is named after recording.
func mayHaveRemark(name string) bool {
	return slices.Contains([]string{"DESCRIPTION", "X-ALT-DESC", "COMMENT", "X-WR-CALDESC"}, name) ||
		strings.HasPrefix(name, "X-") && wordingOf(name).has(recordingWord|headingWord)
}

func (c component) addOtherText(line string) {
	const maxLines = 100 // bounds the memory
	p := c[otherText]
	if len(p.repeats) < maxLines {
		p.repeats = append(p.repeats, property{value: line})
	}
	c[otherText] = p
}

// statement returns what an event, or the calendar itself, says about recording.
func (c component) statement() statement {
	s := readTitle(c.text("SUMMARY"))
	s.add(readTitle(c.text("CATEGORIES")))
	for _, p := range c[otherText].repeats {
		name, value, _ := strings.Cut(p.value, ":") // the parameters of a description may hold a colon, and text
		name, _, _ = strings.Cut(name, ";")
		value = ics.FromText(strings.TrimSpace(value))
		name = strings.TrimPrefix(strings.ToUpper(name), "X-")
		said, _ := guessField(name, value).read(value, c.title()) // a guess refuses nothing
		s.add(said)
	}
	return s
}

func (c component) text(name string) string { return c[name].value }

// set stores a property, given its name and the rest of its line, and reports whether the line is
// valid. If a property is repeated, its first value wins. Only the lists of dates, RDATE and EXDATE,
// keep all their lines.
func (c component) set(name, rest string) bool {
	first, repeated := c[name]
	if repeated && !isDateList(name) {
		return true
	}
	p, ok := parseProperty(rest)
	if !isDateList(name) {
		p.value = ics.FromText(p.value[:min(len(p.value), maxPropertyBytes)])
	}
	if repeated {
		first.repeats = append(first.repeats, p)
		p = first
	}
	c[name] = p
	return ok
}

func isDateList(name string) bool { return name == "RDATE" || name == "EXDATE" }

// parseProperty parses parameters and a value (RFC 5545, section 3.1). ics.ParseProperty would take
// quadratic time in the number of parameters.
func parseProperty(text string) (p property, ok bool) {
	start, quoted := 0, false
	for i := range min(len(text), maxPropertyBytes) {
		if text[i] == '"' {
			quoted = !quoted
		}
		if quoted || text[i] != ';' && text[i] != ':' {
			continue
		}
		name, value, _ := strings.Cut(text[start:i], "=")
		if strings.EqualFold(name, "TZID") {
			p.zone = ics.FromText(strings.Trim(value, `"`))
		} else if strings.EqualFold(name, "RANGE") {
			p.onward = true
		}
		start = i + 1
		if text[i] == ':' {
			p.value = strings.TrimSpace(text[start:])
			return p, true
		}
	}
	return p, false
}

// nameAfterCalendar takes the event's name from the rest of a line. A personal calendar is often named
// after its owner's email address, which must not be published.
func (im *importer) nameAfterCalendar(rest string) {
	p, _ := parseProperty(rest) // an invalid line has no value
	if im.EventName == "" && !strings.Contains(p.value, "@") {
		im.EventName = cleanText(ics.FromText(p.value[:min(len(p.value), maxPropertyBytes)]))
	}
}

// calendarReader holds what the events of one file share.
type calendarReader struct {
	*importer
	zoneName    string          // X-WR-TIMEZONE
	replaced    map[string]bool // occurrences that have an event of their own, by occurrenceID
	rescheduled map[string]bool // UIDs of series that change from some occurrence onward
	spare       int             // how many talks series may still add
}

// readCalendar reads iCalendar (RFC 5545). It parses one property at a time instead of the whole
// calendar, which bounds the memory and ignores faults in properties that a program does not need.
func (im *importer) readCalendar(data []byte) error {
	im.note(noteNoOptOut)
	parser := calendarParser{importer: im}
	// Unfold before decoding, because a fold can split a character.
	for line := range strings.Lines(charset.Decode([]byte(unfolder.Replace(string(data))))) {
		if err := parser.parseLine(line); err != nil {
			return err
		}
	}
	if len(parser.open) > 0 {
		return errors.New("the calendar is incomplete; download it again")
	}
	events := parser.events
	// Time zones and changes to a series may follow the events.
	c := calendarReader{importer: im, zoneName: parser.zoneName, spare: maxFileTalks - im.talkCount - len(events)}
	c.findChanges(events)
	for _, e := range events {
		im.records++
		if err := im.beginRow(rowID(im.records, wholeRecord), noLine, e.title()); err != nil {
			return err
		}
		// reject returns only an error that ends the import. After any other, it leaves the event out.
		if err := im.reject(c.addEvent(e)); err != nil {
			return err
		}
	}
	return nil
}

// calendarParser collects a file's events from its lines.
type calendarParser struct {
	importer *importer
	open     []component // those that have begun but not ended, the outermost first
	events   []component
	zoneName string // X-WR-TIMEZONE
}

// parseLine handles one unfolded line, which is a name followed by parameters and a value.
func (p *calendarParser) parseLine(line string) error {
	i := strings.IndexAny(line, ":;")
	if i < 0 {
		return nil
	}
	name, rest := strings.ToUpper(line[:i]), strings.TrimSpace(line[i:])
	if len(p.open) > 0 && mayHaveRemark(name) {
		p.open[len(p.open)-1].addOtherText(line)
	}
	switch {
	case len(p.events) > maxFileTalks:
		return errTooMany
	case name == "BEGIN":
		p.open = append(p.open, component{})
		if len(p.open) > maxDepth {
			return errFormat
		}
	case len(p.open) == 0: // text after the calendar
	case name == "END":
		p.endComponent(strings.EqualFold(rest, ":VEVENT"))
	case name == "X-WR-TIMEZONE":
		p.zoneName = rest[1:] // without the colon
	case name == "X-WR-CALNAME", name == "NAME" && len(p.open) == 1: // the latter is from RFC 7986
		p.importer.nameAfterCalendar(rest)
	case slices.Contains(usedProperties, name):
		return p.addProperty(name, rest, line)
	}
	return nil
}

// endComponent closes the innermost component, and keeps it if it is an event or a time zone's rule.
func (p *calendarParser) endComponent(isEvent bool) {
	c := p.open[len(p.open)-1]
	p.open = p.open[:len(p.open)-1]
	if isEvent {
		p.events = append(p.events, c)
		return
	}
	im := p.importer
	if len(p.open) == 0 {
		im.generalRemarks.add(c.statement())
	}
	mayBeZoneRule := len(p.open) == 2 // a rule is inside VCALENDAR and VTIMEZONE
	if !mayBeZoneRule || len(im.observances) >= maxObservances {
		return
	}
	if o, ok := parseObservance(p.open[1].text("TZID"), c); ok {
		im.observances = append(im.observances, o)
	}
}

// addProperty stores a property in the innermost component. The whole line is for the error.
func (p *calendarParser) addProperty(name, rest, line string) error {
	im := p.importer
	if isDateList(name) {
		im.listedDates += 1 + strings.Count(rest, ",")
	}
	if im.listedDates > maxListedDates {
		return errTooManyDates
	}
	valid := p.open[len(p.open)-1].set(name, rest)
	// A fault in an optional property is ignored. An ALTREP parameter can hold a whole document,
	// which puts the value beyond maxPropertyBytes.
	isOptional := name == "DESCRIPTION" || name == "CATEGORIES"
	if !valid && !isOptional {
		return fmt.Errorf("the line %q is not valid iCalendar", cleanText(line))
	}
	return nil
}

// rawTitle returns an event's summary, which may have markup.
func (c component) rawTitle() string {
	// frab and pretalx append " - " and the speakers, even if there are none.
	return strings.TrimSuffix(cleanText(c.text("SUMMARY")), " -")
}

// title returns an event's summary as plain text, or else its categories.
func (c component) title() string {
	return cmp.Or(strings.TrimSuffix(plainText(c.text("SUMMARY"), " "), " -"), plainText(c.text("CATEGORIES"), " "))
}

// addEvent adds a VEVENT as a talk, or as several if it repeats. It leaves out cancelled, all-day and
// untitled events, unless the user wants them.
func (c *calendarReader) addEvent(e component) (err error) {
	t := fileTalk{ID: cmp.Or(e.text("UID"), e.rawTitle()), Title: e.title(), Abstract: importAbstract(e.text("DESCRIPTION"))}
	t.statement = e.statement()
	isWanted := c.choice().includes()
	hasOnlyDate := len(e.text("DTSTART")) == len(calendarDateLayout)
	switch {
	case isWanted: // the user's choice overrules the two cases below
	case strings.EqualFold(e.text("STATUS"), "CANCELLED"):
		c.leaveOut(reasonCancelled)
		return nil
	case hasOnlyDate, strings.EqualFold(e.text(outlookAllDay), "TRUE"):
		c.leaveOut(noteAllDay)
		return nil
	}
	if e.rawTitle() == "" {
		c.row.Reason = reasonOtherTitle
	}
	if hasOnlyDate {
		return c.addWholeDays(e, t)
	}
	t.Start, t.End, err = c.eventTimes(e)
	switch {
	case err != nil && t.Title == "":
		c.leaveOut(noteUntitled)
		return nil
	case err != nil:
		return fmt.Errorf("%q has an %w", t.Title, err)
	// An event is all-day if it spans whole days in its own time zone or in the user's.
	case !isWanted && (isAllDay(t.Start, t.End) || isAllDay(t.Start.In(c.defaults.zone), t.End.In(c.defaults.zone))):
		c.leaveOut(noteAllDay)
		return nil
	// This event replaces one occurrence of a series, and so takes over that occurrence's ID.
	case e.text("RECURRENCE-ID") != "":
		t.ID = occurrenceID(e, c.dateKey(e["RECURRENCE-ID"]))
	case e.text("RRULE") != "" || e.text("RDATE") != "":
		return c.addSeries(e, t)
	}
	return c.add(e.text("LOCATION"), t, breaktitle.IsBreakKind(e.text("CATEGORIES")))
}

// eventTimes returns an event's start and end. Without DTEND or DURATION, it ends when it starts.
func (c *calendarReader) eventTimes(e component) (start, end time.Time, err error) {
	start, err = c.time("DTSTART", e["DTSTART"])
	if err != nil {
		return start, start, err
	}
	switch {
	case e.text("DTEND") != "":
		end, err = c.time("DTEND", e["DTEND"])
		return start, end, err
	case e.text("DURATION") != "":
		length, err := parseDuration(e.text("DURATION"), calendarDuration, 7*day, day, time.Hour, time.Minute, time.Second)
		return start, start.Add(length), err
	}
	return start, start, nil
}

// addWholeDays adds an event that has dates without times. Without an end, it lasts for one day.
func (c *calendarReader) addWholeDays(e component, t fileTalk) (err error) {
	if t.Start, err = time.ParseInLocation(calendarDateLayout, e.text("DTSTART"), c.defaults.zone); err != nil {
		return fmt.Errorf("%q has an invalid DTSTART", t.Title)
	}
	if t.End, err = time.ParseInLocation(calendarDateLayout, e.text("DTEND"), c.defaults.zone); err != nil {
		t.End = t.Start.AddDate(0, 0, 1)
	}
	return c.add(e.text("LOCATION"), t, breaktitle.IsBreakKind(e.text("CATEGORIES")))
}

// isAllDay reports whether an event lasts from midnight to a later midnight, or to 23:59.
func isAllDay(start, end time.Time) bool {
	endsWithDay := timeOfDay(end) == 0 || timeOfDay(end) == day-time.Minute
	return timeOfDay(start) == 0 && end.Sub(start) > day/2 && endsWithDay
}

// time returns the time in a property. The name is for the error.
func (c *calendarReader) time(name string, p property) (time.Time, error) {
	value := strings.ToUpper(p.value)
	if t, err := time.Parse(calendarLayout+"Z0700", value); err == nil {
		return t, nil
	}
	local, err := time.Parse(calendarLayout, value)
	if err != nil {
		return local, fmt.Errorf("invalid %s %q", name, cleanText(value))
	}
	// A name without a slash is looked up in the file's own time zone rules first.
	// For a name such as Europe/Berlin, the database is more complete than most files.
	zone := cmp.Or(p.zone, c.zoneName)
	if !strings.Contains(zone, "/") {
		if offset, ok := offsetAt(c.observances, zone, local); ok {
			return time.ParseInLocation(calendarLayout, value, time.FixedZone("", offset))
		}
	}
	return time.ParseInLocation(calendarLayout, value, c.zone(zone))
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
