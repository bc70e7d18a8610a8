package golden

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"shoal/internal/testkit/assert"
)

// Exceeded compares counts with the limits in a file in the package's testdata, which has a key and
// a number on each line. It returns the limit of each key whose count is higher. The limit of an
// unlisted key is 0.
//
// With -update it lowers each limit to its count, and removes those that reach 0. It never raises
// or adds a limit.
func Exceeded(t testing.TB, name string, counts map[string]int) map[string]int {
	t.Helper()
	path := filepath.Join("testdata", name)
	limits := readLimits(t, path)
	if *update {
		var text strings.Builder
		for _, key := range slices.Sorted(maps.Keys(limits)) {
			if limit := min(limits[key], counts[key]); limit > 0 {
				fmt.Fprintln(&text, key, limit)
			}
		}
		write(t, path, text.String())
	}
	exceeded := map[string]int{}
	for key, count := range counts {
		if count > limits[key] {
			exceeded[key] = limits[key]
		}
	}
	return exceeded
}

func readLimits(t testing.TB, path string) map[string]int {
	t.Helper()
	text, err := os.ReadFile(path)
	assert.NoError(t, err)
	limits := map[string]int{}
	for line := range strings.Lines(string(text)) {
		key, number, _ := strings.Cut(strings.TrimSpace(line), " ")
		limit, err := strconv.Atoi(number)
		if err != nil {
			t.Fatalf("%s: invalid line %q: %v", path, line, err)
		}
		limits[key] = limit
	}
	return limits
}
