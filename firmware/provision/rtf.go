package provision

import (
	"regexp"
	"slices"
	"strconv"

	"golang.org/x/text/encoding/charmap"
)

// rtfToken matches a control word with its parameter, a hexadecimal escape or a control symbol.
var rtfToken = regexp.MustCompile(`(?s)^\\(?:([a-zA-Z]+)(-?[0-9]+)? ?|'([0-9a-fA-F]{2})|(\r\n|.))`)

// rtfCharacters maps control words and symbols to the character that they stand for.
var rtfCharacters = map[string]rune{
	"par": '\n', "line": '\n', "\n": '\n', "\r": '\n', "\r\n": '\n', "tab": '\t',
	`\`: '\\', "{": '{', "}": '}', "~": '\u00a0', "_": '-',
	"lquote": '‘', "rquote": '’', "ldblquote": '“', "rdblquote": '”', "endash": '–', "emdash": '—',
}

// rtfHidden lists the controls that start a group without visible text.
var rtfHidden = []string{"*", "fonttbl", "colortbl", "stylesheet", "info", "pict"}

// decodeRTF extracts the visible text of a file saved by TextEdit or WordPad.
func decodeRTF(raw []byte) (chars []char) {
	// A group is the state within a pair of braces.
	type group struct {
		hidden   bool
		fallback int // how many substitute characters follow each \u escape
	}
	var outer []group
	current, substitutesLeft := group{fallback: 1}, 0
	for i, end := 0, 0; i < len(raw); i = end {
		end = i + 1
		r, isUnicode := rune(-1), false // r stays -1 if the token is not a character
		switch raw[i] {
		case '{':
			outer = append(outer, current)
		case '}':
			if len(outer) <= 1 {
				return chars
			}
			current, outer, substitutesLeft = outer[len(outer)-1], outer[:len(outer)-1], 0
		case '\r', '\n':
		case '\\':
			m := rtfToken.FindSubmatch(raw[i:])
			if m == nil {
				return chars
			}
			end = i + len(m[0])
			// The groups are: 1 the control word, 2 its parameter, 3 the digits of a hexadecimal escape,
			// and 4 the control symbol. A token has a word or a symbol, but never both.
			name := string(m[1]) + string(m[4])
			parameter, _ := strconv.Atoi(string(m[2])) // 0 if absent
			if b, err := strconv.ParseUint(string(m[3]), 16, 8); err == nil {
				r = charmap.Windows1252.DecodeByte(byte(b))
			} else if known, ok := rtfCharacters[name]; ok {
				r = known
			} else if name == "u" {
				// RTF writes a UTF-16 code unit as a signed 16-bit number, so it may be negative.
				r, isUnicode, substitutesLeft = rune(uint16(parameter)), true, 0
			} else if name == "uc" {
				current.fallback = parameter
			} else if slices.Contains(rtfHidden, name) {
				current.hidden = true
			}
		default:
			r = charmap.Windows1252.DecodeByte(raw[i])
		}
		switch {
		case r < 0 || current.hidden:
		// This is a substitute for the preceding \u escape, so count its bytes as part of that
		// character.
		case substitutesLeft > 0:
			chars[len(chars)-1].end = end
			substitutesLeft--
		default:
			chars = append(chars, char{r, i, end})
			if isUnicode {
				substitutesLeft = current.fallback
			}
		}
	}
	return chars
}
