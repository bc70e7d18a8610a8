// Package crawl keeps a search index synchronized with the public lists of PeerTube instances.
//
// A crawl is a series of steps, each of which makes at most one request and then saves its
// position. A pass is one complete crawl of an instance's lists. Instances take turns, so a large
// or slow instance does not hold up the others. A restart repeats at most one request per instance.
package crawl

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/temoto/robotstxt"

	"shoal/federation/search/index"
	"shoal/internal/network/fetch"
)

const (
	// maxWorkers is how many instances are contacted at once.
	maxWorkers = 4
	// pollInterval bounds how long a change of the plan can go unnoticed without a call of Wake.
	pollInterval = 30 * time.Second
)

// Client makes HTTP requests. *fetch.Client implements it.
type Client interface {
	Do(context.Context, fetch.Request) (*fetch.Response, error)
}

// Plan says what to crawl.
type Plan struct {
	Origins  map[string]string // scheme://host by host
	Interval time.Duration     // from the end of a pass to the start of the next
	// Partial means that Origins may be incomplete, because the list of instances has not been
	// downloaded. Indexed instances that are not in Origins are then hidden but not deleted.
	Partial bool
}

// Options configures a Crawler.
type Options struct {
	Index  *index.Index
	Client Client
	Plan   func(context.Context) (*Plan, error)
	// HasRoom reports whether the disk has room. While the disk is too full, the crawler only
	// deletes.
	HasRoom func() bool
	Log     *slog.Logger
}

// Crawler crawls the instances of a plan, and deletes all other instances from the index.
type Crawler struct {
	o    Options
	wake chan struct{}

	mu    sync.Mutex
	tasks map[string]*task // by host
}

// task is one instance's crawl state (site), plus the scheduler's flags. A worker changes a copy of
// the task, and only the copy's site is written back afterwards.
type task struct {
	site
	busy      bool // a worker is running a step
	deleting  bool // the instance is being removed from the index
	requested bool // a pass should start regardless of the interval
}

// site is the crawl state of one instance, which each step updates.
type site struct {
	index.Instance // the saved progress: Running (a pass is under way), NotBefore, Failures and so on

	origin string           // scheme://host
	robots *robotstxt.Group // nil until fetched
	// noDetailsToFetch is true if no stored video still needs its details (its tags and full
	// description), or if robots.txt forbids fetching them.
	noDetailsToFetch bool
}

// New returns a Crawler that resumes from the progress saved in the index.
func New(ctx context.Context, o Options) (*Crawler, error) {
	all, err := o.Index.Instances(ctx)
	if err != nil {
		return nil, err
	}
	c := &Crawler{o: o, wake: make(chan struct{}, 1), tasks: map[string]*task{}}
	for _, in := range all {
		c.tasks[in.Host] = &task{site: site{Instance: in}}
	}
	return c, nil
}

// Wake makes the crawler read its plan again.
func (c *Crawler) Wake() {
	select {
	case c.wake <- struct{}{}:
	default:
	}
}

// Refresh starts a new pass over every instance. It also retries failed instances, unless they
// asked the crawler to wait.
func (c *Crawler) Refresh() {
	c.mu.Lock()
	for _, t := range c.tasks {
		t.requested = true
		earliest := time.Now().Add(requestInterval)
		mayRetryEarly := t.Failures > 0 && !t.Throttled // Throttled: the instance replied with 429
		if mayRetryEarly && t.NotBefore.After(earliest) {
			t.NotBefore = earliest
		}
	}
	c.mu.Unlock()
	c.Wake()
}

// Scope returns the instances that searches may show under a plan. The scope hides a removed
// instance at once, whereas deleting its items takes time.
func (c *Crawler) Scope(plan *Plan) index.Scope {
	c.mu.Lock()
	defer c.mu.Unlock()
	scope := index.Scope{Visible: make(map[string]int64, len(c.tasks))}
	for host, t := range c.tasks {
		if plan.Origins[host] == "" || t.deleting {
			scope.Hidden = append(scope.Hidden, t.ID)
		} else {
			scope.Visible[host] = t.ID
		}
	}
	return scope
}

// Instances returns the progress of each instance, by host.
func (c *Crawler) Instances() map[string]index.Instance {
	c.mu.Lock()
	defer c.mu.Unlock()
	all := make(map[string]index.Instance, len(c.tasks))
	for host, t := range c.tasks {
		if !t.deleting {
			all[host] = t.Instance
		}
	}
	return all
}

