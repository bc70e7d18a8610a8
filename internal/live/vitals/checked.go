package vitals

import (
	"slices"
	"time"
)

// Checked is what the checks of package health have found out about a stream, on any node.
type Checked struct {
	// Findings has one finding per code, each with FromCheck set. It must not be modified.
	Findings []Finding
	// Pending is set if something has not been checked yet.
	Pending bool
}

// ReportChecks records the outcome of the checks, which applies until the next call. Call it once a
// second: each call adds that time to the problems in the history.
func (m *Monitor) ReportChecks(c Checked, at time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	c.Findings = slices.Clone(c.Findings)
	for i := range c.Findings {
		f := &c.Findings[i]
		// A new finding counts as one occurrence, and includes the seconds since it began. A
		// finding that the previous call also had keeps its start, and adds only this second.
		p := Problem{Count: 1, Seconds: 1 + int(at.Sub(f.Since)/time.Second)}
		if j := slices.IndexFunc(m.checked.Findings, func(old Finding) bool { return old.Code == f.Code }); j >= 0 {
			f.Since = m.checked.Findings[j].Since
			p = Problem{Seconds: 1}
		}
		p.Finding = *f
		m.history = AddProblem(m.history, p)
	}
	m.checked, m.checkedAt = c, at
}

// addChecked adds the outcome of the checks to a report.
func (m *Monitor) addChecked(r *Report, at time.Time) {
	r.Findings = append(r.Findings, m.checked.Findings...)
	r.Pending = m.checked.Pending
	if m.checkedAt.IsZero() {
		return
	}
	if age := at.Sub(m.checkedAt); age > checkTimeout {
		r.Findings = append(r.Findings, Finding{Code: HealthUnknown, Severity: Warning, Since: m.checkedAt, Values: map[string]float64{}})
	}
}

// checkTimeout is how long ReportChecks may go uncalled before a report warns that the health is
// unknown.
const checkTimeout = 20 * time.Second
