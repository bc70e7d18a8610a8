package cea608

import (
	"slices"
	"strings"
)

// Speech recognition resends the screen with more words, corrects some that it has sent, and scrolls
// by rows or by words. Separate captions can also begin alike, and a speaker can repeat words. Nothing
// in CEA-608 tells these apart, so this file decides by how much two screens have in common.

// A screen "continues" the text if it is a later version of the most recent words instead of a
// separate caption. It has "scrolled" if it begins at another word than the last screen did. Text
// is "final" once its screen has been visible for several seconds (finalAfter). The rules below are
// heuristics.

// These are thresholds for the result of similarity, which ranges from 0 to 1.
const (
	roughlyAlike = 0.5
	mostlyAlike  = 0.7
	nearlySame   = 0.8
)

// findStart reports whether the screen next continues the text, and returns the index in t.words at
// which that screen begins. wasFinal says whether the last screen's text had become final.
func (t *transcript) findStart(next []word, wasFinal bool) (start int, ok bool) {
	// t.words is the recent text, and t.screen is the index in it at which the last screen begins.
	// Nothing continues if either the new or the last screen is empty.
	if len(next) == 0 || t.screen == len(t.words) {
		return 0, false
	}
	if start, ok := t.findUnchanged(next); ok {
		return start, true
	}
	a := newAlignment(t.words, next)
	// Try the best-fitting start first, and then the start of the last screen (no scrolling).
	for _, start := range []int{t.bestStart(a), t.screen} {
		r := revision{
			old:       t.words[start:],
			next:      next,
			alike:     similarity(t.words[start:], next),
			scrolled:  start != t.screen,
			keepsRows: t.words[start].startsRow && countRows(next) >= max(2, countRows(t.words[t.screen:])),
			wasFinal:  wasFinal,
		}
		r.keptWords, r.keptLetters = a.overlap(start)
		// If recent screens have continued each other, the source behaves like speech recognition,
		// so a looser test applies too.
		isRecognizer := t.growth > 0
		if r.isLikely() || isRecognizer && r.isLikelyFromRecognizer() {
			return start, true
		}
	}
	return 0, false
}

// findUnchanged reports whether next repeats the last screen, or its last rows, word for word and
// then adds words. It returns the index in t.words of the first repeated word. If several indexes
// fit, it chooses the earliest, so that words which the speaker really said twice are not lost.
func (t *transcript) findUnchanged(next []word) (start int, ok bool) {
	hasAsManyRows := countRows(next) >= countRows(t.words[t.screen:])
	for start := t.screen; start < len(t.words); start++ {
		kept := t.words[start:]
		if !kept[0].startsRow || len(kept) >= len(next) || !slices.EqualFunc(kept, next[:len(kept)], sameText) {
			continue
		}
		// Accept a scrolled screen only if it has not lost rows, and a kept row is still a row of
		// its own, that is, the kept words and the first new word span several rows.
		spansRows := countRows(next[:len(kept)+1]) > 1
		if start == t.screen || hasAsManyRows && spansRows {
			return start, true
		}
	}
	return 0, false
}

func countRows(words []word) (n int) {
	for _, w := range words {
		if w.startsRow {
			n++
		}
	}
	return n
}

// bestStart returns the index in t.words at which the new screen fits best. The index may be before
// the start of the last screen, because a source scrolls back when a correction shortens the text.
func (t *transcript) bestStart(a alignment) int {
	best, first := t.screen, 0
	if beginAlike(t.words[t.screen:], a.next) {
		first = t.screen // an earlier match would be a repetition
	}
	for i := first; i < len(t.words); i++ {
		if a.score(i, 0) > a.score(best, 0) {
			best = i
		}
	}
	if t.words[best].plain == a.next[0].plain {
		return best
	}
	// The first word differs, so it is a correction, which may have replaced several words. If a
	// row starts up to two words earlier, assume that the screen starts there.
	for i := best; i >= max(best-2, 0); i-- {
		if t.words[i].startsRow {
			return i
		}
	}
	return best
}

