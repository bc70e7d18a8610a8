package interest

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"shoal/federation/activitypub"
	"shoal/federation/follows"
	"shoal/internal/catalog/subscriptions"
	"shoal/internal/network/fetch"
	"shoal/internal/sys/retry"
)

// When a local user subscribes to a remote channel, the instance must follow that channel to
// receive its videos. Such a follow is called quiet, because it is not listed publicly. The leader
// regularly compares the subscriptions with the follows, starts the missing quiet follows and ends
// those that are no longer needed.

// Subscriptions lists the remote channels that have local subscribers. subscriptions.Subscriptions
// implements it.
type Subscriptions interface {
	// Elsewhere returns the subscribed remote channels.
	Elsewhere(ctx context.Context) ([]subscriptions.Channel, error)
}

// Follows lists outgoing follows. follows.Follows implements it.
type Follows interface {
	// Ours returns all outgoing follows.
	Ours(ctx context.Context) ([]follows.Follow, error)
}

// Flows starts and ends follows and notifies the remote actor. flows.Flows implements it.
type Flows interface {
	// FollowQuietly follows a channel without listing the follow publicly.
	FollowQuietly(ctx context.Context, id string) error
	Unfollow(ctx context.Context, id int64) error
}

// Leader reports whether this node leads the cluster. cluster.Node implements it.
type Leader interface {
	Leads() bool
	// Changed returns a channel that is closed when leadership may have changed.
	Changed() <-chan struct{}
	// Index returns the index of the last change to the replicated state.
	Index() uint64
}

// Options configures a Syncer.
type Options struct {
	Subscriptions Subscriptions
	Follows       Follows
	Flows         Flows
	Leader        Leader
	// Admits reports whether content from a host and the given actors ("name@host") is allowed.
	Admits func(ctx context.Context, host string, actors ...string) (bool, error)
	Now    func() time.Time
	Log    *slog.Logger
}

const (
	// pollInterval is the interval for polling for state changes.
	pollInterval = time.Second
	// planningDutyDivisor limits the cost of planning when the state changes constantly. Planning
	// takes about 1/planningDutyDivisor of the elapsed time at most.
	planningDutyDivisor = 20
	// maxConcurrentHosts is the number of hosts contacted concurrently, and followTimeout is the
	// timeout per channel.
	maxConcurrentHosts = 8
	followTimeout      = 10 * time.Second
	// A failed follow is retried after minBackoff, and the delay doubles up to maxBackoff.
	minBackoff, maxBackoff = time.Minute, 24 * time.Hour
	// resendInterval is the interval for resending an unanswered Follow.
	resendInterval = 24 * time.Hour
)

// Syncer keeps the instance's follows in sync with users' subscriptions.
type Syncer struct{ o Options }

// New returns a Syncer.
func New(o Options) *Syncer { return &Syncer{o} }

