package delivery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"shoal/cluster/state"
	"shoal/federation/activitypub"
	"shoal/federation/follows"
	"shoal/internal/catalog"
	"shoal/internal/sys/retry"
)

// Only the cluster's leader sends activities. Its main loop (lead) polls the replicated state for
// work, starts one worker per remote host and saves the progress.
//
// There are two kinds of work. Public changes come from the change log and go to the audience,
// which is the list of all followers' inboxes. Each inbox has a cursor, its position in that log. A
// direct activity goes to a single inbox. A checkpoint is the Raft command that saves the cursors
// and the failures.

const (
	// pollInterval is the interval for polling for state changes and due retries. Polling pauses
	// while there is nothing to deliver.
	pollInterval = 250 * time.Millisecond
	// checkpointInterval is the minimum interval between checkpoints, which limits SD card wear.
	checkpointInterval = 2 * time.Second
	// itemsPerTurn is the number of items that a host receives before it yields to other hosts.
	itemsPerTurn = 16
	// listingDutyDivisor limits the cost of listing followers when the state changes constantly.
	// Listing takes at most 1/listingDutyDivisor of the elapsed time.
	listingDutyDivisor = 20
	// finalCheckpointTimeout is the timeout for the final checkpoint when the node stops or loses
	// leadership.
	finalCheckpointTimeout = time.Second
)

// leader runs delivery for one term of leadership.
type leader struct {
	*Delivery
	scheduler *scheduler
	renderer  *renderer
	secrets   *catalog.Catalog // holds the retired signing keys
	tasks     sync.WaitGroup
	wake      chan struct{} // signaled when a worker or a checkpoint finishes

	// Owned by the goroutine that runs lead.
	index           uint64        // state index at the last complete poll
	loaded          bool          // the previous leader's progress has been loaded
	lastDirectID    int64         // ID of the last direct activity read
	listedAt        time.Time     // when the followers were last listed
	listingDuration time.Duration // how long that listing took
	pollFailed      bool          // the last poll failed
	waitingForClock bool          // deliveries are pending, but the system clock is not set
	hasWork         bool          // the last poll found a waiting or failing inbox
	lastCheckpoint  time.Time

	streamsCheckedAt time.Time // when findStreams last ran

	// signLock allows one signature at a time. Each signature takes 6 ms of CPU time on a Raspberry
	// Pi-class board, and live streams need the other cores.
	signLock           chan struct{}
	localFailureLogged atomic.Bool // localFailure has logged an error, and nothing was sent since

	mu                            sync.Mutex
	workerCount, unhealthyWorkers int // active workers, and how many of them serve unhealthy hosts
	checkpointing                 bool
	checkpointFailed              bool // the last checkpoint failed
}

// lead delivers until the node loses leadership or ctx ends.
func (d *Delivery) lead(ctx context.Context) {
	ctx, cancel := context.WithCancel(ctx)
	l := &leader{
		Delivery:  d,
		scheduler: newScheduler(d.o.Now(), d.o.Random),
		renderer:  newRenderer(d.o),
		wake:      make(chan struct{}, 1),
		signLock:  make(chan struct{}, 1),
		secrets:   catalog.New(d.o.Proposer, d.o.Facts),
	}
	defer l.finishTerm(ctx)
	defer l.tasks.Wait()
	defer cancel()
	l.tasks.Go(func() { l.runViewerCounts(ctx) })
	if d.o.Actor != nil {
		l.tasks.Go(func() { l.runKeyCleanup(ctx) })
	}
	tick, stateChanges := retry.NewTicker(pollInterval), state.Changes(ctx, d.o.Facts)
	pollIsDue := true
	for {
		leaderChanged := d.o.Leader.Changed()
		if ctx.Err() != nil {
			return
		}
		if !d.o.Leader.Leads() {
			return
		}
		if pollIsDue {
			l.poll(ctx)
		}
		l.maybeCheckpoint(ctx)
		l.startWorkers(ctx)
		pollIsDue = false
		// While idle, stop polling and wait for a state change instead. The stateChanges channel is
		// nil if the state cannot report changes, and polling then never stops.
		var nextPoll <-chan time.Time
		var resume <-chan struct{}
		if stateChanges != nil && l.isIdle() {
			resume = stateChanges
		} else {
			nextPoll = tick.Next()
		}
		select {
		case <-nextPoll:
			pollIsDue = true
		case <-resume:
			// Discard the ticks that were missed while idle. The poll follows at the next tick.
			tick.Skip()
		case <-l.wake:
		case <-leaderChanged:
		case <-ctx.Done():
		}
	}
}

