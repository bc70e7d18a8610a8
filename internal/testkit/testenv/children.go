package testenv

import (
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
	found := findChildren(tb, "comm", "^"+regexp.QuoteMeta(name)+"\n$")
	if len(found) != 1 {
		tb.Fatalf("found %d child processes named %s, want 1", len(found), name)
	}
	assert.NoError(tb, found[0].Kill())
}

// ChildrenWith returns the children of this process whose arguments match a regular expression.
func ChildrenWith(tb testing.TB, pattern string) []*os.Process {
	tb.Helper()
	return findChildren(tb, "cmdline", pattern)
}

// findChildren returns the children for which a file in /proc matches a regular expression.
func findChildren(tb testing.TB, file, pattern string) (found []*os.Process) {
	tb.Helper()
	lists, _ := filepath.Glob("/proc/self/task/*/children")
	if len(lists) == 0 {
		Missing(tb, "/proc does not list child processes")
	}
	wanted := regexp.MustCompile(pattern)
	for _, list := range lists {
		children, _ := os.ReadFile(list) // the thread may have ended
		for child := range strings.FieldsSeq(string(children)) {
			text, _ := os.ReadFile("/proc/" + child + "/" + file)
			if pid, err := strconv.Atoi(child); err == nil && wanted.Match(text) {
				p, _ := os.FindProcess(pid) // it always succeeds on Unix
				found = append(found, p)
			}
		}
	}
	return found
}
