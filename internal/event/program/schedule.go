package program

import (
	"bytes"
	"cmp"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"
	"time"

	"shoal/internal/catalog/breaktitle"
	"shoal/internal/media/charset"
)

// These limits bound the memory that encoding/xml uses.
const (
	maxDepth    = 16
	maxTagBytes = 256 << 10 // from one "<" to the next
)

var (
	// scheduleDuration is HH:MM. pretalx writes a day or more as D:HH:MM. The ranges are
	// wide, because one attendee's odd session must not prevent the import of a whole conference.
	scheduleDuration = regexp.MustCompile(`^(?:([1-9]\d{0,3}):)?(\d{1,5}):(\d{2,4})$`)
	declaredEncoding = regexp.MustCompile(`^<\?xml[^>]{0,100}encoding=["']([\w-]+)`)
	// escapedNoncharacter is U+FFFE or U+FFFF as pretalx writes them, although XML forbids both.
	escapedNoncharacter = regexp.MustCompile(`&#6553[45];`)
)

const eventPath = "/schedule/day/room/event"

// scheduleReader holds the position in a schedule XML file.
type scheduleReader struct {
	*importer
	zoneName, dayChange string // from <conference>
	date, room          string // of the enclosing <day> and <room>

	talk   fileTalk
	fields map[string]string // the current event's elements, by their path below eventPath
	texts  []scheduleText    // those of its elements that may say something about recording
	opened string            // the path of the latest opening tag
}

type scheduleText struct{ name, text string }

// readSchedule reads the schedule XML that frab and pretalx inherited from Pentabarf.
func (im *importer) readSchedule(data []byte) error {
	for tag := range bytes.SplitSeq(data, []byte("<")) {
		if len(tag) > maxTagBytes {
			return fmt.Errorf("an XML element is larger than %d KiB", maxTagBytes>>10)
		}
	}
	decoder := newScheduleDecoder(data)
	r := scheduleReader{importer: im}
	var path string // of the open element, such as "/schedule/day"
	var text []byte // the text since the latest opening tag, unless that tag is only markup
	for {
		token, err := decoder.Token()
		switch token := token.(type) {
		case xml.StartElement:
			hasWrongRoot := path == "" && token.Name.Local != "schedule"
			if hasWrongRoot || strings.Count(path, "/") >= maxDepth || len(token.Name.Local) > maxText {
				return errFormat
			}
			path += "/" + token.Name.Local
			if !isInsideText(path) {
				text = text[:0]
			}
			r.begin(path, token.Attr)
		case xml.CharData:
			text = append(text, token...)
		case xml.EndElement:
			if err := r.end(path, text); err != nil {
				line, _ := decoder.InputPos()
				return fmt.Errorf("line %d: %w", line, err)
			}
			path = path[:strings.LastIndexByte(path, '/')]
		}
		if errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return errors.New(cleanText(err.Error()))
		}
	}
}

func newScheduleDecoder(data []byte) *xml.Decoder {
	decoder := xml.NewDecoder(strings.NewReader(decodeXML(data)))
	decoder.Entity = xml.HTMLEntity
	// decodeXML has already converted the text, so the declared encoding is ignored.
	decoder.CharsetReader = func(_ string, r io.Reader) (io.Reader, error) { return r, nil }
	return decoder
}

// isInsideText reports whether an element is markup within one of an event's texts.
func isInsideText(path string) bool {
	field, _, nested := strings.Cut(strings.TrimPrefix(path, eventPath+"/"), "/")
	return nested && (field == "title" || field == "abstract" || field == "description")
}

// decodeXML converts a file to UTF-8. Editors do not update the declaration, so it counts only if the
// file is not UTF-8. Characters that XML forbids, which speakers paste into abstracts, become spaces.
func decodeXML(data []byte) string {
	var declared string
	if m := declaredEncoding.FindSubmatch(data); m != nil {
		declared = string(m[1])
	}
	text := charset.DecodeDeclared(data, declared)
	if escapedNoncharacter.MatchString(text) { // replacing always copies the file
		text = escapedNoncharacter.ReplaceAllString(text, " ")
	}
	return strings.Map(func(r rune) rune {
		isControl := r < ' ' && r != '\n'
		isNoncharacter := r == 0xfffe || r == 0xffff
		if isControl || isNoncharacter {
			return ' '
		}
		return r
	}, text)
}

// begin handles an opening tag, whose element has the given path from the root.
func (r *scheduleReader) begin(path string, attributes []xml.Attr) {
	attribute := func(name string) string {
		for _, a := range attributes {
			if a.Name.Local == name {
				return cleanText(a.Value)
			}
		}
		return ""
	}
	if !isInsideText(path) {
		r.opened = path
	}
	switch path {
	case "/schedule/day":
		r.date = attribute("date")
	case "/schedule/day/room":
		r.room = attribute("name")
	case eventPath:
		r.talk, r.fields, r.texts = fileTalk{ID: cmp.Or(attribute("guid"), attribute("id"))}, map[string]string{}, nil
	}
}

