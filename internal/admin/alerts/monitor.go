package alerts

import (
	"context"
	"log/slog"
	"net"
	"slices"
	"sync"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/catalog/grants"
	"shoal/internal/media"
	"shoal/internal/network/rpc"
	"shoal/internal/sys/retry"
)

// PeerService is the name of the service that Monitor.Handle provides to other nodes.
const PeerService = "problems"

var peerService = rpc.Service{Name: PeerService, Timeout: 3 * time.Second, MaxSize: 256 << 10}

const (
	detectInterval = 2 * time.Second
	// findingsLifetime is how long the doctor's findings are reused. The doctor runs only while an
	// administrator is looking, because it starts ffmpeg.
	findingsLifetime = 10 * time.Minute
)

// Options holds the dependencies of a Monitor.
type Options struct {
	Review   *grants.Review // holds back emails after a restore; may be nil
	Self     string         // this node's ID
	NodeName func() string
	// Detect returns what is wrong now. A problem without a name is about this node.
	Detect func(context.Context) []Problem
	// Doctor, if set, runs the machine checks of package doctor and returns their findings. If
	// thorough is true, it may also run checks that put load on the machine.
	Doctor func(ctx context.Context, thorough bool) []Problem
	// OnSourceLost, if set, is called once when a stream has lacked its source for long enough to alert.
	OnSourceLost func(context.Context, media.LiveID)
	// Peers returns the IDs of the other nodes that are connected.
	Peers func() []string
	Open  rpc.Open // connects to another node

	// Setting returns nil if email is off.
	Setting func(context.Context) (*Setting, error)
	// Texts returns the texts of problems and emails in a language, by key.
	Texts     func(language string) map[string]string
	SiteName  func(context.Context) string
	PublicURL string // may be empty
	// EmailInterval, if set, replaces the shortest time between two emails.
	EmailInterval time.Duration
	// HistoryFile is the path of the file that records which alerts have been sent.
	HistoryFile string
	// DismissedFile is the path of the file that records which events have been dismissed.
	DismissedFile string
	// ForgetDisk makes this node stop waiting for its missing recordings disk.
	ForgetDisk func() error
	// ConfirmClock confirms this node's clock if it shows the given time, and reports whether it is confirmed.
	ConfirmClock func(time.Time) bool
	// ReadClock, if set, returns the time and whether this node's clock is confirmed.
	ReadClock func() (time.Time, bool)
	Video        func(uuid string) (*catalog.Video, bool)
	Log          *slog.Logger
}

// Monitor tracks problems and sends alerts.
type Monitor struct {
	opts           Options
	history        *history
	dismissed      *dismissals
	send           func(context.Context, *Setting, message) error
	doctorRequests chan bool // requests a run of the doctor, thorough or not

	mu            sync.Mutex
	active        map[string]trackedProblem // by Problem.key
	findings      []Problem                 // from the doctor's last run
	diagnosedAt   time.Time
	checking      bool            // the doctor is running
	failure       *trackedProblem // the EmailFailed problem, if the last email failed
	failedSetting *Setting        // the setting that was used for the failed email
}

// trackedProblem is a problem with the times at which it was first and last detected.
type trackedProblem struct {
	Problem
	firstSeen, lastSeen time.Time
}

// New returns a Monitor.
func New(o Options) *Monitor {
	return &Monitor{
		opts: o, history: loadHistory(o.HistoryFile), dismissed: loadDismissals(o.DismissedFile),
		send: new(mailer).send, doctorRequests: make(chan bool, 1), active: map[string]trackedProblem{},
	}
}

// Run monitors until ctx ends.
func (m *Monitor) Run(ctx context.Context) error {
	var wg sync.WaitGroup
	wg.Go(func() { m.runSender(ctx) })
	wg.Go(func() { m.runDoctor(ctx) })
	for range retry.Poll(ctx, detectInterval) {
		for _, stream := range m.detect(ctx) {
			if m.opts.OnSourceLost != nil {
				wg.Go(func() { m.opts.OnSourceLost(ctx, stream) }) // it may wait for quorum
			}
		}
	}
	wg.Wait()
	return nil
}

// withDefaultSubject sets p's subject and name to this node's, unless p already has a subject or a
// name.
func (m *Monitor) withDefaultSubject(p Problem) Problem {
	if p.Name == "" && p.Subject == "" {
		p.Subject, p.Name = m.opts.Self, m.opts.NodeName()
	}
	return p
}

// detect updates the active problems, and drops a problem once it has been absent for its policy's
// hold time. It returns the streams whose loss of their source has just reached its policy's delay.
func (m *Monitor) detect(ctx context.Context) (lost []media.LiveID) {
	found, now := m.opts.Detect(ctx), time.Now()
	for i, p := range found {
		found[i] = m.withDefaultSubject(p)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, p := range found {
		tracked, ok := m.active[p.key()]
		if !ok {
			tracked.firstSeen = now
		}
		due := tracked.firstSeen.Add(policies[p.Kind].delay)
		if p.Kind == SourceLost && tracked.lastSeen.Before(due) && !now.Before(due) {
			lost = append(lost, media.LiveID(p.Subject))
		}
		m.active[p.key()] = trackedProblem{p, tracked.firstSeen, now}
	}
	for key, tracked := range m.active {
		if now.Sub(tracked.lastSeen) > policies[tracked.Kind].holdTime {
			delete(m.active, key)
		}
	}
	return lost
}

// runDoctor runs the doctor's checks on request and stores their findings, until ctx ends.
func (m *Monitor) runDoctor(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case thorough := <-m.doctorRequests:
			findings := m.opts.Doctor(ctx, thorough)
			for i, p := range findings {
				findings[i] = m.withDefaultSubject(p)
			}
			m.mu.Lock()
			m.findings, m.diagnosedAt, m.checking = findings, time.Now(), false
			m.mu.Unlock()
		}
	}
}

