package program

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// weekdayNames holds the days from Sunday on, in each of the UI's languages.
var weekdayNames = [][]string{
	strings.Fields("sunday monday tuesday wednesday/weds thursday friday saturday"),
	strings.Fields("sonntag montag dienstag mittwoch donnerstag freitag samstag/sonnabend"),
	strings.Fields("dimanche lundi mardi mercredi jeudi vendredi samedi"),
	strings.Fields("domingo lunes martes miercoles jueves viernes sabado"),
	strings.Fields("domenica lunedi martedi mercoledi giovedi venerdi sabato"),
	strings.Fields("domingo segunda terca quarta quinta sexta sabado"),
}

var (
	dayWords = strings.Fields("day tag jour journee dia jornada giorno giornata konferenztag d j")
	// numberWords holds the words for 1 to 5.
	numberWords = [][]string{
		strings.Fields("one first i eins erster un premier premiere uno primer primero primera primo prima um primeiro"),
		strings.Fields("two second ii zwei zweiter deux deuxieme dos segundo segunda due secondo seconda dois"),
		strings.Fields("three third iii drei dritter trois troisieme tres tercer tercera tre terzo terza terceiro"),
		strings.Fields("four fourth iv vier vierter quatre quatrieme cuatro cuarto quattro quarto quatro"),
		strings.Fields("five fifth v funf funfter cinq cinquieme cinco quinto cinque"),
	}
	// dayFillers can accompany a day in a row that divides the days.
	dayFillers = strings.Fields(`st nd rd th er re e eme o a the of morning afternoon evening am ` +
		`pm program programme schedule agenda conference
		talks sessions workshops vormittag nachmittag abend programm du matin apres midi soir programa el de del por la manana tarde
		programma di mattina pomeriggio sera feira manha noite`)

	// fileWords show that a date is that of the file, and not of the event.
	fileWords = strings.Fields(`exported export generated created printed updated modified revised version draft
		exportiert erstellt gedruckt aktualisiert stand exporte genere imprime exportado generado actualizado
		esportato generato aggiornato versione gerado atualizado versao`)

	// portugueseWeekday matches "6ª feira", which is the sixth day of the week.
	portugueseWeekday = regexp.MustCompile(`(?i)^([2-6])\.?(?:ª|a)[ -]?f(?:eira)?\b`)
	labelSeparator    = regexp.MustCompile(`[:,;|/()–—]| - `)
	// floorAndDoor matches a name and a number such as 1.04.
	floorAndDoor = regexp.MustCompile(`\pL[ .-]*\d\.\d+($|[^.\d])`)
)

// relativeDay is a day that depends on the event's first day, such as "Day 2", "Sat" or "Sat 18".
type relativeDay struct {
	number    int // after a word for "day", or else alone or beside the weekday
	hasNumber bool
	isCounted bool   // the number counts the event's days, as in "Day 2"; otherwise it may be a day of the month
	weekday   string // in full or abbreviated, as plainWord returns it
	hasOthers bool   // the text has other words too
}

// parseRelativeDay reads a text that is not a date.
func parseRelativeDay(text string) (d relativeDay, ok bool) {
	if len(text) > maxDateBytes {
		return d, false
	}
	if m := portugueseWeekday.FindStringSubmatch(text); m != nil {
		portuguese := weekdayNames[len(weekdayNames)-1]
		daysAfterSunday := m[1][0] - '1' // Sunday is day 1
		return relativeDay{weekday: portuguese[daysAfterSunday]}, true
	}
	words := plainWords(text)
	d.isCounted = slices.ContainsFunc(words, func(word string) bool { return slices.Contains(dayWords, word) })
	for i, word := range words {
		n, err := strconv.Atoi(word)
		isNumber := err == nil
		spelled := spelledNumber(word)
		switch {
		case isNumber && (d.hasNumber || n > 31): // a day has one number, which is at most 31
			return d, false
		case isNumber:
			d.number, d.hasNumber = n, true
		case spelled > 0 && d.isCounted && !d.hasNumber:
			d.number, d.hasNumber = spelled, true
		case i == 0 && isWeekday(word): // "Th" and "Di" are also fillers
			d.weekday = word
		case slices.Contains(dayWords, word), slices.Contains(dayFillers, word): // these add nothing
		case d.weekday == "" && isWeekday(word):
			d.weekday = word
		default:
			d.hasOthers = true
		}
	}
	d.isCounted = d.isCounted && d.hasNumber
	// An abbreviated weekday may be an ordinary word, as in "Do it yourself". Like a bare number, it
	// counts only if the text has no other words.
	const longestAbbreviation = 3
	isUnambiguous := d.isCounted || len(d.weekday) > longestAbbreviation
	standsAlone := !d.hasOthers && (d.weekday != "" || d.hasNumber)
	return d, isUnambiguous || standsAlone
}

