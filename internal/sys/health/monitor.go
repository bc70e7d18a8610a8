package health

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"shoal/internal/sys/retry"
)

const (
	// roundInterval is the time between two runs of the checks.
	roundInterval = 2 * time.Second
	// observeTimeout limits one run of a check that honors its context.
	observeTimeout = 5 * time.Second
	// StaleAfter is how long a check's results stay valid after its next run was due.
	StaleAfter = 8 * time.Second
	// patience is how long a result may be Unknown before that is a problem.
	patience = 20 * time.Second
)

// Node is the node on which a Monitor runs.
type Node interface {
	ID() string
	Name() string
}

// Videos looks up the titles of videos.
type Videos interface {
	// Title returns false if the video does not exist.
	Title(uuid string) (string, bool)
}

// Monitor runs a node's checks, and keeps their latest results.
type Monitor struct {
	node   Node
	videos Videos
	texts  map[string]string

	// Other nodes may ask for results while this one is still adding checks.
	mu      sync.Mutex
	checks  []*tracker         // only appended to
	reasons map[string]*Reason // by code
}

// NewMonitor returns a Monitor without checks. texts holds the English title and advice for each
// kind of problem (Reason), under the keys "problem.CODE.title" and "problem.CODE.advice".
func NewMonitor(node Node, videos Videos, texts map[string]string) *Monitor {
	return &Monitor{node: node, videos: videos, texts: texts, reasons: map[string]*Reason{Unchecked.Code: Unchecked}}
}

// Add adds checks. It must be called before Run, and panics if a name is already in use.
func (m *Monitor) Add(checks ...Check) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, c := range checks {
		if slices.ContainsFunc(m.checks, func(t *tracker) bool { return t.Name == c.Name }) {
			panic("health: duplicate check " + c.Name)
		}
		m.checks = append(m.checks, newTracker(c))
		for _, reason := range c.Reasons {
			m.reasons[reason.Code] = reason
		}
	}
}

// NamesOfVideoChecks returns the names of the checks that are about a video or a broadcast instead
// of the whole site. A stream's studio page shows their results.
func (m *Monitor) NamesOfVideoChecks() []string {
	var names []string
	for _, t := range m.checks {
		if t.Scope != OfSite {
			names = append(names, t.Name)
		}
	}
	return names
}

func (m *Monitor) trackers() []*tracker {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.checks
}

// Names returns the names of the checks.
func (m *Monitor) Names() []string {
	var names []string
	for _, t := range m.trackers() {
		names = append(names, t.Name)
	}
	return names
}

// Reasons returns the reasons of all checks.
func (m *Monitor) Reasons() []*Reason {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Collect(maps.Values(m.reasons))
}

// Reason returns the reason with the given code. An unknown code can come from a node with a newer
// release. For such a code it returns a default Reason, whose problems are listed but never
// emailed.
func (m *Monitor) Reason(code string) *Reason {
	m.mu.Lock()
	defer m.mu.Unlock()
	if reason, ok := m.reasons[code]; ok {
		return reason
	}
	return &Reason{Code: code}
}

// Run runs the checks until ctx ends.
//
// Normally one goroutine per round runs all checks in turn, which wakes an idle machine only once.
// If a goroutine of an earlier round has not returned, a check is hanging. Each check then gets its
// own goroutine, so that the hanging one does not block the others. observe skips the check that is
// still running.
func (m *Monitor) Run(ctx context.Context) error {
	var (
		wg      sync.WaitGroup
		pending atomic.Int32 // the goroutines that have not returned
	)
	start := func(checks ...*tracker) {
		pending.Add(1)
		wg.Go(func() {
			defer pending.Add(-1)
			for _, t := range checks {
				m.observe(ctx, t)
			}
		})
	}
	for range retry.Poll(ctx, roundInterval) {
		if pending.Load() == 0 {
			start(m.trackers()...)
			continue
		}
		for _, t := range m.trackers() {
			start(t)
		}
	}
	wg.Wait()
	return nil
}

// observe runs a check, unless it is still running or not due.
func (m *Monitor) observe(ctx context.Context, t *tracker) {
	if ctx.Err() != nil || !t.begin(time.Now()) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, observeTimeout)
	defer cancel()
	found, err := t.Observe(ctx)
	if err == nil {
		found, err = m.complete(&t.Check, found)
	}
	t.finish(found, err, time.Now())
}

// complete fills in the fields that a check may leave out. It drops the results about deleted
// videos. It returns an error if a Bad result has a reason that the check has not declared.
func (m *Monitor) complete(c *Check, found []Result) ([]Result, error) {
	all := make([]Result, 0, len(found))
	for _, r := range found {
		if r.State == Bad && c.reason(r.Reason) == nil {
			return nil, fmt.Errorf("undeclared reason %q", r.Reason)
		}
		r.Check, r.Scope = c.Name, c.Scope
		switch {
		case r.Name != "": // the check has named the subject itself
		case r.Subject == "": // the result is about this node
			r.Subject, r.Name = m.node.ID(), m.node.Name()
		// In the scopes other than OfSite, the subject is a video's UUID.
		case c.Scope != OfSite:
			title, exists := m.videos.Title(r.Subject)
			if !exists {
				continue
			}
			r.Name = title
		}
		all = append(all, r)
	}
	return all, nil
}

// Results returns the current results of all checks. It does not wait for any of them.
func (m *Monitor) Results() []Result {
	var all []Result
	now := time.Now()
	for _, t := range m.trackers() {
		all = t.appendResults(all, now)
	}
	for i := range all {
		r := &all[i]
		if r.AllSubjects { // the check has failed or is overdue, which is a problem of this node
			r.Subject, r.Name = m.node.ID(), m.node.Name()
		}
		m.describe(r)
	}
	return all
}

// Clear forgets the results with a reason that has just been remedied, until their check runs again.
func (m *Monitor) Clear(reason *Reason) {
	for _, t := range m.trackers() {
		t.clear(reason.Code)
	}
}

// describe adds the page and the text of a result's reason.
func (m *Monitor) describe(r *Result) {
	if r.Reason == "" {
		return
	}
	r.Page = cmp.Or(r.Page, m.Reason(r.Reason).PageOf(r.Subject))
	key := "problem." + r.Reason
	r.Text = Fill(m.texts[key+".title"]+". "+m.texts[key+".advice"], r.Name, r.Label, r.Count)
}

// Fill replaces the placeholders in one of a reason's texts.
func Fill(text, name, label string, count int) string {
	return strings.NewReplacer("{name}", name, "{item}", label, "{n}", strconv.Itoa(count)).Replace(text)
}

// reason returns nil if the check has not declared the code.
func (c *Check) reason(code string) *Reason {
	for _, reason := range c.Reasons {
		if reason.Code == code {
			return reason
		}
	}
	return nil
}
