//go:build linux

package acceptance

import (
	"errors"
	"os/exec"
	"path/filepath"
	"testing"

	"shoal/cluster/state"
	"shoal/internal/testkit/testenv"
)

// A release is a published version whose stored data this one must open.
type release struct {
	revision string
	commands int // its command set
}

var (
	firstRelease  = release{revision: "f75c5aa", commands: state.CommandSetFirstRelease}
	secondRelease = release{revision: "9f09750f", commands: state.CommandSetSecondRelease}

	// releases lists every release, oldest first.
	releases = []release{
		firstRelease,
		secondRelease,
		{revision: "b6ce02af", commands: state.CommandSet030},
		{revision: "724ac26d", commands: state.CommandSet040},
		{revision: "a41441e81", commands: state.CommandSet050},
		{revision: "ed00569eb", commands: state.CommandSet060},
		{revision: "ca85ccd6a", commands: state.CommandSet070},
	}

	// lastRelease is the only release that may share a cluster with this tree. Keep it in step with
	// internal/tools/baseline.sh.
	lastRelease = releases[len(releases)-1]
)

func forEachRelease(t *testing.T, test func(*testing.T, release)) {
	forEachReleaseSince(t, state.CommandSetFirstRelease, test)
}

// forEachReleaseSince runs a subtest for each release that has the given command set.
func forEachReleaseSince(t *testing.T, commands int, test func(*testing.T, release)) {
	for _, r := range releases {
		if r.commands >= commands {
			t.Run(r.revision, func(t *testing.T) { test(t, r) })
		}
	}
}

// binary returns the release's program. To save minutes of compiling, CI runs only the last
// release, built with this tree's dependencies, and skips the test if Git does not have it. The soak
// suite runs every release with its own dependencies, and fails without the history.
func (r release) binary(t *testing.T) string {
	t.Helper()
	if testenv.Soak() {
		return buildRevision(t, r.revision)
	}
	if r != lastRelease {
		testenv.SoakOnly(t)
	}
	return r.quickBinary(t)
}

// quickBinary returns the release's program, built with this tree's dependencies, in any suite.
func (r release) quickBinary(t *testing.T) string {
	t.Helper()
	const notInHistory = 3 // the script's exit status
	binary := filepath.Join(t.TempDir(), "shoal")
	out, err := exec.CommandContext(t.Context(), testenv.Path(baselineScript), "--quick", binary, r.revision).CombinedOutput()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.ExitCode() == notInHistory {
		t.Skipf("%s", out)
	}
	if err != nil {
		t.Fatalf("build %s: %v\n%s", r.revision, err, out)
	}
	return binary
}

const baselineScript = "internal/tools/baseline.sh"

// buildRevision builds a revision from Git history exactly as it was released.
func buildRevision(t *testing.T, revision string) string {
	t.Helper()
	binary := filepath.Join(t.TempDir(), "shoal")
	runCommand(t, testenv.Path(baselineScript), binary, revision)
	return binary
}
