package icecast

import (
	"cmp"
	"regexp"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/htmlindex"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

var (
	notAlphanumeric = regexp.MustCompile(`[^[:alnum:]]`)
	codePagePrefix  = regexp.MustCompile(`^(ibmcodepage|windowscodepage|windows|win|ibm|cp|ms)(\d+)$`)

	// multibyteAliases maps the results of normalizeCharset to names that htmlindex knows.
	multibyteAliases = map[string]string{
		"cp932": "shift_jis", "shiftjis": "shift_jis", "eucjp": "euc-jp", "iso2022jp": "iso-2022-jp",
		"cp936": "gbk", "euccn": "gbk", "cp949": "euc-kr", "euckr": "euc-kr", "uhc": "euc-kr", "cp950": "big5",
	}
)

// normalizeCharset converts the name of a character set to a canonical spelling. For example,
// "Windows-1251" becomes "cp1251".
func normalizeCharset(name string) string {
	return codePagePrefix.ReplaceAllString(strings.ToLower(notAlphanumeric.ReplaceAllString(name, "")), "cp$2")
}

// lookUpCharset returns the character set with the given name, or nil. Icecast passes the name to
// iconv, so clients use more spellings than browsers do.
func lookUpCharset(name string) encoding.Encoding {
	normalized := normalizeCharset(name)
	for _, label := range []string{name, cmp.Or(multibyteAliases[normalized], normalized)} {
		if e, err := htmlindex.Get(label); err == nil {
			return e
		}
	}
	for _, e := range charmap.All {
		if m, ok := e.(*charmap.Charmap); ok && normalizeCharset(m.String()) == normalized {
			return e
		}
	}
	return nil
}

// decodeCharset is like decodeText, but uses the named character set instead of Latin-1. Valid
// UTF-8 is returned unchanged, because clients often declare one encoding and send another.
// ISO-2022-JP and UTF-16 can look like UTF-8, but then contain escapes or zero bytes.
func decodeCharset(s, charset string) string {
	if utf8.ValidString(s) && !strings.ContainsAny(s, "\x1b\x00") {
		return s
	}
	if e := lookUpCharset(charset); e != nil && e != unicode.UTF8 && e != encoding.Replacement {
		if decoded, _, err := transform.String(unicode.BOMOverride(e.NewDecoder()), s); err == nil {
			s = decoded
		}
	}
	return decodeText(s)
}

// decodeText reads s as UTF-8 if it is valid. Otherwise it reads s as Windows-1252, a superset of
// Latin-1, which is Icecast's default.
func decodeText(s string) string {
	if utf8.ValidString(s) {
		return s
	}
	decoded, _ := charmap.Windows1252.NewDecoder().String(s) // every byte has a mapping
	return decoded
}
