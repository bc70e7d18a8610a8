package index

import (
	"hash/fnv"
	"math/bits"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"shoal/cluster/state"
	"shoal/federation/search/sepia"
)

// titlePrefix marks the words of a title. The full-text table has three types of term: words, title
// words with this prefix, and facets. A facet encodes an attribute such as the language. Looking up
// a title term reads far fewer rows than filtering by a title column would.
const titlePrefix = "_"

// splitWords splits text into words. It normalizes them with state.SearchFold and removes a plural
// "s". Scripts without spaces, such as Chinese, yield overlapping pairs of characters. If
// withSingleChars is true, each character of such a script is also a word.
func splitWords(text string, withSingleChars bool) []string {
	var words []string
	separator := func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsNumber(r) && !unicode.IsMark(r) }
	for field := range strings.FieldsFuncSeq(state.SearchFold(text), separator) {
		for field != "" {
			// A field may mix scripts. First take the leading text in an ordinary script as one word.
			end := indexOrEnd(field, isUnspacedScript)
			if end > 0 {
				words = append(words, trimPlural(field[:end]))
			}
			field = field[end:]
			// Then take the following run of a script without spaces.
			end = indexOrEnd(field, func(r rune) bool { return !isUnspacedScript(r) })
			words = appendPairs(words, []rune(field[:end]), withSingleChars)
			field = field[end:]
		}
	}
	return words
}

// trimPlural removes a final "s". A short word, such as "bus", keeps it.
func trimPlural(word string) string {
	if len(word) <= 3 {
		return word
	}
	return strings.TrimSuffix(word, "s")
}

// appendPairs appends each pair of adjacent characters as a word. A lone character is in no pair,
// so it is a word even without withSingleChars.
func appendPairs(words []string, chars []rune, withSingleChars bool) []string {
	for i := range chars {
		if withSingleChars || len(chars) == 1 {
			words = append(words, string(chars[i]))
		}
		if i > 0 {
			words = append(words, string(chars[i-1:i+1]))
		}
	}
	return words
}

func indexOrEnd(s string, f func(rune) bool) int {
	if i := strings.IndexFunc(s, f); i >= 0 {
		return i
	}
	return len(s)
}

// isUnspacedScript reports whether r belongs to a script that has no spaces between words.
func isUnspacedScript(r rune) bool {
	// Thai, at U+0E00, is the first of these scripts, so most text skips the table lookups. The
	// Japanese long vowel mark belongs to no single script in Unicode.
	return r >= 0xe00 && (r == 'ー' ||
		unicode.In(r, unicode.Han, unicode.Hiragana, unicode.Katakana, unicode.Thai, unicode.Lao, unicode.Khmer, unicode.Myanmar))
}

func hash(text string) uint64 {
	h := fnv.New64a()
	_, _ = h.Write([]byte(text))
	return h.Sum64()
}

// facet returns the search term that stands for an attribute with a value, such as language=en.
// Because filters are terms, the full-text index applies them before it limits the number of
// candidates.
func facet(name, value string) string {
	return "__" + strconv.FormatUint(hash(name+"="+state.SearchFold(value)), 36)
}

// numberFacet is like facet for a numeric value.
func numberFacet(name string, n int64) string {
	return "__" + name + "_" + strconv.FormatUint(uint64(n), 10)
}

const (
	nsfwFacet = "__nsfw"
	liveFacet = "__live"

	maxViewsBucket    = 9
	maxDurationBucket = 15
)

// viewsBucket is 0 below 4 views and grows by one with each factor of 4.
func viewsBucket(views int64) int64 {
	log2 := bits.Len64(uint64(views) >> 1) // rounded down; 0 for no views
	return int64(min(log2/2, maxViewsBucket))
}

// durationBucket groups durations by powers of two.
func durationBucket(seconds int64) int64 {
	return int64(min(bits.Len64(uint64(seconds)), maxDurationBucket))
}

// yearBucket groups dates by year. Years outside 2000 to 2040 share the first or last bucket, which
// limits the number of terms in a range query.
func yearBucket(t time.Time) int64 { return int64(min(max(t.UTC().Year(), 2000), 2040)) }

// record holds the searchable attributes of an item.
type record struct {
	name, language         string
	published              time.Time
	created, original      int64  // Unix seconds; original is 0 if unknown
	views, likes, duration int64  // views holds a channel's follower count or a playlist's length
	terms                  string // search terms, separated by spaces
}

// newRecord extracts an item's ranking columns and search terms.
func newRecord(instance int64, kind sepia.Kind, item sepia.Item) record {
	var r record
	var text []string
	var description *string
	terms := []string{
		numberFacet("kind", int64(kind)), numberFacet("instance", instance),
		facet("key", item.Key()), facet("account", item.Owner().Handle()),
	}
	switch it := item.(type) {
	case *sepia.Video:
		r = record{
			name: it.Name, published: it.PublishedAt, created: it.CreatedAt.Unix(),
			views: it.Views, likes: int64(it.Likes), duration: it.Duration,
		}
		if it.Language.ID != nil {
			r.language = *it.Language.ID
		}
		if it.OriginallyPublishedAt != nil {
			r.original = it.OriginallyPublishedAt.Unix()
		}
		text, description = append(slices.Clone(it.Tags), it.Channel.DisplayName), it.Description
		terms = append(terms, videoFacets(it, r.language)...)
	case *sepia.Channel:
		r = record{name: it.DisplayName, published: it.CreatedAt, created: it.CreatedAt.Unix(), views: int64(it.FollowersCount)}
		text, description = []string{it.Name, it.OwnerAccount.DisplayName}, it.Description
	case *sepia.Playlist:
		r = record{name: it.DisplayName, published: it.CreatedAt, created: it.CreatedAt.Unix(), views: int64(it.VideosLength)}
		description = it.Description
	}
	if description != nil {
		text = append(text, *description)
	}
	terms = append(terms, numberFacet("views", viewsBucket(r.views)))
	// Stored text is split with single characters, so that a search for one Chinese character finds
	// it.
	const withSingleChars = true
	for _, word := range splitWords(r.name, withSingleChars) {
		terms = append(terms, word, titlePrefix+word)
	}
	terms = append(terms, splitWords(strings.Join(text, " "), withSingleChars)...)
	r.terms = strings.Join(terms, " ")
	return r
}

func videoFacets(v *sepia.Video, language string) []string {
	if language == "" {
		language = "_unknown" // PeerTube's name in languageOneOf
	}
	terms := []string{facet("language", language), numberFacet("duration", durationBucket(v.Duration))}
	if v.NSFW {
		terms = append(terms, nsfwFacet)
	}
	if v.IsLive {
		terms = append(terms, liveFacet)
	}
	if id := v.Category.ID; id != nil {
		terms = append(terms, numberFacet("category", *id))
	}
	if id := v.Licence.ID; id != nil {
		terms = append(terms, numberFacet("licence", *id))
	}
	if t := v.OriginallyPublishedAt; t != nil {
		terms = append(terms, numberFacet("original", yearBucket(*t)))
	}
	for _, tag := range v.Tags {
		terms = append(terms, facet("tag", tag))
	}
	return terms
}
