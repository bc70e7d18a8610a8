package delivery

import (
	"slices"
	"sync"
	"time"

	"shoal/federation/activitypub"
	"shoal/federation/follows"
	"shoal/internal/catalog"
)

const (
	// stubborn is how many times a reachable inbox may refuse a message, over about an hour, before
	// the message is skipped. This keeps one message from blocking the rest forever.
	stubborn = 8
	// most limits the cursors, and the failure records, that one checkpoint takes from the inboxes.
	most = 1000
)

// book is the leader's in-memory delivery schedule for all inboxes. It does no I/O and is safe for
// concurrent use.
type book struct {
	random func() float64

	mu      sync.Mutex
	last    int64 // latest position in the news log
	hosts   map[string]*host
	inboxes map[string]*inbox
	turns   uint64
	lines   [2][]*host     // queues of hosts with work: healthy, then ailing
	heard   time.Time      // time of the last response from any host
	streams []catalog.News // of the running streams that failing inboxes may have missed

	// Progress that is not yet committed, in addition to inbox.moved and trouble.changed.
	changed time.Time // time of the oldest uncommitted change, or zero
	joined  int       // number of inboxes whose first cursor is not committed
	left    []string
	done    []int64 // IDs of finished letters
	well    []string
}

// host is a remote host with one or more inboxes.
type host struct {
	name    string
	inboxes map[string]*inbox
	trouble trouble   // set if the host is unreachable or asks for a delay
	rest    time.Time // paused until then because of a local problem
	slow    bool      // its last response was slow
	queued  bool
	busy    bool
	lane    int // index in book.lines of the queue it was taken from
}

// ailing reports whether the host is slow or failing, so that a request may tie up a worker.
func (h *host) ailing() bool { return h.slow || h.trouble.failures > 0 }

// inbox is a remote inbox that receives news or has queued letters.
type inbox struct {
	url     string
	host    *host
	follows []string // names of the local actors that it follows
	news    bool
	seen    int64
	// even is the value of seen when the inbox was last fully caught up. The inbox may have missed
	// later entries, because a subject moves to the end of the log when it changes.
	even    int64
	known   bool // a cursor is committed, though it may be stale
	moved   bool // the cursor needs to be committed
	letters []int64
	trouble trouble
	refused [2]int    // refusals of the next news entry and of the next letter
	spared  time.Time // receives no forwarded activities until then
	turn    uint64    // value of book.turns when it was last served
}

// item is one unit of delivery: a letter or, if letter is 0, the news entry after cursor.
type item struct {
	inbox   string
	follows []string
	letter  int64
	cursor  int64
	even    int64
	last    int64
	spared  bool // skip forwarded activities
}

// kind returns the item's index in inbox.refused.
func (i *item) kind() int { return int(min(i.letter, 1)) }

func newBook(now time.Time, random func() float64) *book {
	return &book{random: random, heard: now, hosts: map[string]*host{}, inboxes: map[string]*inbox{}}
}

// load restores the progress that an earlier leader committed.
func (b *book) load(cursors []cursor, letters []letter, troubles map[string]trouble, now time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, l := range letters {
		b.inbox(l.inbox) // refresh adds the letters
	}
	for _, c := range cursors {
		in := b.inbox(c.URL)
		in.news, in.known, in.seen, in.even = true, true, c.Seen, c.Even
	}
	for subject, t := range troubles {
		t.lost = min(now.Sub(t.since), t.next.Sub(t.since)) >= patience
		switch h, in := b.hosts[subject], b.inboxes[subject]; {
		case h != nil:
			h.trouble = t
		case in != nil:
			in.trouble = t
		default:
			b.well = append(b.well, subject)
			b.change(now)
		}
	}
}

// inbox returns the inbox for url, creating it if needed. An invalid URL gets the host "".
func (b *book) inbox(url string) *inbox {
	in := b.inboxes[url]
	if in == nil {
		name := activitypub.HostOf(url)
		h := b.hosts[name]
		if h == nil {
			h = &host{name: name, inboxes: map[string]*inbox{}}
			b.hosts[name] = h
		}
		in = &inbox{url: url, host: h}
		b.inboxes[url], h.inboxes[url] = in, in
	}
	return in
}