// end handles a closing tag. content is the element's text.
func (r *scheduleReader) end(path string, content []byte) error {
	text := func() string { return cleanText(string(content)) }
	r.keepText(path, content)
	// field is relative inside an event, such as "title", and otherwise the whole path.
	switch field := strings.TrimPrefix(path, eventPath+"/"); field {
	case "/schedule/conference/title":
		r.EventName = text()
	case "/schedule/conference/time_zone_name":
		r.zoneName = text()
	case "/schedule/conference/day_change":
		r.dayChange = text()
	case "title":
		r.fields[field] = plainText(string(content), " ")
		r.talk.ID = cmp.Or(r.talk.ID, text())
	case "date", "start", "duration", "room", "type", "track", "recording/optout":
		r.fields[field] = text()
	case "abstract", "description":
		r.fields[field] = importAbstract(string(content))
	// The limit only bounds memory. importer.add later shortens the list to maxText.
	case "persons/person":
		if name := plainText(string(content), ", "); name != "" && len(r.talk.Speakers) < 4*maxText {
			r.talk.Speakers = strings.TrimPrefix(r.talk.Speakers+", "+name, ", ")
		}
	case eventPath:
		r.records++
		if err := r.beginRow(rowID(r.records, wholeRecord), noLine, rowText([]string{r.title(), r.talk.Speakers})); err != nil {
			return err
		}
		return r.reject(r.addEvent()) // nil if the import can continue, even without this event
	}
	return nil
}

// keepText keeps an event's element for readConsent, unless it is empty or only holds other elements.
func (r *scheduleReader) keepText(path string, content []byte) {
	const maxTexts = 200 // bounds the memory
	name, isInEvent := strings.CutPrefix(path, eventPath+"/")
	if isInEvent && path == r.opened && len(bytes.TrimSpace(content)) > 0 && len(r.texts) < maxTexts {
		r.texts = append(r.texts, scheduleText{name: name, text: strings.TrimSpace(string(content))})
	}
}

// readConsent notes what the current event says about recording.
func (r *scheduleReader) readConsent(t *fileTalk) {
	for _, e := range r.texts {
		var f field
		switch e.name {
		case "title", "subtitle", "type", "track", "room", "persons/person", "links/link", "attachments/attachment":
			t.add(readTitle(e.text))
			continue
		case "slug", "url", "logo", "language":
			continue
		case "recording/optout":
			f = field{heading: "optout", question: asksRefusal, isCertain: true}
		case "recording/license", "recording/url", "recording/link":
			f = field{question: asksForNotes}
		default:
			f = guessField(e.name, e.text)
		}
		s, refuses := f.read(e.text, t.Title)
		t.add(s)
		t.DoNotRecord = t.DoNotRecord || refuses
	}
}

// title returns the current event's title, or else its type or its speakers.
func (r *scheduleReader) title() string {
	return cmp.Or(r.fields["title"], r.fields["type"], r.talk.Speakers)
}

// addEvent adds the <event> that has just ended as a talk.
func (r *scheduleReader) addEvent() error {
	t := r.talk
	t.Title = r.title()
	if r.fields["title"] == "" {
		r.row.Reason = reasonOtherTitle
	}
	t.Abstract = cmp.Or(r.fields["abstract"], r.fields["description"])
	start, startErr := r.start()
	length, lengthErr := parseDuration(r.fields["duration"], scheduleDuration, day, time.Hour, time.Minute)
	if err := cmp.Or(startErr, lengthErr); err != nil {
		return fmt.Errorf("%q has an %w", t.Title, err)
	}
	t.Start, t.End = start, start.Add(length)
	if r.contradicts(start) {
		r.note(noteTwoTimes)
	}
	if _, stated := r.fields["recording/optout"]; !stated {
		r.note(noteNoOptOut)
	}
	r.readConsent(&t)
	return r.add(cmp.Or(r.room, r.fields["room"]), t, breaktitle.IsBreakKind(r.fields["type"]) || breaktitle.IsBreakKind(r.fields["track"]))
}

// start returns the current event's start. Older files have no <date>, only the day and a local time.
func (r *scheduleReader) start() (time.Time, error) {
	text := strings.Replace(cmp.Or(r.fields["date"], r.date), " ", "T", 1)
	if !strings.Contains(text, "T") {
		text += "T" + r.fields["start"]
	}
	for _, layout := range []string{time.RFC3339, "2006-01-02T15:04:05Z0700", "2006-01-02T15:04Z07:00"} {
		if t, err := time.Parse(layout, text); err == nil {
			return t, nil
		}
	}
	for _, layout := range []string{"2006-01-02T15:04", "2006-01-02T15:04:05"} {
		if t, err := time.ParseInLocation(layout, text, r.zone(r.zoneName)); err == nil {
			if r.fields["date"] == "" && t.Format(time.TimeOnly) < r.dayChange {
				t = t.AddDate(0, 0, 1) // the conference's day lasts past midnight
			}
			return t, nil
		}
	}
	return time.Time{}, fmt.Errorf("invalid start %q; expected a form such as 2030-05-17T09:30:00+02:00", text)
}

// contradicts reports whether the current event's <start> is another time of day than its <date>. The
// date may be in UTC, while <start> is the time at the venue.
func (r *scheduleReader) contradicts(date time.Time) bool {
	stated, ok := parseClock(r.fields["start"])
	if !ok || stated == timeOfDay(date) {
		return false
	}
	if zone := r.knownZone(r.zoneName); zone != nil {
		return stated != timeOfDay(date.In(zone))
	}
	_, offset := date.Zone()
	// Without the venue's zone, a date in UTC may differ from <start> for good reason.
	return offset != 0
}
