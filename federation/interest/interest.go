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
)

// Subscriptions lists the remote channels that local users subscribe to.
// subscriptions.Subscriptions implements it.
type Subscriptions interface {
	Elsewhere(ctx context.Context) ([]subscriptions.Channel, error)
}

// Follows lists outgoing follows. follows.Follows implements it.
type Follows interface {
	Ours(ctx context.Context) ([]follows.Follow, error)
}

// Flows starts and ends follows and notifies the remote actor. flows.Flows implements it.
type Flows interface {
	FollowQuietly(ctx context.Context, id string) error
	Unfollow(ctx context.Context, id int64) error
}

// Leader reports whether this node leads the cluster. cluster.Node implements it.
type Leader interface {
	Leads() bool
	// Changed returns a channel that is closed when leadership may have changed.
	Changed() <-chan struct{}
	// Index changes whenever the state does.
	Index() uint64
}

// Options configures an Interest.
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
	// beat is the interval for polling for state changes.
	beat = time.Second
	// share limits the time spent planning to 1/share when the state changes constantly.
	share = 20
	// asking is the number of hosts contacted concurrently, and patience the timeout per channel.
	asking   = 8
	patience = 10 * time.Second
	// A failed follow is retried after firstPause, and the delay doubles up to lastPause.
	firstPause, lastPause = time.Minute, 24 * time.Hour
	// again is the interval for resending an unanswered Follow.
	again = 24 * time.Hour
)

// Interest keeps the instance's follows in sync with users' subscriptions.
type Interest struct{ o Options }

// New returns an Interest.
func New(o Options) *Interest { return &Interest{o} }

// Run reconciles follows while this node is the leader, until ctx ends.
func (i *Interest) Run(ctx context.Context) error {
	for ctx.Err() == nil {
		changed := i.o.Leader.Changed()
		if i.o.Leader.Leads() {
			i.lead(ctx)
			continue
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
	return nil
}

// trouble is the backoff state of a channel that could not be followed.
type trouble struct {
	pause time.Duration
	until time.Time
}

// leader is the in-memory state for one term of leadership.
type leader struct {
	*Interest
	asked map[int64]time.Time // time of the last resend, by follow ID

	mu       sync.Mutex
	troubles map[string]trouble // by channel ID
}

func (i *Interest) lead(ctx context.Context) {
	l := &leader{Interest: i, asked: map[int64]time.Time{}, troubles: map[string]trouble{}}
	tick := time.NewTicker(beat)
	defer tick.Stop()
	var seen uint64
	var next time.Time // when to reconcile even without a change
	var free time.Time
	failing := false
	for {
		changed := i.o.Leader.Changed()
		if ctx.Err() != nil || !i.o.Leader.Leads() {
			return
		}
		// read first, so that the queries see at least this index
		begun, index := time.Now(), i.o.Leader.Index()
		if (index != seen || !i.o.Now().Before(next)) && !begun.Before(free) {
			cost, err := l.tend(ctx)
			if err != nil && !failing && ctx.Err() == nil {
				i.o.Log.Warn("failed to follow some subscribed channels; retrying", "error", err)
			}
			if failing = err != nil; !failing {
				seen = index
			}
			next, free = i.o.Now().Add(firstPause), time.Now().Add(share*cost)
		}
		select {
		case <-tick.C:
		case <-changed:
		case <-ctx.Done():
		}
	}
}

// plan lists the follows to start and end.
type plan struct {
	ask   map[string][]string // channel IDs, by host
	leave []int64             // follow IDs
}

// tend computes and executes a plan. cost is the time spent on planning.
func (l *leader) tend(ctx context.Context) (cost time.Duration, err error) {
	begun := time.Now()
	p, err := l.plan(ctx)
	cost = time.Since(begun)
	if err != nil {
		return cost, err
	}
	for _, id := range p.leave {
		if err := l.o.Flows.Unfollow(ctx, id); err != nil {
			return cost, err
		}
	}
	var all sync.WaitGroup
	room := make(chan struct{}, asking)
	for host, ids := range p.ask {
		room <- struct{}{}
		all.Go(func() {
			defer func() { <-room }()
			l.ask(ctx, host, ids)
		})
	}
	all.Wait()
	return cost, nil
}

// plan compares users' subscriptions with the outgoing follows.
func (l *leader) plan(ctx context.Context) (p plan, err error) {
	wanted, err := l.o.Subscriptions.Elsewhere(ctx)
	if err != nil {
		return p, err
	}
	ours, err := l.o.Follows.Ours(ctx)
	if err != nil {
		return p, err
	}
	whole, known := map[string]bool{}, map[string]*follows.Follow{}
	for i := range ours {
		f := &ours[i]
		known[f.Remote.URL] = f
		whole[f.Remote.Host] = whole[f.Remote.Host] || f.Remote.Type == activitypub.TypeApplication && f.State == follows.Accepted
	}
	now := l.o.Now()
	p.ask = map[string][]string{}
	for _, c := range wanted {
		host := activitypub.HostOf(c.URL)
		if whole[host] {
			continue
		}
		ok, err := l.o.Admits(ctx, host, c.Name)
		if err != nil {
			return p, err
		}
		if !ok {
			continue
		}
		f := known[c.URL]
		delete(known, c.URL)
		if (f == nil || l.waits(f, now)) && !l.rests(c.URL, now) {
			p.ask[host] = append(p.ask[host], c.URL)
		}
	}
	for i := range ours {
		if f := &ours[i]; f.Quiet && known[f.Remote.URL] != nil {
			p.leave = append(p.leave, f.ID)
		}
	}
	return p, nil
}

// waits reports whether an unanswered Follow is due to be resent, and if so records the attempt.
func (l *leader) waits(f *follows.Follow, now time.Time) bool {
	if !f.Quiet || f.State != follows.Pending || now.Sub(f.Created) < again || now.Sub(l.asked[f.ID]) < again {
		return false
	}
	l.asked[f.ID] = now
	return true
}

// rests reports whether a channel is in backoff.
func (l *leader) rests(id string, now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return now.Before(l.troubles[id].until)
}

// ask follows channels on one host. After a temporary failure, the remaining channels back off too.
func (l *leader) ask(ctx context.Context, host string, ids []string) {
	for n, id := range ids {
		one, cancel := context.WithTimeout(ctx, patience)
		err := l.o.Flows.FollowQuietly(one, id)
		cancel()
		switch {
		case ctx.Err() != nil:
			return
		case err == nil:
		case fetch.Temporary(err):
			l.o.Log.Info("instance with subscribed channels is unreachable; retrying", "host", host, "error", err)
			l.rest(ids[n:]...)
			return
		default:
			l.o.Log.Info("failed to follow subscribed channel", "channel", id, "error", err)
			l.rest(id)
		}
	}
}

// rest starts or doubles the backoff of channels.
func (l *leader) rest(ids ...string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, id := range ids {
		pause := min(max(2*l.troubles[id].pause, firstPause), lastPause)
		l.troubles[id] = trouble{pause, l.o.Now().Add(pause)}
	}
}
