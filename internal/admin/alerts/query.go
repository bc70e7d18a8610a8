package alerts

import (
	"context"
	"net"
	"slices"
	"sync"
	"time"

	"shoal/internal/network/rpc"
	"shoal/internal/storage/blob"
	"shoal/internal/sys/health"
)

// Nodes query each other to list the whole cluster's problems. A "result" is the outcome of a
// health check, good or bad. A "problem" is what an administrator is shown: a bad result, or a
// "finding" of the doctor, which checks the machine. A query can also carry an action, such as a
// dismissal.

// PeerService is the name of the service that Monitor.Handle provides to other nodes.
const PeerService = "problems"

var peerService = rpc.Service{Name: PeerService, Timeout: 3 * time.Second, MaxSize: 256 << 10}

// query is a request for a node's report.
type query struct {
	// Results requests the results of checks instead of the problems among them. Nodes up to 0.6.0
	// ignore it.
	Results selection `json:"results,omitempty"`
	// Findings requests the doctor's findings, which are refreshed if they are old.
	Findings bool `json:"findings,omitempty"`
	Recheck  bool `json:"recheck,omitempty"` // run the doctor now, including its thorough checks
	KindSet  bool `json:"kindSet,omitempty"` // requests report.KindSet
	// Dismiss is the key of a problem that is no longer to be listed.
	Dismiss string `json:"dismiss,omitempty"`
	// ForgetDisk is the ID of a node that is to stop waiting for its missing disk.
	ForgetDisk string `json:"forgetDisk,omitempty"`
	// ConfirmClock is the current time, as checked by an administrator.
	ConfirmClock time.Time `json:"confirmClock,omitzero"`
}

// selection says which results a query requests.
type selection string

const (
	allResults selection = "all"
	// videoResults requests only the current results about videos. It is sent often, so the reply has
	// nothing else.
	videoResults selection = "videos"
)

// report is one node's reply to a query: its problems and the alerts that it knows were sent.
type report struct {
	Problems []Problem `json:"problems"`
	// Results is nil if they were not requested, or the node is too old to have any.
	Results  []health.Result `json:"results,omitzero"`
	Checking bool            `json:"checking,omitempty"` // the doctor is running
	// Sent holds the seconds since each problem was last sent.
	Sent          map[string]int64 `json:"sent,omitempty"`
	Dismissed     []string         `json:"dismissed,omitempty"`     // keys of problems
	KindSet       int              `json:"kindSet,omitempty"`       // see kindSetOf
	DiskForgotten bool             `json:"diskForgotten,omitempty"` // query.ForgetDisk has succeeded
	ClockDiffers  bool             `json:"clockDiffers,omitempty"`  // query.ConfirmClock has failed
}

// kindSetOf returns the "kind set" of a release: a number for the kinds of problems that the
// release sends by email. A higher set includes the lower ones.
// Release 0.3.0, the first that sent emails, has set 0.
func kindSetOf(r health.Release) int { return int(r - health.Release030) }

// cannotSend reports whether the node's last email reached nobody.
// The problem emailFailed is only a warning if some of the recipients received the email.
func (r report) cannotSend() bool {
	return slices.ContainsFunc(r.Problems, func(p Problem) bool { return p.Kind == emailFailed.Code && !p.Warning })
}

// forgetDisk stops waiting for this node's missing disk, and reports whether that succeeded.
func (m *Monitor) forgetDisk() bool {
	if err := m.opts.Store.ForgetDisk(); err != nil {
		m.opts.Log.Error("failed to forget the recordings disk", "error", err)
		return false
	}
	m.opts.Checks.Clear(blob.DiskMissing)
	return true
}

