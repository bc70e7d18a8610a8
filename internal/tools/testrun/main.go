// Testrun runs go test on the tests that have certain marks. It shows progress, and ends with a count
// and the reasons for skipped tests. Results are cached as by go test, unless -count is given.
//
//	testrun [-marks EXPRESSION] [-list] [-rerun] PACKAGE... [-- GO TEST FLAG...]
//
// A comment such as
//
//	//shoal:test playback delivery
//
// marks the test that it precedes. Above the package clause it marks the file's tests, and above
// TestMain those of the package. The expression has the syntax of a build constraint, such as
// "e2e && !quick". CONTRIBUTING.md describes the marks.
package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
)

func main() {
	marks := flag.String("marks", "", "select the tests whose marks satisfy this `expression` (default all)")
	list := flag.Bool("list", false, "print the selected tests instead of running them")
	rerun := flag.Bool("rerun", false, "run each failed test again alone and report both results; the run still fails")
	wrap := flag.Bool("exec", false, "run the test binary in the arguments; go test passes this flag")
	flag.Parse()
	patterns, flags := flag.Args(), []string(nil)
	if i := slices.Index(patterns, "--"); i >= 0 {
		patterns, flags = patterns[:i], patterns[i+1:]
	}
	var err error
	switch {
	case len(patterns) == 0:
		err = errors.New("no packages given")
	case *wrap:
		err = execTestBinary(*marks, flag.Args())
	case *list:
		err = listTests(os.Stdout, *marks, patterns)
	default:
		err = runTests(os.Stdout, *marks, patterns, flags, *rerun)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "testrun:", err)
		os.Exit(1)
	}
}

func listTests(out io.Writer, marks string, patterns []string) error {
	packages, err := selectPackages(marks, patterns)
	for _, p := range packages {
		for _, name := range p.selected {
			fmt.Fprintln(out, p.path, name)
		}
	}
	return err
}

func runTests(out io.Writer, marks string, patterns, flags []string, rerun bool) error {
	packages, err := selectPackages(marks, patterns)
	if err != nil {
		return err
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	// Test names repeat across packages, so each test binary needs its own -skip flag. go test
	// therefore starts each binary through this program, which adds the flag in execTestBinary.
	args := []string{"test", "-json", "-exec", fmt.Sprintf(`"%s" -exec "-marks=%s"`, self, marks)}
	for _, p := range packages {
		args = append(args, p.path)
	}
	cmd := exec.Command("go", append(args, flags...)...)
	cmd.Stderr = os.Stderr
	events, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	r := newReport(out, len(packages), slices.Contains(flags, "-v"))
	r.follow(events)
	err = cmd.Wait()
	if rerun && len(r.failures) <= maxReruns {
		for i, f := range r.failures {
			// Skip failures of a whole package, and tests that did not finish, which have a note.
			if f.test != "" && f.note == "" {
				r.failures[i].note = runAlone(out, f, flags)
			}
		}
	}
	r.summarize()
	if err != nil {
		return fmt.Errorf("go test: %w", err)
	}
	return nil
}

// maxReruns is the most failures that -rerun repeats. More than that rarely happen by chance.
const maxReruns = 8

// runAlone repeats a failed test with nothing beside it, and describes the result. This shows
// whether the failure depends on load. It never excuses the failure, because boards are under load.
func runAlone(out io.Writer, f failure, flags []string) string {
	fmt.Fprintf(out, "Running %s %s again, alone\n", f.pkg, f.test)
	// go test passes everything after -args to the test binary, so the added flags must come before
	// it.
	end := slices.Index(flags, "-args")
	if end < 0 {
		end = len(flags)
	}
	args := slices.Concat([]string{"test", f.pkg}, flags[:end], []string{"-count=1", "-run=^" + f.test + "$"}, flags[end:])
	output, err := exec.Command("go", args...).CombinedOutput()
	if err != nil {
		fmt.Fprintf(out, "%s", output)
		return "also failed alone"
	}
	return "passed alone"
}

// execTestBinary runs a test binary so that it omits the unselected tests of the package in the
// working directory.
func execTestBinary(marks string, command []string) error {
	p, err := selectTests(marks, ".")
	if err != nil {
		return err
	}
	if len(p.omitted) > 0 {
		const skipFlag = "-test.skip="
		pattern := "^(" + strings.Join(p.omitted, "|") + ")$"
		if i := slices.IndexFunc(command, func(arg string) bool { return strings.HasPrefix(arg, skipFlag) }); i >= 0 {
			command[i] += "|" + pattern // extend the user's -skip flag, because only one counts
		} else {
			command = slices.Insert(command, 1, skipFlag+pattern)
		}
	}
	// -count turns caching off, so the binary can simply replace this process.
	if slices.ContainsFunc(command, func(arg string) bool { return strings.HasPrefix(arg, "-test.count=") }) {
		return syscall.Exec(command[0], command, os.Environ())
	}
	return runCached(command)
}
