package alerts

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"shoal/internal/admin/streammon"
	"shoal/internal/catalog/grants"
	"shoal/internal/catalog/library"
	"shoal/internal/event/calendar"
	"shoal/internal/media"
	"shoal/internal/network/rpc"
	"shoal/internal/storage/blob"
	"shoal/internal/sys/health"
	"shoal/internal/sys/retry"
)

// lostSourceInterval is how often the results are searched for lost sources.
const lostSourceInterval = 2 * time.Second

// Options holds the dependencies of a Monitor.
type Options struct {
	Review   *grants.Review // holds back emails after a restore; may be nil
	Self     string         // this node's ID
	NodeName func() string
	Checks   *health.Monitor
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
	Store         *blob.Store     // this node's recordings
	Clock         *calendar.Clock // this node's clock
	Library       *library.Library
	Log           *slog.Logger
}

// Monitor collects the results of all nodes' health checks, and emails alerts about the problems.
type Monitor struct {
	opts      Options
	history   *history // the alerts that have been emailed
	dismissed *dismissals
	merger    *health.Merger // combines the nodes' results
	videos    *videoView     // the other nodes' results about videos
	doctor    doctorState
	send      func(context.Context, *Setting, message) error
	failure   atomic.Pointer[emailFailure] // nil unless the last email failed
	working   atomic.Pointer[Setting]      // the setting of the last email, if that was accepted
}

// New returns a Monitor.
func New(o Options) *Monitor {
	return &Monitor{
		opts:      o,
		history:   loadHistory(o.HistoryFile, o.Checks),
		dismissed: loadDismissals(o.DismissedFile),
		merger:    health.NewMerger(o.Checks),
		videos:    newVideoView(o.Checks),
		doctor:    doctorState{requests: make(chan bool, 1)},
		send:      new(mailer).send,
	}
}

// Run monitors until ctx ends.
func (m *Monitor) Run(ctx context.Context) error {
	var wg sync.WaitGroup
	wg.Go(func() { m.runSender(ctx) })
	wg.Go(func() { m.runDoctor(ctx) })
	wg.Go(func() { m.runPeerQueries(ctx) })
	if m.opts.OnSourceLost != nil {
		wg.Go(func() { m.reportLostSources(ctx) })
	}
	wg.Wait()
	return nil
}

// reportLostSources calls OnSourceLost once for each loss that lasts long enough to alert about.
func (m *Monitor) reportLostSources(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	var reported []media.LiveID
	for range retry.Every(ctx, lostSourceInterval) {
		var lost []media.LiveID
		for _, r := range m.opts.Checks.Results() {
			if r.Reason == streammon.SourceLost.Code && r.IsProblem() && r.Age() >= streammon.SourceLost.EmailDelay {
				lost = append(lost, media.LiveID(r.Subject))
			}
		}
		for _, stream := range lost {
			if !slices.Contains(reported, stream) {
				wg.Go(func() { m.opts.OnSourceLost(ctx, stream) }) // it may wait for quorum
			}
		}
		// Forget the streams whose source is back, so that their next loss is reported again.
		reported = lost
	}
}

func (m *Monitor) reason(p Problem) *health.Reason { return m.opts.Checks.Reason(p.Kind) }

// localResults returns this node's results, and marks those that have been dismissed.
func (m *Monitor) localResults() []health.Result {
	// The copy is never nil, because other nodes take nil results to mean an older release.
	results := append([]health.Result{}, m.opts.Checks.Results()...)
	dismissed := m.dismissed.list()
	for i := range results {
		// Only a result with an Event, which identifies one occurrence, can be dismissed.
		if r := &results[i]; r.Event != "" {
			r.Dismissed = slices.Contains(dismissed, problemOf(r).key())
		}
	}
	return results
}
