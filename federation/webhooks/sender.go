package webhooks

import (
	"cmp"
	"context"
	"log/slog"
	"net/http"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"shoal/cluster/state"
	"shoal/internal/catalog/grants"
	"shoal/internal/sys/retry"
)

const (
	pollInterval  = 250 * time.Millisecond
	recordTimeout = 3 * time.Second
)

// Cluster is this node's view of the cluster. cluster.Node implements it.
type Cluster interface {
	// Leads reports whether this node believes that it is the leader.
	Leads() bool
	// Consistent waits until this node has applied every acknowledged command.
	Consistent(context.Context) error
}

// Sender delivers queued events and reports lost nodes while this node is the leader.
type Sender struct {
	Store   *Store
	Cluster Cluster
	// Nodes lists the cluster's members. It is called only if a webhook subscribes to NodeLost.
	Nodes     func(context.Context) ([]Node, error)
	PublicURL string         // base URL of links in payloads; empty for each webhook's stored origin
	Review    *grants.Review // holds back deliveries after a restore; may be nil
	Log       *slog.Logger

	client *http.Client
	now    func() time.Time
	// readFailures limits the warnings about the queue, which is read again after each pollInterval.
	readFailures rate.Sometimes
}

// Run delivers events until ctx ends. Each webhook has at most one request in flight, so a slow
// receiver delays only its own events.
func (s *Sender) Run(ctx context.Context) error {
	if s.client == nil { // tests set their own client and clock
		s.client, s.now = newClient(), time.Now
	}
	s.readFailures.Interval = time.Minute
	var workers sync.WaitGroup
	defer workers.Wait()
	var (
		watcher        = nodeWatcher{store: s.Store, nodes: s.Nodes}
		hasWorker      sync.Map  // IDs of the webhooks that have a worker
		nextDeliveries []message // the next delivery of each webhook
		loadedIndex    uint64    // the state's log index when the next deliveries were read
	)
	// mustPoll reports whether the loop must keep polling. Otherwise it sleeps until the state
	// changes.
	mustPoll := func() bool {
		// Becoming the leader does not change the index, so a node that is not the leader polls.
		return !s.Cluster.Leads() || s.Store.reader.Index() != loadedIndex || len(nextDeliveries) > 0 || watcher.isActive()
	}
	for range retry.WhileBusy(ctx, pollInterval, mustPoll, state.Changes(ctx, s.Store.reader)) {
		if !s.Cluster.Leads() {
			// Only the leader watches for lost nodes. Forget since when nodes have been offline,
			// because those times would be outdated if this node led again.
			clear(watcher.offlineSince)
			continue
		}
		var err error
		if current := s.Store.reader.Index(); current != loadedIndex {
			nextDeliveries, err = query(ctx, s.Store, scanMessage, messageQuery)
			if err == nil {
				err = watcher.load(ctx)
			}
			if err == nil {
				loadedIndex = current
			}
		}
		// Check for lost nodes even if the read above failed, and log the first of the two errors.
		if err := cmp.Or(err, watcher.check(ctx, s.now())); err != nil {
			s.Log.Debug("failed to check for webhook events", "error", err)
		}
		s.startWorkers(ctx, nextDeliveries, &workers, &hasWorker)
	}
	return nil
}

// startWorkers starts a worker for each webhook whose next delivery is due, unless it has one
// already. hasWorker holds the IDs of the webhooks that have a worker.
func (s *Sender) startWorkers(ctx context.Context, nextDeliveries []message, workers *sync.WaitGroup, hasWorker *sync.Map) {
	for _, m := range nextDeliveries {
		// After a backup is restored, a webhook gets no deliveries while it is waiting for review.
		const anyItem = ""
		if !s.due(m) || s.Review.Waiting(ctx).Has(Grants.Name, m.webhook, anyItem) {
			continue
		}
		if _, running := hasWorker.LoadOrStore(m.webhook, true); running {
			continue
		}
		workers.Go(func() {
			defer hasWorker.Delete(m.webhook)
			s.drain(ctx, m.webhook)
		})
	}
}

// due reports whether it is time to send m. A retry that is further away than the longest delay is
// also due, because the clock must have been set back.
func (s *Sender) due(m message) bool {
	wait := time.UnixMilli(m.retryAt).Sub(s.now())
	return wait <= 0 || wait > retryDelays[len(retryDelays)-1]
}

// drain sends a webhook's due deliveries. It first catches up with the Raft log, because a new
// leader may not have applied the results that its predecessor recorded.
func (s *Sender) drain(ctx context.Context, webhook string) {
	for ctx.Err() == nil && s.Cluster.Consistent(ctx) == nil && s.Cluster.Leads() {
		next, err := query(ctx, s.Store, scanMessage, messageQuery+` WHERE w.id = ?`, webhook)
		if err != nil {
			s.reportReadFailure(ctx, webhook, err)
			return
		}
		if len(next) == 0 || !s.due(next[0]) {
			return
		}
		data, err := s.Store.currentData(ctx, next[0])
		if err != nil {
			s.reportReadFailure(ctx, webhook, err)
			return
		}
		s.send(ctx, next[0], data)
	}
}

func (s *Sender) reportReadFailure(ctx context.Context, webhook string, err error) {
	if ctx.Err() == nil {
		s.readFailures.Do(func() { s.Log.Warn("failed to read webhook queue", "webhook", webhook, "error", err) })
	}
}

// send makes one attempt to deliver m and records the result.
func (s *Sender) send(ctx context.Context, m message, data map[string]any) {
	m.at = cmp.Or(m.at, s.now().UnixMilli()) // an event without a time gets that of its first attempt
	var res *http.Response
	r, err := m.request(ctx, data, s.PublicURL, s.now())
	if err == nil {
		res, err = s.client.Do(r)
	}
	if err == nil {
		_ = res.Body.Close()
	} else if ctx.Err() != nil {
		return // the node is stopping, which is not the receiver's failure
	}
	a := m.result(res, err, s.now())
	if a.State != Delivered {
		s.Log.Warn("webhook delivery failed", "webhook", m.webhook, "event", m.event, "attempt", a.Number,
			"status", a.Status, "reason", a.Reason, "retry", a.State == Pending)
	}
	s.record(ctx, a)
}

// record stores the result of an attempt. It retries until it succeeds, so that a full disk does
// not cause the request to be sent again.
func (s *Sender) record(ctx context.Context, a attempt) {
	for {
		// Try at least once even if the node is stopping, because the request has already been
		// sent.
		attemptCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), recordTimeout)
		err := s.Store.propose(attemptCtx, a)
		cancel()
		if err == nil {
			return
		}
		if retry.Sleep(ctx, time.Second) != nil {
			return
		}
	}
}
