//shoal:test norace

package archtest

import (
	"go/parser"
	"go/token"
	"path/filepath"
	"strings"
	"testing"

	"shoal/internal/testkit/assert"
)

// TestPackageComments checks that every package with non-test code has a package comment.
func TestPackageComments(t *testing.T) {
	for _, p := range packages(t) {
		if len(p.GoFiles) == 0 {
			continue
		}
		if packageComment(t, p) == "" {
			t.Errorf("%s has no package comment", p.ImportPath)
		}
	}
}

func packageComment(t *testing.T, p pkg) string {
	t.Helper()
	var all []string
	for _, name := range p.GoFiles {
		f, err := parser.ParseFile(token.NewFileSet(), filepath.Join(p.Dir, name), nil, parser.PackageClauseOnly|parser.ParseComments)
		assert.NoError(t, err)
		if f.Doc != nil {
			all = append(all, f.Doc.Text())
		}
	}
	return strings.Join(strings.Fields(strings.Join(all, " ")), " ")
}
