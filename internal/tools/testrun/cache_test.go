package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
)

// cachedTest passes while its inputs are good. Only child processes read its files.
const cachedTest = `package p
import ("example/testenv"; "os"; "os/exec"; "testing")

var suite = os.Getenv("TEST_SUITE")

func TestInputs(t *testing.T) {
	testenv.Needs(t, "grep")
	bad, _ := exec.Command("grep", "-r", "bad", "testdata", testenv.Path("media")).Output()
	if len(bad) > 0 || suite == "bad" {
		t.Error("bad input")
	}
	if _, err := os.Stat(testenv.Path("media/edited")); err == nil {
		os.WriteFile("testdata/clip", []byte("bad"), 0o600)
	}
}

//shoal:test ci
func TestMarked(t *testing.T) { t.Error("selected") }
`

// TestCache changes each kind of input after a pass has been cached.
func TestCache(t *testing.T) {
	testenv.Needs(t, "grep")
	files := map[string]string{"p/p_test.go": cachedTest, "p/testdata/clip": "good", "media/deep/clip": "good"}
	for _, name := range []string{"testenv/repository.go", "testenv/prerequisites.go", "assert/assert.go"} {
		source, err := os.ReadFile(testenv.Path("internal/testkit/" + name))
		assert.NoError(t, err)
		files[name] = strings.ReplaceAll(string(source), "shoal/internal/testkit/", "example/")
	}
	enterModule(t, files)
	t.Setenv("TEST_SUITE", "")

	const ran, cached, failed = "0 of 1 packages were cached", "1 of 1 packages were cached", "1 failed"
	expect := func(situation, want string, flags ...string) {
		t.Helper()
		var out strings.Builder
		err := runTests(&out, "!ci", []string{"./p"}, append(flags, "-vet=off", "-ldflags=-s -w"), false)
		if (err != nil) != (want == failed) || !strings.Contains(out.String(), want) {
			t.Fatalf("%s: got error %v; want %q in:\n%s", situation, err, want, &out)
		}
	}
	write := func(name, text string) {
		t.Helper()
		assert.NoError(t, os.WriteFile(filepath.FromSlash(name), []byte(text), 0o600))
	}
	expect("first run", ran)
	expect("no change", cached)
	expect("-count", ran, "-count=1")

	t.Setenv("TEST_SUITE", "bad")
	expect("variable that is read at start-up", failed)
	t.Setenv("TEST_SUITE", "")
	t.Setenv("TEST_MACHINE", "upgraded")
	expect("other programs are installed", ran)

	for _, change := range []struct{ name, text string }{
		{"p/testdata/clip", "bad"},
		{"media/deep/clip", "bad"},
		{"media/deep/new", "bad"},
		{"p/p_test.go", strings.Replace(cachedTest, "//shoal:test ci", "//", 1)},
	} {
		write(change.name, change.text)
		expect("changed "+change.name, failed)
		write(change.name, files[change.name])
		expect("restored "+change.name, "0 failed")
	}

	write("media/edited", "")
	expect("input is edited after the test has read it", ran)
	expect("after that edit", failed)
}
