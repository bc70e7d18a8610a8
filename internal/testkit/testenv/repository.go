package testenv

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
)

// root is resolved before any test can change the working directory. Source paths cannot be used,
// because tests are built with -trimpath.
var root = findRoot()

func findRoot() string {
	dir, _ := os.Getwd()
	for ; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			break
		}
	}
	return dir
}

// Path returns the absolute path of a file or directory, given its slash-separated path in the
// repository. A cached result of the test is not used once anything at that path changes.
//
// Use it for every path that a test gives to another program. Go's test cache sees only the files
// that the test process opens itself.
func Path(name string) string {
	path := filepath.Join(root, filepath.FromSlash(name))
	track(path)
	return path
}

// track makes the files at a path inputs of the test's cached result, by asking for their status.
// It leaves out Git's data, build outputs and npm packages, which lock files pin.
func track(path string) {
	untracked := []string{filepath.Join(root, ".git"), filepath.Join(root, "build")}
	_ = filepath.WalkDir(path, func(name string, entry fs.DirEntry, err error) error {
		// A missing file is an input too, because it may appear later.
		if err != nil {
			_, _ = os.Stat(name)
			return nil
		}
		if !entry.IsDir() {
			_, _ = os.Stat(name)
			return nil
		}
		if entry.Name() == "node_modules" || slices.Contains(untracked, name) {
			return filepath.SkipDir
		}
		return nil
	})
}
