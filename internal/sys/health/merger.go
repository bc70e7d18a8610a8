package health

import (
	"fmt"
	"sync"
	"time"
)

// Merger combines the results of several nodes. It is safe for concurrent use.
//
// A node that stops reporting must not look healthy. A promise is something that should work, such
// as a restream. If one node knows of a promise that another node observes, the first node returns a
// placeholder for it (see Expected). The Merger drops the placeholder if the observing node has
// reported. Otherwise the placeholder stays, with the state Unknown.
type Merger struct {
	monitor *Monitor

	mu           sync.Mutex
	missingSince map[promise]time.Time
}

// NewMerger returns a Merger that describes problems as the given Monitor does.
func NewMerger(m *Monitor) *Merger { return &Merger{monitor: m} }

// Merge returns the results of all nodes without the Expected ones that have been reported.
// hasOlderNode means that some node runs an older release, which may lack the check. A missing
// report is then no problem.
func (g *Merger) Merge(results []Result, hasOlderNode bool) []Result {
	isListed := map[promise]bool{}
	for i := range results {
		// Elsewhere marks an Expected result. All others are real reports.
		if r := &results[i]; !r.Elsewhere {
			isListed[r.promise()] = true
		}
	}
	now := time.Now()
	missingSince := map[promise]time.Time{}
	merged := make([]Result, 0, len(results))
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, r := range results {
		if !r.Elsewhere {
			merged = append(merged, r)
			continue
		}
		p := r.promise()
		if isListed[p] {
			continue
		}
		isListed[p] = true
		missingSince[p] = orElse(g.missingSince[p], now)
		r.Quiet = r.Quiet || hasOlderNode
		// The report is overdue only for as long as it has been both expected and missing.
		overdue := min(r.Age(), now.Sub(missingSince[p]))
		merged = append(merged, g.missing(r, overdue))
	}
	g.missingSince = missingSince
	return merged
}

// missing describes an Expected result that no node has reported for the given time.
func (g *Merger) missing(r Result, age time.Duration) Result {
	r.Seconds = int64(age / time.Second)
	r.Detail = fmt.Sprintf("The server that runs the check %q has not reported.", r.Check)
	// A result becomes a problem once it has been unknown for the duration patience. The node's last
	// report still counted for StaleAfter after the node fell silent, so that time is subtracted.
	if age >= patience-StaleAfter {
		r.Reason, r.Warning = Unchecked.Code, true
		g.monitor.describe(&r)
	}
	return r
}
