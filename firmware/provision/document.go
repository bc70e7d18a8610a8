package provision

import (
	"bytes"
	"encoding/binary"
	"slices"
	"unicode"
	"unicode/utf16"

	"shoal/internal/media/charset"
)

// char is a character of a document, with the range of bytes that encode it in the file.
type char struct {
	r          rune
	start, end int
}

// document is a text file in whatever form an editor saved it. It keeps the position of each
// character, so that values can be overwritten without moving anything else.
type document struct {
	raw   []byte
	chars []char
	space []byte // U+0020 in the file's encoding
}

// decode reads UTF-8, UTF-16, Windows-1252 or RTF.
func decode(raw []byte) document {
	d := document{raw: raw, space: []byte{' '}}
	switch order := charset.UTF16Order(raw); {
	case order != nil:
		d.chars, d.space = decodeUTF16(raw, order), make([]byte, 2)
		order.PutUint16(d.space, ' ')
	case bytes.HasPrefix(raw, []byte(`{\rtf`)):
		d.chars = decodeRTF(raw)
	default:
		// Choose the encoding per character. This also handles a UTF-8 file to which an editor has
		// added text in Windows-1252.
		for i := 0; i < len(raw); {
			r, size := charset.DecodeRune(raw[i:])
			d.chars = append(d.chars, char{r, i, i + size})
			i += size
		}
	}
	d.chars = joinSurrogates(d.chars)
	// Drop byte order marks, zero-width spaces, direction marks and the DOS end-of-file mark.
	d.chars = slices.DeleteFunc(d.chars, func(c char) bool {
		return slices.Contains([]rune{0xfeff, 0x200b, 0x200e, 0x200f, 0x2060, 0x1a, 0}, c.r)
	})
	return d
}

func decodeUTF16(raw []byte, order binary.ByteOrder) (chars []char) {
	for i := 0; i+2 <= len(raw); i += 2 {
		chars = append(chars, char{rune(order.Uint16(raw[i:])), i, i + 2})
	}
	return chars
}

// joinSurrogates merges each UTF-16 surrogate pair into one char, in place.
func joinSurrogates(chars []char) []char {
	out := chars[:0]
	for _, c := range chars {
		if n := len(out); n > 0 {
			if r := utf16.DecodeRune(out[n-1].r, c.r); r != unicode.ReplacementChar {
				out[n-1].r, out[n-1].end = r, c.end
				continue
			}
		}
		out = append(out, c)
	}
	return out
}

// lines splits the text at LF, CRLF, CR and the Unicode line separators.
func (d document) lines() (lines [][]char) {
	start := 0
	for i, c := range d.chars {
		if c.r == '\n' && i > 0 && d.chars[i-1].r == '\r' {
			// This is the LF of a CRLF. The CR has already ended the line, so only skip the LF.
			start = i + 1
		} else if c.r == '\n' || c.r == '\r' || c.r == '\u2028' || c.r == '\u2029' {
			lines, start = append(lines, d.chars[start:i]), i+1
		}
	}
	return append(lines, d.chars[start:])
}

// blankOut returns the file with the given characters replaced by spaces. Its length is unchanged.
func (d document) blankOut(chars []char) []byte {
	out := bytes.Clone(d.raw)
	for _, c := range chars {
		// Repeat gives one space per byte of the character. A UTF-16 space has two bytes, so that is
		// twice as much as needed, and copy drops the excess.
		copy(out[c.start:c.end], bytes.Repeat(d.space, c.end-c.start))
	}
	return out
}

// charsToString converts chars to a string, and replaces no-break spaces with ordinary spaces.
func charsToString(chars []char) string {
	runes := make([]rune, len(chars))
	for i, c := range chars {
		runes[i] = c.r
		if c.r == '\u00a0' || c.r == '\u202f' {
			runes[i] = ' '
		}
	}
	return string(runes)
}
