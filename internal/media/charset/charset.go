// Package charset converts text whose character set is unknown or wrongly declared to UTF-8.
//
// Unicode is recognized by its form. A legacy code page is chosen by the best hint that the caller
// has: a declared name, a language, a file's name, or else the letters of the text.
package charset

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
)

// maxSampleSize bounds the work of guessing a code page.
const maxSampleSize = 4096

// Decode is like Guess, for callers that prefer doubtful text to none.
func Decode(data []byte) string {
	text, _ := Guess(data)
	return text
}

// Guess returns data as valid UTF-8 without a byte order mark. It reads UTF-8, even with stray
// bytes, UTF-16, UTF-32 and the common single-byte code pages. If the code page is in doubt, it
// uses the likeliest one and returns false.
func Guess(data []byte) (text string, sure bool) {
	raw := string(DecodeUnicode(data))
	text, sure = decodeLikeliest(raw)
	// decodeLikeliest does not consider Mac OS Roman, the code page of old Macs, so test for it
	// here.
	if isMacRoman(raw, text) {
		text = decodeAs(charmap.Macintosh, raw)
		return text, countOddWords(text) == 0
	}
	return text, sure
}

// decodeLikeliest reads UTF-8, or else one of the code pages of Windows and Unix.
func decodeLikeliest(raw string) (text string, sure bool) {
	if mostlyUTF8(raw) {
		return repairUTF8(raw), true
	}
	page, sure := guessCodePage(raw)
	if page == charmap.Windows1252 {
		return decodeWestern(raw), sure
	}
	return decodeAs(page, raw), sure
}

// guessCodePage returns the likeliest code page of text that is not UTF-8.
func guessCodePage(raw string) (page *charmap.Charmap, sure bool) {
	words := sample(raw)
	if !isLatin(words) {
		return codePageOfScript(words)
	}
	if page := codePageOfLetters(words, strings.Contains(raw, "?")); page != nil {
		return page, true
	}
	return codePageOfMostWords(words), false
}

// sample returns the first distinct words that are not UTF-8.
func sample(raw string) string {
	var words strings.Builder
	seen := map[string]bool{}
	for word := range strings.FieldsFuncSeq(raw, isWordSeparator) {
		if words.Len() >= maxSampleSize {
			break
		}
		if !utf8.ValidString(word) && !seen[word] {
			seen[word] = true
			words.WriteString(word[:min(len(word), maxSampleSize)] + " ")
		}
	}
	return words.String()
}

func isWordSeparator(r rune) bool {
	return r < utf8.RuneSelf && !unicode.IsLetter(r) && !unicode.IsDigit(r)
}

// decodeWestern reads Windows-1252, but keeps the Western letters and quotes that a second program
// has written in UTF-8.
func decodeWestern(raw string) string {
	var text strings.Builder
	for raw != "" {
		r, size := utf8.DecodeRuneInString(raw)
		// An invalid byte decodes as U+FFFD, which is also above MaxLatin1.
		if r > unicode.MaxLatin1 && !strings.ContainsRune("‘’“”„–—…€", r) {
			r, size = charmap.Windows1252.DecodeByte(raw[0]), 1
		}
		text.WriteRune(r)
		raw = raw[size:]
	}
	return text.String()
}

func decodeAs(enc encoding.Encoding, raw string) string {
	text, _ := enc.NewDecoder().String(raw) // decoders substitute U+FFFD instead of failing
	return text
}
