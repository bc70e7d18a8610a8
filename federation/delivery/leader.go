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
)

const (
	// beat is the interval for polling for state changes and due retries. An idle poll is cheap.
	beat = 250 * time.Millisecond
	// pace is the minimum interval between checkpoints, which limits SD card wear.
	pace = 2 * time.Second
	// turn is the number of items that a host receives before it yields to other hosts.
	turn = 16
	// share limits the time spent listing followers to 1/share when the state changes constantly.
	share = 20
	// farewell is the timeout for the final checkpoint when the node stops or loses leadership.
	farewell = time.Second
)

// leader runs delivery for one term of leadership.
type leader struct {
	*Delivery
	book  *book
	press *press
	tasks sync.WaitGroup
	wake  chan struct{} // signaled when a worker or a checkpoint finishes

	// Owned by the goroutine that runs lead.
	index   uint64 // state index at the last complete poll
	looked  bool
	letter  int64     // ID of the last letter read
	listed  time.Time // when the followers were last listed
	cost    time.Duration
	failing bool
	waiting bool // waiting for the clock to be set
	wrote   time.Time

	searched time.Time // when findStreams last ran

	// pen allows one signature at a time. Each takes 6 ms of a board's core, and live streams need
	// the other cores.
	pen    chan struct{}
	faulty atomic.Bool // the last message failed to render

	mu              sync.Mutex
	talking, ailing int // active workers, and how many of them serve ailing hosts
	writing         bool
	unwritten       bool // the last checkpoint failed
}

// lead delivers until the node loses leadership or ctx ends.
func (d *Delivery) lead(ctx context.Context) {
	ctx, cancel := context.WithCancel(ctx)
	l := &leader{
		Delivery: d, book: newBook(d.o.Now(), d.o.Random), press: newPress(d.o), wake: make(chan struct{}, 1), pen: make(chan struct{}, 1),
	}
	defer l.end(ctx)
	defer l.tasks.Wait()
	defer cancel()
	l.tasks.Go(func() { l.count(ctx) })
	tick := time.NewTicker(beat)
	defer tick.Stop()
	for ticked := true; ; {
		changed := d.o.Leader.Changed()
		if ctx.Err() != nil || !d.o.Leader.Leads() {
			return
		}
		if ticked {
			l.attend(ctx)
		}
		l.keep(ctx)
		l.deliver(ctx)
		ticked = false
		select {
		case <-tick.C:
			ticked = true
		case <-l.wake:
		case <-changed:
		case <-ctx.Done():
		}
	}
}

// attend polls the state, queues the hosts that have work and updates the metrics.
func (l *leader) attend(ctx context.Context) {
	if err := errors.Join(l.look(ctx), l.findStreams(ctx)); err != nil != l.failing && ctx.Err() == nil {
		if l.failing = err != nil; l.failing {
			l.o.Log.Warn("failed to read the delivery queue; retrying", "error", err)
		}
	}
	waiting, failing := l.book.line(l.o.Now())
	l.metrics.waiting.Set(float64(waiting))
	l.metrics.failing.Set(float64(failing))
	if sane := l.o.Sane(); sane || waiting > 0 {
		if !sane && !l.waiting {
			l.o.Log.Warn("federation delivery paused until the system clock is set")
		}
		l.waiting = !sane
	}
}

