package cea608

// A caption source often resends its screen with some words added or corrected. This file matches
// the words of the new screen (next) with the earlier words (old), much as diff matches lines. For
// example, from "I scream is" to "ice cream is cold", two words were replaced, "is" has stayed, and
// "cold" was added.

// An alignment gains matchScore for each word that has stayed (is the same in the old and the new
// text), and loses 1 for each that was replaced, inserted or removed. Words that are added at the
// end cost nothing.
const matchScore = 2

// alignment relates the words of a new screen to earlier words.
type alignment struct {
	old, next []word
	scores    []int
}

// newAlignment fills in the table of scores by dynamic programming, from the last words backwards.
// The table has a row for each position in old and a column for each position in next.
func newAlignment(old, next []word) alignment {
	a := alignment{old: old, next: next, scores: make([]int, (len(old)+1)*(len(next)+1))}
	for i := len(old) - 1; i >= 0; i-- {
		row := a.scores[i*(len(next)+1):]
		row[len(next)] = i - len(old) // next is used up, so all remaining old words were removed
		for j := len(next) - 1; j >= 0; j-- {
			row[j] = max(a.paired(i, j), a.score(i+1, j)-1, a.score(i, j+1)-1)
		}
	}
	return a
}

// score returns the best score for old[i:] and next[j:].
func (a alignment) score(i, j int) int { return a.scores[i*(len(a.next)+1)+j] }

// paired returns the best score for old[i:] and next[j:], given that next[j] keeps or replaces
// old[i].
func (a alignment) paired(i, j int) int {
	if a.old[i].plain == a.next[j].plain {
		return a.score(i+1, j+1) + matchScore
	}
	return a.score(i+1, j+1) - 1
}

// sources returns the index in old of each word in next, up to the last word that has stayed. An
// inserted word gets the index of the old word after it. The new screen begins at old[start].
func (a alignment) sources(start int) (all []int) {
	// Follow the best path through the table. Stop once it scores no better than removing all
	// remaining old words (i-len(a.old)), because no further word matches usefully. The position in
	// next is len(all).
	for i := start; a.score(i, len(all)) > i-len(a.old); {
		switch j := len(all); a.score(i, j) {
		case a.paired(i, j): // next[j] keeps or replaces old[i]
			all = append(all, i)
			i++
		case a.score(i+1, j) - 1: // old[i] was removed
			i++
		default: // next[j] was inserted before old[i]
			all = append(all, i)
		}
	}
	return all
}

// overlap counts the words that have stayed, and their letters, if the new screen begins at
// old[start].
func (a alignment) overlap(start int) (words, letters int) {
	for j, i := range a.sources(start) {
		if a.old[i].plain == a.next[j].plain {
			words++
			letters += len(a.old[i].plain)
		}
	}
	return words, letters
}

// similarity measures how closely the beginning of next resembles all of old, from 0 to 1. It is 1
// minus the smallest edit distance between old's letters and a prefix of next's letters, divided by
// the number of old's letters. It ignores the spaces, so "ice cream" resembles "I scream".
func similarity(old, next []word) float64 {
	var letters []rune
	for _, w := range old {
		letters = append(letters, []rune(w.plain)...)
	}
	if len(letters) == 0 {
		return 0
	}
	distances := make([]int, len(letters)+1) // between each prefix of letters and what was read of next
	for i := range distances {
		distances[i] = i
	}
	best := len(letters)
	for _, w := range next {
		for _, r := range w.plain {
			// Update the row of the Levenshtein table in place. diagonal is the previous row's
			// value one column to the left, and becomes the cost of pairing the two letters. The two
			// other terms of the minimum are the costs of skipping either letter.
			diagonal := distances[0]
			distances[0]++
			for i, letter := range letters {
				if letter != r {
					diagonal++
				}
				diagonal, distances[i+1] = distances[i+1], min(diagonal, distances[i]+1, distances[i+1]+1)
			}
			best = min(best, distances[len(letters)]+1) // ending within a word costs one edit
		}
		best = min(best, distances[len(letters)])
	}
	return 1 - float64(best)/float64(len(letters))
}
