package program

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	_ "time/tzdata" // an appliance or a container may have no time zone database

	ics "github.com/arran4/golang-ical"

	"shoal/internal/media/charset"
)

// Limits of an imported file, which holds all rooms of a conference.
const (
	maxFileBytes = 8 << 20
	maxFileTalks = 5000
	maxText      = 200 // length of a title, a list of speakers or a room's name
	maxAbstract  = 2000
)

// Notes about an imported file. The doc tag of importedProgram.Notes explains each.
const (
	noteAssumedZone = "assumed_zone"
	noteAllDay      = "all_day"
	noteRecurring   = "recurring"
	noteNoOptOut    = "no_opt_out"
	noteUntitled    = "untitled"
	noteNoTime      = "no_time"
	noteTwoTimes    = "two_times"
	noteDateOrder   = "date_order"
	noteAssumedDate = "assumed_date"
	noteNight       = "night"
	noteAfternoon   = "afternoon"
	noteMergedTime  = "merged_time"
	noteAllRooms    = "all_rooms"
	noteShortBreak  = "short_break"
	noteOtherFiles  = "other_files"
)

var (
	errFormat = errors.New("the file is neither iCalendar (.ics), nor the schedule XML of frab or pretalx, " +
		"nor CSV with headings such as Date, Start and Title")
	errTooMany       = fmt.Errorf("the file has more than %d talks", maxFileTalks)
	errLongAbstracts = fmt.Errorf("the abstracts add up to more than %d MiB", maxFileBytes>>20)
)

type importedProgram struct {
	EventName   string           `json:"eventName,omitempty" doc:"The title of a schedule's conference, or the name of a calendar."`
	Rooms       []importedRoom   `json:"rooms"`
	Notes       []string         `json:"notes" doc:"assumed_zone: some times had no known zone. all_day: all-day events were left out. recurring: long or irregular series appear at most once. no_opt_out: the file does not say which talks must not be recorded. untitled, no_time: entries without a title or a time were left out. two_times: a talk has two different starts. date_order: day and month could be swapped; see monthFirst. assumed_date: a date or a year was missing, or a day has only a name or a number; see date. night: a talk in a table starts before 6:00. afternoon: times without AM or PM seem to be in the afternoon; see clock24. merged_time: a row without a time got that of the row above. all_rooms: a talk for all rooms was copied into each. short_break: a break was shortened, because it overlapped another row. other_files: some programs in a ZIP file were not read."`
	Breaks      []string         `json:"breaks" doc:"The IDs of the entries that have doNotRecord only because they seem to be breaks. An entry for several rooms has the same ID in each."`
	Columns     []importedColumn `json:"columns,omitempty" doc:"The columns that could hold the titles, if a table's headings leave a doubt."`
	TitleColumn int              `json:"titleColumn,omitempty" doc:"Which of those was used, or -1 for all; see titleColumn."`

	Rows         []importedRow    `json:"rows" doc:"What became of each row or event that is not empty. A grid has an entry for each filled cell."`
	TableColumns []tableColumn    `json:"tableColumns" doc:"What each column of a CSV file was used for."`
	Questions    []importQuestion `json:"questions" doc:"What is implausible in the result, and should be shown to the user."`
}

type importedColumn struct {
	Number  int    `json:"number" doc:"Counted from 1."`
	Heading string `json:"heading"`
}

type importedRoom struct {
	Name  string     `json:"name"`
	Talks []fileTalk `json:"talks"`
}

// importer collects the talks of a file.
type importer struct {
	importedProgram
	defaults defaults

	// The talks so far.
	ids            map[string]int          // how often each of the file's IDs has occurred
	isBreak        map[string]bool         // by ID
	isRefused      map[string]bool         // by ID: the file itself forbids a recording
	isGuessedRoom  map[string]bool         // by name; see noteGuessedRooms
	places         map[entryKey]entryPlace // finds the talk that an earlier row has added
	reserved       []span                  // the times of rows that were left out
	hasOpenEnds    bool                    // a talk without an end lasts until the next one
	generalRemarks statement               // about recording, and about no talk in particular

	// The report for the preview.
	listed     []*importedRow          // parse copies them to Rows at the end
	row        *importedRow            // the row that is being read
	rowOf      map[string]*importedRow // by the talk's ID
	asked      map[string]bool         // by the question's code and the row's ID
	records    int                     // rows and events that have been numbered, in all files of an archive
	tablesRead int

	// Time zones.
	zones       map[string]*time.Location // by name; nil if unknown
	observances []observance              // the rules that an iCalendar file defines

	// Totals, to which limits apply.
	talkCount     int // including the talks that were left out
	abstractBytes int
	listedDates   int // in RDATE and EXDATE
	skippedDates  int // occurrences that were left out
}

