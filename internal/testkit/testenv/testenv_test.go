package testenv

import (
	"flag"
	"os"
	"strconv"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
)

// recorder notes how a test would have ended.
type recorder struct {
	testing.TB
	outcome string
}

func (r *recorder) Errorf(string, ...any) { r.outcome = "fail" }
func (r *recorder) Fatalf(string, ...any) { r.outcome = "fail" }
func (r *recorder) Skipf(string, ...any)  { r.outcome = "skip" }
func (r *recorder) Skip(...any)           { r.outcome = "skip" }

func setShort(t *testing.T, short bool) {
	set := func(value bool) {
		assert.NoError(t, flag.Set("test.short", strconv.FormatBool(value)))
	}
	before := testing.Short()
	t.Cleanup(func() { set(before) })
	set(short)
}

func TestShortSkipsEvenInCI(t *testing.T) {
	setShort(t, true)
	t.Setenv("CI", "true")
	for name, run := range map[string]func(testing.TB){
		"present program": func(tb testing.TB) { Program(tb, "sh") },
		"root":            func(tb testing.TB) { Root(tb, "mounts") },
		"missing":         func(tb testing.TB) { Missing(tb, "IPv6") },
	} {
		r := &recorder{TB: t, outcome: "pass"}
		if run(r); r.outcome != "skip" {
			t.Errorf("%s: outcome = %s, want skip", name, r.outcome)
		}
	}
}

func TestOutcomes(t *testing.T) {
	setShort(t, false)
	slow := func(tb testing.TB) { Within(tb, "start-up", 2*time.Second, time.Second) }
	fast := func(tb testing.TB) { Within(tb, "start-up", time.Second, time.Second) }
	absent := func(tb testing.TB) { Program(tb, "no-such-program") }
	present := func(tb testing.TB) { Program(tb, "sh") }
	for _, tt := range []struct {
		name, variable, value string
		run                   func(testing.TB)
		want                  string
	}{
		{"slow in test", "TEST_SUITE", "", slow, "pass"},
		{"slow in soak", "TEST_SUITE", "soak", slow, "pass"},
		{"slow in bench", "TEST_SUITE", "bench", slow, "fail"},
		{"fast in bench", "TEST_SUITE", "bench", fast, "pass"},
		{"soak test in test", "TEST_SUITE", "", SoakOnly, "skip"},
		{"soak test in bench", "TEST_SUITE", "bench", SoakOnly, "skip"},
		{"soak test in soak", "TEST_SUITE", "soak", SoakOnly, "pass"},
		{"absent program", "CI", "", absent, "skip"},
		{"absent program in CI", "CI", "true", absent, "fail"},
		{"present program in CI", "CI", "true", present, "pass"},
		{"invalid seed", "TEST_SEED", "x", func(tb testing.TB) { Seed(tb, 1) }, "fail"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Setenv(tt.variable, tt.value)
			r := &recorder{TB: t, outcome: "pass"}
			if tt.run(r); r.outcome != tt.want {
				t.Errorf("outcome = %s, want %s", r.outcome, tt.want)
			}
		})
	}
}

func TestSeedAndScale(t *testing.T) {
	t.Setenv("TEST_SEED", "")
	t.Setenv("TEST_SUITE", "")
	if seed, n := Seed(t, 7), Scale(1, 100); seed != 7 || n != 1 {
		t.Errorf("default suite: seed %d, scale %d; want 7, 1", seed, n)
	}
	t.Setenv("TEST_SUITE", "soak")
	if a, b, n := Seed(t, 7), Seed(t, 7), Scale(1, 100); a == b || n != 100 {
		t.Errorf("soak suite: seeds %d and %d, scale %d; want different seeds, 100", a, b, n)
	}
	t.Setenv("TEST_SEED", "42")
	if seed := Seed(t, 7); seed != 42 {
		t.Errorf("TEST_SEED=42: seed %d", seed)
	}
}

func TestPathIgnoresWorkingDirectory(t *testing.T) {
	t.Chdir(t.TempDir())
	if _, err := os.Stat(Path("internal/testkit/testenv/testenv.go")); err != nil {
		t.Error(err)
	}
}
