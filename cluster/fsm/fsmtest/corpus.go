package fsmtest

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"shoal/cluster/fsm"
	"shoal/cluster/state"
)

// Script proposes commands that are recorded once and replayed by all later versions. It should
// include commands that are refused.
type Script struct {
	Name string // the file name, without extension
	Run  func(t *testing.T, s *State)
}

// expected is the last line of a recording. It holds the outcome that a replay must reproduce.
type expected struct {
	Hash    string   `json:"hash"`
	Results []string `json:"results"` // one per entry, formatted by describe
}

// batchSizes are the batch sizes with which a recording is replayed.
var batchSizes = []int{1, 7, 64}

// Corpus replays every recording in dir. A recording is a golden file of Raft commands. A recording
// has one log entry per line, and a last line with the expected state hash and results. Each
// recording must produce that hash and those results when it is applied in batches of 1, 7 and 64
// entries. Every command kind that the register function adds must appear in some recording. The
// built-in kinds are covered in cluster/fsm.
//
// If a script has no recording and update is true, Corpus runs and records the script. If update is
// false, the test fails instead. A recording is never overwritten. A released recording must not
// change, so a new command kind needs a new script. To redo an unreleased recording, delete its
// file.
func Corpus(t *testing.T, dir string, update bool, register func(*state.Registry), scripts ...Script) {
	t.Helper()
	CorpusOf(t, dir, update, register, register, scripts...)
}

// CorpusOf is like Corpus for commands that build on those of other packages. The register function
// adds all commands, and registerOwn adds only those that must appear in a recording.
func CorpusOf(t *testing.T, dir string, update bool, register, registerOwn func(*state.Registry), scripts ...Script) {
	t.Helper()
	for _, s := range scripts {
		path := filepath.Join(dir, s.Name+".jsonl")
		_, err := os.Stat(path)
		switch {
		case err == nil:
		case !errors.Is(err, os.ErrNotExist):
			t.Fatal(err)
		case update:
			record(t, path, register, s)
		default:
			t.Errorf("%s is not there: run the test with -update to record it", path)
		}
	}
	files, err := filepath.Glob(filepath.Join(dir, "*.jsonl"))
	if err != nil {
		t.Fatal(err)
	}
	// Start with all registered kinds except the built-in ones, and remove each kind that a
	// recording covers.
	builtins := newRegistry(nil)
	isBuiltin := func(kind string) bool { return builtins.Since(kind) > 0 } // Since is 0 for an unknown kind
	missing := slices.DeleteFunc(newRegistry(registerOwn).Kinds(), isBuiltin)
	for _, path := range files {
		t.Run(strings.TrimSuffix(filepath.Base(path), ".jsonl"), func(t *testing.T) {
			for _, kind := range replay(t, path, register) {
				missing = slices.DeleteFunc(missing, func(k string) bool { return k == kind })
			}
		})
	}
	if !t.Failed() {
		failUncovered(t, dir, missing)
	}
}

// failUncovered fails the test if any kinds are missing from the recordings.
func failUncovered(t testing.TB, dir string, kinds []string) {
	t.Helper()
	if len(kinds) > 0 {
		t.Errorf("no recording in %s has %s: add a script", dir, strings.Join(kinds, ", "))
	}
}

// record runs a script and writes its recording to path.
func record(t *testing.T, path string, register func(*state.Registry), script Script) {
	t.Helper()
	s := New(t, register)
	script.Run(t, s)
	hash, _, err := s.machine.Hash(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	e := expected{Hash: hash}
	for _, r := range s.results {
		e.Results = append(e.Results, describe(t, r))
	}
	last, err := json.Marshal(e)
	if err != nil {
		t.Fatal(err)
	}
	text := append(bytes.Join(append(slices.Clone(s.entries), last), []byte("\n")), '\n')
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, text, 0o644); err != nil {
		t.Fatal(err)
	}
}

// replay verifies a recording against the current code and returns the kinds in it.
func replay(t testing.TB, path string, register func(*state.Registry)) (kinds []string) {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	lines := bytes.Split(bytes.TrimSuffix(text, []byte("\n")), []byte("\n"))
	entries := lines[:len(lines)-1]
	var want expected
	if err := json.Unmarshal(lines[len(entries)], &want); err != nil {
		t.Fatalf("%s: the last line is not what is expected of %d entries: %v", path, len(entries), err)
	}
	if len(want.Results) != len(entries) {
		t.Fatalf("%s: the last line has %d results for %d entries", path, len(want.Results), len(entries))
	}
	reg := newRegistry(register)
	for i, e := range entries {
		c, _, err := reg.Decode(e)
		if err != nil {
			t.Fatalf("%s:%d: %v", path, i+1, err)
		}
		kinds = append(kinds, c.Kind())
	}
	for _, size := range batchSizes {
		hash, results := apply(t, &baseDB{}, reg, entries, size)
		for i, r := range results {
			if got := describe(t, r); got != want.Results[i] {
				t.Errorf("%s:%d, in batches of %d: the result is %s; want %s", path, i+1, size, got, want.Results[i])
			}
		}
		if hash != want.Hash {
			t.Errorf("%s, in batches of %d: the state's hash is %s; want %s", path, size, hash, want.Hash)
		}
	}
	return kinds
}

// describe formats a result as its JSON value or its refusal code.
func describe(t testing.TB, r fsm.Result) string {
	t.Helper()
	if refusal, ok := errors.AsType[*state.Refusal](r.Err); ok {
		return "refused: " + refusal.Code
	}
	if r.Err != nil {
		return "error: " + r.Err.Error()
	}
	text, err := json.Marshal(r.Value)
	if err != nil {
		t.Errorf("a result is no JSON: %v", err)
		return fmt.Sprintf("%#v", r.Value)
	}
	return string(text)
}