// look reads new letters, the log position and the audience if the state has changed.
func (l *leader) look(ctx context.Context) error {
	index := l.o.Facts.Index() // read first, so that the queries see at least this index
	if l.looked && index == l.index {
		return nil
	}
	if !l.looked {
		// Catch up, so that a letter delivered by the previous leader is not resent after a later
		// one.
		if err := l.o.Leader.Consistent(ctx); err != nil {
			return err
		}
	}
	now := l.o.Now()
	var letters []letter
	err := l.o.Facts.Read(ctx, func(q state.Querier) (err error) {
		letters, err = readLetters(ctx, q, l.letter)
		if err != nil {
			return err
		}
		if l.looked {
			return l.readRetries(ctx, q, now)
		}
		cursors, err := readCursors(ctx, q)
		if err != nil {
			return err
		}
		troubles, err := readTroubles(ctx, q, math.MaxInt64)
		if err == nil {
			l.book.load(cursors, letters, troubles, now)
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("read delivery state: %w", err)
	}
	// Read the audience last. It then includes every follower that a letter accepts, and that
	// follower's cursor starts no later than the position read here.
	last, err := l.o.Catalog.LastNews(ctx)
	if err != nil {
		return fmt.Errorf("read latest outbox position: %w", err)
	}
	begun := time.Now()
	if l.looked && len(letters) == 0 && begun.Sub(l.listed) < share*l.cost {
		l.book.tell(last)
		return nil // l.index is unchanged, so a later poll lists the audience
	}
	audience, err := l.o.Follows.Audience(ctx)
	if err != nil {
		return fmt.Errorf("read followers: %w", err)
	}
	l.listed, l.cost = begun, time.Since(begun)
	l.book.refresh(audience, letters, last, now)
	if len(letters) > 0 {
		l.letter = letters[len(letters)-1].id
	}
	l.index, l.looked = index, true
	return nil
}

// deliver starts workers for queued hosts, up to Options.Hosts. Ailing hosts get at most half of
// the slots, so that they cannot delay healthy ones.
func (l *leader) deliver(ctx context.Context) {
	if !l.o.Sane() {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for l.talking < l.o.Hosts {
		h, ailing := l.book.take(l.ailing < max(l.o.Hosts/2, 1))
		if h == nil {
			return
		}
		l.talking++
		if ailing {
			l.ailing++
		}
		l.tasks.Go(func() {
			l.talk(ctx, h)
			l.mu.Lock()
			defer l.mu.Unlock()
			l.talking--
			if ailing {
				l.ailing--
			}
			l.stir()
		})
	}
}

func (l *leader) stir() {
	select {
	case l.wake <- struct{}{}:
	default:
	}
}

// talk delivers up to turn items to h, in order.
func (l *leader) talk(ctx context.Context, h *host) {
	defer func() { l.book.leave(h, l.o.Now()) }()
	for range turn {
		i, ok := l.book.next(h, l.o.Now())
		if !ok || !l.o.Sane() {
			return
		}
		r := l.hand(ctx, &i)
		if ctx.Err() != nil {
			return // the outcome is unknown
		}
		lost, over := l.book.settle(h, i, r, l.o.Now())
		if lost {
			l.o.Log.Info("deliveries to remote instance have failed for a week; retrying daily", "host", h.name, "error", failureText.Replace(r.error))
		}
		if over {
			if err := l.forget(ctx, i.inbox); err != nil && ctx.Err() == nil {
				l.o.Log.Warn("failed to remove followers of deleted inbox; retrying in a day", "inbox", i.inbox, "error", err)
			}
		}
	}
}

// forget removes all followers that use a deleted inbox.
func (l *leader) forget(ctx context.Context, inbox string) error {
	for others := 0; ; {
		some, _, err := l.o.Follows.Followers(ctx, follows.Filter{Host: activitypub.HostOf(inbox), Start: others, Count: 100, Old: true})
		if err != nil || len(some) == 0 {
			return err
		}
		for _, f := range some {
			if cmp.Or(f.Remote.SharedInbox, f.Remote.Inbox) != inbox {
				others++
			} else if err := l.o.Follows.Forget(ctx, f.Remote.URL); err != nil {
				return err
			}
		}
	}
}

// keep starts a checkpoint if one is due. Progress is batched for the pace interval unless a host
// is waiting for its first cursor to be committed.
func (l *leader) keep(ctx context.Context) {
	now := time.Now()
	since, urgent := l.book.unwritten()
	l.mu.Lock()
	defer l.mu.Unlock()
	if since.IsZero() || l.writing || now.Sub(l.wrote) < pace || !urgent && l.o.Now().Sub(since) < pace {
		return
	}
	l.writing, l.wrote = true, now
	l.tasks.Go(func() {
		err := l.write(ctx)
		l.mu.Lock()
		defer l.mu.Unlock()
		if err != nil && ctx.Err() == nil && !l.unwritten {
			l.o.Log.Warn("failed to save delivery progress; retrying", "error", err)
		}
		l.writing, l.unwritten = false, err != nil
		l.stir()
	})
}

func (l *leader) write(ctx context.Context) error {
	n := l.book.note(l.o.Now())
	_, err := l.o.Proposer.Propose(ctx, n)
	l.book.wrote(&n, err == nil, l.o.Now())
	return err
}

// end commits the remaining progress, so that the next leader repeats fewer deliveries.
func (l *leader) end(ctx context.Context) {
	l.metrics.waiting.Set(0)
	l.metrics.failing.Set(0)
	if since, _ := l.book.unwritten(); since.IsZero() {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), farewell)
	defer cancel()
	_ = l.write(ctx) // on failure, the next leader resumes from the previous checkpoint
}
