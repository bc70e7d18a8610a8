package program

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
)

// This file reads what the cells of a table say about recording. Only a column whose heading is
// understood in full can give a consent or refuse one. Any other that may be about recording leaves the
// consent unclear.

// blankCell ends the remark for a cell that should have an answer.
const blankCell = ": —"

var (
	// yesWords holds whole cells, because "yes?" and "yes, without slides" are not clear.
	yesWords = strings.Fields(`yes y 1 true ok okay ja j wahr oui vrai si sí sì s sim vero verdadero verdadeiro ✓ ✔ ✅ ☑`)
	// marks mean yes beside blank cells, but may mean no beside a tick.
	marks = []string{"x", "o"}
	// answerHint matches "yes/no" in a heading.
	answerHint = regexp.MustCompile(`(?i)\b(yes|y|ja|j|oui|o|s[iíì]|sim|s|true) ?(/|or|oder|ou|o) ?(no|n|nein|non|n[aã]o|false)\b`)
)

// answerOf returns a cell without case, and without the decoration that leaves its meaning alone.
func answerOf(cell string) string { return strings.ToLower(strings.Trim(cell, " .!\ufe0f")) }

func isYes(cell string) bool { return slices.Contains(yesWords, answerOf(cell)) }

func isMark(cell string) bool { return slices.Contains(marks, answerOf(cell)) }

func isClearNo(cell string) bool { return isNo(cell) && !strings.Contains(cell, "?") }

func isBlank(cell string) bool { return strings.Trim(cell, "-–—") == "" }

// tally summarizes the cells of a column.
type tally struct {
	filled, answers, links int
	yes, x, o              int
	ones                   int // "1" is no answer by itself, because days and rooms have numbers
}

func (t *tally) count(cell string) {
	const maxAnswerBytes = 20
	if isBlank(cell) {
		return
	}
	t.filled++
	switch {
	case strings.HasPrefix(cell, "http"):
		t.links++
		return
	case len(cell) > maxAnswerBytes:
		return
	case answerOf(cell) == "1":
		t.ones++
		return
	case isYes(cell):
		t.yes++
	case answerOf(cell) == "x":
		t.x++
	case answerOf(cell) == "o":
		t.o++
	case isNo(cell) && !strings.Contains(cell, ":"), strings.ContainsAny(cell, "✗✘❌🚫"):
	default:
		if w := wordingOf(cell); len(w) != 1 || !w.has(answerWord) {
			return
		}
	}
	t.answers++
}

// holdsAnswers reports whether a column seems to answer a question with yes or no.
func (t tally) holdsAnswers() bool { return t.answers > 0 && 2*(t.answers+t.ones) >= t.filled }

// isYes is like the function, but accepts a mark if the column has no other kind of yes.
func (t tally) isYes(cell string) bool {
	return isYes(cell) || isMark(cell) && t.yes == 0 && min(t.x, t.o) == 0
}

// tallyColumns counts the cells below a header, by position. An error is left to readRows.
func tallyColumns(text string, h *header) *[maxHeadings]tally {
	var tallies [maxHeadings]tally
	source := newCSVReader(text, h.separator)
	for range maxRows {
		cells, err := source.next()
		if err != nil {
			break
		}
		if source.line <= h.line || slices.Equal(cells, h.cells) {
			continue
		}
		for i, text := range cells[:min(len(cells), maxHeadings)] {
			tallies[i].count(strings.TrimSpace(text))
		}
	}
	return &tallies
}

// question is what a column asks about recording, according to its heading and its cells.
type question int

const (
	asksNothing  question = iota // its cells are read like an abstract
	asksForNotes                 // any mention of recording counts
	asksConsent                  // "OK to record?"
	asksRefusal                  // "No video"
	asksUnknown                  // it may be about recording, and a yes may mean either
)

func questionOf(heading string, t tally) question {
	w := wordingOf(answerHint.ReplaceAllLiteralString(heading, " "))
	namesRecording := w.has(recordingWord) || w.has(headingWord) && !w.has(otherMatter)
	holdsLinks := 2*t.links > t.filled
	switch {
	case namesRecording && !holdsLinks && w.has(noteWord):
		return asksRefusal // any text may be one, but a blank cell is none
	case namesRecording && !holdsLinks:
	case w.has(noteWord), namesRecording:
		return asksForNotes
	case w.has(otherMatter):
		return asksNothing
	case !t.holdsAnswers() && heading == "":
		return asksForNotes
	case !t.holdsAnswers():
		return asksNothing
	}
	isUnderstood := w.count(permissionWord|negation|neutralWord) == len(w)
	switch {
	case isUnderstood && w.count(negation) == 0 && w.has(permissionWord):
		return asksConsent
	case isUnderstood && w.count(negation) == 1 && w.has(topicWord):
		return asksRefusal
	}
	return asksUnknown
}

// field is a column of a table, or a property of an event in another format.
type field struct {
	heading  string
	question question
	tally    tally
	// isCertain means that the heading is a known one, or that the user has explained it. Only then
	// does a refusal keep the talk from being recorded.
	isCertain bool
}

// guessField interprets an event's property that has the given name and value.
func guessField(name, value string) field {
	f := field{heading: name}
	f.tally.count(value)
	f.question = questionOf(name, f.tally)
	return f
}

// read returns what a cell says about the talk with a title, or reports that it refuses a recording.
func (f field) read(cell, title string) (s statement, refuses bool) {
	switch f.question {
	case asksNothing:
		return readProse(cell, title), false
	case asksForNotes:
		return readNote(cell), false
	}
	cell = plainText(cell, " ")
	allows, forbids := f.tally.isYes(cell), isClearNo(cell)
	if f.question == asksRefusal {
		allows, forbids = forbids, isYes(cell) || isMark(cell)
	}
	switch {
	case f.question == asksUnknown:
	case allows:
		return statement{Consent: consentGiven}, false
	case forbids && f.isCertain:
		return statement{}, true
	case f.question == asksRefusal && isBlank(cell):
		return statement{}, false
	}
	heading := truncate(cmp.Or(f.heading, "?"), maxText/2)
	if isBlank(cell) {
		return unclear(heading + blankCell), false
	}
	return unclear(heading + ": " + cell), false
}
