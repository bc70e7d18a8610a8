package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"
)

const (
	// progressInterval is the longest time for which a report stays silent.
	progressInterval = 30 * time.Second
	// maxRepeatedMessages is how many of a failed test's last messages the summary repeats. Cleanup
	// functions log after the failure, so the last message is rarely the cause.
	maxRepeatedMessages = 12
	// maxRepeatedLines limits the repeated messages of a test and its failed subtests together. The
	// subtests' messages come first.
	maxRepeatedLines = 60
)

// event is a line of go test -json; see go doc test2json.
type event struct {
	Action, Package, Test, Output string
	Elapsed                       float64 // seconds
}

// A failure names a top-level test, or a package if no test is to blame.
type failure struct {
	pkg, test string
	note      string
}

func (f failure) name() string { return strings.TrimSpace(f.pkg + " " + f.test) }

func (f failure) String() string {
	if f.note == "" {
		return f.name()
	}
	return f.name() + " (" + f.note + ")"
}

// A report prints a line for each package that runs, and the output of failed tests.
type report struct {
	out      io.Writer
	verbose  bool
	start    time.Time
	packages int
	finished int
	cached   int // packages whose result came from the cache

	// output holds the lines of unfinished tests by package and test. The test "" is the package.
	output   map[string]map[string][]string
	counts   map[string]int // top-level tests by their final action
	skips    map[string]int // by reason
	retries  map[string]int // by package, test and step
	failures []failure
	// messages holds the first lines of the last messages of a failed top-level test and its failed
	// subtests. The keys are the names of failures.
	messages map[string][]string
}

func newReport(out io.Writer, packages int, verbose bool) *report {
	return &report{
		out:      out,
		verbose:  verbose,
		start:    time.Now(),
		packages: packages,
		output:   map[string]map[string][]string{},
		counts:   map[string]int{},
		skips:    map[string]int{},
		retries:  map[string]int{},
		messages: map[string][]string{},
	}
}

// follow reports the events of go test -json until they end.
func (r *report) follow(input io.Reader) {
	events := make(chan event)
	go readEvents(input, events)
	silence := time.NewTicker(progressInterval)
	defer silence.Stop()
	for {
		select {
		case e, ok := <-events:
			if !ok {
				return
			}
			before := r.finished
			r.add(e)
			if r.finished > before {
				silence.Reset(progressInterval)
			}
		case <-silence.C:
			r.printProgress()
		}
	}
}

// readEvents sends an event for each line of input, and then closes the channel. A line that is not
// JSON becomes output without a package.
func readEvents(input io.Reader, events chan<- event) {
	defer close(events)
	lines := bufio.NewReader(input)
	for {
		line, _ := lines.ReadBytes('\n')
		if len(line) == 0 {
			return
		}
		var e event
		if json.Unmarshal(line, &e) != nil {
			e = event{Output: string(line)}
		}
		events <- e
	}
}

func (r *report) printProgress() {
	activity := "compiling"
	if len(r.output) > 0 {
		activity = "running " + strings.Join(slices.Sorted(maps.Keys(r.output)), ", ")
	}
	fmt.Fprintf(r.out, "    %d tests passed after %v; %s\n", r.counts["pass"], r.elapsed(), activity)
}

func (r *report) elapsed() time.Duration { return time.Since(r.start).Round(time.Second) }

// add handles one event. It buffers output by test and counts retried steps, until the event that
// ends the test or the package.
func (r *report) add(e event) {
	if e.Package == "" || r.verbose { // the compiler's messages have no package
		fmt.Fprint(r.out, e.Output)
	}
	switch e.Action {
	case "output":
		if r.output[e.Package] == nil {
			r.output[e.Package] = map[string][]string{}
		}
		lines := r.output[e.Package][e.Test]
		if !strings.HasPrefix(e.Output, "=== ") { // omit go test's own lines, such as "=== RUN"
			lines = append(lines, e.Output)
		}
		r.output[e.Package][e.Test] = lines
		if match := retryLine.FindStringSubmatch(e.Output); match != nil {
			r.retries[e.Package+" "+e.Test+": "+match[1]]++
		}
	case "pass", "fail", "skip":
		if e.Test == "" {
			r.endPackage(e)
		} else {
			r.endTest(e)
		}
	}
}

// retryLine matches the message of assert.LogRetry.
var retryLine = regexp.MustCompile(`^\s+\S+\.go:\d+: retrying step "(.*?)": `)

