package testenv

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"shoal/internal/testkit/assert"
)

// KillChild kills the process with the given name that this process has started. There must be
// exactly one, so the test must not run in parallel with others that start it.
func KillChild(tb testing.TB, name string) {
	tb.Helper()
	child, err := findChild(tb, "comm", "^"+regexp.QuoteMeta(name)+"\n$")
	assert.NoError(tb, err)
	assert.NoError(tb, child.Kill())
}

// ChildWith returns the only child of this process whose arguments match a regular expression.
func ChildWith(tb testing.TB, pattern string) (*os.Process, error) {
	tb.Helper()
	return findChild(tb, "cmdline", pattern)
}

// findChild returns the only child for which a file in /proc matches a regular expression.
func findChild(tb testing.TB, file, pattern string) (*os.Process, error) {
	tb.Helper()
	lists, _ := filepath.Glob("/proc/self/task/*/children")
	if len(lists) == 0 {
		Missing(tb, "/proc does not list child processes")
	}
	wanted := regexp.MustCompile(pattern)
	var found []int
	for _, list := range lists {
		children, _ := os.ReadFile(list) // the thread may have ended
		for child := range strings.FieldsSeq(string(children)) {
			text, _ := os.ReadFile("/proc/" + child + "/" + file)
			if pid, err := strconv.Atoi(child); err == nil && wanted.Match(text) {
				found = append(found, pid)
			}
		}
	}
	if len(found) != 1 {
		return nil, fmt.Errorf("found %d child processes whose %s matches %q, want 1", len(found), file, pattern)
	}
	return os.FindProcess(found[0])
}
