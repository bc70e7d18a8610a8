package testenv

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"shoal/internal/testkit/assert"
)

// KillChild kills the process with the given name that this process has started. There must be
// exactly one, so the test must not run in parallel with others that start it.
func KillChild(tb testing.TB, name string) {
	tb.Helper()
	lists, _ := filepath.Glob("/proc/self/task/*/children")
	if len(lists) == 0 {
		Missing(tb, "/proc does not list child processes")
	}
	var found []int
	for _, list := range lists {
		children, _ := os.ReadFile(list) // the thread may have ended
		for child := range strings.FieldsSeq(string(children)) {
			comm, _ := os.ReadFile("/proc/" + child + "/comm")
			if pid, err := strconv.Atoi(child); err == nil && string(comm) == name+"\n" {
				found = append(found, pid)
			}
		}
	}
	if len(found) != 1 {
		tb.Fatalf("found %d child processes named %s, want 1", len(found), name)
	}
	p, err := os.FindProcess(found[0])
	if err == nil {
		err = p.Kill()
	}
	assert.NoError(tb, err)
}
