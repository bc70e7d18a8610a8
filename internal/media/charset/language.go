package charset

import (
	"regexp"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/japanese"
	"golang.org/x/text/encoding/korean"
	"golang.org/x/text/encoding/simplifiedchinese"
	"golang.org/x/text/encoding/traditionalchinese"
	"golang.org/x/text/language"
)

// legacyEncodings returns the encodings that were common for a language. If several give
// plausible text, the first one wins.
func legacyEncodings(lang string) []encoding.Encoding {
	tag := language.Make(lang)
	switch base, _ := tag.Base(); base.String() {
	case "pl", "hu", "ro", "sq":
		return []encoding.Encoding{charmap.Windows1250, charmap.ISO8859_2}
	case "cs", "sk", "sl", "hr", "bs":
		// Try ISO 8859-2 first. The bytes for š and ž in Windows-1250 are invalid in ISO 8859-2, so
		// that mistake is detected. The opposite mistake would not be detected.
		return []encoding.Encoding{charmap.ISO8859_2, charmap.Windows1250}
	case "sr":
		return []encoding.Encoding{charmap.Windows1251, charmap.ISO8859_2, charmap.Windows1250}
	case "tr", "az", "ku":
		return []encoding.Encoding{charmap.Windows1254}
	case "et", "lt", "lv":
		return []encoding.Encoding{charmap.Windows1257}
	case "vi":
		return []encoding.Encoding{charmap.Windows1258}
	}
	switch script, _ := tag.Script(); script.String() {
	case "Latn":
		return []encoding.Encoding{charmap.Windows1252, charmap.ISO8859_15}
	case "Cyrl":
		return []encoding.Encoding{charmap.Windows1251, charmap.KOI8U}
	case "Grek":
		return []encoding.Encoding{charmap.Windows1253, charmap.ISO8859_7}
	case "Hebr":
		return []encoding.Encoding{charmap.Windows1255}
	case "Arab":
		return []encoding.Encoding{charmap.Windows1256}
	case "Thai":
		return []encoding.Encoding{charmap.Windows874}
	case "Jpan":
		return []encoding.Encoding{japanese.EUCJP, japanese.ShiftJIS}
	case "Kore":
		return []encoding.Encoding{korean.EUCKR}
	case "Hans":
		return []encoding.Encoding{simplifiedchinese.GB18030, traditionalchinese.Big5}
	case "Hant":
		return []encoding.Encoding{traditionalchinese.Big5}
	}
	return nil
}

var (
	lineEndings = strings.NewReplacer("\r\r\n", "\n", "\r\n", "\n", "\r", "\n", "\ufeff", "")

	// undecodable matches the characters that a decoder produces for bytes that are invalid in its
	// encoding.
	undecodable = regexp.MustCompile(`[\x{80}-\x{9f}\x{fffd}\p{Co}]`)
	// mojibake matches character sequences that are rare in real text and common in wrongly decoded
	// text.
	mojibake = regexp.MustCompile(strings.Join([]string{
		`[^\P{Ll}ßµ][^\P{Lu}A-Z]`, // a non-ASCII capital inside a word
		`[^\P{Latin}A-Za-z]{5}`,   // a run of accented letters
		// This pattern matches a symbol used as a letter.
		`\pL[¢-©¬¯±³¶¸¹¼-¾×÷†‡ˆ˜‰‚„]\pL|[¢¤¦¨¬¯±¶¸³¹ˆ˜]\pL|\pL[¤¦¨©¬¯±¶¸ˆ˜]`,
		`[A-Za-z][\p{Cyrillic}\p{Greek}\p{Hebrew}\p{Arabic}]`, // a change of script
		`Ã[\x{a0}-¿]|â€`, // UTF-8 read as Windows-1252
	}, "|"))
)

// DecodeLines converts a file to lines of UTF-8. Bytes that are not Unicode are read in the most
// plausible legacy encoding of the language, a BCP 47 tag. If none is plausible, it returns its
// best attempt and the number of the first line that is not UTF-8. Otherwise badLine is 0.
func DecodeLines(data []byte, lang string) (lines []string, badLine int) {
	text := lineEndings.Replace(string(DecodeUnicode(data)))
	if utf8.ValidString(text) {
		return strings.Split(text, "\n"), 0
	}
	lines = strings.Split(text, "\n")
	firstInvalidLine, nonASCIILines := 0, 0
	for i, line := range lines {
		if firstInvalidLine == 0 && !utf8.ValidString(line) {
			firstInvalidLine = i + 1
		}
		if !isASCII(line) {
			nonASCIILines++
		}
	}
	// Start with a fallback that marks the invalid bytes. Its count is higher than any real one, so
	// every encoding that can decode the text beats it.
	best, fewestGarbled := strings.Split(strings.ToValidUTF8(text, "\ufffd"), "\n"), len(lines)+1
	for _, enc := range legacyEncodings(lang) {
		decoded, garbledLines, ok := decodeLegacy(enc, lines, mostlyUTF8(text))
		if ok && garbledLines < fewestGarbled {
			best, fewestGarbled = decoded, garbledLines
		}
	}
	// Reject the result if more than a tenth of the non-ASCII lines look garbled.
	if fewestGarbled*10 > nonASCIILines {
		return best, firstInvalidLine
	}
	return best, 0
}

// decodeLegacy decodes lines in the encoding enc, and counts the lines that look garbled. Some
// lines may be UTF-8, which happens when a file has been edited in a second program. ok is false if
// the text is invalid in enc.
//
// preferUTF8 says that the file is mostly UTF-8. Lines that are valid UTF-8 are then kept, and in a
// line that is nearly valid only the invalid bytes are decoded with enc.
func decodeLegacy(enc encoding.Encoding, lines []string, preferUTF8 bool) (decoded []string, garbledLines int, ok bool) {
	for _, line := range lines {
		isUTF8 := utf8.ValidString(line)
		if isASCII(line) || isUTF8 && preferUTF8 {
			decoded = append(decoded, line)
			continue
		}
		text := decodeAs(enc, line)
		if preferUTF8 && mostlyUTF8(line) {
			text = decodeStrayBytes(enc, line)
		}
		switch invalidInEnc, garbled := undecodable.MatchString(text), mojibake.MatchString(text); {
		case isUTF8 && (invalidInEnc || garbled):
			// The line is valid UTF-8 and reads badly in enc, so keep it as it is.
			text = line
		case invalidInEnc:
			return nil, 0, false
		case garbled:
			garbledLines++
		}
		decoded = append(decoded, text)
	}
	return decoded, garbledLines, true
}

func isASCII(text string) bool {
	return !strings.ContainsFunc(text, func(r rune) bool { return r >= utf8.RuneSelf })
}
