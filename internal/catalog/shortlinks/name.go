package shortlinks

import (
	"crypto/rand"
	"regexp"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"
)

var (
	validName = regexp.MustCompile(`^[a-z0-9][a-z0-9-]{1,46}[a-z0-9]$`)
	ligatures = strings.NewReplacer("ß", "ss", "æ", "ae", "œ", "oe", "ø", "o", "ł", "l", "đ", "d", "'", "", "’", "")
)

// Normalize returns a name as it is stored: in lower case, without accents, and with hyphens
// between its words. It reports whether the result is valid.
func Normalize(name string) (string, bool) {
	plain := strings.Map(func(r rune) rune {
		switch {
		case unicode.In(r, unicode.Mn, unicode.Cf): // accents and invisible formatting characters
			return -1
		case unicode.In(r, unicode.Pd, unicode.Pc): // dashes and underscores
			return ' '
		}
		return r
	}, norm.NFKD.String(name))
	name = strings.Join(strings.Fields(ligatures.Replace(strings.ToLower(plain))), "-")
	return name, validName.MatchString(name)
}

// randomName returns a name with 60 random bits, such as "k7m2-x9qp-4hfd". The alphabet omits 0, 1,
// l and o, which are easy to confuse.
func randomName() string {
	const alphabet = "23456789abcdefghijkmnpqrstuvwxyz"
	b := make([]byte, 14)
	_, _ = rand.Read(b) // never fails
	for i := range b {
		b[i] = alphabet[int(b[i])%len(alphabet)]
	}
	b[4], b[9] = '-', '-'
	return string(b)
}
