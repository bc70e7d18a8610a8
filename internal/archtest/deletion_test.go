//shoal:test norace

package archtest

import (
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"shoal/internal/testkit/assert"
)

// deleters lists, for each way of destroying media, the packages or files that may use it. A name
// without a package is a method, which must not be reachable through an interface either.
var deleters = map[string][]string{
	"EraseRecording":     {"internal/storage/lifecycle"},
	"EraseDamaged":       {"internal/storage/lifecycle"},
	"recording.Truncate": {"internal/storage/lifecycle"},
	"EraseLanguage":      {"internal/storage/lifecycle", "internal/storage/replica/languages.go"},
	"DiscardAttempt":     {"internal/storage/uploads", "internal/storage/aircheck/episode.go"},
	// A recording that is only for rewind drops its oldest runs.
	"recording.TrimOldest": {"segmenter/recorder"},
	// A merge replaces the segments whose boundaries a repair had to guess.
	"ApplyCuts": {"internal/storage/recording", "internal/storage/replica/fetch.go"},
}

// fileRemovers lists the code that works with recordings and may remove files directly.
var fileRemovers = []string{
	"cluster/backup/prepare.go",            // unpacked backups and the replaced state
	"cluster/backup/restore.go",            // unpacked backups
	"internal/admin/recovery",              // backups and their temporary files
	"internal/storage/legacytalks/held.go", // an empty directory, before a rename
	"internal/storage/blob", "internal/storage/lifecycle",
	// These remove only files outside the recordings.
	"internal/storage/replica/manager.go", "internal/storage/replica/archive_read.go",
	"internal/storage/uploads/uploads.go", "internal/storage/uploads/file.go", "internal/storage/trim/recut_queue.go",
	"cluster/admin/revoke_api.go", "federation/search/service.go", "internal/app/recovery.go",
}

func TestOnlyLifecycleDeletesRecordings(t *testing.T) {
	unused := maps.Clone(deleters)
	for _, p := range packages(t) {
		dir := strings.TrimPrefix(p.ImportPath, module+"/")
		if under(dir, "internal/testkit") || under(dir, "internal/bench") {
			continue
		}
		knowsPaths := slices.Contains(p.Imports, module+"/internal/storage/blob") || slices.Contains(p.Imports, module+"/internal/storage/recording")
		for _, name := range p.GoFiles {
			file, err := parser.ParseFile(token.NewFileSet(), filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution)
			assert.NoError(t, err)
			for _, use := range selectors(file) {
				allowed, restricted := deleters[use]
				if knowsPaths && slices.Contains([]string{"os.Remove", "os.RemoveAll", "os.Truncate"}, use) {
					allowed, restricted = fileRemovers, true
				}
				if delete(unused, use); restricted && !slices.Contains(allowed, dir) && !slices.Contains(allowed, dir+"/"+name) {
					t.Errorf("%s/%s uses %s; only internal/storage/lifecycle may delete recordings", dir, name, use)
				}
			}
		}
	}
	for name := range unused {
		t.Errorf("nothing uses %s; update this test if it was renamed", name)
	}
}

// selectors returns both "x.Name" and "Name" for each selector in a file.
func selectors(file *ast.File) (names []string) {
	for n := range ast.Preorder(file) {
		if s, ok := n.(*ast.SelectorExpr); ok {
			names = append(names, s.Sel.Name)
			if x, ok := s.X.(*ast.Ident); ok {
				names = append(names, x.Name+"."+s.Sel.Name)
			}
		}
	}
	return names
}
