package publishing

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net/http"
	"slices"
	"sync"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/catalog/grants"
	"shoal/internal/network/fetch"
	"shoal/internal/network/uplink"
	"shoal/internal/storage/publishing/remote"
	"shoal/internal/sys/health"
	"shoal/internal/sys/retry"
)

const (
	pollInterval = time.Second
	// rescanInterval finds the logins that are due for renewal while nothing changes.
	rescanInterval = time.Hour
)

// Media reads local videos.
type Media interface {
	// Download answers a HEAD or GET request for a video's MP4, or writes nothing and fails.
	Download(http.ResponseWriter, *http.Request, *catalog.Video) error
	// Thumbnail returns a JPEG.
	Thumbnail(*catalog.Video) ([]byte, error)
	// Caption returns WebVTT that fits the MP4.
	Caption(ctx context.Context, v *catalog.Video, language string) ([]byte, error)
}

// Options holds a Queue's dependencies. All fields are required.
type Options struct {
	Store     *Store
	Catalog   *catalog.Catalog
	Media     Media
	Uploads   Uploads
	Restreams Restreams
	Cluster   Cluster
	Uplink    *uplink.Background
	Review    *grants.Review
	Log       *slog.Logger
}

// Queue does the publishing while its node is the leader, and has the routes. It is safe for
// concurrent use.
type Queue struct {
	Options
	public, private *remote.Client // only private may connect to addresses on a private network
	progress        progress

	renewing chan struct{}      // held while a login is renewed
	unsaved  map[string]renewal // by destination; guarded by renewing
}

// New returns a Queue.
func New(o Options) *Queue {
	const publicOnly, allowPrivate = false, true
	return &Queue{
		Options:  o,
		public:   remote.NewClient(o.Uplink.Dialer(fetch.Dialer(publicOnly))),
		private:  remote.NewClient(o.Uplink.Dialer(fetch.Dialer(allowPrivate))),
		progress: progress{entries: map[string]*attempt{}, defects: map[string]*health.Reason{}},
		renewing: make(chan struct{}, 1),
		unsaved:  map[string]renewal{},
	}
}

// task is a step for one subject.
type task struct {
	to      *destination
	subject string // a video's UUID, a remoteLive's ID, "login", "channels" or "orphan"
	step    step
	title   string // of the video; empty for other subjects
}

func (t task) key() string { return t.to.ID + "/" + t.subject }

// lane returns the name of the task's lane. Only one task in each lane runs at a time. All uploads
// share one lane, and all downloads of copies share another. The remaining tasks have one lane per
// destination, so that a deletion waits neither for a transfer nor for another server.
func (t task) lane() string {
	switch t.step {
	case stepUpload:
		return "uploads"
	case stepRetrieve:
		return "retrievals"
	}
	return t.to.ID
}

type runningTask struct {
	task
	cancel context.CancelFunc
}

// Run works until ctx ends.
func (q *Queue) Run(ctx context.Context) error {
	defer q.public.Close()
	defer q.private.Close()
	var workers sync.WaitGroup
	defer workers.Wait()
	var plan schedule
	var running []runningTask
	finished := make(chan task)
	for tick := retry.NewTicker(pollInterval); ; {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.Next():
		case t := <-finished:
			running = slices.DeleteFunc(running, func(r runningTask) bool { return r.task == t })
		}
		q.reschedule(ctx, &plan)
		cancelObsoleteTransfers(running, plan.tasks)
		for _, t := range plan.tasks {
			isBlocked := slices.ContainsFunc(running, func(r runningTask) bool { return r.lane() == t.lane() || r.key() == t.key() })
			if isBlocked || !q.progress.start(t) {
				continue
			}
			taskCtx, cancel := context.WithCancel(ctx)
			running = append(running, runningTask{task: t, cancel: cancel})
			workers.Go(func() {
				defer cancel()
				q.perform(taskCtx, t)
				select {
				case finished <- t:
				case <-ctx.Done():
				}
			})
		}
	}
}

// cancelObsoleteTransfers cancels the running transfers that are no longer planned, because a
// transfer may take hours. Other steps are short and may finish.
func cancelObsoleteTransfers(running []runningTask, planned []task) {
	for _, r := range running {
		isNeeded := slices.ContainsFunc(planned, func(t task) bool { return t.key() == r.key() && t.step == r.step })
		if !isNeeded && r.step.transfers() {
			r.cancel()
		}
	}
}

// schedule is the work that one version of the replicated state calls for.
type schedule struct {
	tasks  []task
	index  uint64
	readAt time.Time
}