// endTest counts a finished test. For a failure, it prints the output and keeps the messages for
// the summary. For a skip, it counts the reason.
func (r *report) endTest(e event) {
	lines := r.output[e.Package][e.Test]
	delete(r.output[e.Package], e.Test)
	// After a timeout, go test attributes the stacks to the last test that ended, even if it
	// passed. Move them to the package's output, so that endPackage prints them.
	if i := slices.IndexFunc(lines, isPanic); i >= 0 && e.Action != "fail" {
		r.output[e.Package][""] = append(r.output[e.Package][""], lines[i:]...)
	}
	topLevel := !strings.Contains(e.Test, "/")
	if topLevel {
		r.counts[e.Action]++
	}
	switch e.Action {
	case "fail":
		r.printOutput(e.Package, e.Test, lines)
		parent, _, _ := strings.Cut(e.Test, "/")
		f := failure{pkg: e.Package, test: parent}
		messages := messageOpenings(lines)
		messages = messages[max(0, len(messages)-maxRepeatedMessages):]
		if topLevel {
			r.failures = append(r.failures, f)
		} else {
			messages = slices.Insert(messages, 0, e.Test+":")
		}
		r.messages[f.name()] = append(r.messages[f.name()], messages...)
	case "skip":
		// Count every skipped top-level test, but a subtest only if it lacked a prerequisite.
		if reason := skipReason(lines); topLevel {
			r.skips[reason]++
		} else if strings.HasPrefix(reason, "missing prerequisite") {
			r.skips[reason+" (subtests)"]++
		}
	}
}

func isPanic(line string) bool { return strings.HasPrefix(line, "panic: ") }

// endPackage prints a package's status line, unless its result was cached. If the package failed,
// it also prints the remaining output and records a failure for each unfinished test, or for the
// package itself if no test is to blame.
func (r *report) endPackage(e event) {
	status := "ok  "
	if e.Action == "fail" {
		status = "FAIL"
		// A crash or a timeout leaves tests unfinished.
		for _, test := range slices.Sorted(maps.Keys(r.output[e.Package])) {
			r.printOutput(e.Package, test, r.output[e.Package][test])
			if test != "" && !strings.Contains(test, "/") {
				r.failures = append(r.failures, failure{pkg: e.Package, test: test, note: "did not finish"})
			}
		}
		if !slices.ContainsFunc(r.failures, func(f failure) bool { return f.pkg == e.Package }) {
			r.failures = append(r.failures, failure{pkg: e.Package, note: "build error, crash, timeout or TestMain"})
		}
	}
	cached := slices.ContainsFunc(r.output[e.Package][""], cachedLine.MatchString)
	delete(r.output, e.Package)
	r.finished++
	if cached {
		r.cached++
		return
	}
	fmt.Fprintf(r.out, "[%d/%d] %s %s %.1fs\n", r.finished, r.packages, status, e.Package, e.Elapsed)
}

var cachedLine = regexp.MustCompile(`^ok  \t\S+\t\(cached\)`)

func (r *report) printOutput(pkg, test string, lines []string) {
	if !r.verbose && len(lines) > 0 {
		fmt.Fprintf(r.out, "=== %s %s\n%s", pkg, test, strings.Join(lines, ""))
	}
}

var logLine = regexp.MustCompile(`^\s+\S+\.go:\d+: (.+)`)

// messageOpenings returns the first line of each logged message, with its position.
func messageOpenings(lines []string) (openings []string) {
	for _, line := range lines {
		if logLine.MatchString(line) {
			openings = append(openings, strings.TrimSpace(line))
		}
	}
	return openings
}

// skipReason returns the message with which package testenv skipped a test, or else the last
// message. The two differ if a cleanup function logs.
func skipReason(lines []string) string {
	reason := "no reason given"
	for _, line := range lines {
		if match := logLine.FindStringSubmatch(line); match != nil {
			reason = match[1]
			// testenv's messages start in one of these two ways, as in "runs in make soak".
			if strings.HasPrefix(reason, "missing prerequisite") || strings.HasPrefix(reason, "runs ") {
				break
			}
		}
	}
	return reason
}

func (r *report) summarize() {
	fmt.Fprintln(r.out)
	for _, reason := range slices.Sorted(maps.Keys(r.skips)) {
		fmt.Fprintf(r.out, "%4d skipped: %s\n", r.skips[reason], reason)
	}
	for _, step := range slices.Sorted(maps.Keys(r.retries)) {
		fmt.Fprintf(r.out, "%4d retried: %s\n", r.retries[step], step)
	}
	for _, f := range r.failures {
		fmt.Fprintln(r.out, "FAILED:", f)
		messages := r.messages[f.name()]
		for _, message := range messages[:min(len(messages), maxRepeatedLines)] {
			fmt.Fprintf(r.out, "    %.1000s\n", message)
		}
	}
	fmt.Fprintf(r.out, "Go tests: %d passed, %d failed, %d skipped in %v; %d of %d packages were cached\n",
		r.counts["pass"], len(r.failures), r.counts["skip"], r.elapsed(), r.cached, r.packages)
}
