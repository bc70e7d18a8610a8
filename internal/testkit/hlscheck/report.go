package hlscheck

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"
)

// Violation is a rule that was broken.
type Violation struct {
	Rule   string // the rule's name
	Where  string // file or playlist
	Detail string
}

// String formats the violation as one line.
func (v Violation) String() string { return v.Rule + ": " + v.Where + ": " + v.Detail }

// Report is the result of Follow.
type Report struct {
	// Violations holds the first maxPerRule violations of each rule. Counts has the totals.
	Violations []Violation
	Counts     map[string]int
	// Renditions is keyed by playlist name ("main.m3u8").
	Renditions map[string]*Stats
	Ended      bool // the stream ended while it was followed
}

// Stats counts the playlists and files of one rendition that were checked.
type Stats struct {
	// Playlists counts the playlist responses that were checked, and Deltas the delta updates
	// (EXT-X-SKIP). DeltasCompared counts the delta updates that were compared with the full
	// playlist.
	Playlists, Deltas, DeltasCompared int
	Segments, Parts                   int // that were fetched and checked
	Bytes                             int64
	ShortParts                        int // below 85 % of the target, where that is allowed
	Independent                       int // parts marked INDEPENDENT
	Discontinuities                   int
	CorrectHints, WrongHints          int // preload hints that were right, and wrong
	Timeouts                          int // blocking requests that timed out (503)
	// Delay is the response time of blocking reloads.
	Delay Delay
}

// add adds the counts of o that the fetching goroutine keeps. The counts of playlists and timeouts
// are left unchanged.
func (s *Stats) add(o *Stats) {
	s.Segments += o.Segments
	s.Parts += o.Parts
	s.Bytes += o.Bytes
	s.ShortParts += o.ShortParts
	s.Independent += o.Independent
	s.Discontinuities += o.Discontinuities
	s.CorrectHints += o.CorrectHints
	s.WrongHints += o.WrongHints
}

// Delay summarizes a set of durations.
type Delay struct{ P50, P95, Max time.Duration }

func delayOf(all []time.Duration) Delay {
	if len(all) == 0 {
		return Delay{}
	}
	slices.Sort(all)
	return Delay{all[len(all)/2], all[len(all)*95/100], all[len(all)-1]}
}

// String formats the report as text.
func (r *Report) String() string {
	var b strings.Builder
	for _, name := range slices.Sorted(maps.Keys(r.Renditions)) {
		s := r.Renditions[name]
		fmt.Fprintf(&b, "%s: %d playlists, %d deltas (%d compared), %d segments, %d parts (%d short, %d independent), %d bytes, "+
			"%d discontinuities, hints %d correct %d wrong, %d timeouts, blocking reloads p50 %v p95 %v max %v\n",
			name, s.Playlists, s.Deltas, s.DeltasCompared, s.Segments, s.Parts, s.ShortParts, s.Independent, s.Bytes,
			s.Discontinuities, s.CorrectHints, s.WrongHints, s.Timeouts, s.Delay.P50, s.Delay.P95, s.Delay.Max)
	}
	for _, v := range r.Violations {
		fmt.Fprintln(&b, v)
	}
	for _, rule := range slices.Sorted(maps.Keys(r.Counts)) {
		if n := r.Counts[rule]; n > maxPerRule {
			fmt.Fprintf(&b, "%s: %d in total\n", rule, n)
		}
	}
	return b.String()
}

const maxPerRule = 10

// recorder collects violations. Safe for concurrent use.
type recorder struct {
	mu          sync.Mutex
	recorded    []Violation
	seen        map[[2]string]bool // by rule and location, so that a lasting fault counts once
	countByRule map[string]int
}

func newRecorder() *recorder {
	return &recorder{seen: map[[2]string]bool{}, countByRule: map[string]int{}}
}

// recordViolation records a violation of rule, unless one was already recorded at the same
// location.
func (r *recorder) recordViolation(rule, where, format string, args ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	key := [2]string{rule, where}
	if r.seen[key] {
		return
	}
	r.seen[key] = true
	r.countByRule[rule]++
	if r.countByRule[rule] <= maxPerRule {
		r.recorded = append(r.recorded, Violation{rule, where, fmt.Sprintf(format, args...)})
	}
}

func (r *recorder) violations() ([]Violation, map[string]int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	slices.SortStableFunc(r.recorded, func(a, b Violation) int { return cmp.Compare(a.Rule, b.Rule) })
	return r.recorded, r.countByRule
}
