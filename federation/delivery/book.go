package delivery

import (
	"slices"
	"sync"
	"time"

	"shoal/federation/activitypub"
	"shoal/federation/follows"
)

const (
	// stubborn is how often an inbox that answers may refuse one message before that is left out: an hour's worth. What it does not
	// take must not keep the rest from it for ever.
	stubborn = 8
	// most is how many rows of a table one command changes.
	most = 1000
)

// book is what the node that leads knows of all inboxes. It does no I/O. Safe for concurrent use.
type book struct {
	random func() float64

	mu      sync.Mutex
	last    int64 // of our news
	hosts   map[string]*host
	inboxes map[string]*inbox
	turns   uint64
	lines   [2][]*host // those with something to do: well, ailing
	heard   time.Time  // when any host answered last

	// What the state does not know yet, beside what is marked in inboxes and troubles.
	changed time.Time // since when; zero for nothing
	joined  int       // inboxes that are new
	left    []string
	done    []int64 // letters
	well    []string
}

// host is one with inboxes.
type host struct {
	name    string
	inboxes map[string]*inbox
	trouble trouble   // it does not answer, or asks for time
	rest    time.Time // until when it waits for something of ours
	slow    bool      // it has kept somebody waiting lately
	queued  bool
	busy    bool
	lane    int // in which it waited
}

// ailing says whether somebody who talks to this host may have to wait.
func (h *host) ailing() bool { return h.slow || h.trouble.failures > 0 }

// inbox is one that gets news, or has letters.
type inbox struct {
	url     string
	host    *host
	follows []string // names of ours
	news    bool
	seen    int64
	even    int64 // seen, when it last had all that there was: what is newer may have been passed over, since it moved on
	known   bool  // the state has its cursor, be it an older one
	moved   bool  // the state has an older one
	letters []int64
	trouble trouble
	refused [2]int    // how often the next news, and the next letter, were not taken
	spared  time.Time // until when it gets nothing that others wrote
	turn    uint64    // when it had its last one
}

// item is one thing to deliver: a letter, or, if that is 0, the news after the cursor.
type item struct {
	inbox   string
	follows []string
	letter  int64
	cursor  int64
	even    int64
	last    int64
	spared  bool // what others wrote
}

// kind is its place in refused.
func (i *item) kind() int { return int(min(i.letter, 1)) }

func newBook(now time.Time, random func() float64) *book {
	return &book{random: random, heard: now, hosts: map[string]*host{}, inboxes: map[string]*inbox{}}
}

// load takes what an earlier leader has written down.
func (b *book) load(cursors []cursor, letters []letter, troubles map[string]trouble, now time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, l := range letters {
		b.inbox(l.inbox) // refresh gives it its letters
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

// inbox gives an inbox, which it makes if there is none. An address that leads nowhere has the host "".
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

// change notes that there is something to write.
func (b *book) change(now time.Time) {
	if b.changed.IsZero() {
		b.changed = now
	}
}

// refresh takes what there is to be told, and to whom. Who is new begins after last.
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

// tell notes that there are later news, for the same inboxes.
func (b *book) tell(last int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.last = last
}

// tidy forgets an inbox that gets nothing any more, and its host with the last one.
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

// line has the hosts wait in line for which there is something to do.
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

// due gives the inbox of a host whose turn it is, nil if there is nothing to do for any. While the state does not know yet from
// where on an inbox gets news, its host gets nothing: another leader would begin later.
func (b *book) due(h *host, now time.Time) *inbox {
	if tooEarly(now, h.trouble.next) || tooEarly(now, h.rest) {
		return nil
	}
	var first *inbox
	for _, in := range h.inboxes {
		if in.news && !in.known {
			return nil
		}
		if in.pending(b.last) && !tooEarly(now, in.trouble.next) && (first == nil || in.turn < first.turn) {
			first = in
		}
	}
	return first
}

// take gives the first host in line and makes it busy; nil if nobody waits. Hosts that are well go first, others only if more says so.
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

// leave gives a host back. If there is more to do it waits in line again.
func (b *book) leave(h *host, now time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	h.busy = false
	if b.hosts[h.name] == h {
		b.queue(h, now)
	}
}

// next gives what a host is to get now.
func (b *book) next(h *host, now time.Time) (item, bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	in := b.due(h, now)
	if in == nil || lane(h) > h.lane { // it took a place that was not meant for such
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

// settle notes how it went. It says whether somebody counts as lost from now on, and whether the inbox is gone for certain: that is
// said twice, a day apart, before anybody is forgotten for a mistake.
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
	if in == nil { // it had only news, which it gets no more
		return false, false
	}
	if r.took >= slow && r.hearsay {
		in.spared = now.Add(spare)
	}
	switch r.fate {
	case passed:
		if r.answered {
			b.clear(&h.trouble, now)
			b.clear(&in.trouble, now)
		}
		b.advance(in, i, r, now)
	case gone:
		b.clear(&h.trouble, now)
		over = in.trouble.failures > 0 && in.trouble.error == r.error // the previous failure was a 410 too
		lost = in.trouble.fail(now, r.error, daily, b.random())
		b.giveUp(in, now)
	case refused:
		b.clear(&h.trouble, now)
		lost = in.trouble.fail(now, r.error, r.wait, b.random())
		if in.refused[i.kind()]++; in.refused[i.kind()] >= stubborn {
			b.advance(in, i, r, now)
			in.trouble.next = now // the next one may be taken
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

// advance notes that an item is done with.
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

// answer notes that somebody answered. Who began to fail when nobody did, and has done so for a while, is tried again at once: it
// was our own network.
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

// followers lists the inboxes that follow one of these names, and are well.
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
