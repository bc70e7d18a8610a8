package node

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"shoal/internal/testkit/testenv"
)

// useRace builds the node with the race detector, which multiplies its CPU and memory use and makes
// measurements meaningless.
var useRace = flag.Bool("node.race", false, "build the node under test with the race detector")

// sharedBinary is built at most once per test process.
type sharedBinary struct {
	race bool
	once sync.Once
	dir  string
	err  error
}

var plainBinary, raceBinary = &sharedBinary{}, &sharedBinary{race: true}

// Main runs a package's tests and then removes the binaries built for them. Call it from TestMain.
func Main(m *testing.M) int {
	defer killOnInterrupt()()
	defer func() {
		_ = os.RemoveAll(plainBinary.dir)
		_ = os.RemoveAll(raceBinary.dir)
	}()
	return m.Run()
}

// Binary returns the path of cmd/shoal: $TEST_BINARY if it is set, and otherwise a binary built on
// first use. The package's TestMain must call Main.
func Binary(tb testing.TB) string {
	tb.Helper()
	testenv.Needs(tb, "the shoal binary")
	if *useRace {
		return RaceBinary(tb)
	}
	if path := os.Getenv("TEST_BINARY"); path != "" {
		// This also makes the binary an input of the test's cached result.
		if _, err := os.Stat(path); err != nil {
			tb.Fatalf("TEST_BINARY: %v", err)
		}
		return path
	}
	return plainBinary.path(tb)
}

// RaceBinary returns the path of cmd/shoal built with the race detector.
func RaceBinary(tb testing.TB) string {
	tb.Helper()
	testenv.Needs(tb, "a C compiler")
	return raceBinary.path(tb)
}

func (b *sharedBinary) path(tb testing.TB) string {
	tb.Helper()
	b.once.Do(func() {
		if b.dir, b.err = os.MkdirTemp("", "shoal-node-"); b.err == nil {
			b.err = build(filepath.Join(b.dir, "shoal"), b.race, "")
		}
	})
	if b.err != nil {
		tb.Fatalf("build the node: %v", b.err)
	}
	return filepath.Join(b.dir, "shoal")
}

// build compiles cmd/shoal with the same compiler settings as make, to share its build cache.
func build(output string, race bool, ldflags string, flags ...string) error {
	args := []string{"build", "-trimpath", "-buildvcs=false", "-ldflags=-s -w " + ldflags, "-o", output}
	env := "CGO_ENABLED=0"
	if race {
		// The Makefile sets both variables.
		raceFlags := cmp.Or(os.Getenv("TEST_RACE_FLAGS"), "-race")
		args = append(args, strings.Fields(raceFlags)...)
		env = cmp.Or(os.Getenv("TEST_RACE_ENV"), "CGO_ENABLED=1")
	}
	cmd := exec.Command("go", slices.Concat(args, flags, []string{"./cmd/shoal"})...)
	cmd.Dir, cmd.Env = testenv.Path("."), append(os.Environ(), strings.Fields(env)...)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%w\n%s", err, out)
	}
	return nil
}
