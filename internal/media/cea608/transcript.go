package cea608

import (
	"slices"
	"strings"
	"unicode"
)

// A "screen" is the rows of caption text that are visible at one moment. Successive screens often
// repeat words, so this file reduces them to "pieces": runs of new words. For example, the screens
// "we all" and "we all scream" give the pieces "we all" and "scream". If a later screen changes one
// of those words, the output is a correction of its piece. "Final" text can no longer be corrected.

// maxHistory is how many words before the screen can still be corrected.
const maxHistory = 32

// Piece is text that follows the earlier pieces. Without text and corrections, it clears the screen.
type Piece struct {
	ID          int // unique within a Decoder
	Text        string
	Corrections []Correction
}

// Correction replaces the text of an earlier Piece. Empty text removes it.
type Correction struct {
	ID   int
	Text string
}

type word struct {
	text string
	// plain has no capitals and punctuation, which speech recognition adds late.
	plain     string
	startsRow bool
	piece     int // ID of the Piece that contains the word
}

func wordsOf(rows []string) (all []word) {
	for _, row := range rows {
		for i, text := range strings.Fields(row) {
			plain := strings.TrimFunc(strings.ToLower(text), unicode.IsPunct)
			all = append(all, word{text: text, plain: plain, startsRow: i == 0})
		}
	}
	return all
}

func sameText(a, b word) bool { return a.text == b.text }

// transcript turns screens into pieces of text, so that each word that was said appears once.
type transcript struct {
	words  []word // those that can still be corrected
	screen int    // index of the first word on the screen
	// continued is set if the screen continues the one before it.
	continued bool
	// growth rises with each screen that continues the one before, and falls with each that does not.
	// It is positive for speech recognition.
	growth int
	lastID int
	out    []Piece
}

func (t *transcript) take() []Piece {
	out := t.out
	t.out = nil
	return out
}

// commit makes all text final.
func (t *transcript) commit() { t.words, t.screen, t.continued = nil, 0, false }

// clear makes all text final, and outputs the empty Piece that clears the screen.
func (t *transcript) clear() {
	t.commit()
	t.lastID++
	t.out = append(t.out, Piece{ID: t.lastID})
}

// edit accepts a screen that the source has changed in place.
func (t *transcript) edit(rows []string) { t.replace(t.screen, wordsOf(rows)) }

// show accepts a whole screen. If the screen is a later version of the recent text, show outputs
// only the differences. Otherwise it clears the last caption and outputs the screen as a new one.
// wasFinal says that the last screen was visible for long, and wasErased that it has just been
// erased.
func (t *transcript) show(rows []string, wasFinal, wasErased bool) {
	const maxGrowth = 3
	next := wordsOf(rows)
	if slices.EqualFunc(t.words[t.screen:], next, sameText) {
		// The same text again is normally a retransmission, and is ignored. It counts as a new
		// caption if the last screen was a separate caption that stayed long or was erased.
		saidAgain := len(next) > 0 && !t.continued && (wasFinal || wasErased)
		if !saidAgain {
			return
		}
	} else if start, ok := t.findStart(next, wasFinal); ok {
		t.replace(start, next)
		t.continued, t.growth = true, min(t.growth+1, maxGrowth)
		return
	}
	t.growth = max(t.growth-1, 0)
	t.clear()
	t.replace(0, next)
}

// replace replaces t.words[start:] with the words of a new screen, and outputs the differences.
// Corrected words stay in their pieces, and so keep their times. The words after the last unchanged
// word become a new piece.
func (t *transcript) replace(start int, next []word) {
	old := t.words
	// sources[i] is the index of the old word that next[i] corresponds to. Such a word inherits the
	// old word's piece, and the words beyond sources get the ID of the new piece.
	sources := newAlignment(old[start:], next).sources(0)
	for i := range next {
		next[i].piece = t.lastID + 1
		if i < len(sources) {
			next[i].piece = old[start+sources[i]].piece
		}
	}
	t.words, t.screen = slices.Concat(old[:start], next), start
	isWholeCaption := len(old) == 0 // only then does the piece keep its line breaks
	p := Piece{ID: t.lastID + 1, Text: join(next[len(sources):], isWholeCaption)}
	// Visit each earlier piece once, and add a correction if its words have changed.
	for i, w := range old {
		if i > 0 && old[i-1].piece == w.piece {
			continue
		}
		if revised := inPiece(t.words, w.piece); !slices.EqualFunc(inPiece(old, w.piece), revised, sameText) {
			const keepRows = false
			p.Corrections = append(p.Corrections, Correction{ID: w.piece, Text: join(revised, keepRows)})
		}
	}
	if p.Text != "" || p.Corrections != nil {
		t.lastID++
		t.out = append(t.out, p)
	}
	t.forgetOldPieces()
}

// forgetOldPieces drops the oldest pieces, as long as maxHistory words remain before the screen.
func (t *transcript) forgetOldPieces() {
	for len(t.words) > 0 {
		n := len(inPiece(t.words, t.words[0].piece))
		if t.screen-n < maxHistory {
			return
		}
		t.words, t.screen = t.words[n:], t.screen-n
	}
}

// inPiece returns the words of a piece, which are consecutive.
func inPiece(words []word, id int) []word {
	start := 0
	for start < len(words) && words[start].piece != id {
		start++
	}
	end := start
	for end < len(words) && words[end].piece == id {
		end++
	}
	return words[start:end]
}

func join(words []word, keepRows bool) string {
	var text strings.Builder
	for i, w := range words {
		if i > 0 && keepRows && w.startsRow {
			text.WriteByte('\n')
		} else if i > 0 {
			text.WriteByte(' ')
		}
		text.WriteString(w.text)
	}
	return text.String()
}