// reschedule updates s if the replicated state has changed or rescanInterval has passed. It empties
// s if this node is not the leader or the state cannot be read.
func (q *Queue) reschedule(ctx context.Context, s *schedule) {
	if !q.Cluster.Node.Leads() {
		*s = schedule{}
		return
	}
	index := q.Catalog.Index()
	if index == s.index && time.Since(s.readAt) < rescanInterval {
		return
	}
	tasks, err := q.tasks(ctx)
	if err != nil {
		q.Log.Debug("failed to read the publishing queue", "error", err)
		*s = schedule{}
		return
	}
	*s = schedule{tasks: tasks, index: index, readAt: time.Now()}
	q.progress.retain(tasks)
}

// tasks lists the work of all destinations, the most urgent first.
func (q *Queue) tasks(ctx context.Context) (tasks []task, err error) {
	all, err := q.Store.destinations(ctx, 0) // of all users
	if err != nil {
		return nil, err
	}
	for _, d := range all {
		if d.Expired {
			continue
		}
		own, err := q.destinationTasks(ctx, d)
		if err != nil {
			return nil, err
		}
		tasks = append(tasks, own...)
	}
	slices.SortStableFunc(tasks, func(a, b task) int { return cmp.Compare(a.step, b.step) })
	return tasks, nil
}

// destinationTasks lists the work for one destination's account, live streams and videos.
func (q *Queue) destinationTasks(ctx context.Context, d *destination) (tasks []task, err error) {
	// While the destination awaits a review of its grant, nothing new is published there.
	// Releasing a remote live and removing or updating copies are still allowed.
	mayPublish := !q.awaitsReview(ctx, d)
	if d.Kind == kindPeerTube && q.hasPassed(renewInterval, d.RenewedAt) {
		tasks = append(tasks, task{to: d, subject: "login", step: stepRenew})
	}
	if d.StaleChannels {
		tasks = append(tasks, task{to: d, subject: "channels", step: stepChannels})
	}
	for _, l := range d.Lives {
		stream, err := q.streamOf(ctx, l)
		if err != nil {
			return nil, err
		}
		isSettled := l.isSettled(d, stream)
		switch {
		case !isSettled && (mayPublish || l.mustRelease(stream)):
			tasks = append(tasks, task{to: d, subject: l.ID, step: stepLive})
		case isSettled && stream != nil && mayPublish:
			tasks = append(tasks, task{to: d, subject: l.ID, step: watchStep(stream)})
		}
	}
	items, err := q.Store.items(ctx, d, "")
	if err != nil {
		return nil, err
	}
	if d.isAbandoned(items) {
		tasks = append(tasks, task{to: d, subject: "orphan", step: stepLeave})
	}
	for _, it := range items {
		next := it.nextWork()
		isAllowed := mayPublish && !it.source.unconfirmed || !next.publishes()
		if next != stepNone && isAllowed {
			tasks = append(tasks, task{to: d, subject: it.uuid, step: next, title: it.title()})
		}
	}
	return tasks, nil
}

// awaitsReview reports whether a destination may only withdraw and update what it already has.
func (q *Queue) awaitsReview(ctx context.Context, d *destination) bool {
	return q.Review.Waiting(ctx).Has(grantKind, d.ID, "")
}

func (q *Queue) perform(ctx context.Context, t task) {
	err := q.Cluster.Node.Consistent(ctx)
	switch {
	case err != nil: // the replicated state may be stale, so skip the step and record the failure
	case t.step == stepRenew:
		_, err = q.renew(ctx, t.to.ID, t.to.Tokens.Access)
	case t.step == stepLeave:
		err = q.leave(ctx, t.to)
	case t.step == stepChannels:
		err = q.readChannels(ctx, t.to)
	case t.step == stepLive:
		err = q.syncLive(ctx, t)
	case t.step == stepWatchOnAir, t.step == stepWatchIdle:
		err = q.watchLive(ctx, t)
	default:
		err = q.syncCopy(ctx, t)
	}
	if remote.ReasonOf(err) == remote.LoginNeeded {
		err = errors.Join(err, q.expire(ctx, t.to))
	}
	// A canceled or obsolete task has not failed, and must not be delayed by a backoff.
	if ctx.Err() != nil || remote.ReasonOf(err) == reasonObsolete {
		err = nil
	}
	if isNew := q.progress.finish(t, err); isNew {
		q.Log.Info("publishing waits", "destination", t.to.ID, "subject", t.subject, "error", err)
	}
}
