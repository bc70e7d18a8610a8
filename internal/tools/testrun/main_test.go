package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"shoal/internal/testkit/assert"
)

func TestMain(m *testing.M) {
	// runTests passes its own executable to go test -exec.
	if slices.Contains(os.Args, "-exec") {
		main()
		return
	}
	os.Exit(m.Run())
}

// enterModule changes to a new module with the given files.
func enterModule(t *testing.T, files map[string]string) {
	t.Helper()
	t.Chdir(t.TempDir())
	files["go.mod"] = "module example\ngo 1.27\n"
	for name, text := range files {
		assert.NoError(t, os.MkdirAll(filepath.Dir(name), 0o700))
		assert.NoError(t, os.WriteFile(name, []byte(text), 0o600))
	}
}

const header = "package p\nimport \"testing\"\n"

func TestSelection(t *testing.T) {
	enterModule(t, map[string]string{
		"a/a_test.go":    header + "// Comment.\n//\n//shoal:test quick idle\nfunc TestA()\nfunc FuzzB()\nfunc Testify()",
		"a/c_test.go":    "//shoal:test studio\n\n" + header + "func TestC()",
		"a/main_test.go": header + "//shoal:test e2e\nfunc TestMain()",
		"b/b.go":         "package p\nfunc f() { go f() }",
		"b/b_test.go":    header + "func TestD()",
		"c/c_test.go":    header + "func TestE() { var _ sync.Mutex }\nfunc TestF() { t.Parallel() }",
		"d/d_test.go":    header + "func serve() { httptest.NewServer(nil) }\nfunc TestG()",
	})
	for expression, want := range map[string]string{
		"":              "TestA FuzzB TestC TestE TestF TestD TestG",
		"quick || !e2e": "TestE TestF TestA TestD TestG",
		"e2e && !idle":  "FuzzB TestC",
		"studio":        "TestC",
		"concurrent":    "TestD TestE TestG",
	} {
		packages, err := selectPackages(expression, []string{"./..."})
		var names []string
		for _, p := range packages {
			names = append(names, p.selected...)
		}
		if got := strings.Join(names, " "); err != nil || got != want {
			t.Errorf("%q selects %q, %v; want %q", expression, got, err, want)
		}
	}
}

func TestInvalidSelection(t *testing.T) {
	for _, tt := range []struct{ comment, expression, want string }{
		{"//shoal:test quik\n", "", `a_test.go: unknown mark "quik"`},
		{"//shoal:test quick\n\n", "", "precedes neither"},
		{"", "!e2e || quik", `unknown mark "quik"`},
		{"", "e2e &&", "unexpected end"},
		{"", "quick", "no test in . matches"},
	} {
		enterModule(t, map[string]string{"a_test.go": header + tt.comment + "func TestA()"})
		if _, err := selectPackages(tt.expression, []string{"."}); err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("comment %q, expression %q: got %v, want %q", tt.comment, tt.expression, err, tt.want)
		}
	}
}

func TestRun(t *testing.T) {
	enterModule(t, map[string]string{
		"good/a_test.go": header + `
			//shoal:test ci
			func TestSameName(t *testing.T) { t.Fatal("hidden") }
			func TestUnwanted(t *testing.T) { t.Fatal("hidden") }
			func TestPass(t *testing.T) { t.Log("hidden") }
			func TestRoot(t *testing.T) {
				t.Cleanup(func() { t.Log("hidden") })
				t.Skip("missing prerequisite: root")
			}`,
		"bad/a_test.go":    header + `func TestSameName(t *testing.T) { t.Run("sub", func(t *testing.T) { t.Error("wrong sum") }) }`,
		"crash/a_test.go":  header + `func TestCrash(*testing.T) { go panic("out of range"); select {} }`,
		"broken/a_test.go": header + `func TestBroken(*testing.T) { typo() }`,
	})
	for _, tt := range []struct {
		pattern string
		fails   bool
		want    []string
	}{
		{"./good", false, []string{"[1/1] ok   example/good", "1 skipped: missing prerequisite: root", "1 passed, 0 failed, 1 skipped"}},
		{"./...", true, []string{
			"wrong sum", "FAILED: example/bad TestSameName", "panic: out of range", "FAILED: example/crash",
			"undefined: typo", "FAILED: example/broken", "[4/4]", "1 passed, 3 failed, 1 skipped",
		}},
	} {
		var out strings.Builder
		err := runTests(&out, "!ci && !e2e", []string{tt.pattern}, []string{"-vet=off", "-skip", "Unwanted"}, false)
		if (err != nil) != tt.fails || strings.Contains(out.String(), "hidden") {
			t.Errorf("%s: error %v, output:\n%s", tt.pattern, err, &out)
		}
		for _, want := range tt.want {
			if !strings.Contains(out.String(), want) {
				t.Errorf("%s: output lacks %q:\n%s", tt.pattern, want, &out)
			}
		}
	}
}

