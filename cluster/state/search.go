package state

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/cases"
	"golang.org/x/text/unicode/norm"
)

// plainLetters maps letters that have no Unicode decomposition to their ASCII equivalents. It also
// recomposes the Cyrillic й, which is a letter of its own and must keep its breve.
var plainLetters = strings.NewReplacer(
	"æ", "ae", "œ", "oe", "ø", "o", "ł", "l", "ı", "i", "đ", "d", "ð", "d", "þ", "th", "ħ", "h", "ŧ", "t", "ŋ", "n",
	"и\u0306", "й",
)

// SearchFold removes differences of case, accents, ligatures and width from text. SQL calls it as
// search_fold(text).
//
// The result depends on the binary's Unicode tables, so it may be used in queries and derived
// tables, but must never be stored in replicated rows. Changing the rules requires a schema step
// that rebuilds the search index.
func SearchFold(text string) string {
	if isASCII := utf8.RuneCountInString(text) == len(text); isASCII {
		return strings.ToLower(text)
	}
	decomposed := norm.NFKD.String(text) // separates accents from letters, and splits ligatures
	text = plainLetters.Replace(cases.Fold().String(decomposed))
	return norm.NFC.String(strings.Map(func(r rune) rune {
		// Drop the combining marks up to U+06FF. They belong to Latin, Greek, Cyrillic, Hebrew and
		// Arabic, where they are optional. In Indic scripts and kana, marks distinguish words.
		if r >= 0x300 && r <= 0x6ff && unicode.Is(unicode.Mn, r) {
			return -1
		}
		return r
	}, text))
}

// SearchMatch reports whether text contains every word of query, after SearchFold. SQL calls it as
// search_match(text, query).
func SearchMatch(text, query string) bool {
	text = SearchFold(text)
	for word := range strings.FieldsSeq(SearchFold(query)) {
		if !strings.Contains(text, word) {
			return false
		}
	}
	return true
}
