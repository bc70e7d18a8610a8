package charset

import (
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/unicode/norm"
)

// otherScript matches text in another script, such as Cyrillic, that was misread as Latin-1.
var otherScript = regexp.MustCompile(`[\x{80}-\x{ff}]{4}|([\x{80}-\x{9f}].){3}`)

// ID3Text returns the content of an ID3v2 text frame with the given encoding byte. Its values are
// separated by NUL. Text that claims to be Latin-1 keeps its bytes, for RepairTags.
func ID3Text(encoding byte, data []byte) string {
	const utf16WithBOM, utf16BE = 1, 2
	if encoding == utf16WithBOM || encoding == utf16BE {
		evenLength := len(data) &^ 1 // UTF-16 has two bytes per unit, so drop an odd last byte
		// The error is ignored, because the decoder replaces invalid input instead of failing.
		data, _ = unicode.UTF16(unicode.BigEndian, unicode.UseBOM).NewDecoder().Bytes(data[:evenLength])
	}
	return strings.Trim(strings.ReplaceAll(string(data), "\ufeff", ""), "\x00")
}

// RepairTags converts the tags of one file to UTF-8, and clears those whose encoding is unknown.
// Many programs write UTF-8 or their system's code page into tags that declare Latin-1 or nothing.
// The file's name, which may be empty, confirms a code page if it contains one of the tags.
func RepairTags(fileName string, tags ...*string) {
	var undecoded []*string
	var samples []string
	for _, text := range tags {
		if utf8.ValidString(*text) {
			*text = undoLatin1(*text)
		}
		if mostlyUTF8(*text) {
			*text = repairUTF8(*text)
		} else {
			undecoded, samples = append(undecoded, text), append(samples, *text)
		}
	}
	if len(undecoded) == 0 {
		return
	}
	page := codePageOfName(fileName, samples)
	sure := page != nil
	if !sure {
		page, sure = guessCodePage(strings.Join(samples, " "))
	}
	for _, text := range undecoded {
		if sure {
			*text = decodeAs(page, *text)
		} else {
			*text = ""
		}
	}
}

// undoLatin1 handles valid UTF-8 that may be the result of misreading other bytes as Latin-1. It
// usually returns the correct text. If the original bytes are in another code page, it returns
// those bytes for the caller to decode. If characters are already lost, it returns "".
func undoLatin1(text string) string {
	// Encoding the text as Latin-1 recovers the bytes.
	raw, err := charmap.ISO8859_1.NewEncoder().String(text)
	switch {
	case strings.ContainsRune(text, utf8.RuneError):
		return "" // an earlier decoder has already lost characters
	case err != nil:
		return text // it has characters beyond Latin-1, so it was decoded correctly
	case utf8.ValidString(raw), otherScript.MatchString(text):
		return raw // the bytes are UTF-8 or another script
	}
	// The text is Western. Windows-1252 agrees with Latin-1, but also turns Latin-1's control
	// characters into the quotes and dashes that were meant.
	return decodeAs(charmap.Windows1252, raw)
}

// codePageOfName returns the only code page with which a sample occurs in a file's name, or nil.
func codePageOfName(name string, samples []string) *charmap.Charmap {
	name = strings.ToLower(norm.NFC.String(name))
	return onlyCodePage(strings.Join(samples, " "), func(page *charmap.Charmap) bool {
		return slices.ContainsFunc(samples, func(raw string) bool { return strings.Contains(name, strings.ToLower(decodeAs(page, raw))) })
	})
}
