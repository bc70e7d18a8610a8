package charset

import (
	"bytes"
	"encoding/binary"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"
)

// DecodeUnicode converts UTF-16 and UTF-32 to UTF-8, and removes leading byte order marks. It
// leaves other data unchanged, so the result may be invalid and may share data's memory.
func DecodeUnicode(data []byte) []byte {
	if enc := wideEncoding(data); enc != nil {
		data, _ = enc.NewDecoder().Bytes(data) // invalid input is replaced
	}
	return bytes.TrimLeft(data, "\ufeff")
}

// wideEncoding detects UTF-16 and UTF-32, and returns nil for other data.
func wideEncoding(b []byte) encoding.Encoding {
	// In UTF-32, the upper two bytes of a byte order mark or of a common character are zero. They
	// come first in big-endian order, and last in little-endian order.
	switch order := UTF16Order(b); {
	case len(b) >= 4 && b[0] == 0 && b[1] == 0:
		return utf32.UTF32(utf32.BigEndian, utf32.UseBOM)
	case order == nil:
		return nil
	case len(b) >= 4 && b[2] == 0 && b[3] == 0:
		return utf32.UTF32(utf32.LittleEndian, utf32.UseBOM)
	case order == binary.LittleEndian:
		return unicode.UTF16(unicode.LittleEndian, unicode.UseBOM)
	}
	return unicode.UTF16(unicode.BigEndian, unicode.UseBOM)
}

// UTF16Order detects UTF-16 and returns its byte order. It returns nil unless raw starts with a
// byte order mark or with an ASCII character in UTF-16.
func UTF16Order(raw []byte) binary.ByteOrder {
	switch {
	case len(raw) < 2:
		return nil
	case raw[0] == 0xff && raw[1] == 0xfe, raw[0] != 0 && raw[1] == 0:
		return binary.LittleEndian
	case raw[0] == 0xfe && raw[1] == 0xff, raw[0] == 0 && raw[1] != 0:
		return binary.BigEndian
	}
	return nil
}

// DecodeRune is like utf8.DecodeRune, but reads an invalid byte as Windows-1252.
func DecodeRune(data []byte) (r rune, size int) {
	r, size = utf8.DecodeRune(data)
	if r == utf8.RuneError && size == 1 {
		r = charmap.Windows1252.DecodeByte(data[0])
	}
	return r, size
}

// mostlyUTF8 reports whether text has at least as many multibyte characters as errors. A character
// that lacks its last bytes is one error.
func mostlyUTF8(text string) bool {
	if utf8.ValidString(text) {
		return true
	}
	balance := 0
	for text != "" {
		r, size := utf8.DecodeRuneInString(text)
		if size > 1 {
			balance++
		} else if r == utf8.RuneError {
			balance--
			// Skip the remaining bytes of a truncated character, so that it counts only once.
			for size < len(text) && !utf8.FullRuneInString(text[:size+1]) {
				size++
			}
		}
		text = text[size:]
	}
	return balance >= 0
}

// repairUTF8 reads stray bytes as Windows-1252. It drops a last character that was cut short.
func repairUTF8(text string) string {
	if utf8.ValidString(text) {
		return text
	}
	// An incomplete character can start only within the last three bytes.
	for i := max(0, len(text)-utf8.UTFMax+1); i < len(text); i++ {
		if !utf8.FullRuneInString(text[i:]) {
			text = text[:i]
		}
	}
	return decodeStrayBytes(charmap.Windows1252, text)
}

// decodeStrayBytes keeps the valid UTF-8 of text, and decodes every remaining byte with enc.
func decodeStrayBytes(enc encoding.Encoding, text string) string {
	var out strings.Builder
	decoded := map[byte]string{}
	for text != "" {
		r, size := utf8.DecodeRuneInString(text)
		if r != utf8.RuneError || size > 1 {
			out.WriteRune(r)
		} else {
			if decoded[text[0]] == "" {
				decoded[text[0]] = decodeAs(enc, text[:1])
			}
			out.WriteString(decoded[text[0]])
		}
		text = text[size:]
	}
	return out.String()
}
