package main

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// The go command reuses a test result if the test binary and its inputs are unchanged. It learns
// the inputs from a log in which the binary lists the files and environment variables that it has
// read, as lines such as "open FILE" or "getenv NAME". Under go test -exec, the go command still
// reads that log, but does not ask the binary to write it, so runCached asks instead. If a later go
// command changes the log's name or format, nothing is cached and TestCache fails.
const (
	inputLogName   = "testlog.txt" // beside the test binary
	inputLogHeader = "# test log\n"
)

// runCached runs a test binary so that the go command can cache its result.
func runCached(command []string) error {
	logFile := filepath.Join(filepath.Dir(command[0]), inputLogName)
	draft := logFile + ".draft"
	cmd := exec.Command(command[0], slices.Insert(command[1:], 0, "-test.testlogfile="+draft)...)
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	began := time.Now()
	if err := cmd.Run(); err != nil {
		return err
	}
	logged, err := os.ReadFile(draft)
	if errors.Is(err, fs.ErrNotExist) { // TestMain ran no tests
		return nil
	}
	if err != nil {
		return err
	}
	entries, ok := strings.CutPrefix(string(logged), inputLogHeader)
	if !ok { // the format is unknown, so write no log, and nothing is cached
		return nil
	}
	dir, err := os.Getwd()
	if err != nil {
		return err
	}
	unlogged, err := unloggedInputs(dir)
	if err != nil {
		return err
	}
	inputs := moduleInputs(dir, entries+unlogged)
	// If an input changed during the run, write no log, so that nothing is cached. The go command
	// would otherwise store the result for the new version, which was not tested.
	if slices.ContainsFunc(inputs, func(input string) bool { return changedSince(input, began) }) {
		return nil
	}
	return os.WriteFile(logFile, []byte(inputLogHeader+strings.Join(inputs, "\n")+"\n"), 0o600)
}

// unloggedInputs returns log entries for the inputs that the test binary in dir cannot know of.
func unloggedInputs(dir string) (string, error) {
	self, err := os.Executable()
	if err != nil {
		return "", err
	}
	var log strings.Builder
	// This program decides which tests run, so a change to it must invalidate the result.
	fmt.Fprintln(&log, "stat", self)
	// List these variables explicitly, because tests may read them before logging starts.
	fmt.Fprintln(&log, "getenv TEST_SUITE")
	fmt.Fprintln(&log, "getenv CI")

	// The marks that select tests are comments, so editing them does not change the binary. List
	// the test files as inputs instead.
	sources, err := fs.Glob(os.DirFS(dir), "*_test.go")
	if err != nil {
		return "", err
	}
	for _, name := range sources {
		fmt.Fprintln(&log, "stat", filepath.Join(dir, name))
	}

	// List all test data, because the log misses the files that a test's child processes read.
	err = filepath.WalkDir(filepath.Join(dir, "testdata"), func(path string, _ fs.DirEntry, err error) error {
		fmt.Fprintln(&log, "stat", path)
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		return err
	})
	return log.String(), err
}

// moduleInputs returns the distinct entries of a log, with absolute paths. It leaves out the files
// outside the module, which the go command ignores. The test binary started in dir.
func moduleInputs(dir, log string) []string {
	root := moduleRoot(dir)
	inputs := map[string]bool{}
	for line := range strings.Lines(log) {
		line = strings.TrimSuffix(line, "\n")
		operation, name, _ := strings.Cut(line, " ")
		switch operation {
		case "chdir":
			dir = name
		case "open", "stat":
			if !filepath.IsAbs(name) {
				name = filepath.Join(dir, name)
			}
			if relative, err := filepath.Rel(root, name); err == nil && filepath.IsLocal(relative) {
				inputs[operation+" "+name] = true
			}
		default:
			inputs[line] = true
		}
	}
	return slices.Sorted(maps.Keys(inputs))
}

func moduleRoot(dir string) string {
	for ; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			break
		}
	}
	return dir
}

// changedSince reports whether a log entry names a file or directory that was modified after t.
func changedSince(input string, t time.Time) bool {
	operation, name, _ := strings.Cut(input, " ")
	if operation == "getenv" {
		return false
	}
	info, err := os.Stat(name)
	return err == nil && info.ModTime().After(t)
}
