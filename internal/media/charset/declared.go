package charset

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

// DecodeDeclared is like Decode, but uses the named character set if it is known. UTF-8 and a byte
// order mark take precedence, because programs often declare one encoding and write another.
func DecodeDeclared(data []byte, name string) string {
	enc := lookUpCharset(name)
	// Guess if the name is unknown, says UTF-8, or is one that htmlindex refuses to decode, for
	// which it returns encoding.Replacement.
	if enc == nil || enc == unicode.UTF8 || enc == encoding.Replacement {
		return Decode(data)
	}
	raw := string(data)
	text, _, err := transform.String(unicode.BOMOverride(enc.NewDecoder()), raw)
	_, isSingleByte := enc.(*charmap.Charmap)
	switch {
	case err != nil, isSingleByte && mostlyUTF8(raw):
		return Decode(data)
	case utf8.Valid(data) && !strings.ContainsAny(raw, "\x1b\x00"):
		// The data is UTF-8. ISO-2022-JP and UTF-16 can also pass as valid UTF-8, but they contain
		// escape or zero bytes.
		return Decode(data)
	}
	return repairUTF8(text)
}