// report carries out what q requests, and returns this node's answer.
func (m *Monitor) report(q query) report {
	if q.Results == videoResults {
		return report{Problems: []Problem{}, Results: m.localVideoResults()}
	}
	if q.Dismiss != "" {
		if err := m.dismissed.add(q.Dismiss); err != nil {
			m.opts.Log.Warn("failed to save a dismissed alert", "error", err)
		}
	}
	r := report{Problems: []Problem{}, Sent: m.history.ages(), Dismissed: m.dismissed.list()}
	if q.KindSet {
		r.KindSet = kindSetOf(health.LatestRelease)
	}
	if q.ForgetDisk != "" && q.ForgetDisk == m.opts.Self {
		r.DiskForgotten = m.forgetDisk()
	}
	if !q.ConfirmClock.IsZero() {
		r.ClockDiffers = !m.confirmClock(q.ConfirmClock)
	}
	if q.Results == allResults {
		r.Results = m.localResults()
	} else {
		r.Problems = problemsOf(m.localResults())
	}
	if q.Findings {
		findings, isRunning := m.doctorFindings(q.Recheck)
		r.Problems, r.Checking = append(r.Problems, findings...), isRunning
	}
	return r
}

// Handle answers another node's query.
func (m *Monitor) Handle(_ string, c net.Conn) {
	rpc.Serve(peerService, c, func(q query) any { return m.report(q) })
}

// queryPeer returns a node's report, and merges its history of sent alerts. ok is false if the node
// does not answer.
func (m *Monitor) queryPeer(ctx context.Context, node string, q query) (r report, ok bool) {
	if peerService.Call(ctx, m.opts.Open, node, q, &r) != nil {
		return report{}, false
	}
	m.history.mergeAges(r.Sent)
	r.Results = slices.DeleteFunc(r.Results, func(r health.Result) bool {
		// An Elsewhere result is a placeholder for a result that the peer expects from another
		// node. This node creates its own site-wide placeholders, but not those about a broadcast.
		isSitePlaceholder := r.Elsewhere && r.Scope == health.OfSite
		// A LocalView problem applies only to the peer.
		return isSitePlaceholder || m.opts.Checks.Reason(r.Reason).LocalView
	})
	r.Problems = slices.DeleteFunc(r.Problems, func(p Problem) bool { return m.reason(p).LocalView })
	for i, p := range r.Problems {
		// An older release sends no page, so fill it in.
		if p.Page == "" {
			r.Problems[i].Page = m.reason(p).PageOf(p.Subject)
		}
	}
	return r, true
}

// collect runs a query on this node and on all that answer, including any action that the query
// requests, and combines their reports. The combined report has Problems, and no Results.
func (m *Monitor) collect(ctx context.Context, q query) report {
	q.Results = allResults
	peers := m.opts.Peers()
	reports := make([]report, len(peers))
	var wg sync.WaitGroup
	for i, node := range peers {
		wg.Go(func() { reports[i], _ = m.queryPeer(ctx, node, q) })
	}
	wg.Wait()
	all := m.report(q)
	hasOlderNode := false
	for _, r := range reports {
		// A node that did not answer has left the zero report. A node with an older release answers
		// with problems, but without results.
		hasAnswered := r.Problems != nil
		hasOlderNode = hasOlderNode || hasAnswered && r.Results == nil
		all.Results = append(all.Results, r.Results...)
		all.Problems = append(all.Problems, r.Problems...)
		all.Dismissed = append(all.Dismissed, r.Dismissed...)
		all.Checking = all.Checking || r.Checking
		all.DiskForgotten = all.DiskForgotten || r.DiskForgotten
		all.ClockDiffers = all.ClockDiffers || r.ClockDiffers
	}
	// An expected result that is missing becomes a problem, unless an older node may be the reason.
	results := m.merger.Merge(all.Results, hasOlderNode)
	// So far, all.Problems holds only the doctor's findings and the older nodes' problems.
	problems := append(problemsOf(results), all.Problems...)
	// Remove the dismissed problems. merge then sorts the rest and removes duplicates.
	all.Problems = merge(slices.DeleteFunc(problems, func(p Problem) bool { return slices.Contains(all.Dismissed, p.key()) }))
	all.Results = nil
	return all
}
