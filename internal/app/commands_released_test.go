package app

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"shoal/internal/testkit/assert"
)

// TestReleasedCommandsAreUnchanged compares commands.golden, which TestCommands can rewrite, with
// its copy from the last release.
func TestReleasedCommandsAreUnchanged(t *testing.T) {
	read := func(name string) []string {
		text, err := os.ReadFile("testdata/" + name)
		assert.NoError(t, err)
		return strings.Split(string(text), "\n")
	}
	commandSet := func(line string) (set int) {
		_, _ = fmt.Sscanf(line, "command %s since %d:", new(string), &set) // 0 for a schema step
		return set
	}
	released, current := read("commands.released"), read("commands.golden")
	releasedSet := 0
	for _, line := range released {
		releasedSet = max(releasedSet, commandSet(line))
		isStored := !strings.HasPrefix(line, "effect ")
		if isStored && !slices.Contains(current, line) {
			t.Errorf("released, but changed or removed: %s", line)
		}
	}
	if releasedSet == 0 {
		t.Fatal("commands.released lists no commands")
	}
	for _, line := range current {
		if set := commandSet(line); set > 0 && set <= releasedSet && !slices.Contains(released, line) {
			t.Errorf("a new command needs command set %d or later: %s", releasedSet+1, line)
		}
	}
}
