package charset

import (
	"math"
	"regexp"
	"slices"
	"unicode"

	"golang.org/x/text/encoding/charmap"
)

// Scores are natural logarithms of how much likelier a text is than random letters.
const (
	commonestLetterScore = 1.2
	rankStep             = 0.08 // from one letter to the next rarer one
	rarestLetterScore    = -1.8
	capitalScore         = -0.4
	misspellingScore     = -5
	// A code page is certain if it reaches minScore and is minLead ahead of every other.
	minScore, minLead = 1.5, 3
)

// script is a code page for an alphabet other than Latin.
type script struct {
	page    *charmap.Charmap
	letters []rune // from the commonest to the rarest
}

var (
	cyrillic = []rune("оаеинтрсвлкідмпуяызјбьгчйжхшюцъщфєїэёўњљћђџґѓќѕ")
	scripts  = []script{
		{charmap.Windows1251, cyrillic},
		{charmap.KOI8U, cyrillic},
		{charmap.Windows1253, []rune("αοτενιρσμηπκυςλίάόέγδήωχύθφώβξζψϊϋΐΰ")},
		{charmap.Windows1255, []rune("יוהלתמראבנשעםדקחפכסגטצןזךףץ")},
		{charmap.Windows1256, []rune("اليمورتنةدبعفسكحقأهجصطخشإزضغىذثئءظآؤپچژکگ")},
	}

	// misspelling matches a capital after a small letter, a final form inside a word, a form that
	// cannot end or start a word, and words with impossible accents or vowels.
	misspelling = regexp.MustCompile(`\p{Ll}\p{Lu}|[ςךםןףץة]\pL|\pL[σכמנצ](\PL|$)|` +
		`(?i:(^|[\PLаеиоуыэюя])[ыь]|[бвгджзклмнпрстфхцчшщ]й|[бвгджзклмнпрстфхцчшщ]{5})|` +
		`[άέήίόύώ]\pL*[άέήίόύώ]|(^|\PL)[Α-Ωα-ω][α-ω]{4,}(\PL|$)`)
)

// isLatin reports whether most bytes beyond ASCII stand among ASCII letters, as accented letters
// do, instead of forming words of their own.
func isLatin(raw string) bool {
	western := punctuation.ReplaceAllString(decodeAs(charmap.Windows1252, raw), " ")
	return len(latinWord.FindAllStringIndex(western, -1)) >= len(foreignWord.FindAllStringIndex(western, -1))
}

// codePageOfScript returns the likeliest code page of text that is not in the Latin script.
func codePageOfScript(raw string) (page *charmap.Charmap, sure bool) {
	best, second := math.Inf(-1), math.Inf(-1)
	for _, s := range scripts {
		score := s.score(raw)
		// second is the runner-up's score: the lower of best and score is a candidate for it.
		second = max(second, min(best, score))
		if score > best {
			page, best = s.page, score
		}
	}
	if best < minScore {
		return charmap.Windows1252, false
	}
	return page, best-second >= minLead
}

// score rates how plausible raw is in this code page. Common letters raise the score. Rare letters,
// capitals inside a word, misspellings and characters outside the alphabet lower it.
func (s script) score(raw string) float64 {
	text := punctuation.ReplaceAllString(decodeAs(s.page, raw), " ")
	score := float64(misspellingScore * len(misspelling.FindAllStringIndex(text, -1)))
	previous := ' '
	for _, r := range text {
		if rank := slices.Index(s.letters, unicode.ToLower(r)); rank >= 0 {
			score += max(commonestLetterScore-rankStep*float64(rank), rarestLetterScore)
			if unicode.IsUpper(r) && previous != ' ' {
				score += capitalScore
			}
		} else if r > unicode.MaxASCII {
			score += misspellingScore
		}
		previous = r
	}
	return score
}
