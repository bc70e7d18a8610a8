// Package testenv describes the test environment: the selected suite and the location of
// prerequisites.
//
// The environment variable TEST_SUITE selects the suite. When it is unset (make test), scenarios
// are short, seeds are fixed and speed is not asserted. "soak" enables long runs and random
// seeds. "bench" enforces wall-clock limits.
//
// With go test -short, a test that needs more than Go is skipped, whatever is installed.
package testenv

import (
	"math/rand/v2"
	"os"
	"strconv"
	"testing"
	"time"
)

// Soak reports whether long runs and random seeds are enabled.
func Soak() bool { return os.Getenv("TEST_SUITE") == "soak" }

// Bench reports whether wall-clock limits are enforced.
func Bench() bool { return os.Getenv("TEST_SUITE") == "bench" }

// SoakOnly skips the test outside the soak suite.
func SoakOnly(tb testing.TB) {
	tb.Helper()
	if !Soak() {
		tb.Skip("runs in make soak")
	}
}

// Scale returns its second argument in the soak suite, and its first argument otherwise.
func Scale[T any](short, long T) T {
	if Soak() {
		return long
	}
	return short
}

// Seed returns and logs the seed for a randomized test. It uses TEST_SEED if that is set. Otherwise
// it uses a random seed in the soak suite, and the given fixed seed in the other suites.
func Seed(tb testing.TB, fixed uint64) uint64 {
	tb.Helper()
	seed := Scale(fixed, rand.Uint64())
	if text := os.Getenv("TEST_SEED"); text != "" {
		var err error
		if seed, err = strconv.ParseUint(text, 10, 64); err != nil {
			tb.Fatalf("invalid TEST_SEED: %v", err)
		}
	}
	tb.Logf("repeat with TEST_SEED=%d", seed)
	return seed
}

// Within logs how long something took. Exceeding limit fails the test only in the bench suite,
// which has the machine to itself.
func Within(tb testing.TB, what string, took, limit time.Duration) {
	tb.Helper()
	report := tb.Logf
	if Bench() && took > limit {
		report = tb.Errorf
	}
	report("%s took %v (limit %v)", what, took, limit)
}
