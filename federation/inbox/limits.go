package inbox

import (
	"context"
	"errors"
	"hash/maphash"
	"sync"
	"time"

	"golang.org/x/time/rate"
)

const (
	// visits is how many requests an address may make in visitsIn: PeerTube's bound.
	visits, visitsIn = 500, 10 * time.Second
	// bodiesAtOnce bounds what is read or worked off at once for an address. Of those with more than small bytes there are fewer, for
	// an address and in all: what comes slowly takes memory meanwhile.
	bodiesAtOnce, largeOfAddress, largeAltogether, small = 64, 4, 32, 64 << 10

	// Unknown signers cost a request to their host, or to one that somebody names as theirs: so many in asksIn for an address and
	// for a host, and so many at once. Whoever forges names from one address, or from one site (of IPv6 the /48), does not use up what
	// the host has, nor what there is in all; and strangers not what there is for those with whom we have to do.
	asksByAddress, asksBySite, asksByHost, asksIn                          = 60, 120, 240, time.Minute
	asksOfAddress, asksOfSite, asksOfHost, asksOfStrangers, asksAltogether = 4, 16, 4, 48, 64

	// atOnce is how many activities of a host are worked off at once, waiting how many wait, for patience at the most: PeerTube
	// sends 30 at once, and gives up after 7 s.
	atOnce, waiting, patience = 4, 100, 5 * time.Second

	// letters is how many follows, answers to such, ends of such, offers of copies and reports a host, and an address, may send in lettersIn:
	// each is a write of its own on every node, while what is told of videos is written together. Names of hosts cost nothing, addresses do.
	letters, lettersIn = 60, time.Minute

	// remarks is how many comments and ratings, and ends of such, an address may send in remarksIn, for whatever hosts: these are written one
	// by one, too. That of a host is bounded by who takes them.
	remarks, remarksIn = 600, time.Minute

	// remembered bounds each table, at 50 to 120 bytes an entry.
	remembered = 16384
)

// put sets a value in a table of a bounded size. If it is full, any entry goes: whoever fills it knows not which.
func put[K comparable, V any](table map[K]V, key K, value V) {
	if _, has := table[key]; !has && len(table) >= remembered {
		for any := range table {
			delete(table, any)
			break
		}
	}
	table[key] = value
}

// meter bounds how often something happens to each key. Safe for concurrent use.
type meter struct {
	most int
	in   time.Duration

	mu    sync.Mutex
	known map[uint64]*rate.Limiter
}

func newMeter(most int, in time.Duration) *meter {
	return &meter{most: most, in: in, known: map[uint64]*rate.Limiter{}}
}

// allow reports whether key is within its rate limit, and if so counts one event.
func (m *meter) allow(key uint64, now time.Time) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	l := m.known[key]
	if l == nil {
		l = rate.NewLimiter(rate.Limit(float64(m.most)/m.in.Seconds()), m.most)
		put(m.known, key, l)
	}
	return l.AllowN(now, 1)
}

// places bounds how many are somewhere at once. Nobody waits. Safe for concurrent use.
type places struct {
	mu    sync.Mutex
	taken map[uint64]int
}

// take takes one of so many places of a key. Whoever got one calls leave.
func (p *places) take(key uint64, most int) (leave func(), ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.taken[key] >= most {
		return nil, false
	}
	if p.taken == nil {
		p.taken = map[uint64]int{}
	}
	p.taken[key]++
	return func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		if p.taken[key]--; p.taken[key] == 0 {
			delete(p.taken, key)
		}
	}, true
}

// place is one of so many of a key.
type place struct {
	key  uint64
	most int
}

// takeAll takes one of each of some places, or none.
func takeAll(of *places, all ...place) (leave func(), ok bool) {
	var taken []func()
	leave = func() {
		for _, l := range taken {
			l()
		}
	}
	for _, p := range all {
		l, ok := of.take(p.key, p.most)
		if !ok {
			leave()
			return nil, false
		}
		taken = append(taken, l)
	}
	return leave, true
}

// errBusy says that too many were there before.
var errBusy = errors.New("too many concurrent requests")

// queues let so many of each key in at once, and others wait in the order in which they came. Safe for concurrent use.
type queues struct {
	width int

	mu   sync.Mutex
	keys map[uint64]*queue
}

type queue struct {
	places chan struct{}
	users  int // inside or waiting
}

// enter waits for a place. Whoever got one calls leave.
func (q *queues) enter(ctx context.Context, key uint64) (leave func(), _ error) {
	q.mu.Lock()
	at := q.keys[key]
	if at == nil {
		if q.keys == nil {
			q.keys = map[uint64]*queue{}
		}
		at = &queue{places: make(chan struct{}, q.width)}
		q.keys[key] = at
	}
	if at.users >= q.width+waiting {
		q.mu.Unlock()
		return nil, errBusy
	}
	at.users++
	q.mu.Unlock()
	left := func() {
		q.mu.Lock()
		defer q.mu.Unlock()
		if at.users--; at.users == 0 {
			delete(q.keys, key)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	select {
	case at.places <- struct{}{}:
		return func() { <-at.places; left() }, nil
	case <-ctx.Done():
		left()
		return nil, errBusy
	}
}

// hash makes a key of texts that means nothing elsewhere.
func (in *Inbox) hash(of ...string) uint64 {
	var h maphash.Hash
	h.SetSeed(in.seed)
	for _, s := range of {
		_, _ = h.WriteString(s) // cannot fail
		_ = h.WriteByte(0)
	}
	return h.Sum64()
}
