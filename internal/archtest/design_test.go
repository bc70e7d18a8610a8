//shoal:test norace

package archtest

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"shoal/internal/testkit/assert"
)

// stepRow matches a table row that starts with a package's directory and a list of its functions.
var stepRow = regexp.MustCompile("(?m)^\\| `([a-z0-9/]+)` \\| ([^|]+) \\|")

// TestDesignNamesFunctions checks that the functions in DESIGN.md's data flow exist.
func TestDesignNamesFunctions(t *testing.T) {
	design, err := os.ReadFile(filepath.Join(root, "DESIGN.md"))
	assert.NoError(t, err)
	_, section, _ := strings.Cut(string(design), "\n## Data flow\n")
	section, _, _ = strings.Cut(section, "\n## ")
	rows := stepRow.FindAllStringSubmatch(section, -1)
	if len(rows) == 0 {
		t.Fatal("DESIGN.md has no steps under Data flow")
	}
	for _, row := range rows {
		dir, names := row[1], row[2]
		declared := functionsIn(t, dir)
		for name := range strings.SplitSeq(names, ", ") {
			if !declared[strings.Trim(name, "`")] {
				t.Errorf("DESIGN.md names %s, which %s does not declare", name, dir)
			}
		}
	}
}

// functionsIn returns the functions of a directory's non-test files, as Function or Type.Method.
func functionsIn(t *testing.T, dir string) map[string]bool {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join(root, dir, "*.go"))
	assert.NoError(t, err)
	declared := map[string]bool{}
	for _, path := range paths {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		assert.NoError(t, err)
		for _, decl := range file.Decls {
			if function, ok := decl.(*ast.FuncDecl); ok {
				declared[receiverPrefix(function)+function.Name.Name] = true
			}
		}
	}
	return declared
}

// receiverPrefix returns a method's type followed by a dot, or "" for a function.
func receiverPrefix(function *ast.FuncDecl) string {
	if function.Recv == nil {
		return ""
	}
	// The type's name comes first in T, *T and *T[P].
	for node := range ast.Preorder(function.Recv.List[0].Type) {
		if name, ok := node.(*ast.Ident); ok {
			return name.Name + "."
		}
	}
	return ""
}
