//shoal:test norace

package archtest

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/golden"
)

const (
	maxColumns = 140
	tabColumns = 4
)

// errorName matches the names of error variables and fields, such as err, readErr and errClose.
var errorName = regexp.MustCompile(`[eE]rr$|^err[A-Z0-9]`)

// A sourceFile is a parsed Go file.
type sourceFile struct {
	text      string
	positions *token.FileSet
	syntax    *ast.File
}

// styleRules are the rules that TestStyle checks.
var styleRules = []struct {
	// find returns the numbers of the lines that break the rule.
	find func(sourceFile) []int
	// golden names the file that lists how many such lines each older test file may keep.
	golden string
	advice string
}{
	{
		find:   joinedErrorTests,
		golden: "joined_errors.golden",
		advice: "an error test is joined to another condition with ||; handle the error in an if of its own, then test the rest",
	},
	{
		find:   longLines,
		golden: "long_lines.golden",
		advice: "the line is over 140 columns (a tab counts as 4); name its parts, or put one field or argument on each line",
	},
}

// TestStyle checks that errors are handled by themselves and that lines are not too long.
func TestStyle(t *testing.T) {
	found := make([]map[string][]int, len(styleRules))
	for i := range found {
		found[i] = map[string][]int{}
	}
	for _, name := range goFiles(t) {
		text, err := os.ReadFile(root + "/" + name)
		assert.NoError(t, err)
		file := parseSource(t, name, string(text))
		for i, rule := range styleRules {
			found[i][name] = rule.find(file)
		}
	}
	for i, rule := range styleRules {
		testCounts := map[string]int{}
		for name, lines := range found[i] {
			if strings.HasSuffix(name, "_test.go") {
				testCounts[name] = len(lines)
			}
		}
		exceeded := golden.Exceeded(t, rule.golden, testCounts)
		for _, name := range slices.Sorted(maps.Keys(found[i])) {
			lines := found[i][name]
			limit, isExceeded := exceeded[name]
			if strings.HasSuffix(name, "_test.go") && !isExceeded {
				continue
			}
			if limit > 0 {
				t.Errorf("%s: %s. The file may keep %d such lines, but has %d: %v", name, rule.advice, limit, len(lines), lines)
				continue
			}
			for _, line := range lines {
				t.Errorf("%s:%d: %s", name, line, rule.advice)
			}
		}
	}
}

// goFiles lists the repository's Go files for all platforms, except those in testdata.
func goFiles(t *testing.T) (names []string) {
	t.Helper()
	err := fs.WalkDir(os.DirFS(root), ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		isHidden := name != "." && d.Name()[0] == '.'
		isOutput := name == "build" || name == "shoal-data" || d.Name() == "node_modules"
		if d.IsDir() && (isHidden || isOutput || d.Name() == "testdata") {
			return fs.SkipDir
		}
		if d.Type().IsRegular() && !isHidden && strings.HasSuffix(name, ".go") {
			names = append(names, name)
		}
		return nil
	})
	assert.NoError(t, err)
	if len(names) == 0 {
		t.Fatal("found no Go files")
	}
	return names
}

func parseSource(t *testing.T, name, text string) sourceFile {
	t.Helper()
	positions := token.NewFileSet()
	syntax, err := parser.ParseFile(positions, name, text, parser.SkipObjectResolution)
	assert.NoError(t, err)
	return sourceFile{text: text, positions: positions, syntax: syntax}
}

// joinedErrorTests returns the lines on which err != nil is an operand of ||.
func joinedErrorTests(file sourceFile) (lines []int) {
	for node := range ast.Preorder(file.syntax) {
		or, ok := node.(*ast.BinaryExpr)
		if !ok || or.Op != token.LOR {
			continue
		}
		for _, operand := range []ast.Expr{or.X, or.Y} {
			if isErrorTest(operand) {
				lines = append(lines, file.positions.Position(operand.Pos()).Line)
			}
		}
	}
	slices.Sort(lines)
	return slices.Compact(lines)
}

// isErrorTest reports whether e has the form err != nil. It recognizes an error by its name.
func isErrorTest(e ast.Expr) bool {
	test, ok := ast.Unparen(e).(*ast.BinaryExpr)
	if !ok || test.Op != token.NEQ {
		return false
	}
	return errorName.MatchString(nameOf(test.X)) && nameOf(test.Y) == "nil"
}

// nameOf returns the name of a variable or a field, and "" for any other expression.
func nameOf(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.Ident:
		return e.Name
	case *ast.SelectorExpr:
		return e.Sel.Name
	}
	return ""
}

// longLines returns the lines that are wider than maxColumns. A struct tag does not count, because
// it cannot be broken.
func longLines(file sourceFile) (lines []int) {
	tagColumns := map[int]int{}
	for node := range ast.Preorder(file.syntax) {
		if field, ok := node.(*ast.Field); ok && field.Tag != nil {
			tagColumns[file.positions.Position(field.Tag.Pos()).Line] += columns(field.Tag.Value)
		}
	}
	for i, line := range strings.Split(file.text, "\n") {
		if columns(line)-tagColumns[i+1] > maxColumns {
			lines = append(lines, i+1)
		}
	}
	return lines
}

func columns(text string) int {
	return utf8.RuneCountInString(text) + strings.Count(text, "\t")*(tabColumns-1)
}

func TestStyleRules(t *testing.T) {
	comment := func(width int) string { return "//" + strings.Repeat("é", width-2) }
	tag := "`doc:\"" + strings.Repeat("x", maxColumns) + "\"`"
	for _, tt := range []struct {
		name, body           string
		wantJoined, wantLong []int
	}{
		{"error alone", "if err != nil {}", nil, nil},
		{"error first", "if err != nil || !ok {}", []int{1}, nil},
		{"error last", "if a ||\nb ||\n(readErr != nil) {}", []int{3}, nil},
		{"two errors", "if err != nil || errClose != nil {}", []int{1}, nil},
		{"field in a result", "return ok && (done || c.err != nil)", []int{1}, nil},
		{"case", "switch { case err != nil || !ok: }", []int{1}, nil},
		{"and", "if err != nil && !ok {}", nil, nil},
		{"success", "if err == nil || ok {}", nil, nil},
		{"no error", "if override != nil || ok {}", nil, nil},
		{"string and comment", `print("err != nil || ok") // err != nil || ok`, nil, nil},
		{"widest line", "\n" + comment(maxColumns), nil, nil},
		{"long line", "\n" + comment(maxColumns+1), nil, []int{2}},
		{"widest line with tab", "\n\t" + comment(maxColumns-4), nil, nil},
		{"long line with tab", "\n\t" + comment(maxColumns-3), nil, []int{2}},
		{"struct tag", "type T struct { A int " + tag + " }", nil, nil},
		{"struct tag and long comment", "type T struct { A int " + tag + " } " + comment(maxColumns), nil, []int{1}},
		{"string like a tag", "print(" + tag + ")", nil, []int{1}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			file := parseSource(t, "example.go", "package p; func f() { "+tt.body+"\n}")
			if got := joinedErrorTests(file); !slices.Equal(got, tt.wantJoined) {
				t.Errorf("joinedErrorTests = %v, want %v", got, tt.wantJoined)
			}
			if got := longLines(file); !slices.Equal(got, tt.wantLong) {
				t.Errorf("longLines = %v, want %v", got, tt.wantLong)
			}
		})
	}
}
