package program

import (
	"regexp"
	"slices"
	"strings"
)

// This file finds remarks about recording in free text. In a note, any mention is one. A title or an
// abstract may also have recording as its subject.

var (
	aside         = regexp.MustCompile(`[(\[{][^()\[\]{}]*[)\]}]?`)
	titleDividers = regexp.MustCompile(`\s[-/]+\s|[–—|*\n]`)
)

// plainRemark returns a text without its links and markup.
func plainRemark(text string) string {
	text = link.ReplaceAllLiteralString(text, "")
	if strings.Contains(text, "<") {
		text = markupTag.ReplaceAllLiteralString(lineEndTag.ReplaceAllLiteralString(text, "\n"), "")
	}
	if strings.Contains(text, "&") {
		text = unescape(text)
	}
	return text
}

// readNote returns what a note to the organizers says about recording.
func readNote(text string) statement {
	w := wordingOf(plainRemark(text))
	if w.has(recordingWord) || w.negatesTopic() || w.has(mediaWord) && !w.has(otherMatter) {
		return unclear(plainText(text, " "))
	}
	return statement{}
}

// readTitle returns what has been added to a title, or to the name of a speaker or a room.
func readTitle(text string) (s statement) {
	const maxRemarkWords = 4 // a longer part is a subtitle
	text = plainRemark(text)
	if !wordingOf(text).has(topicWord) {
		return s
	}
	for _, remark := range aside.FindAllString(text, -1) {
		s.add(readNote(strings.Trim(remark, "()[]{}")))
	}
	for i, part := range titleDividers.Split(aside.ReplaceAllLiteralString(text, " "), -1) {
		w := wordingOf(part)
		isShortAddition := i > 0 && len(w) <= maxRemarkWords && w.has(recordingWord) && !w.has(subjectWord)
		if isShortAddition || w.negatesTopic() && !w.isAboutTopic() {
			s.add(unclear(part))
		}
	}
	return s
}

// isAboutTopic reports whether a title with a negation has recording as its subject all the same, as "How
// not to record a podcast" has.
func (w wording) isAboutTopic() bool {
	const maxLeadingWords = 3
	i := slices.IndexFunc(w, func(word sense) bool { return word&topicWord != 0 })
	hasObject := w[len(w)-1] == 0
	return w[0]&subjectWord != 0 && i <= maxLeadingWords && w.count(topicWord) == 1 && hasObject
}

// readProse returns the sentences of an abstract that may be about recording the talk with this title.
func readProse(text, title string) (s statement) {
	if !isFilled(text) {
		return s
	}
	isSubject := wordingOf(title).has(recordingWord | headingWord)
	for sentence := range strings.FieldsFuncSeq(plainRemark(text), func(r rune) bool { return strings.ContainsRune(".!?;\n。", r) }) {
		w := wordingOf(sentence)
		if w.negatesTopic() || w.has(recordingWord) && !isSubject && !w.has(subjectWord) {
			s.add(unclear(sentence))
		}
	}
	return s
}
