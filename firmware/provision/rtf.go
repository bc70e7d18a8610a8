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

// rtfGroup is the state within a pair of braces.
type rtfGroup struct {
	hidden bool
	// substitutes is how many characters follow each \u escape. They replace it in programs that do
	// not support Unicode.
	substitutes int
}

// rtfDecoder collects the visible characters of an RTF file, with their byte positions.
type rtfDecoder struct {
	chars           []char
	group           rtfGroup
	outer           []rtfGroup // the enclosing groups, innermost last
	substitutesLeft int        // still expected after the last \u escape
}

// decodeRTF extracts the visible text of a file saved by TextEdit or WordPad.
func decodeRTF(raw []byte) []char {
	d := rtfDecoder{group: rtfGroup{substitutes: 1}}
	for start, end := 0, 0; start < len(raw); start = end {
		end = start + 1
		switch raw[start] {
		case '{':
			d.outer = append(d.outer, d.group)
		case '}':
			if len(d.outer) <= 1 { // this brace closes the document
				return d.chars
			}
			d.closeGroup()
		case '\r', '\n': // not text, because RTF writes a line break as a control word
		case '\\':
			match := rtfToken.FindSubmatch(raw[start:])
			if match == nil {
				return d.chars
			}
			end = start + len(match[0])
			d.applyToken(match, start, end)
		default:
			d.add(char{charmap.Windows1252.DecodeByte(raw[start]), start, end})
		}
	}
	return d.chars
}

func (d *rtfDecoder) closeGroup() {
	last := len(d.outer) - 1
	d.group = d.outer[last]
	d.outer = d.outer[:last]
	d.substitutesLeft = 0
}

// applyToken handles a match of rtfToken that lies between the byte positions start and end.
func (d *rtfDecoder) applyToken(match [][]byte, start, end int) {
	word, digits, hexDigits, symbol := match[1], match[2], match[3], match[4]
	if b, err := strconv.ParseUint(string(hexDigits), 16, 8); err == nil {
		d.add(char{charmap.Windows1252.DecodeByte(byte(b)), start, end})
		return
	}
	name := string(word) + string(symbol) // a token has a word or a symbol, but never both
	if r, ok := rtfCharacters[name]; ok {
		d.add(char{r, start, end})
		return
	}
	parameter, _ := strconv.Atoi(string(digits)) // 0 if absent
	switch {
	case name == "u":
		// RTF writes a UTF-16 code unit as a signed 16-bit number, so it may be negative.
		d.addUnicode(char{rune(uint16(parameter)), start, end})
	case name == "uc":
		d.group.substitutes = parameter
	case slices.Contains(rtfHidden, name):
		d.group.hidden = true
	}
}

// add appends a character, unless it is hidden or a substitute.
func (d *rtfDecoder) add(c char) {
	if d.group.hidden {
		return
	}
	if d.substitutesLeft > 0 {
		// This is a substitute for the preceding \u escape, so count its bytes as part of that
		// character.
		d.chars[len(d.chars)-1].end = c.end
		d.substitutesLeft--
		return
	}
	d.chars = append(d.chars, c)
}

// addUnicode appends the character of a \u escape, unless it is hidden, and expects its substitutes.
func (d *rtfDecoder) addUnicode(c char) {
	if d.group.hidden {
		d.substitutesLeft = 0
		return
	}
	d.chars = append(d.chars, c)
	d.substitutesLeft = d.group.substitutes
}