// Run reconciles follows while this node is the leader, until ctx ends.
func (s *Syncer) Run(ctx context.Context) error {
	for ctx.Err() == nil {
		changed := s.o.Leader.Changed()
		if s.o.Leader.Leads() {
			s.lead(ctx)
			continue
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
	return nil
}

// backoff is the backoff state of a channel that could not be followed.
type backoff struct {
	delay time.Duration
	until time.Time
}

// leader is the in-memory state for one term of leadership.
type leader struct {
	*Syncer
	lastResend map[int64]time.Time // time of the last resend, by follow ID

	mu       sync.Mutex
	backoffs map[string]backoff // by channel ID
}

// lead reconciles follows until the node loses leadership or ctx ends.
func (s *Syncer) lead(ctx context.Context) {
	l := &leader{Syncer: s, lastResend: map[int64]time.Time{}, backoffs: map[string]backoff{}}
	tick := retry.NewTicker(pollInterval)
	var lastIndex uint64
	var nextCheck time.Time // when to reconcile even without a change
	var notBefore time.Time // earliest time of the next pass; see planningDutyDivisor
	failing := false
	for {
		changed := s.o.Leader.Changed()
		if ctx.Err() != nil {
			return
		}
		if !s.o.Leader.Leads() {
			return
		}
		// Get the index first, so that the queries see at least this state.
		start, index := time.Now(), s.o.Leader.Index()
		isDue := index != lastIndex || !s.o.Now().Before(nextCheck)
		isThrottled := start.Before(notBefore)
		if isDue && !isThrottled {
			planningTime, err := l.reconcile(ctx)
			if err != nil && !failing && ctx.Err() == nil {
				s.o.Log.Warn("failed to follow some subscribed channels; retrying", "error", err)
			}
			failing = err != nil
			if !failing {
				lastIndex = index
			}
			nextCheck = s.o.Now().Add(minBackoff) // a backoff may have ended by then
			notBefore = time.Now().Add(planningDutyDivisor * planningTime)
		}
		select {
		case <-tick.Next():
		case <-changed:
		case <-ctx.Done():
		}
	}
}

// plan lists the follows to start and end.
type plan struct {
	follow   map[string][]string // channel IDs, by host
	unfollow []int64             // follow IDs
}

// reconcile computes and executes a plan. It returns the time spent on planning.
func (l *leader) reconcile(ctx context.Context) (planningTime time.Duration, err error) {
	start := time.Now()
	p, err := l.plan(ctx)
	planningTime = time.Since(start)
	if err != nil {
		return planningTime, err
	}
	for _, id := range p.unfollow {
		if err := l.o.Flows.Unfollow(ctx, id); err != nil {
			return planningTime, err
		}
	}
	var tasks sync.WaitGroup
	slots := make(chan struct{}, maxConcurrentHosts)
	for host, ids := range p.follow {
		slots <- struct{}{}
		tasks.Go(func() {
			defer func() { <-slots }()
			l.followChannels(ctx, host, ids)
		})
	}
	tasks.Wait()
	return planningTime, nil
}

// plan compares users' subscriptions with the outgoing follows.
func (l *leader) plan(ctx context.Context) (p plan, err error) {
	subscribed, err := l.o.Subscriptions.Elsewhere(ctx) // subscribed remote channels
	if err != nil {
		return p, err
	}
	outgoing, err := l.o.Follows.Ours(ctx)
	if err != nil {
		return p, err
	}
	followedHosts, followsByActor := map[string]bool{}, map[string]*follows.Follow{}
	for i := range outgoing {
		f := &outgoing[i]
		followsByActor[f.Remote.URL] = f
		// An actor of the type Application stands for a whole instance.
		if f.Remote.Type == activitypub.TypeApplication && f.State == follows.Accepted {
			followedHosts[f.Remote.Host] = true
		}
	}
	now := l.o.Now()
	p.follow = map[string][]string{}
	for _, c := range subscribed {
		host := activitypub.HostOf(c.URL)
		// The follow of the whole instance already delivers this channel's videos.
		if followedHosts[host] {
			continue
		}
		ok, err := l.o.Admits(ctx, host, c.Name)
		if err != nil {
			return p, err
		}
		if !ok {
			continue
		}
		f := followsByActor[c.URL]
		// This channel's follow is needed, so remove it from the map. The next loop ends the
		// follows that remain in the map and exist only for subscribers (Quiet).
		delete(followsByActor, c.URL)
		needsFollow := f == nil || l.shouldResend(f, now)
		if needsFollow && !l.backingOff(c.URL, now) {
			p.follow[host] = append(p.follow[host], c.URL)
		}
	}
	for i := range outgoing {
		if f := &outgoing[i]; f.Quiet && followsByActor[f.Remote.URL] != nil {
			p.unfollow = append(p.unfollow, f.ID)
		}
	}
	return p, nil
}

// shouldResend reports whether an unanswered Follow is due to be resent, and if so records the
// attempt.
func (l *leader) shouldResend(f *follows.Follow, now time.Time) bool {
	isUnansweredSubscription := f.Quiet && f.State == follows.Pending
	if !isUnansweredSubscription || now.Sub(f.Created) < resendInterval || now.Sub(l.lastResend[f.ID]) < resendInterval {
		return false
	}
	l.lastResend[f.ID] = now
	return true
}

// backingOff reports whether a channel is in backoff.
func (l *leader) backingOff(id string, now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return now.Before(l.backoffs[id].until)
}

// followChannels follows channels on one host. After a temporary failure, the remaining channels
// back off too.
func (l *leader) followChannels(ctx context.Context, host string, ids []string) {
	for n, id := range ids {
		attemptCtx, cancel := context.WithTimeout(ctx, followTimeout)
		err := l.o.Flows.FollowQuietly(attemptCtx, id)
		cancel()
		switch {
		case ctx.Err() != nil:
			return
		case err == nil:
		case fetch.Temporary(err):
			l.o.Log.Info("instance with subscribed channels is unreachable; retrying", "host", host, "error", err)
			l.backOff(ids[n:]...)
			return
		default:
			l.o.Log.Info("failed to follow subscribed channel", "channel", id, "error", err)
			l.backOff(id)
		}
	}
}

// backOff starts or doubles the backoff of channels.
func (l *leader) backOff(ids ...string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, id := range ids {
		delay := min(max(2*l.backoffs[id].delay, minBackoff), maxBackoff)
		l.backoffs[id] = backoff{delay, l.o.Now().Add(delay)}
	}
}
