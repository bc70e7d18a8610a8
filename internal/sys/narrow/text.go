package narrow

import (
	"regexp"
	"strings"
)

// TextEdit is the change of a text. Its methods are steps of Raft commands, so they must never change.
type TextEdit struct {
	Old string `json:"old"`
	New string `json:"new"`
	// IsTitle makes Withdraw remove single words. Other texts lose whole sentences, because a
	// sentence without a word such as "not" could say the opposite.
	IsTitle bool `json:"isTitle,omitempty"`
}

// unspaced lists the scripts that have no spaces between words. Each of their characters counts as a word.
const unspaced = `\p{Han}\p{Hiragana}\p{Katakana}\p{Thai}\p{Lao}\p{Khmer}\p{Myanmar}`

var (
	// wordPattern matches such a character, a symbol such as an emoji, or a run of other letters and digits.
	wordPattern = regexp.MustCompile(`[` + unspaced + `\p{So}]|[^` + unspaced + `\p{P}\p{S}\p{Z}\p{C}]+`)
	// sentencePattern matches up to the end of a sentence or of a line, with the space that follows.
	sentencePattern = regexp.MustCompile(`(?s).+?(?:[.!?]\s+|[。！？]\s*|\n\s*|$)`)
)

// separators is the punctuation that is left at the ends of a title after words are cut from it.
const separators = " ,;:/|&+·-–—"

// RemovesWords reports whether any word occurs less often after the edit, in any case of its letters.
func (e TextEdit) RemovesWords() bool { return len(e.removedWords()) > 0 }

// Withdraw removes from another version of the text what the edit has removed. It adds no words.
func (e TextEdit) Withdraw(current string) string {
	switch {
	case !e.RemovesWords():
		return current
	case e.New == "":
		return ""
	case e.IsTitle:
		return e.cutWords(current)
	}
	return e.cutSentences(current)
}

func wordsOf(text string) []string {
	words := wordPattern.FindAllString(text, -1)
	for i, word := range words {
		words[i] = strings.ToLower(word)
	}
	return words
}

func (e TextEdit) removedWords() map[string]bool {
	remaining := map[string]int{}
	for _, word := range wordsOf(e.New) {
		remaining[word]++
	}
	removed := map[string]bool{}
	for _, word := range wordsOf(e.Old) {
		remaining[word]--
		if remaining[word] < 0 {
			removed[word] = true
		}
	}
	return removed
}

// cutSentences drops each sentence with a removed word, unless the edited text has that sentence too.
func (e TextEdit) cutSentences(current string) string {
	removed := e.removedWords()
	var kept strings.Builder
	for _, sentence := range sentencePattern.FindAllString(current, -1) {
		hasRemovedWord := false
		for _, word := range wordsOf(sentence) {
			hasRemovedWord = hasRemovedWord || removed[word]
		}
		if !hasRemovedWord || strings.Contains(e.New, strings.TrimSpace(sentence)) {
			kept.WriteString(sentence)
		}
	}
	if kept.Len() == len(current) {
		return current
	}
	return strings.TrimSpace(kept.String())
}

// cutWords drops each removed word, unless it follows the same word in the edited text. An edit that
// removes "Ann Lee" from "Bob Lee, Ann Lee" thus leaves "Bob Lee".
func (e TextEdit) cutWords(current string) string {
	type pair struct{ previous, word string }
	keptPairs, previous := map[pair]bool{}, ""
	for _, word := range wordsOf(e.New) {
		keptPairs[pair{previous, word}] = true
		previous = word
	}
	removed := e.removedWords()
	previous = ""
	rest := wordPattern.ReplaceAllStringFunc(current, func(match string) string {
		p := pair{previous, strings.ToLower(match)}
		previous = p.word
		if removed[p.word] && !keptPairs[p] {
			return ""
		}
		return match
	})
	if rest == current {
		return current
	}
	return strings.Trim(strings.Join(strings.Fields(rest), " "), separators)
}