// spelledNumber returns the number that a word such as "second" spells out, or 0.
func spelledNumber(word string) int {
	return 1 + slices.IndexFunc(numberWords, func(names []string) bool { return slices.Contains(names, word) })
}

// isNamed reports whether the text was more than a number, which could be anything.
func (d relativeDay) isNamed() bool { return d.isCounted || d.weekday != "" }

// namesDay reports whether a cell that is meant for a date or a time holds a day.
func namesDay(text string) bool {
	if _, isDate := parseDate(text); isDate {
		return true
	}
	d, ok := parseRelativeDay(text)
	return ok && d.isNamed()
}

// dayInLabel returns the day in a heading such as "SATURDAY" or "Day 2: Workshops", but not in a title
// such as "Black Friday".
func dayInLabel(label string) (string, bool) {
	if _, isClock := parseClock(label); isClock || len(label) > maxDateBytes { // 9.30 could also be a date
		return "", false
	}
	if d, isDate := parseDate(label); isDate && !isRoomNumber(label, d) {
		return label, true
	}
	for _, part := range labelSeparator.Split(label, -1) {
		if d, ok := parseRelativeDay(part); ok && d.isNamed() && !d.hasOthers {
			return strings.TrimSpace(part), true
		}
	}
	return "", false
}

// isRoomNumber reports whether a label that can be read as the date d is more likely a room, such as
// "Room 1/2" or "HS 1.04". A weekday, a month's name, a year or a closing dot makes it a date.
func isRoomNumber(label string, d writtenDate) bool {
	words := plainWords(label)
	isAboutTime := func(word string) bool {
		return monthOf(word) > 0 || isWeekday(word) || slices.Contains(dayWords, word)
	}
	if d.year != 0 || slices.ContainsFunc(words, isAboutTime) {
		return false
	}
	return slices.ContainsFunc(words, isPlaceWord) || floorAndDoor.MatchString(label)
}

// isAboutFile reports whether a row is a remark such as "Last updated 2030-04-01".
func isAboutFile(cells []string) bool {
	isFileWord := func(word string) bool { return slices.Contains(fileWords, word) }
	return slices.ContainsFunc(plainWords(rowText(cells)), isFileWord)
}

// isDayIn reports whether a word of at least two letters is the beginning of one of a weekday's
// names, which are separated by slashes.
func isDayIn(names, word string) bool {
	return len(word) >= 2 && strings.Contains("/"+names, "/"+word)
}

func knowsWeekday(week []string, word string) bool {
	return slices.ContainsFunc(week, func(names string) bool { return isDayIn(names, word) })
}

func isWeekday(word string) bool {
	return slices.ContainsFunc(weekdayNames, func(week []string) bool { return knowsWeekday(week, word) })
}

// dayStyle is what all of a file's days together show about their meaning.
type dayStyle struct {
	weeks       [][]string // the languages that have all its weekdays; "Di" is Dienstag or dimanche
	daysOfMonth bool       // bare numbers are like 17 and 18, rather than 1 and 2
}

// findDayStyle infers the language of a file's weekdays, and whether its bare numbers are days of the
// month. They are if they start too high or run too high to count the days of an event.
func findDayStyle(days []relativeDay) dayStyle {
	const maxFirstDay, maxEventDays = 3, 20
	style := dayStyle{weeks: slices.Clone(weekdayNames)}
	var numbers []int
	for _, d := range days {
		if d.weekday != "" {
			style.weeks = slices.DeleteFunc(style.weeks, func(week []string) bool { return !knowsWeekday(week, d.weekday) })
		}
		if !d.isNamed() {
			numbers = append(numbers, d.number)
		}
	}
	if len(style.weeks) == 0 {
		style.weeks = weekdayNames
	}
	style.daysOfMonth = len(numbers) > 0 && (slices.Min(numbers) > maxFirstDay || slices.Max(numbers) > maxEventDays)
	return style
}

// resolve returns the earliest date from the event's first day on that fits d.
func (s dayStyle) resolve(d relativeDay, first time.Time) (time.Time, bool) {
	countsEventDays := d.isCounted || !s.daysOfMonth
	if d.weekday == "" && countsEventDays {
		return first.AddDate(0, 0, d.number-1), true
	}
	const maxDays = 2 * 366 // every Friday the 13th follows within 14 months
	for i := range maxDays {
		date := first.AddDate(0, 0, i)
		fitsNumber := !d.hasNumber || date.Day() == d.number
		if d.isCounted {
			fitsNumber = i >= d.number-1 // "Day 2, Monday" is the first Monday from the second day on
		}
		fitsWeekday := func(week []string) bool { return isDayIn(week[date.Weekday()], d.weekday) }
		if fitsNumber && (d.weekday == "" || slices.ContainsFunc(s.weeks, fitsWeekday)) {
			return date, true
		}
	}
	return first, false
}
