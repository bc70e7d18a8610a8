package vitals

import (
	"slices"
	"time"
)

// SourceLost is the code of a lost connection. It appears only in Report.History.
const SourceLost = "source_lost"

const sourceLostText = "The connection to the source was lost. Check its network and power."

// Problem is a warning or error that has occurred. Its Finding describes the latest occurrence.
type Problem struct {
	Finding
	Count int
}

// ClearHistory forgets the problems of earlier broadcasts.
func (m *Monitor) ClearHistory() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.history = nil
}

// addToHistory adds a finding that has just been raised. It replaces the history slice instead of
// modifying it, because earlier Report values share the slice.
func (m *Monitor) addToHistory(f Finding) {
	if f.Severity == Info {
		return
	}
	all := slices.Clone(m.history)
	if i := slices.IndexFunc(all, func(p Problem) bool { return p.Code == f.Code }); i >= 0 {
		all[i] = Problem{f, all[i].Count + 1}
	} else {
		all = append(all, Problem{f, 1})
	}
	m.history = all
}

func (m *Monitor) addLossToHistory(at time.Time) {
	m.addToHistory(Finding{Code: SourceLost, Severity: Error, Since: at, Values: map[string]float64{}})
}
