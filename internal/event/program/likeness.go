package program

import (
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// This file decides whether two entries may be the same talk. From the strictest to the loosest, the
// comparisons are equal, isSame, isSimilar and isRelated.

const (
	// maxComparedWords limits the work of comparing two titles or names.
	maxComparedWords = 12
	// mostWords is an overlap that three words of four reach, but not two of three.
	mostWords = 0.7
)

var personSeparator = regexp.MustCompile(`[,;&+/]| (and|und|et|y|e) `)

// talkName is a talk's title and speakers, without case, accents and punctuation.
type talkName struct {
	title    string
	speakers string
	words    []string   // of the title
	persons  [][]string // the words of each speaker's name
}

func nameOf(title, speakers string) talkName {
	// The calendars of frab and pretalx append the speakers to the title.
	title = strings.TrimSuffix(title, " - "+speakers)
	n := talkName{title: plainWord(title), speakers: plainWord(speakers), words: comparedWords(title)}
	if n.title == "" { // it has only symbols
		n.title = title
	}
	for _, person := range personSeparator.Split(speakers, maxComparedWords) {
		if words := comparedWords(person); len(words) > 0 {
			n.persons = append(n.persons, words)
		}
	}
	return n
}

func comparedWords(text string) []string {
	words := strings.FieldsFunc(text, func(r rune) bool { return !unicode.In(r, unicode.Letter, unicode.Digit, unicode.Mark) })
	words = words[:min(len(words), maxComparedWords)]
	for i := range words {
		words[i] = plainWord(words[i])
	}
	return words
}

// equal reports whether two talks have the same title and speakers. It compares them joined, because a
// calendar has no field for the speakers, and appends them to the title.
func (n talkName) equal(other talkName) bool { return n.title+n.speakers == other.title+other.speakers }

// isSame reports whether two talks have one title, and their speakers do not tell them apart.
func (n talkName) isSame(other talkName) bool {
	return n.title == other.title && n.speakersFit(other) || n.equal(other)
}

// isSimilar is like isSame, but accepts a title that was shortened, extended or corrected.
func (n talkName) isSimilar(other talkName) bool {
	isContained := n.title == other.title || overlap(n.words, other.words, isSameWord) == 1
	return isContained && n.speakersFit(other) || n.equal(other)
}

// isRelated reports whether either the title or a speaker suggests that two talks are one.
func (n talkName) isRelated(other talkName) bool {
	sharesTitle := n.title == other.title || overlap(n.words, other.words, isSameWord) >= mostWords
	return sharesTitle || n.sharesSpeaker(other) || n.equal(other)
}

// speakersFit reports whether two talks share a speaker, or one of them names none.
func (n talkName) speakersFit(other talkName) bool {
	return n.speakers == "" || other.speakers == "" || n.sharesSpeaker(other)
}

func (n talkName) sharesSpeaker(other talkName) bool {
	if n.speakers != "" && n.speakers == other.speakers {
		return true
	}
	for _, person := range n.persons {
		if slices.ContainsFunc(other.persons, func(p []string) bool { return overlap(person, p, isSameNamePart) >= mostWords }) {
			return true
		}
	}
	return false
}

// overlap returns the share of the shorter list's words that the longer one has, from 0 to 1.
func overlap(a, b []string, isSame func(a, b string) bool) float64 {
	if len(a) > len(b) {
		a, b = b, a
	}
	shared := 0
	for _, word := range a {
		if slices.ContainsFunc(b, func(other string) bool { return isSame(word, other) }) {
			shared++
		}
	}
	return float64(shared) / float64(max(len(a), 1))
}

// isSameNamePart is like isSameWord, but also accepts an initial.
func isSameNamePart(a, b string) bool {
	if len(a) > len(b) {
		a, b = b, a
	}
	isInitial := len(a) == 1 && !hasDigit(b) && strings.HasPrefix(b, a)
	return isInitial || isSameWord(a, b)
}

// isSameWord reports whether two words differ by at most a typing mistake: one byte, or two adjacent
// ones in a long word. Numbers and short words must be equal.
func isSameWord(a, b string) bool {
	const shortWord, longWord = 3, 6
	length := max(len(a), len(b))
	if length <= shortWord || hasDigit(a) || hasDigit(b) {
		return a == b
	}
	// Remove the common prefix and suffix. What remains is the difference.
	for a != "" && b != "" && a[0] == b[0] {
		a, b = a[1:], b[1:]
	}
	for a != "" && b != "" && a[len(a)-1] == b[len(b)-1] {
		a, b = a[:len(a)-1], b[:len(b)-1]
	}
	different := max(len(a), len(b))
	return different <= 1 || different == 2 && length >= longWord
}

func hasDigit(word string) bool { return strings.ContainsAny(word, "0123456789") }