// isIdle reports whether there is nothing to do until the state changes or a task finishes.
func (l *leader) isIdle() bool {
	isCurrent := l.loaded && !l.pollFailed && l.index == l.o.Facts.Index()
	uncommittedSince, _ := l.scheduler.uncommittedSince()
	return isCurrent && !l.hasWork && uncommittedSince.IsZero()
}

// poll polls the state, queues the hosts that have work and updates the metrics.
func (l *leader) poll(ctx context.Context) {
	err := errors.Join(l.refresh(ctx), l.findStreams(ctx))
	// Log only the first of several consecutive failures.
	failed := err != nil
	if failed != l.pollFailed && ctx.Err() == nil {
		l.pollFailed = failed
		if failed {
			l.o.Log.Warn("failed to read the delivery queue; retrying", "error", err)
		}
	}
	waiting, failing := l.scheduler.enqueueDue(l.o.Now())
	l.hasWork = waiting+failing > 0
	l.metrics.waiting.Set(float64(waiting))
	l.metrics.failing.Set(float64(failing))
	l.warnIfClockUnset(waiting)
}

// warnIfClockUnset warns once about an unset system clock, and only if deliveries are waiting.
func (l *leader) warnIfClockUnset(waiting int) {
	isClockSet := l.o.Sane()
	switch {
	case isClockSet:
		l.waitingForClock = false
	case waiting > 0 && !l.waitingForClock:
		l.o.Log.Warn("federation delivery paused until the system clock is set")
		l.waitingForClock = true
	}
}

// refresh reads new direct activities, the log position and the audience if the state has changed.
func (l *leader) refresh(ctx context.Context) error {
	index := l.o.Facts.Index() // read first, so that the queries see at least this index
	if l.loaded && index == l.index {
		return nil
	}
	if !l.loaded {
		// Catch up with the Raft log first. Otherwise a direct activity that the previous leader
		// delivered could be sent again, and arrive out of order.
		if err := l.o.Leader.Consistent(ctx); err != nil {
			return err
		}
	}
	now := l.o.Now()
	var direct []directActivity
	err := l.o.Facts.Read(ctx, func(q state.Querier) (err error) {
		direct, err = readDirect(ctx, q, l.lastDirectID)
		if err != nil {
			return err
		}
		if l.loaded {
			return l.readRetries(ctx, q, now)
		}
		return l.loadProgress(ctx, q, direct, now)
	})
	if err != nil {
		return fmt.Errorf("read delivery state: %w", err)
	}
	// Read the direct activities first, then the end of the change log, and the audience last. If a
	// direct activity accepts a new follower, the audience then includes that follower. Its cursor
	// starts at logEnd, so it misses no change that is made after the Accept is sent.
	logEnd, err := l.o.Catalog.LastNews(ctx)
	if err != nil {
		return fmt.Errorf("read latest outbox position: %w", err)
	}
	start := time.Now()
	// Listing the followers is expensive, so skip it if the last listing was too recent (see
	// listingDutyDivisor). It is never skipped on the first poll, nor if there are new direct
	// activities, because one of those may accept a new follower.
	listedRecently := start.Sub(l.listedAt) < listingDutyDivisor*l.listingDuration
	if l.loaded && len(direct) == 0 && listedRecently {
		l.scheduler.setLogPosition(logEnd)
		return nil // l.index is unchanged, so a later poll lists the audience
	}
	audience, err := l.o.Follows.Audience(ctx)
	if err != nil {
		return fmt.Errorf("read followers: %w", err)
	}
	l.listedAt, l.listingDuration = start, time.Since(start)
	l.scheduler.refresh(audience, direct, logEnd, now)
	if len(direct) > 0 {
		l.lastDirectID = direct[len(direct)-1].id
	}
	l.index, l.loaded = index, true
	return nil
}

// loadProgress loads the previous leader's cursors and failures, on the first poll of a term.
func (l *leader) loadProgress(ctx context.Context, q state.Querier, direct []directActivity, now time.Time) error {
	cursors, err := readCursors(ctx, q)
	if err != nil {
		return err
	}
	// MaxInt64 selects all failure records, whenever they are due.
	failures, err := readFailures(ctx, q, math.MaxInt64)
	if err != nil {
		return err
	}
	l.scheduler.load(cursors, direct, failures, now)
	return nil
}