// Run crawls until ctx ends, or until the plan or the index fails.
func (c *Crawler) Run(ctx context.Context) error {
	ctx, cancel := context.WithCancelCause(ctx)
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel(nil)
	for {
		plan, err := c.o.Plan(ctx)
		if err == nil {
			err = c.addInstances(ctx, plan)
		}
		if err != nil {
			return err
		}
		due, wait := c.claim(plan, c.o.HasRoom())
		for _, t := range due {
			running.Go(func() {
				if err := c.work(ctx, t); err != nil {
					cancel(err)
				}
				c.Wake()
			})
		}
		select {
		case <-c.wake:
		case <-time.After(wait):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// addInstances creates an index entry and a task for each instance that is new in the plan.
func (c *Crawler) addInstances(ctx context.Context, plan *Plan) error {
	var missing []string
	c.mu.Lock()
	for host := range plan.Origins {
		if c.tasks[host] == nil {
			missing = append(missing, host)
		}
	}
	c.mu.Unlock()
	slices.Sort(missing)
	for _, host := range missing {
		in, err := c.o.Index.AddInstance(ctx, host)
		if err != nil {
			return err
		}
		c.mu.Lock()
		// A new instance has no stored videos, so none of them is waiting for its details.
		c.tasks[host] = &task{site: site{Instance: in, noDetailsToFetch: true}}
		c.mu.Unlock()
	}
	return nil
}

// claim assigns due tasks to the free workers, starting with the tasks that have waited longest. It
// marks them as busy and returns copies of them. For a claimed task, it also starts the deletion if
// the instance has left the plan, and starts a new pass if one is due. The wait result is the time
// until the next task is due.
func (c *Crawler) claim(plan *Plan, hasRoom bool) (claimed []task, wait time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now, freeWorkers, wait := time.Now(), maxWorkers, pollInterval
	var due []*task
	for host, t := range c.tasks {
		untilDue := t.dueAt(plan.Interval).Sub(now)
		isPlanned := plan.Origins[host] != ""
		switch {
		case t.busy:
			freeWorkers--
		case t.deleting, !isPlanned && !plan.Partial:
			// Deletions run even if the disk is full.
			due = append(due, t)
		case !isPlanned: // missing from a partial plan: neither crawled nor deleted
		case untilDue > 0:
			wait = min(wait, untilDue)
		case hasRoom:
			due = append(due, t)
		}
	}
	slices.SortFunc(due, func(a, b *task) int { return a.NotBefore.Compare(b.NotBefore) })
	for _, t := range due[:min(len(due), freeWorkers)] {
		t.origin = plan.Origins[t.Host]
		t.busy = true
		t.deleting = t.deleting || t.origin == "" // the instance has left the plan
		hasIntervalPassed := !now.Before(t.Finished.Add(plan.Interval))
		if !t.Running && (t.requested || hasIntervalPassed) {
			t.startPass()
		}
		claimed = append(claimed, *t)
	}
	return claimed, wait
}

// startPass starts a new pass at the first page of the first list, and has robots.txt read again.
func (t *task) startPass() {
	t.Pass++
	t.Running, t.requested = true, false
	t.Kind, t.Start, t.Pages = 0, 0, 0
	t.robots = nil
}

// dueAt returns the time of the task's next step. An instance is idle if no pass is running or
// requested, and no video is waiting for its details. It is then due at the start of its next pass.
// No step is ever due before NotBefore, which enforces the pause between requests.
func (t *task) dueAt(interval time.Duration) time.Time {
	isIdle := !t.Running && !t.requested && t.noDetailsToFetch
	if next := t.Finished.Add(interval); isIdle && next.After(t.NotBefore) {
		return next
	}
	return t.NotBefore
}

// work runs one step of a claimed task and releases it.
func (c *Crawler) work(ctx context.Context, t task) error {
	var err error
	if t.deleting {
		err = c.o.Index.DeleteInstance(ctx, t.ID)
	} else {
		err = c.step(ctx, &t.site)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.tasks[t.Host].busy = false
	switch {
	case err != nil: // discard the copy, so that the step is repeated
	case t.deleting:
		delete(c.tasks, t.Host)
	default:
		c.tasks[t.Host].site = t.site
	}
	return err
}