func newImporter(d defaults) *importer {
	return &importer{
		importedProgram: importedProgram{
			Rooms:        []importedRoom{},
			Notes:        []string{},
			Breaks:       []string{},
			Rows:         []importedRow{},
			TableColumns: []tableColumn{},
			Questions:    []importQuestion{},
		},
		defaults:      d,
		zones:         map[string]*time.Location{},
		ids:           map[string]int{},
		isBreak:       map[string]bool{},
		isRefused:     map[string]bool{},
		isGuessedRoom: map[string]bool{},
		rowOf:         map[string]*importedRow{},
		places:        map[entryKey]entryPlace{},
		asked:         map[string]bool{},
		row:           &importedRow{},
	}
}

// parse reads a program in any supported format. Its errors can be shown to the user.
func parse(data []byte, d defaults) (importedProgram, error) {
	im := newImporter(d)
	var err error
	switch {
	case bytes.HasPrefix(data, []byte(zipSignature)):
		err = im.readArchive(data)
	case bytes.HasPrefix(data, []byte(xlsSignature)):
		err = errWorkbook
	default:
		err = im.readText(data)
	}
	if err != nil {
		return im.importedProgram, err
	}
	for _, row := range im.listed {
		im.Rows = append(im.Rows, *row)
	}
	if len(im.Rooms) == 0 {
		if d.partial && len(im.listed) > 0 { // the user can still say what the rows and columns are
			return im.importedProgram, nil
		}
		return im.importedProgram, errors.New("the file has no talks with a title and a start time")
	}
	if err := im.copyEntriesToRooms(); err != nil {
		return im.importedProgram, err
	}
	im.completeTimes()
	im.addFinalQuestions()
	im.stateConsents()
	return im.importedProgram, nil
}

// readText recognizes a file's format by its content, and reads it.
func (im *importer) readText(data []byte) error {
	const calendarHeader = "BEGIN:VCALENDAR"
	// Drop NUL padding, the end-of-file character of DOS, and byte order marks. A table keeps its
	// white space, because leading tabs are empty cells.
	data = bytes.Trim(charset.DecodeUnicode(data), "\x00\x1a\ufeff")
	trimmed := bytes.Trim(data, " \t\r\n\x00\x1a\ufeff")
	switch {
	case len(trimmed) == 0:
		return errors.New("the file is empty")
	case trimmed[0] == '<':
		return im.readScheduleOrTable(trimmed)
	case bytes.EqualFold(trimmed[:min(len(trimmed), len(calendarHeader))], []byte(calendarHeader)):
		return im.readCalendar(trimmed)
	}
	return im.readTable(charset.Decode(data))
}

// readScheduleOrTable reads a file that starts like XML, as a table with "<Name of the event>" also does.
func (im *importer) readScheduleOrTable(data []byte) error {
	before := len(im.listed)
	err := im.readSchedule(data)
	if err == nil || len(im.listed) > before { // a file with talks was XML, even if it has an error later
		return err
	}
	text := charset.Decode(data)
	if _, tableErr := findHeader(lineEndings.Replace(text)); tableErr != nil {
		return err // it is no table either, so the XML error is the more useful one
	}
	return im.readTable(text)
}

// checkLimits counts a talk toward the limits of a file.
func (im *importer) checkLimits(t fileTalk) error {
	im.talkCount++
	im.abstractBytes += len(t.Abstract)
	switch {
	case im.talkCount > maxFileTalks:
		return errTooMany
	case im.abstractBytes > maxFileBytes: // a series repeats its abstract
		return errLongAbstracts
	}
	return nil
}

func (im *importer) note(note string) {
	if !slices.Contains(im.Notes, note) {
		im.Notes = append(im.Notes, note)
	}
}

// zone returns the named time zone, or else the user's.
func (im *importer) zone(name string) *time.Location {
	if zone := im.knownZone(name); zone != nil {
		return zone
	}
	im.note(noteAssumedZone)
	return im.defaults.zone
}

// knownZone returns the named time zone, or nil.
func (im *importer) knownZone(name string) *time.Location {
	const maxZones = 50 // each lookup reads the time zone database
	zone, known := im.zones[name]
	if !known && len(im.zones) < maxZones {
		zone = loadZone(name)
		im.zones[name] = zone
	}
	return zone
}

// loadZone returns the zone with an IANA or Windows name, or nil. It ignores a vendor's prefix, as in
// /mozilla.org/20050126_1/Europe/Berlin.
func loadZone(name string) *time.Location {
	name = strings.TrimSpace(name)
	if zone := ics.WindowsTimezoneToIANA(name); zone != nil {
		return zone
	}
	// Each round drops the name's first path element. "Local" would be the server's own zone.
	for ; name != "" && name != "Local" && len(name) <= maxText; _, name, _ = strings.Cut(name, "/") {
		if zone, err := time.LoadLocation(name); err == nil {
			return zone
		}
	}
	return nil
}