// startWorkers starts workers for queued hosts, up to Options.Hosts. Unhealthy hosts get at most
// half of the slots, so that they cannot delay healthy hosts.
func (l *leader) startWorkers(ctx context.Context) {
	if !l.o.Sane() { // the system clock is not set
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for l.workerCount < l.o.Hosts {
		allowUnhealthy := l.unhealthyWorkers < max(l.o.Hosts/2, 1)
		h, unhealthy := l.scheduler.acquireHost(allowUnhealthy)
		if h == nil {
			return
		}
		l.workerCount++
		if unhealthy {
			l.unhealthyWorkers++
		}
		l.tasks.Go(func() {
			l.deliverToHost(ctx, h)
			l.mu.Lock()
			defer l.mu.Unlock()
			l.workerCount--
			if unhealthy {
				l.unhealthyWorkers--
			}
			retry.Wake(l.wake)
		})
	}
}

// deliverToHost delivers up to itemsPerTurn items to h, in order.
func (l *leader) deliverToHost(ctx context.Context, h *host) {
	defer func() { l.scheduler.releaseHost(h, l.o.Now()) }()
	for range itemsPerTurn {
		work, ok := l.scheduler.nextItem(h, l.o.Now())
		if !ok || !l.o.Sane() {
			return
		}
		r := l.deliverItem(ctx, &work)
		if ctx.Err() != nil {
			return // the outcome is unknown
		}
		lost, deleted := l.scheduler.recordResult(h, work, r, l.o.Now())
		if lost {
			l.o.Log.Info("deliveries to remote instance have failed for a week; retrying daily",
				"host", h.name, "error", failureText.Replace(r.error))
		}
		if deleted {
			if err := l.removeFollowers(ctx, work.inbox); err != nil && ctx.Err() == nil {
				l.o.Log.Warn("failed to remove followers of deleted inbox; retrying in a day", "inbox", work.inbox, "error", err)
			}
		}
	}
}

// removeFollowers removes all followers that use a deleted inbox.
func (l *leader) removeFollowers(ctx context.Context, inbox string) error {
	// Removed followers drop out of the list, so each page starts after the followers that were
	// kept because they use another inbox on the same host.
	for skipped := 0; ; {
		oldestFirst := follows.Filter{Host: activitypub.HostOf(inbox), Start: skipped, Count: 100, Old: true}
		page, _, err := l.o.Follows.Followers(ctx, oldestFirst)
		if err != nil {
			return err
		}
		if len(page) == 0 {
			return nil
		}
		for _, f := range page {
			if cmp.Or(f.Remote.SharedInbox, f.Remote.Inbox) != inbox {
				skipped++
			} else if err := l.o.Follows.Forget(ctx, f.Remote.URL); err != nil {
				return err
			}
		}
	}
}

// maybeCheckpoint starts a checkpoint if one is due. Checkpoints are at least checkpointInterval
// apart. New progress also waits that long to be batched, unless a host is waiting for its first
// cursor to be committed.
func (l *leader) maybeCheckpoint(ctx context.Context) {
	now := time.Now()
	since, blocksDelivery := l.scheduler.uncommittedSince()
	l.mu.Lock()
	defer l.mu.Unlock()
	if since.IsZero() || l.checkpointing || now.Sub(l.lastCheckpoint) < checkpointInterval {
		return
	}
	if !blocksDelivery && l.o.Now().Sub(since) < checkpointInterval {
		return
	}
	l.checkpointing, l.lastCheckpoint = true, now
	l.tasks.Go(func() {
		err := l.commitCheckpoint(ctx)
		l.mu.Lock()
		defer l.mu.Unlock()
		if err != nil && ctx.Err() == nil && !l.checkpointFailed {
			l.o.Log.Warn("failed to save delivery progress; retrying", "error", err)
		}
		l.checkpointing, l.checkpointFailed = false, err != nil
		retry.Wake(l.wake)
	})
}

// commitCheckpoint saves a batch of the uncommitted progress in the replicated state.
func (l *leader) commitCheckpoint(ctx context.Context) error {
	cp := l.scheduler.takeCheckpoint(l.o.Now())
	if !l.o.Leader.Leads() {
		// The next leader may already be repeating these direct activities. Deleting them now would
		// make it stop halfway, for example after a Follow but before its Undo.
		cp.Letters = nil // the IDs of the finished direct activities, which the checkpoint deletes
	}
	_, err := l.o.Proposer.Propose(ctx, cp)
	l.scheduler.finishCheckpoint(&cp, err == nil, l.o.Now())
	return err
}

// finishTerm commits the remaining progress, so that the next leader repeats fewer deliveries.
func (l *leader) finishTerm(ctx context.Context) {
	l.metrics.waiting.Set(0)
	l.metrics.failing.Set(0)
	if since, _ := l.scheduler.uncommittedSince(); since.IsZero() {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), finalCheckpointTimeout)
	defer cancel()
	_ = l.commitCheckpoint(ctx) // on failure, the next leader resumes from the previous checkpoint
}
