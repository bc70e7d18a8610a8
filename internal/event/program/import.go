package program

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	_ "time/tzdata" // an appliance or a container may have no time zone database
	"unicode"
	"unicode/utf16"
	"unicode/utf8"

	ics "github.com/arran4/golang-ical"
	"golang.org/x/text/encoding/charmap"
	xunicode "golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
	"golang.org/x/text/unicode/norm"

	"shoal/internal/event/talks"
)

// Limits of an imported file, which holds all rooms of a conference.
const (
	maxFileBytes = 8 << 20
	maxFileTalks = 5000
	maxText      = 200 // length of a title, a list of speakers or a room's name
)

// Notes about an imported file.
const (
	noteAssumedZone = "assumed_zone"
	noteAllDay      = "all_day"
	noteRecurring   = "recurring"
	noteNoOptOut    = "no_opt_out"
)

var (
	errFormat  = errors.New("the file is neither iCalendar (.ics) nor the schedule XML of frab or pretalx")
	errTooMany = fmt.Errorf("the file has more than %d talks", maxFileTalks)
)

type importedProgram struct {
	Rooms []importedRoom `json:"rooms"`
	Notes []string       `json:"notes" doc:"assumed_zone: some times had no known zone. all_day: all-day events were left out. recurring: repeating events appear once. no_opt_out: the file does not say which talks must not be recorded."`
}

type importedRoom struct {
	Name  string       `json:"name"`
	Talks []talks.Talk `json:"talks"`
}

// importer collects the talks of a file.
type importer struct {
	importedProgram
	defaultZone *time.Location
	zones       map[string]*time.Location // by name; nil if unknown
	ids         map[string]int            // how often each of the file's IDs has occurred
	observances []observance
	count       int
}

// parse reads a program in any supported format. Its errors can be shown to the user.
func parse(data []byte, defaultZone *time.Location) (importedProgram, error) {
	im := importer{defaultZone: defaultZone, zones: map[string]*time.Location{}, ids: map[string]int{}}
	im.Notes = []string{}
	data, _, err := transform.Bytes(xunicode.BOMOverride(transform.Nop), data)
	data = bytes.Trim(data, " \t\r\n\x00\x1a\ufeff")
	switch {
	case err != nil:
	case len(data) == 0:
		err = errors.New("the file is empty")
	case data[0] == '<':
		err = im.readSchedule(data)
	default:
		err = im.readCalendar(data)
	}
	if err == nil && im.count == 0 {
		err = errors.New("the file has no talks with a start time")
	}
	for _, room := range im.Rooms {
		sortTalks(room.Talks)
	}
	return im.importedProgram, err
}

// toUTF8 reads text that is not UTF-8 as Windows-1252, in which Windows editors save it.
func toUTF8(data []byte) []byte {
	if !utf8.Valid(data) {
		data, _ = charmap.Windows1252.NewDecoder().Bytes(data) // every byte can be decoded
	}
	return data
}

// add adds a talk. Its ID is derived from the file's, so that it survives another import.
func (im *importer) add(room string, t talks.Talk) error {
	im.count++
	if im.count > maxFileTalks {
		return errTooMany
	}
	room, t.Title, t.Speakers = cleanText(room), cleanText(t.Title), cleanText(t.Speakers)
	t.Start, t.End = t.Start.UTC(), t.End.UTC()
	switch {
	case t.Title == "":
		return fmt.Errorf("the talk at %s has no title", t.Start.Format("2006-01-02 15:04 UTC"))
	case !plausible(t.Start) || !plausible(t.End):
		return fmt.Errorf("the date of %q is not between 1970 and 2200", t.Title)
	case t.End.Before(t.Start):
		return fmt.Errorf("%q ends before it starts", t.Title)
	}
	id := cmp.Or(strings.TrimSpace(t.ID), t.Title)
	im.ids[id]++
	t.ID = fmt.Sprintf("%.12x", sha256.Sum256(fmt.Appendf(nil, "%d %s", im.ids[id], id)))
	i := slices.IndexFunc(im.Rooms, func(r importedRoom) bool { return r.Name == room })
	if i < 0 {
		i, im.Rooms = len(im.Rooms), append(im.Rooms, importedRoom{Name: room})
	}
	im.Rooms[i].Talks = append(im.Rooms[i].Talks, t)
	return nil
}

func (im *importer) note(note string) {
	if !slices.Contains(im.Notes, note) {
		im.Notes = append(im.Notes, note)
	}
}

// zone returns the named time zone, or else the user's.
func (im *importer) zone(name string) *time.Location {
	const maxZones = 50 // each lookup reads the time zone database
	zone, known := im.zones[name]
	if !known && len(im.zones) < maxZones {
		zone = loadZone(name)
		im.zones[name] = zone
	}
	if zone == nil {
		im.note(noteAssumedZone)
	}
	return cmp.Or(zone, im.defaultZone)
}

// loadZone returns the zone with an IANA or Windows name, or nil. It ignores a vendor's prefix, as in
// /mozilla.org/20050126_1/Europe/Berlin.
func loadZone(name string) *time.Location {
	name = strings.TrimSpace(name)
	if zone := ics.WindowsTimezoneToIANA(name); zone != nil {
		return zone
	}
	for ; name != "" && name != "Local" && len(name) <= maxText; _, name, _ = strings.Cut(name, "/") {
		if zone, err := time.LoadLocation(name); err == nil {
			return zone
		}
	}
	return nil
}

// cleanText returns s as one line of at most maxText UTF-16 code units.
func cleanText(s string) string {
	s = strings.TrimSpace(s)
	s = strings.ToValidUTF8(s[:min(len(s), 16*maxText)], "")
	s = strings.Join(strings.FieldsFunc(norm.NFC.String(s), func(r rune) bool { return unicode.IsSpace(r) || unicode.IsControl(r) }), " ")
	length, cut := 0, 0
	for i, r := range s {
		if length < maxText {
			cut = i
		}
		length += utf16.RuneLen(r)
		if length > maxText {
			return s[:cut] + "…"
		}
	}
	return s
}