// change records that there is uncommitted progress.
func (b *book) change(now time.Time) {
	if b.changed.IsZero() {
		b.changed = now
	}
}

// refresh updates the audience and the log position, and queues new letters. The cursor of a new
// inbox starts at last.
func (b *book) refresh(audience []follows.Receiver, letters []letter, last int64, now time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.last = last
	for _, l := range letters {
		in := b.inbox(l.inbox)
		in.letters = append(in.letters, l.id)
	}
	named := make(map[string]bool, len(audience))
	for _, r := range audience {
		named[r.Inbox] = true
		in := b.inbox(r.Inbox)
		in.follows = r.Locals
		if !in.news {
			in.news, in.seen, in.even, in.known, in.moved = true, last, last, false, true
			b.joined++
			b.change(now)
		}
	}
	for url, in := range b.inboxes {
		if in.news && !named[url] {
			if !in.known {
				b.joined--
			}
			in.news, in.follows, in.known, in.moved = false, nil, false, false
			b.left = append(b.left, url)
			b.change(now)
		}
		b.tidy(in, now)
	}
}

// tell updates the log position without changing the audience.
func (b *book) tell(last int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.last = last
}

// tidy removes an inbox that has no news subscription and no letters, and its host if that has no
// other inbox.
func (b *book) tidy(in *inbox, now time.Time) {
	if in.news || len(in.letters) > 0 || b.inboxes[in.url] != in {
		return
	}
	delete(b.inboxes, in.url)
	delete(in.host.inboxes, in.url)
	b.forget(in.url, &in.trouble, now)
	if h := in.host; len(h.inboxes) == 0 {
		delete(b.hosts, h.name)
		b.forget(h.name, &h.trouble, now)
	}
}

func (b *book) forget(subject string, t *trouble, now time.Time) {
	if t.failures > 0 || t.changed {
		b.well = append(b.well, subject)
		b.change(now)
	}
}

// line queues the hosts that have work due. It returns the numbers of inboxes that have pending
// work and that are failing.
func (b *book) line(now time.Time) (waiting, failing int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, h := range b.hosts {
		b.queue(h, now)
		for _, in := range h.inboxes {
			if in.pending(b.last) {
				waiting++
			}
			if h.trouble.failures > 0 || in.trouble.failures > 0 {
				failing++
			}
		}
	}
	return waiting, failing
}

func (b *book) queue(h *host, now time.Time) {
	if h.busy || h.queued || b.due(h, now) == nil {
		return
	}
	h.queued = true
	i := lane(h)
	b.lines[i] = append(b.lines[i], h)
}

func lane(h *host) int {
	if h.ailing() {
		return 1
	}
	return 0
}

func (in *inbox) pending(last int64) bool { return len(in.letters) > 0 || in.news && in.seen < last }

// due returns the least recently served inbox of h that has work due, or nil. A host gets nothing
// while the first cursor of one of its inboxes is uncommitted, because a new leader would start
// that inbox at a later position.
func (b *book) due(h *host, now time.Time) *inbox {
	if tooEarly(now, h.rest) {
		return nil
	}
	var first *inbox
	for _, in := range h.inboxes {
		if in.news && !in.known {
			return nil
		}
		urgent := b.missesStream(in)
		waits := tooEarly(now, h.trouble.due(urgent)) || tooEarly(now, in.trouble.due(urgent))
		if in.pending(b.last) && !waits && (first == nil || in.turn < first.turn) {
			first = in
		}
	}
	return first
}

// take dequeues a host and marks it busy, or returns nil. Healthy hosts come first, and ailing ones
// are taken only if more is true.
func (b *book) take(more bool) (h *host, ailing bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for i := range b.lines {
		if len(b.lines[i]) > 0 && (i == 0 || more) {
			h = b.lines[i][0]
			b.lines[i] = b.lines[i][1:]
			h.queued, h.busy, h.lane = false, true, i
			return h, i == 1
		}
	}
	return nil, false
}

// leave releases a host and requeues it if it has more work due.
func (b *book) leave(h *host, now time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	h.busy = false
	if b.hosts[h.name] == h {
		b.queue(h, now)
	}
}

