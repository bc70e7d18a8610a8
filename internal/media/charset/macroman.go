package charset

import (
	"regexp"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"
)

var (
	// elision matches Mac Roman's apostrophe and an accented letter, as in "l’école". The two bytes are
	// also valid UTF-8, for an Armenian letter.
	elision = regexp.MustCompile(`[A-Za-z]\p{Armenian}`)
	// mixedUpSpelling matches the signs of Mac Roman text that was read in a Windows code page, or
	// the reverse: capitals and punctuation inside a word, "ö" as "š", an English apostrophe as
	// "í", and a dash as a letter.
	mixedUpSpelling = regexp.MustCompile(`\p{Ll}[^\P{Lu}A-Z]|[^\P{Ll}a-z]\p{Lu}|\pL[^\P{Lu}A-Z]\p{Ll}|\pL[§•™„‚]\p{Ll}|i—n|[aei]–[ao]|` +
		`(?i:[b-df-hj-np-tv-z]š[b-df-hj-np-tv-z])|[^a]í[st]$|^[ñÐÑ]$`)
	// innerQuote matches a typographic quote or dash between two small letters.
	innerQuote = regexp.MustCompile(`\p{Ll}[’‘“”–—]\p{Ll}`)
)

// isMacRoman reports whether raw reads better in Mac Roman than as the text that was guessed. Mac Roman
// has its letters where the Windows code pages have punctuation, so most bytes are valid in both.
func isMacRoman(raw, guessed string) bool {
	// Valid UTF-8 is taken as such, unless it has an elision. 0xd5 is Mac Roman's apostrophe.
	isUTF8 := utf8.ValidString(raw) && !(strings.Contains(raw, "\xd5") && elision.MatchString(raw))
	if isUTF8 || !isLatin(sample(raw)) {
		return false
	}
	oddInMac, oddInGuess := countOddWords(decodeAs(charmap.Macintosh, raw)), countOddWords(guessed)
	// Mac Roman must normally give fewer than half as many odd words. A tie is enough if the lines
	// end as on classic Mac OS and the guessed text looks doubtful.
	hasMacLineEndings := strings.Contains(raw, "\r") && !strings.Contains(raw, "\r\n")
	if hasMacLineEndings && (oddInGuess > 0 || innerQuote.MatchString(guessed)) {
		return oddInMac <= oddInGuess
	}
	return 2*oddInMac < oddInGuess
}

// countOddWords counts the words at the start of a text that no language in the Latin script would have.
func countOddWords(text string) (count int) {
	size := 0
	for word := range strings.FieldsFuncSeq(text, isWordSeparator) {
		if utf8.RuneCountInString(word) == len(word) { // an ASCII word is the same in every code page
			continue
		}
		word = word[:min(len(word), maxSampleSize)]
		if size += utf8.RuneCountInString(word); size > maxSampleSize {
			break
		}
		letters := punctuation.ReplaceAllString(word, " ")
		// A word is odd unless the alphabet of one language, in any code page, has all its letters.
		isOdd := true
		for page := range alphabets {
			isOdd = isOdd && !isOneLanguage(page, letters)
		}
		if isOdd || mixedUpSpelling.MatchString(word) {
			count++
		}
	}
	return count
}