// query is a request for a node's report.
type query struct {
	// Findings requests the doctor's findings, which are refreshed if they are old.
	Findings bool `json:"findings,omitempty"`
	Recheck  bool `json:"recheck,omitempty"` // run the doctor now, including its thorough checks
	KindSet  bool `json:"kindSet,omitempty"` // requests report.KindSet
	// Dismiss is the key of an event that is no longer to be listed.
	Dismiss string `json:"dismiss,omitempty"`
	// ForgetDisk is the ID of a node that is to stop waiting for its missing disk.
	ForgetDisk string `json:"forgetDisk,omitempty"`
	// ConfirmClock is the current time, as checked by an administrator.
	ConfirmClock time.Time `json:"confirmClock,omitzero"`
}

// report is one node's reply to a query: its problems and the alerts that it knows were sent.
type report struct {
	Problems []Problem `json:"problems"`
	Checking bool      `json:"checking,omitempty"` // the doctor is running
	// Sent holds the seconds since each problem was last sent.
	Sent          map[string]int64 `json:"sent,omitempty"`
	Dismissed     []string         `json:"dismissed,omitempty"` // keys of events
	KindSet       int              `json:"kindSet,omitempty"`
	DiskForgotten bool             `json:"diskForgotten,omitempty"` // query.ForgetDisk has succeeded
	ClockDiffers  bool             `json:"clockDiffers,omitempty"`  // query.ConfirmClock has failed
}

// cannotSend reports whether the node's last email reached nobody.
func (r report) cannotSend() bool {
	return slices.ContainsFunc(r.Problems, func(p Problem) bool { return p.Kind == EmailFailed && !p.Warning })
}

// forgetDisk stops waiting for this node's missing disk, and reports whether that succeeded.
func (m *Monitor) forgetDisk() bool {
	if err := m.opts.ForgetDisk(); err != nil {
		m.opts.Log.Error("failed to forget the recordings disk", "error", err)
		return false
	}
	key := m.withDefaultSubject(Problem{Kind: DiskMissing}).key()
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.active, key)
	return true
}

// report carries out what q requests, and returns this node's problems.
func (m *Monitor) report(q query) report {
	if q.Dismiss != "" {
		if err := m.dismissed.add(q.Dismiss); err != nil {
			m.opts.Log.Warn("failed to save a dismissed alert", "error", err)
		}
	}
	r := report{Problems: []Problem{}, Sent: m.history.ages(), Dismissed: m.dismissed.list()}
	if q.KindSet {
		r.KindSet = kindSet
	}
	r.DiskForgotten = q.ForgetDisk != "" && q.ForgetDisk == m.opts.Self && m.forgetDisk()
	if !q.ConfirmClock.IsZero() {
		r.ClockDiffers = !m.confirmClock(q.ConfirmClock)
	}
	add := func(tracked trackedProblem) {
		tracked.Seconds = int64(time.Since(tracked.firstSeen) / time.Second)
		r.Problems = append(r.Problems, tracked.Problem)
	}
	m.mu.Lock()
	for _, tracked := range m.active {
		add(tracked)
	}
	if m.failure != nil {
		add(*m.failure)
	}
	startDoctor := q.Findings && m.opts.Doctor != nil && !m.checking && (q.Recheck || time.Since(m.diagnosedAt) > findingsLifetime)
	if m.checking = m.checking || startDoctor; q.Findings {
		r.Problems, r.Checking = append(r.Problems, m.findings...), m.checking
	}
	m.mu.Unlock()
	r.Problems = m.withoutClockFinding(r.Problems)
	if startDoctor {
		m.doctorRequests <- q.Recheck // never blocks, because checking was false
	}
	return r
}

// Handle answers another node's query.
func (m *Monitor) Handle(_ string, c net.Conn) {
	rpc.Serve(peerService, c, func(q query) any { return m.report(q) })
}

// queryPeer returns a node's report, and merges its history of sent alerts. ok is false if the node
// does not answer. Nodes that run an earlier release never answer.
func (m *Monitor) queryPeer(ctx context.Context, node string, q query) (r report, ok bool) {
	if peerService.Call(ctx, m.opts.Open, node, q, &r) != nil {
		return report{}, false
	}
	m.history.mergeAges(r.Sent)
	r.Problems = slices.DeleteFunc(r.Problems, func(p Problem) bool { return policies[p.Kind].localViewOnly })
	return r, true
}

// collect combines the reports of all nodes that answer.
func (m *Monitor) collect(ctx context.Context, q query) report {
	peers := m.opts.Peers()
	reports := make([]report, len(peers))
	var wg sync.WaitGroup
	for i, node := range peers {
		wg.Go(func() { reports[i], _ = m.queryPeer(ctx, node, q) })
	}
	wg.Wait()
	all := m.report(q)
	for _, r := range reports {
		all.Problems, all.Checking = append(all.Problems, r.Problems...), all.Checking || r.Checking
		all.Dismissed, all.DiskForgotten = append(all.Dismissed, r.Dismissed...), all.DiskForgotten || r.DiskForgotten
		all.ClockDiffers = all.ClockDiffers || r.ClockDiffers
	}
	all.Problems = merge(slices.DeleteFunc(all.Problems, func(p Problem) bool { return slices.Contains(all.Dismissed, p.key()) }))
	return all
}
