package update

import (
	"slices"
	"strconv"
	"strings"
)

// IsNewer reports whether version a is a later release than b. A version is numbers and dots, such as
// 1.10.2. A suffix that starts with "-" or "~" marks a pre-release, and one with "+" is ignored. Other
// versions, and two pre-releases of one release, have no order.
func IsNewer(a, b string) bool {
	first, second := parseVersion(a), parseVersion(b)
	if first.numbers == nil || second.numbers == nil {
		return false
	}
	if order := slices.Compare(first.numbers, second.numbers); order != 0 {
		return order > 0
	}
	return second.isPrerelease && !first.isPrerelease
}

type version struct {
	numbers      []uint64 // without trailing zeros; nil if the version is invalid
	isPrerelease bool
}

func parseVersion(text string) (v version) {
	text, _, _ = strings.Cut(text, "+")
	if i := strings.IndexAny(text, "-~"); i >= 0 {
		text, v.isPrerelease = text[:i], true
	}
	for part := range strings.SplitSeq(text, ".") {
		n, err := strconv.ParseUint(part, 10, 32)
		if err != nil {
			return version{}
		}
		v.numbers = append(v.numbers, n)
	}
	for len(v.numbers) > 1 && v.numbers[len(v.numbers)-1] == 0 {
		v.numbers = v.numbers[:len(v.numbers)-1]
	}
	return v
}