// next returns the next item to deliver to h.
func (b *book) next(h *host, now time.Time) (item, bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	in := b.due(h, now)
	// A host that has become ailing must give up its slot in the healthy lane.
	if in == nil || lane(h) > h.lane {
		return item{}, false
	}
	b.turns++
	in.turn = b.turns
	i := item{inbox: in.url, follows: in.follows, cursor: in.seen, even: in.even, last: b.last, spared: now.Before(in.spared)}
	if len(in.letters) > 0 {
		i.letter = in.letters[0]
	}
	return i, true
}

// settle records the result of a delivery. lost reports that the host or inbox has just exceeded
// patience. over reports that the inbox answered 410 Gone after an earlier failure. A first 410 is
// retried a day later, so that one mistaken response does not remove followers.
func (b *book) settle(h *host, i item, r result, now time.Time) (lost, over bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if r.answered {
		b.answer(now)
	}
	if r.took > 0 && !r.hearsay {
		h.slow = r.took > slow
	}
	in := b.inboxes[i.inbox]
	if in == nil { // unsubscribed during the delivery
		return false, false
	}
	if r.took >= slow && r.hearsay {
		in.spared = now.Add(spare)
	}
	extra := in.trouble.paused(now)
	switch r.fate {
	case passed:
		if r.answered {
			b.clear(&h.trouble, now)
			b.clear(&in.trouble, now)
		}
		b.advance(in, i, r, now)
	case gone:
		b.clear(&h.trouble, now)
		over = !extra && in.trouble.failures > 0 && in.trouble.error == r.error // the previous failure was a 410 too
		lost = in.trouble.fail(now, r.error, daily, b.random())
		b.giveUp(in, now)
	case refused:
		b.clear(&h.trouble, now)
		lost = in.trouble.fail(now, r.error, r.wait, b.random())
		if !extra {
			in.refused[i.kind()]++
		}
		if in.refused[i.kind()] >= stubborn {
			b.advance(in, i, r, now)
			in.trouble.next = now // the next message may be accepted
		}
		if in.trouble.lost {
			b.giveUp(in, now)
		}
	case away:
		lost = h.trouble.fail(now, r.error, r.wait, b.random())
		if h.trouble.lost {
			for _, in := range h.inboxes {
				b.giveUp(in, now)
			}
		}
	case ours:
		h.rest = now.Add(r.wait)
		return false, false
	}
	b.change(now)
	return lost, over
}

func (b *book) clear(t *trouble, now time.Time) {
	if t.failures > 0 {
		t.clear()
		b.change(now)
	}
}

// advance moves an inbox past a delivered or skipped item.
func (b *book) advance(in *inbox, i item, r result, now time.Time) {
	in.refused[i.kind()] = 0
	switch {
	case i.letter > 0:
		if k := slices.Index(in.letters, i.letter); k >= 0 {
			in.letters = slices.Delete(in.letters, k, k+1)
			b.done = append(b.done, i.letter)
		}
	case in.news && r.seen > in.seen:
		in.seen, in.moved = r.seen, true
		if r.even {
			in.even = r.seen
		}
	}
	b.change(now)
	b.tidy(in, now)
}

// giveUp drops an inbox's letters.
func (b *book) giveUp(in *inbox, now time.Time) {
	b.done = append(b.done, in.letters...)
	in.letters = nil
	b.tidy(in, now)
}

// answer records a response from any host. After a period without responses, the hosts that began
// to fail during it are retried at once, because the local network was probably down.
func (b *book) answer(now time.Time) {
	before := b.heard
	b.heard = now
	if now.Sub(before) < firstPause {
		return
	}
	for _, h := range b.hosts {
		if t := &h.trouble; t.failures > 0 && t.since.After(before) && now.Sub(t.since) >= firstPause {
			t.next = now
		}
	}
}

// followers returns the healthy inboxes that follow one of the named local actors.
func (b *book) followers(names []string) (urls []string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, in := range b.inboxes {
		if in.news && !in.host.ailing() && in.trouble.failures == 0 && meant(names, in.follows) {
			urls = append(urls, in.url)
		}
	}
	slices.Sort(urls)
	return urls
}
