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

// Subscriptions knows the channels that somebody here has subscribed to. subscriptions.Subscriptions is one.
type Subscriptions interface {
	Elsewhere(ctx context.Context) ([]subscriptions.Channel, error)
}

// Follows knows whom we follow. follows.Follows is one.
type Follows interface {
	Ours(ctx context.Context) ([]follows.Follow, error)
}

// Flows changes that, and tells the other side. flows.Flows is one.
type Flows interface {
	FollowQuietly(ctx context.Context, id string) error
	Unfollow(ctx context.Context, id int64) error
}

// Leader says whether this node leads the cluster. cluster.Node is one.
type Leader interface {
	Leads() bool
	// Changed is closed when that may have changed.
	Changed() <-chan struct{}
	// Index changes whenever the state does.
	Index() uint64
}

// Options are what an Interest needs.
type Options struct {
	Subscriptions Subscriptions
	Follows       Follows
	Flows         Flows
	Leader        Leader
	// Admits says whether anything of a host, and of some actors there ("name@host"), is wanted here.
	Admits func(ctx context.Context, host string, actors ...string) (bool, error)
	Now    func() time.Time
	Log    *slog.Logger
}

const (
	// beat is how often it is looked whether the state has changed.
	beat = time.Second
	// share is the part of the time that may go into looking, when the state changes all the time: one in so many.
	share = 20
	// asking is how many hosts are asked at once, patience how long one has to answer.
	asking   = 8
	patience = 10 * time.Second
	// A channel that cannot be followed is left alone for firstPause, then for twice as long each time, lastPause at most.
	firstPause, lastPause = time.Minute, 24 * time.Hour
	// again is when somebody is asked anew who has said neither yes nor no.
	again = 24 * time.Hour
)

// Interest keeps whom we follow as subscribers want it.
type Interest struct{ o Options }

// New makes one.
func New(o Options) *Interest { return &Interest{o} }

// Run works while this node leads, until ctx ends.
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

// trouble is a channel that could not be followed.
type trouble struct {
	pause time.Duration
	until time.Time
}

// leader is what the node that leads remembers.
type leader struct {
	*Interest
	asked map[int64]time.Time // when, of follows that were asked for anew

	mu       sync.Mutex
	troubles map[string]trouble // by the channel's id
}

func (i *Interest) lead(ctx context.Context) {
	l := &leader{Interest: i, asked: map[int64]time.Time{}, troubles: map[string]trouble{}}
	tick := time.NewTicker(beat)
	defer tick.Stop()
	var seen uint64
	var next time.Time // when it is looked though nothing has changed
	var free time.Time
	failing := false
	for {
		changed := i.o.Leader.Changed()
		if ctx.Err() != nil || !i.o.Leader.Leads() {
			return
		}
		begun, index := time.Now(), i.o.Leader.Index() // before the reads, which see this change or a later one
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

// plan is what is to be done.
type plan struct {
	ask   map[string][]string // ids of channels, by host
	leave []int64             // follows
}

// tend does what is to be done now. It says how long it took to find out.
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

// plan compares what users want with whom we follow.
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

// waits says whether it is time to ask anew, and remembers that it is done.
func (l *leader) waits(f *follows.Follow, now time.Time) bool {
	if !f.Quiet || f.State != follows.Pending || now.Sub(f.Created) < again || now.Sub(l.asked[f.ID]) < again {
		return false
	}
	l.asked[f.ID] = now
	return true
}

// rests says whether a channel is left alone.
func (l *leader) rests(id string, now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return now.Before(l.troubles[id].until)
}

// ask asks a host whether we may follow its channels. When it does not answer for one, the others wait as long.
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

// rest leaves channels alone for a while.
func (l *leader) rest(ids ...string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, id := range ids {
		pause := min(max(2*l.troubles[id].pause, firstPause), lastPause)
		l.troubles[id] = trouble{pause, l.o.Now().Add(pause)}
	}
}