func TestTimeoutNamesUnfinishedTest(t *testing.T) {
	const events = `{"Action":"output","Package":"p","Test":"TestHang","Output":"=== RUN   TestHang\n"}
{"Action":"output","Package":"p","Test":"TestPass","Output":"--- PASS: TestPass\n"}
{"Action":"output","Package":"p","Test":"TestPass","Output":"panic: test timed out after 45m0s\n"}
{"Action":"output","Package":"p","Test":"TestPass","Output":"goroutine 7 [select]:\n"}
{"Action":"pass","Package":"p","Test":"TestPass"}
{"Action":"fail","Package":"p"}
`
	var out strings.Builder
	r := newReport(&out, 1, false)
	r.follow(strings.NewReader(events))
	r.summarize()
	for _, want := range []string{"goroutine 7", "FAILED: p TestHang (did not finish)"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("output lacks %q:\n%s", want, &out)
		}
	}
}

func TestSummaryRepeatsCauseBeforeLongLogs(t *testing.T) {
	enterModule(t, map[string]string{"a_test.go": header + `
		func TestA(t *testing.T) {
			t.Cleanup(func() { for range 20 { t.Log("daemon's log:\nnoise\nnoise") } })
			t.Run("sub", func(t *testing.T) { t.Fatal("wrong checksum") })
		}`})
	var out strings.Builder
	if err := runTests(&out, "", []string{"."}, []string{"-vet=off"}, false); err == nil {
		t.Error("the run succeeded")
	}
	_, summary, _ := strings.Cut(out.String(), "FAILED: example TestA\n")
	if !strings.Contains(summary, "a_test.go:6: wrong checksum") || strings.Contains(summary, "noise") {
		t.Errorf("the summary is %q, want the cause without the daemon's log", summary)
	}
}

func TestSummaryCountsRetries(t *testing.T) {
	retry, err := os.ReadFile("../../testkit/assert/retry.go")
	assert.NoError(t, err)
	enterModule(t, map[string]string{
		"assert/retry.go": string(retry),
		"a_test.go": header + `import ("io"; "example/assert")
			func TestA(t *testing.T) {
				results, i := []error{io.EOF, io.EOF, nil}, -1
				assert.Retry(t, 3, "play", func() error { i++; return results[i] })
			}`,
	})
	var out strings.Builder
	assert.NoError(t, runTests(&out, "", []string{"."}, []string{"-vet=off"}, false))
	if want := "   2 retried: example TestA: play\n"; !strings.Contains(out.String(), want) {
		t.Errorf("the summary is %q, want %q", &out, want)
	}
}

func TestRerunReportsBothResults(t *testing.T) {
	enterModule(t, map[string]string{"a_test.go": header + `
		var disturbed bool
		func TestNeighbor(t *testing.T) { disturbed = true }
		func TestSensitive(t *testing.T) { if disturbed { t.Error("too late") } }
		func TestBroken(t *testing.T) { t.Error("wrong sum") }`})
	for pattern, want := range map[string]string{
		"Neighbor|Sensitive": "FAILED: example TestSensitive (passed alone)\n    a_test.go:6: too late",
		"Broken":             "FAILED: example TestBroken (also failed alone)",
	} {
		var out strings.Builder
		err := runTests(&out, "", []string{"."}, []string{"-vet=off", "-count=1", "-run", pattern}, true)
		if err == nil || !strings.Contains(out.String(), want) {
			t.Errorf("got error %v; want a failure with %q in:\n%s", err, want, &out)
		}
	}
}
