package main

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/build"
	"go/build/constraint"
	"go/parser"
	"go/token"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// knownMarks lists the valid marks. A mark is a label in a shoal:test comment, by which tests are
// selected. An unknown mark is an error, because a misspelling would otherwise silently change
// which test runs include the test.
var knownMarks = []string{
	"e2e", "pages", "quick", "alone", "boards", "ci", "concurrent", "norace", "idle", "playback", "studio", "delivery",
}

var (
	directive = regexp.MustCompile(`^// ?shoal:test\b(.*)`)
	testName  = regexp.MustCompile(`^(Test|Fuzz|Example)($|\P{Ll})`)
)

// A selection divides the tests of a package.
type selection struct {
	path              string
	selected, omitted []string
}

// selectPackages returns the packages that have a selected test. Those with the most come first, so
// that no large package runs alone at the end.
func selectPackages(expression string, patterns []string) ([]selection, error) {
	list := exec.Command("go", append([]string{"list", "-find", "-f", "{{.ImportPath}} {{.Dir}}"}, patterns...)...)
	list.Stderr = os.Stderr
	out, err := list.Output()
	if err != nil {
		return nil, fmt.Errorf("go list: %w", err)
	}
	var packages []selection
	for line := range strings.Lines(string(out)) {
		importPath, dir, _ := strings.Cut(strings.TrimSpace(line), " ")
		p, err := selectTests(expression, dir)
		if err != nil {
			return nil, err
		}
		p.path = importPath
		if len(p.selected) > 0 {
			packages = append(packages, p)
		}
	}
	if len(packages) == 0 {
		return nil, fmt.Errorf("no test in %s matches %q", strings.Join(patterns, " "), expression)
	}
	slices.SortStableFunc(packages, func(a, b selection) int { return cmp.Compare(len(b.selected), len(a.selected)) })
	return packages, nil
}

// selectTests divides the tests in a directory by whether their marks satisfy an expression.
func selectTests(expression, dir string) (s selection, err error) {
	matches, err := parseExpression(expression)
	if err != nil {
		return s, err
	}
	tests, err := readTests(dir)
	for _, t := range tests {
		if matches(t.marks) {
			s.selected = append(s.selected, t.name)
		} else {
			s.omitted = append(s.omitted, t.name)
		}
	}
	return s, err
}

func parseExpression(text string) (matches func(marks []string) bool, err error) {
	if text == "" {
		return func([]string) bool { return true }, nil
	}
	expr, err := constraint.Parse("//go:build " + text)
	if err != nil {
		return nil, fmt.Errorf("parse %q: %w", text, err)
	}
	// This evaluation only checks the spelling of the marks.
	expr.Eval(func(mark string) bool { // Eval visits every mark
		err = cmp.Or(err, checkMark(mark))
		return false
	})
	return func(marks []string) bool {
		return expr.Eval(func(mark string) bool { return slices.Contains(marks, mark) })
	}, err
}

func checkMark(mark string) error {
	if !slices.Contains(knownMarks, mark) {
		return fmt.Errorf("unknown mark %q; use one of %s", mark, strings.Join(knownMarks, ", "))
	}
	return nil
}

type test struct {
	name  string
	marks []string // including those of its file and package
}

// readTests returns the tests in a directory with their marks. The marks of TestMain apply to all
// of them. The mark "concurrent" is added automatically, from the source code (see isConcurrent).
func readTests(dir string) ([]test, error) {
	p, err := build.ImportDir(dir, 0)
	if err != nil {
		return nil, err
	}
	var tests []test
	var packageMarks []string
	for _, name := range slices.Concat(p.GoFiles, p.TestGoFiles, p.XTestGoFiles) {
		name = filepath.Join(dir, name)
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		isTestFile := strings.HasSuffix(name, "_test.go")
		for _, decl := range file.Decls {
			// Any test may call code that is not itself a test. If such code is concurrent, all
			// tests of the package get the mark.
			if isConcurrent(decl) && !(isTestFile && isTest(decl)) {
				packageMarks = append(packageMarks, "concurrent")
			}
		}
		if !isTestFile {
			continue
		}
		found, err := fileTests(file)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		for _, t := range found {
			if t.name == "TestMain" {
				packageMarks = append(packageMarks, t.marks...)
			} else {
				tests = append(tests, t)
			}
		}
	}
	for i := range tests {
		tests[i].marks = append(tests[i].marks, packageMarks...)
	}
	return tests, nil
}

// fileTests returns a file's tests, including TestMain. Each has the marks above the package
// clause, those in its own doc comment, and "concurrent" if its body is concurrent.
func fileTests(file *ast.File) ([]test, error) {
	var fileMarks []string
	docMarks := map[*ast.CommentGroup][]string{}
	for _, group := range file.Comments {
		marks, err := marksIn(group)
		if err != nil {
			return nil, err
		}
		if group.Pos() < file.Package {
			fileMarks = append(fileMarks, marks...)
		} else if len(marks) > 0 {
			docMarks[group] = marks
		}
	}
	var tests []test
	for _, decl := range file.Decls {
		if !isTest(decl) {
			continue
		}
		f := decl.(*ast.FuncDecl)
		marks := slices.Concat(fileMarks, docMarks[f.Doc])
		if isConcurrent(f) {
			marks = append(marks, "concurrent")
		}
		tests = append(tests, test{f.Name.Name, marks})
		delete(docMarks, f.Doc)
	}
	// The marks of tests were deleted above, so any that remain are misplaced.
	for _, marks := range docMarks {
		return nil, fmt.Errorf("mark %q precedes neither a test nor the package clause", marks[0])
	}
	return tests, nil
}

// marksIn returns the marks of the directives in a comment.
func marksIn(group *ast.CommentGroup) (marks []string, err error) {
	for _, comment := range group.List {
		match := directive.FindStringSubmatch(comment.Text)
		if match == nil {
			continue
		}
		for mark := range strings.FieldsSeq(match[1]) {
			if err := checkMark(mark); err != nil {
				return nil, err
			}
			marks = append(marks, mark)
		}
	}
	return marks, nil
}

// isTest reports whether a declaration in a test file is a test or TestMain.
func isTest(decl ast.Decl) bool {
	f, ok := decl.(*ast.FuncDecl)
	return ok && f.Recv == nil && testName.MatchString(f.Name.Name)
}

// isConcurrent reports whether a declaration starts goroutines, synchronizes with them, or starts a
// server. Calling t.Parallel does not count, because packages have no mutable globals to share.
func isConcurrent(decl ast.Decl) bool {
	for node := range ast.Preorder(decl) {
		switch node := node.(type) {
		case *ast.GoStmt, *ast.ChanType, *ast.SelectStmt:
			return true
		case *ast.SelectorExpr:
			if qualifier, ok := node.X.(*ast.Ident); ok {
				switch qualifier.Name {
				case "sync", "atomic", "errgroup", "singleflight", "synctest", "apptest":
					return true
				}
			}
			switch node.Sel.Name {
			case "Go", "AfterFunc", "NewServer", "NewTLSServer", "NewUnstartedServer":
				return true
			}
		}
	}
	return false
}
