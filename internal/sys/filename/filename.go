// Package filename turns users' titles into the names of downloaded files.
package filename

import (
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"
)

// maxFileNameLength limits a file name, in bytes. File systems allow 255, and browsers may append a
// number to make the name unique.
const maxFileNameLength = 200

// deviceName matches the names that Windows reserves, whatever extension follows them.
var deviceName = regexp.MustCompile(`(?i)^(con|prn|aux|nul|(com|lpt)[0-9¹²³]) *(\.|$)`)

// Attachment returns a Content-Disposition value for a download named after the video, with the
// given suffix (RFC 6266). A non-ASCII name is given twice: in ASCII for old clients, and in full
// (RFC 8187).
func Attachment(title, suffix string) string {
	name := Safe(title) + suffix
	plain := toASCII(name)
	field := `attachment; filename="` + plain + `"`
	if plain != name {
		field += "; filename*=UTF-8''" + encodeExtValue(name)
	}
	return field
}

// Safe turns a user's text into a safe file name. It removes path separators, characters that
// Windows (the strictest system) rejects, and characters that could disguise the extension.
func Safe(s string) string {
	s = strings.Map(func(r rune) rune {
		switch {
		case r == utf8.RuneError:
			return -1
		case unicode.IsSpace(r):
			return ' '
		case !unicode.IsPrint(r):
			return -1 // includes bidirectional controls
		case strings.ContainsRune(`/\:*?"<>|`, r):
			return '-'
		}
		return r
	}, s)
	s = strings.Trim(strings.Join(strings.Fields(s), " "), ". ")
	if deviceName.MatchString(s) {
		s = "_" + s
	}
	for len(s) > maxFileNameLength {
		_, n := utf8.DecodeLastRuneInString(s)
		s = s[:len(s)-n]
	}
	if s = strings.TrimRight(s, ". "); s == "" {
		return "video"
	}
	return s
}

// toASCII replaces non-ASCII characters with underscores. It also replaces "%", which some clients
// read as an escape (RFC 6266, appendix D).
func toASCII(s string) string {
	return strings.Map(func(r rune) rune {
		if r >= 0x7f || r == '%' {
			return '_'
		}
		return r
	}, s)
}

// encodeExtValue percent-encodes everything except the attr-char of RFC 8187, section 3.2.1.
func encodeExtValue(s string) string {
	const hex = "0123456789ABCDEF"
	var b strings.Builder
	for i := range len(s) {
		c := s[i]
		switch {
		case 'a' <= c && c <= 'z', 'A' <= c && c <= 'Z', '0' <= c && c <= '9', strings.IndexByte("!#$&+-.^_`|~", c) >= 0:
			b.WriteByte(c)
		default:
			b.WriteByte('%')
			b.WriteByte(hex[c>>4])
			b.WriteByte(hex[c&15])
		}
	}
	return b.String()
}
