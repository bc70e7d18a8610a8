package vitals

import (
	"slices"
	"time"
)

// The codes of events, which appear only in Report.History.
const (
	SourceLost    = "source_lost"
	NodeRestarted = "node_restarted"
)

// Problem is a warning or error that has occurred Count times. Its Finding has the highest severity
// so far, with the values of the latest occurrence of that severity. Since is when the problem last
// began, at any severity.
type Problem struct {
	Finding
	Count   int
	Seconds int `json:",omitempty"` // its total duration; 0 for an event
}

// AddProblem returns a history that also has p, with one entry per code. It does not modify its
// argument, which reports share.
func AddProblem(history []Problem, p Problem) []Problem {
	all := slices.Clone(history)
	i := slices.IndexFunc(all, func(q Problem) bool { return q.Code == p.Code })
	if i < 0 {
		p.Count = max(p.Count, 1)
		return append(all, p)
	}
	old := all[i]
	if p.Severity.rank() > old.Severity.rank() { // a higher rank is less severe
		p.Severity, p.Values = old.Severity, old.Values
	}
	p.Items = slices.Compact(slices.Sorted(slices.Values(slices.Concat(old.Items, p.Items))))
	if old.Since.After(p.Since) {
		p.Since = old.Since
	}
	all[i] = Problem{Finding: p.Finding, Count: old.Count + p.Count, Seconds: old.Seconds + p.Seconds}
	return all
}

// ClearHistory starts an empty history for a new broadcast. The old one remains available as
// Report.Cleared. Problems that continue are listed again.
func (m *Monitor) ClearHistory() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.cleared, m.history = m.history, nil
}

// Restarted records that the node has restarted during the broadcast.
func (m *Monitor) Restarted(at time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.addEvent(NodeRestarted, at)
}

// AddDowntime records how long a restart has kept the broadcast off the air. Call it after Restarted.
func (m *Monitor) AddDowntime(d time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if slices.ContainsFunc(m.history, func(p Problem) bool { return p.Code == NodeRestarted }) {
		finding := Finding{Code: NodeRestarted, Severity: Error, Values: map[string]float64{}}
		m.history = AddProblem(m.history, Problem{Finding: finding, Seconds: int(d / time.Second)})
	}
}

func (m *Monitor) addEvent(code string, at time.Time) {
	finding := Finding{Code: code, Severity: Error, Since: at, Values: map[string]float64{}}
	m.history = AddProblem(m.history, Problem{Finding: finding, Count: 1})
}

// endOutage adds the time for which a lost encoder was missing to the history.
func (m *Monitor) endOutage() {
	if m.lostSince.IsZero() {
		return
	}
	outage := m.base.Add(m.now).Sub(m.lostSince)
	finding := Finding{Code: SourceLost, Severity: Error, Since: m.lostSince, Values: map[string]float64{}}
	m.history = AddProblem(m.history, Problem{Finding: finding, Seconds: int(outage / time.Second)})
	m.lostSince = time.Time{}
}

// updateHistory adds the warnings and errors that held in the second that has just ended.
func (m *Monitor) updateHistory() {
	for i := range ruleCount {
		c := &m.conditions[i]
		// An active condition is a raised finding. Its streak counts the seconds for which it has
		// no longer held, so one with a streak is about to be cleared. Reconnects are skipped
		// because Disconnected already adds each lost connection to the history.
		if !c.active || c.streak > 0 || i == encoderReconnecting || rules[i].severity(c.values) == Info {
			continue
		}
		p := Problem{Finding: m.finding(i), Seconds: 1}
		if !c.counted {
			// A new occurrence also includes the seconds before the finding was raised.
			p.Count, c.counted = 1, true
			p.Seconds += int((m.secondEnd() - c.since) / time.Second)
		}
		m.history = AddProblem(m.history, p)
	}
}
