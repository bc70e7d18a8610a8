package delivery

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"shoal/cluster/state"
	"shoal/federation/activitypub"
	"shoal/federation/follows"
)

const (
	// beat is how often it is looked whether the state has changed, or somebody's pause is over. It costs nothing when nothing has.
	beat = 250 * time.Millisecond
	// pace is how often outcomes are written at most: a write wears a card.
	pace = 2 * time.Second
	// turn is how much a host gets before others that wait have theirs.
	turn = 16
	// share is the part of the time that may go into listing who follows, when the state changes all the time: one in so many.
	share = 20
	// farewell is how long a node that stops, or leads no more, takes to write down what it knows.
	farewell = time.Second
)

// leader delivers while its node leads.
type leader struct {
	*Delivery
	book  *book
	press *press
	tasks sync.WaitGroup
	wake  chan struct{} // a place is free, or a write has ended

	// of the loop's goroutine
	index   uint64 // of the state, when it was looked at
	looked  bool
	letter  int64     // the last one that was read
	listed  time.Time // when it was listed who follows
	cost    time.Duration
	failing bool
	waiting bool // for the clock
	wrote   time.Time

	pen    chan struct{} // one signs at a time: a signature keeps a board's core busy for 6 ms, and lives need the others
	faulty atomic.Bool   // the last message could not be made

	mu              sync.Mutex
	talking, ailing int // hosts
	writing         bool
	unwritten       bool // the last write failed
}

// lead works until the node leads no more or ctx ends.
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

// attend finds out for whom there is something.
func (l *leader) attend(ctx context.Context) {
	if err := l.look(ctx); err != nil != l.failing && ctx.Err() == nil {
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

// look reads what there is to be told, and to whom, if the state has changed.
func (l *leader) look(ctx context.Context) error {
	index := l.o.Facts.Index() // before the reads, which see this change or a later one
	if l.looked && index == l.index {
		return nil
	}
	if !l.looked {
		// A letter that the last leader has delivered must not follow on a later one.
		if err := l.o.Leader.Consistent(ctx); err != nil {
			return err
		}
	}
	now := l.o.Now()
	var letters []letter
	err := l.o.Facts.Read(ctx, func(q state.Querier) (err error) {
		letters, err = readLetters(ctx, q, l.letter)
		if err != nil || l.looked {
			return err
		}
		cursors, err := readCursors(ctx, q)
		if err != nil {
			return err
		}
		troubles, err := readTroubles(ctx, q)
		if err == nil {
			l.book.load(cursors, letters, troubles, now)
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("read delivery state: %w", err)
	}
	// The audience last: whoever a letter says yes to is in it, and begins with news that came before.
	last, err := l.o.Catalog.LastNews(ctx)
	if err != nil {
		return fmt.Errorf("read latest outbox position: %w", err)
	}
	begun := time.Now()
	if l.looked && len(letters) == 0 && begun.Sub(l.listed) < share*l.cost {
		l.book.tell(last)
		return nil // the index stays: the rest is read soon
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

// deliver talks to hosts for which there is something, as many at once as there is room for. Those that may keep us waiting get half of
// it at most, so that the others need not wait for them.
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

// talk gives a host what it is to get, one thing after another.
func (l *leader) talk(ctx context.Context, h *host) {
	defer func() { l.book.leave(h, l.o.Now()) }()
	for range turn {
		i, ok := l.book.next(h, l.o.Now())
		if !ok || !l.o.Sane() {
			return
		}
		r := l.hand(ctx, &i)
		if ctx.Err() != nil {
			return // nobody knows how it went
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

// forget drops whoever follows through an inbox that is no more.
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

// keep writes outcomes down if it is time: those that a host waits for at once, others together.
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

// end writes down what is known yet: it spares others a repetition.
func (l *leader) end(ctx context.Context) {
	l.metrics.waiting.Set(0)
	l.metrics.failing.Set(0)
	if since, _ := l.book.unwritten(); since.IsZero() {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), farewell)
	defer cancel()
	_ = l.write(ctx) // whoever leads next begins from what was written before
}
