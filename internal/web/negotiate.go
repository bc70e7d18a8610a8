package web

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
)

// weighted is one entry of an Accept-* header.
type weighted struct {
	value string
	q     float64
}

// parseAccept parses a weighted list (RFC 9110, section 12.4.2) and sorts it by descending weight.
// It keeps entries of weight 0 and drops invalid ones.
func parseAccept(header string) []weighted {
	var list []weighted
	for entry := range strings.SplitSeq(header, ",") {
		value, params, _ := strings.Cut(entry, ";")
		value = strings.ToLower(strings.TrimSpace(value))
		if value == "" {
			continue
		}
		q := 1.0
		if w, ok := strings.CutPrefix(strings.TrimSpace(params), "q="); ok {
			var err error
			if q, err = strconv.ParseFloat(w, 64); err != nil {
				continue
			}
			if !(q >= 0 && q <= 1) { // also rejects NaN
				continue
			}
		}
		list = append(list, weighted{value, q})
	}
	slices.SortStableFunc(list, func(a, b weighted) int { return cmp.Compare(b.q, a.q) })
	return list
}

// preferredLanguage picks a language for an Accept-Language header, defaulting to the first of
// languages. It ignores regions: "fr-CA" selects "fr".
func preferredLanguage(header string, languages []string) string {
	for _, want := range parseAccept(header) {
		primary, _, _ := strings.Cut(want.value, "-")
		if want.q > 0 && slices.Contains(languages, primary) {
			return primary
		}
	}
	return languages[0]
}

// acceptsGzip reports whether an Accept-Encoding header allows gzip, by name or through "*".
func acceptsGzip(header string) bool {
	wildcard := false
	for _, want := range parseAccept(header) {
		switch want.value {
		case "gzip":
			return want.q > 0
		case "*":
			wildcard = want.q > 0
		}
	}
	return wildcard
}
