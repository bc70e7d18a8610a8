package cea608

import (
	"slices"
	"strings"
	"unicode"
)

// These limits are in words.
const (
	maxCompared   = 48 // more than the four rows that a caption may have
	maxCorrection = 3  // replaced or inserted in one place
	anchorLength  = 3  // must match after a correction
	longMatch     = 5  // unlikely to be shared by two separate captions
)

// addedText reports whether text continues the rows on the screen, and returns its new part. Speech
// recognition resends the screen with more words, and corrects some that it has sent. Separate
// captions can also begin alike, so they need more in common unless the screen was already growing.
func addedText(rows []string, text string, growing bool) (added string, continues bool) {
	for i := range rows {
		if added, ok := strings.CutPrefix(text, strings.Join(rows[i:], " ")+" "); ok {
			return added, true
		}
	}
	screen := strings.Join(rows, " ")
	endsSentence := strings.TrimRight(screen, ".!?♪") != screen
	old, next := plainWords(screen), plainWords(text)
	for scrolled := max(0, len(old)-maxCompared); scrolled < len(old); scrolled++ {
		kept := old[scrolled:]
		matched, end := align(kept, next)
		needed := longMatch
		switch {
		case growing && scrolled == 0:
			needed = 2
		case growing, scrolled == 0 && !endsSentence && len(next) > len(kept):
			needed = anchorLength
		case endsSentence && len(next) <= len(kept):
			continue
		}
		if matched >= needed && 2*matched >= len(kept) {
			return strings.Join(strings.Fields(text)[end:], " "), true
		}
	}
	return "", false
}

// plainWords returns the words of a text without capitals and punctuation, which recognizers add late.
func plainWords(text string) []string {
	words := strings.Fields(strings.ToLower(text))
	for i, word := range words {
		words[i] = strings.TrimFunc(word, unicode.IsPunct)
	}
	return words
}

// align counts the words that next repeats from the start of old, and returns where they end in next.
func align(old, next []string) (matched, end int) {
	for len(old) > 0 && end < len(next) {
		if old[0] != next[end] {
			removed, inserted, ok := findAnchor(old, next[end:])
			if !ok || matched == 0 && len(old)-removed < longMatch {
				break
			}
			old = old[removed:]
			end += inserted
		}
		old = old[1:]
		end++
		matched++
	}
	return matched, end
}

// findAnchor returns the positions at which two texts agree again after a correction.
func findAnchor(old, next []string) (i, j int, ok bool) {
	for i := range min(maxCorrection, len(old)-anchorLength) + 1 {
		for j := range min(maxCorrection, len(next)-anchorLength) + 1 {
			if slices.Equal(old[i:i+anchorLength], next[j:j+anchorLength]) {
				return i, j, true
			}
		}
	}
	return 0, 0, false
}
