package program

import (
	"regexp"
	"slices"
	"strings"
	"time"
)

// Questions about a result that is possible, but unlikely to be what the file means.
const (
	askYear       = "far_year"
	askRestart    = "times_restart"
	askLength     = "no_length"
	askOverlap    = "overlap"
	askRoom       = "odd_room"
	askBreak      = "unsure_break"
	askUnreadable = "unreadable"
	askCancelled  = "maybe_cancelled"
	askConsent    = "unclear_consent"
	askColumn     = "unknown_column"
)

type importQuestion struct {
	Code    string   `json:"code" enum:"far_year,times_restart,no_length,overlap,odd_room,unsure_break,unreadable,maybe_cancelled,unclear_consent,unknown_column" doc:"far_year: the date is far from the parameter date, or else from today; see year. times_restart: the row starts before the one above it; see newDays. no_length: the talk ends when it starts. overlap: the talk shares time with another in its room. odd_room: the room is named like a person, a file or a column, or is only an unknown heading; see columns. unsure_break: the title could be that of a break or a talk; see rows. unreadable: see partial. maybe_cancelled: the row mentions a cancellation, or has an unusual status; see rows. unclear_consent: the talk will be in doubt; see its consent. unknown_column: a list has no speakers, and columns with unknown headings; see columns."`
	Rows    []string `json:"rows" doc:"The IDs of the rows in question. For odd_room, the first row of each room."`
	Columns []int    `json:"columns,omitempty" doc:"For unknown_column, the IDs of the columns in question."`
}

var (
	// fileName matches the path of an image or a document, a URL and an email address.
	fileName = regexp.MustCompile(`(?i)\.(jpe?g|png|gif|svg|webp|avif|pdf|pptx?|docx?|xlsx?|od[pst]|csv|html?|mp[34])(\?\S*)?$|` +
		`^(https?://|www\.|\.{0,2}/)\S+$|^\S+@\S+\.\pL+$`)
	// personName matches "Dr. Lee", "Ana Silva", "Ana M. de Silva" and "Silva, Ana".
	personName = regexp.MustCompile(`^(Dr|Prof|Mrs?|Ms|Mme)\.? \p{Lu}|` +
		`^\p{Lu}\p{Ll}[\pL'’-]*,?( \p{Lu}\.| \p{Lu}\p{Ll}+| van| von| de| da| di){0,2} \p{Lu}[\pL'’-]*\p{Ll}$`)
	// placeWords show that a name such as "Main Hall" is that of a room. They may end a compound.
	placeWords = strings.Fields(`room hall stage track theater theatre auditorium studio lab space area lounge foyer lobby tent garden
		library center centre house building floor workshop workshops ballroom gallery annex court cafe bar club park
		raum saal halle buhne haus zelt salle amphi amphitheatre scene espace sala aula salon auditorio teatro palco`)
)

// question returns the question with a code, which it adds if necessary.
func (im *importer) question(code string) *importQuestion {
	i := slices.IndexFunc(im.Questions, func(q importQuestion) bool { return q.Code == code })
	if i < 0 {
		i = len(im.Questions)
		im.Questions = append(im.Questions, importQuestion{Code: code, Rows: []string{}})
	}
	return &im.Questions[i]
}

// ask adds a row to a question.
func (im *importer) ask(code string, row *importedRow) {
	if key := code + " " + row.ID; !im.asked[key] {
		im.asked[key] = true
		question := im.question(code)
		question.Rows = append(question.Rows, row.ID)
	}
}

// isFar reports whether a talk is too long ago or too far ahead to be planned now. The user's date
// counts before this node's clock, which may be wrong.
func (d *defaults) isFar(start time.Time) bool {
	const monthsBefore, monthsAfter = 6, 18
	near := d.date
	if near.IsZero() {
		near = d.now
	}
	if near.IsZero() {
		return false
	}
	return start.Before(near.AddDate(0, -monthsBefore, 0)) || start.After(near.AddDate(0, monthsAfter, 0))
}

// inChosenYear moves a talk to the year that the user has chosen, at the same local time.
func (d *defaults) inChosenYear(start, end time.Time) (time.Time, time.Time) {
	if d.year == 0 {
		return start, end
	}
	moved := start.AddDate(d.year-start.Year(), 0, 0)
	return moved, moved.Add(end.Sub(start))
}

// addFinalQuestions adds the questions that need the finished rooms.
func (im *importer) addFinalQuestions() {
	speakers := map[string]bool{}
	for _, room := range im.Rooms {
		for _, t := range room.Talks {
			for name := range strings.SplitSeq(t.Speakers, ",") {
				speakers[plainWord(name)] = true
			}
			if t.End.Equal(t.Start) && !im.isBreak[t.ID] {
				im.ask(askLength, im.rowOf[t.ID])
			}
		}
		im.askAboutOverlaps(room.Talks)
	}
	for _, room := range im.Rooms {
		im.askAboutRoom(room, speakers)
	}
}

// askAboutRoom asks about a room that may really be another kind of column. speakers holds the names
// of all speakers, as plainWord returns them.
func (im *importer) askAboutRoom(room importedRoom, speakers map[string]bool) {
	// The question points to a row, so find the first one that is listed under this room.
	own := slices.IndexFunc(room.Talks, func(t fileTalk) bool { return im.rowOf[t.ID].Room == room.Name })
	if own < 0 || plainWord(room.Name) == "" {
		return
	}
	hasOddName := im.isGuessedRoom[room.Name] || speakers[plainWord(room.Name)] || isOddRoomName(room.Name)
	if hasOddName || holdsFiles(room.Talks) {
		im.ask(askRoom, im.rowOf[room.Talks[own].ID])
	}
}

// askAboutOverlaps asks about those of a room's sorted talks that start before an earlier one has ended.
func (im *importer) askAboutOverlaps(all []fileTalk) {
	var endsLast fileTalk
	for _, t := range all {
		if im.isBreak[t.ID] || t.End.Equal(t.Start) {
			continue
		}
		if t.Start.Before(endsLast.End) {
			im.ask(askOverlap, im.rowOf[endsLast.ID])
			im.ask(askOverlap, im.rowOf[t.ID])
		}
		if t.End.After(endsLast.End) {
			endsLast = t
		}
	}
}

// isOddRoomName reports whether a room is named like a file, a person or a column of speakers.
func isOddRoomName(name string) bool {
	words := plainWords(name)
	namesSpeakers := func(word string) bool { return slices.Contains(headings[speakersColumn], word) }
	if fileName.MatchString(name) || slices.ContainsFunc(words, namesSpeakers) {
		return true
	}
	return personName.MatchString(name) && !slices.ContainsFunc(words, isPlaceWord)
}

func isPlaceWord(word string) bool {
	return slices.ContainsFunc(placeWords, func(place string) bool { return strings.HasSuffix(word, place) })
}

// holdsFiles reports whether most of a room's titles are the names of files.
func holdsFiles(all []fileTalk) bool {
	files := 0
	for _, t := range all {
		if fileName.MatchString(t.Title) {
			files++
		}
	}
	return 2*files > len(all)
}
