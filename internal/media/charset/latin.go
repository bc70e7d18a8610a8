package charset

import (
	"regexp"
	"slices"
	"strings"
	"unicode"

	"golang.org/x/text/encoding/charmap"
)

// This file guesses the code page of text in the Latin script. It decodes the text with each code
// page and checks whether the letters beyond ASCII all belong to one language. For example, byte
// 0xF8 is "ø" in Windows-1252 and "ř" in Windows-1250, and the other letters show whether the text
// is Danish or Czech. "Western" means decoded as Windows-1252.

var codePages = []*charmap.Charmap{
	charmap.Windows1252, charmap.Windows1250, charmap.Windows1251, charmap.Windows1253, charmap.Windows1254,
	charmap.Windows1255, charmap.Windows1256, charmap.Windows1257, charmap.Windows874, charmap.KOI8R, charmap.ISO8859_2,
}

var centralEuropean = []string{
	"ąćęłńóśźż",         // Polish
	"áčďéěíňóřšťúůýž",   // Czech
	"áäčďéíĺľňóôŕšťúýž", // Slovak
	"áéíóöőúüű",         // Hungarian
	"čćđšž",             // Croatian and Slovene
	"ăâîşţ",             // Romanian
}

// alphabets lists each language's letters beyond ASCII.
var alphabets = map[*charmap.Charmap][]string{
	charmap.Windows1252: {
		"àâæçéèêëîïôœùûüÿ", // French
		"äöüßé",            // German
		"áéíñóúü",          // Spanish
		"àçèéìíïòóùúü",     // Italian and Catalan
		"áàâãçéêíóôõúü",    // Portuguese
		"åäæöøé",           // Scandinavian languages
		"äõöüšž",           // Finnish and Estonian
		"áæðéíóöúýþ",       // Icelandic
	},
	charmap.Windows1250: centralEuropean,
	charmap.ISO8859_2:   centralEuropean,
	charmap.Windows1254: {"âçğıîöşûü"}, // Turkish
	charmap.Windows1257: {
		"ąčęėįšųūž",   // Lithuanian
		"āčēģīķļņšūž", // Latvian
	},
}

var (
	// punctuation matches characters beyond ASCII in places where they are not misread letters.
	punctuation = regexp.MustCompile(`[‘’‚“”„–—…•«»´°·©®™€№×²½§¡\x{a0}]|¿\p{Lu}|[\dNn][ºª¼¾]|[£¥]\d`)
	// latinWord matches a character beyond ASCII next to an ASCII letter, and foreignWord two in a row.
	latinWord   = regexp.MustCompile(`[A-Za-z][^[:ascii:]]|[^[:ascii:]][A-Za-z]`)
	foreignWord = regexp.MustCompile(`[^[:ascii:]]{2}`)
	// unusualSpelling matches Western letters where they more likely stand for those of other code pages.
	// Each alternative is a spelling that is rare in Western languages. For example, a final "æ" is
	// usually the Polish "ć", and "è" before "a" the Czech "č". \PL is any character but a letter.
	unusualSpelling = regexp.MustCompile(`(?i)[æêãõ](\PL|$)|(^|\PL)è\pL|è[aiouk]|ì\pL|œ[^ui]|ñ[^aeiouáéíóú]|ê[bdk]|ã[^oes]|õ[^e]|ø[ií]|` +
		`iê[^n]|èe|[aeiou]è(\PL|$)|ç[b-df-hj-np-tv-z]|[b-df-hj-np-tv-z][ëï]|[âî](\PL|$)|(^|\PL)ð|î[bdgjksvz]|\pLþ`)
	// turkishSpelling matches Icelandic letters where only misread Turkish has them.
	turkishSpelling = regexp.MustCompile(`[aeiouýöü]þ|\pL{3}ý|ý\pL+ý`)
	// commonWord matches the everyday Portuguese words that unusualSpelling would match.
	commonWord = regexp.MustCompile(`(?i)você|quê|bebê|cadê|\bvê|manhã|irmã|\bfã`)
)

// codePageOfLetters returns the code page of text in the Latin script, or nil if it is in doubt.
// hasQuestion says whether the whole text contains "?". If so, "¿" counts as Spanish punctuation
// instead of as a misread letter.
func codePageOfLetters(raw string, hasQuestion bool) *charmap.Charmap {
	// letters decodes the text with a code page and removes the punctuation beyond ASCII.
	letters := func(page *charmap.Charmap) string {
		text := decodeAs(page, raw)
		if hasQuestion {
			text = strings.ReplaceAll(text, "¿", "")
		}
		return punctuation.ReplaceAllString(text, " ")
	}
	western := letters(charmap.Windows1252)
	// Windows-1254 has the Turkish ğ, ı and ş where Windows-1252 has the Icelandic ð, ý and þ.
	mayBeTurkish := strings.ContainsAny(western, "ðýþÐÝÞ") && isOneLanguage(charmap.Windows1254, letters(charmap.Windows1254))
	// Prefer Windows-1252 if it gives one language in ordinary spelling. Otherwise accept a code
	// page only if no other plausible one gives different text.
	if isOneLanguage(charmap.Windows1252, western) && !mayBeTurkish && !isUnusual(western) {
		return charmap.Windows1252
	}
	return onlyCodePage(raw, func(page *charmap.Charmap) bool {
		if page == charmap.Windows1252 {
			// Rule out Windows-1252 if its Icelandic letters are spelled like misread Turkish.
			if mayBeTurkish && turkishSpelling.MatchString(western) {
				return false
			}
			// Check each word separately, because a list of credits may have names from several
			// countries.
			fitsNoLanguage := func(word string) bool { return !isOneLanguage(page, word) }
			return !slices.ContainsFunc(strings.Fields(western), fitsNoLanguage)
		}
		return isOneLanguage(page, letters(page))
	})
}

// onlyCodePage returns a code page that fits, provided that all such pages agree on the text.
func onlyCodePage(raw string, fits func(*charmap.Charmap) bool) (found *charmap.Charmap) {
	for _, page := range codePages {
		if !fits(page) {
			continue
		}
		if found != nil && decodeAs(found, raw) != decodeAs(page, raw) {
			return nil
		}
		found = page
	}
	return found
}

// isOneLanguage reports whether one of a code page's alphabets has all characters of text.
func isOneLanguage(page *charmap.Charmap, text string) bool {
	return slices.ContainsFunc(alphabets[page], func(alphabet string) bool {
		return !strings.ContainsFunc(strings.ToLower(text), func(r rune) bool {
			return r > unicode.MaxASCII && !strings.ContainsRune(alphabet, r)
		})
	})
}

// isUnusual reports whether text decoded as Windows-1252 has spellings that suggest another code
// page.
func isUnusual(western string) bool {
	return unusualSpelling.MatchString(commonWord.ReplaceAllString(western, ""))
}

// codePageOfMostWords returns the Latin code page for text in several languages. That is
// Windows-1252, unless another one leaves fewer than half as many words implausible.
func codePageOfMostWords(raw string) *charmap.Charmap {
	implausible := func(page *charmap.Charmap) (count int) {
		for word := range strings.FieldsSeq(punctuation.ReplaceAllString(decodeAs(page, raw), " ")) {
			if !isOneLanguage(page, word) {
				count++
			}
		}
		return count
	}
	best, fewest := charmap.Windows1252, implausible(charmap.Windows1252)/2 // halved to favor Windows-1252
	for _, page := range codePages {
		if count := implausible(page); count < fewest {
			best, fewest = page, count
		}
	}
	return best
}