// revision is the guess that a screen is a later version of the last words.
type revision struct {
	old, next              []word
	keptWords, keptLetters int     // how many words of old are unchanged in next, and their letters
	alike                  float64 // the share of old's letters with which next begins, from 0 to 1
	scrolled               bool
	keepsRows              bool // the new screen begins with an old row, and has no fewer rows than the last one
	wasFinal               bool // the last screen stayed for long
}

func (r *revision) grew() bool { return len(r.next) > len(r.old) }

// hasLongOverlap reports whether the screens have more text in common than two separate captions
// are likely to have.
func (r *revision) hasLongOverlap() bool { return r.keptWords >= 5 || r.keptLetters >= 20 }

// changesFinalText reports whether the revision would change text that is final.
// Only adding words after the unchanged old text does not count as a change.
func (r *revision) changesFinalText() bool { return r.wasFinal && (r.alike < 1 || !r.grew()) }

// isLikelyFromRecognizer reports whether the new screen is probably a revision, given that the
// source behaves like speech recognition. Such a source begins each new sentence with only a few
// words, so a long screen that resembles the old text is rarely a separate caption.
func (r *revision) isLikelyFromRecognizer() bool {
	keepsHalf := 2*r.keptWords >= len(r.old)
	switch {
	// A long overlap is accepted even if it changes final text.
	case r.hasLongOverlap() && (keepsHalf || r.alike > roughlyAlike):
		return true
	case r.changesFinalText():
		return false
	case r.scrolled:
		// After scrolling, only part of the old text is compared, and could match by chance.
		// Require a screen that has kept its rows, or new words after a substantial overlap.
		isEnough := r.keepsRows || r.grew() && (r.keptWords >= 3 || r.keptLetters >= 10)
		return isEnough && (keepsHalf || r.alike > mostlyAlike)
	case endsSentence(r.old):
		// A finished sentence is revised only by a close match that adds words or ends a sentence
		// too.
		return r.alike > mostlyAlike && (r.grew() || endsSentence(r.next))
	case len(r.next) >= 4 && beginAlike(r.old, r.next):
		return true
	// A shorter screen may be the start of a new sentence, so it needs a closer match.
	case len(r.next) < len(r.old):
		return r.alike > mostlyAlike
	}
	return r.alike > roughlyAlike || keepsHalf && r.grew()
}

// isLikely reports whether the new screen is probably a revision. It is the strict test, which also
// suits prepared captions and lyrics, where consecutive captions can be similar and yet separate.
func (r *revision) isLikely() bool {
	switch {
	case r.changesFinalText():
		return false
	case r.scrolled:
		return r.hasLongOverlap() && r.alike > mostlyAlike && (r.grew() || !endsSentence(r.old))
	case r.changesNumber():
		return false
	case len(r.old) == 1:
		// A single word is little evidence. It must not end a sentence, and the new screen must
		// begin with that word, or a longer form of it, and add more words.
		return !endsSentence(r.old) && r.grew() && r.alike > roughlyAlike && strings.HasPrefix(r.next[0].plain, r.old[0].plain)
	case r.grew():
		return r.alike >= nearlySame
	}
	// Without new words, accept only spelling corrections in an unfinished sentence.
	return r.alike >= nearlySame && !endsSentence(r.old) && r.onlyRespells()
}

// beginAlike reports whether a and b have the same first two words.
func beginAlike(a, b []word) bool {
	return len(a) > 1 && len(b) > 1 && a[0].plain == b[0].plain && a[1].plain == b[1].plain
}

func endsSentence(words []word) bool {
	last := words[len(words)-1].text
	return strings.TrimRight(last, ".!?♪") != last
}

// changesNumber reports whether a number is gone, as in "Hymn 12" and "Hymn 13".
func (r *revision) changesNumber() bool {
	return slices.ContainsFunc(r.old, func(old word) bool {
		isKept := func(w word) bool { return w.plain == old.plain }
		return strings.ContainsAny(old.plain, "0123456789") && !slices.ContainsFunc(r.next, isKept)
	})
}

// onlyRespells reports whether each word resembles the one in its place.
func (r *revision) onlyRespells() bool {
	return slices.EqualFunc(r.old, r.next, func(old, next word) bool {
		return old.plain == next.plain || similarity([]word{old}, []word{next}) > roughlyAlike
	})
}
