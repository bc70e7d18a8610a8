package delivery

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/goleak"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/federation/activitypub"
	"shoal/federation/follows"
	"shoal/federation/publish"
	"shoal/internal/catalog"
	"shoal/internal/network/fetch"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const instance = "https://shoal.example/accounts/peertube"

// world is the state, and all that changes in it beside deliveries.
type world struct {
	*fsmtest.State
	writes  atomic.Int64
	noted   chan struct{} // the first write is done
	once    sync.Once
	changes atomic.Uint64

	mu       sync.Mutex
	last     int64
	news     map[string]catalog.News // by video
	audience []follows.Receiver
	lives    []catalog.Video
	told     int // how often messages were made
	broken   string
	settling time.Duration // how long messages take
}

// newWorld makes an empty one, which knows some commands of a test's own.
func newWorld(t testing.TB, known ...state.Command) *world {
	time.Sleep(time.Until(fsmtest.Epoch.Add(time.Hour))) // in a bubble it is 2000, and the state's time does not go back
	return &world{State: fsmtest.New(t, func(reg *state.Registry) {
		Register(reg)
		reg.Add(known...)
	}), news: map[string]catalog.News{}, noted: make(chan struct{})}
}

// Propose implements state.Proposer, with the time that it is.
func (w *world) Propose(ctx context.Context, c state.Command) (any, error) {
	w.SetNow(time.Now())
	v, err := w.State.Propose(ctx, c)
	if _, ok := c.(checkpoint); ok {
		w.writes.Add(1)
		w.once.Do(func() { close(w.noted) })
	}
	return v, err
}

// Index implements state.Reader.
func (w *world) Index() uint64 { return w.State.Index() + w.changes.Load() }

// change is something that others may know of a video.
func (w *world) change(video string, gone bool) int64 {
	w.mu.Lock()
	w.last++
	n, ok := w.news[video]
	if !ok {
		n = catalog.News{Video: video, First: w.last, Account: "alice", Channel: "venue"}
	}
	switch {
	case gone:
		n.Since = n.First
	case !ok || n.Gone:
		n.Since = w.last
	}
	n.Seq, n.Gone = w.last, gone
	w.news[video] = n
	w.mu.Unlock()
	w.changes.Add(1)
	return n.Seq
}

func (w *world) follow(inboxes ...string) {
	w.mu.Lock()
	for _, inbox := range inboxes {
		w.audience = append(w.audience, follows.Receiver{Inbox: inbox, Host: activitypub.HostOf(inbox), Locals: []string{"venue"}})
	}
	w.mu.Unlock()
	w.changes.Add(1)
}

func (w *world) unfollow(inbox string) {
	w.mu.Lock()
	w.audience = slices.DeleteFunc(slices.Clone(w.audience), func(r follows.Receiver) bool { return r.Inbox == inbox })
	w.mu.Unlock()
	w.changes.Add(1)
}

func (w *world) Audience(context.Context) ([]follows.Receiver, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.audience, nil
}

// Followers implements Follows: each inbox is that of an actor.
func (w *world) Followers(_ context.Context, by follows.Filter) (all []follows.Follow, _ int, _ error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, r := range w.audience {
		if r.Host == by.Host {
			all = append(all, follows.Follow{Remote: follows.Actor{URL: r.Inbox, Inbox: r.Inbox}})
		}
	}
	return all[min(by.Start, len(all)):], len(all), nil
}

// Forget implements Follows.
func (w *world) Forget(_ context.Context, actor string) error {
	w.unfollow(actor)
	return nil
}

func (w *world) LastNews(context.Context) (int64, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.last, nil
}

func (w *world) News(_ context.Context, after int64, limit int) (all []catalog.News, _ error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, n := range w.news {
		if n.Seq > after {
			all = append(all, n)
		}
	}
	slices.SortFunc(all, func(a, b catalog.News) int { return cmp.Compare(a.Seq, b.Seq) })
	return all[:min(limit, len(all))], nil
}

func (w *world) Videos(context.Context, catalog.VideoFilter) ([]catalog.Video, int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.lives, len(w.lives), nil
}

// Tell makes messages as readable as "Announce v1 3". What begins with "note" was written at evil.example.
func (w *world) Tell(_ context.Context, n catalog.News, cursor int64) ([]publish.Message, error) {
	time.Sleep(w.settling)
	w.mu.Lock()
	defer w.mu.Unlock()
	if n.Video == w.broken {
		return nil, fmt.Errorf("%s is broken", n.Video)
	}
	w.told++
	one := func(what, local string) publish.Message {
		return publish.Message{Actor: instance, Locals: []string{local}, Body: fmt.Appendf(nil, "%s %s %d", what, n.Video, n.Seq)}
	}
	switch {
	case strings.HasPrefix(n.Video, "note"):
		m := one("Create", "venue")
		m.Except = "evil.example"
		return []publish.Message{m}, nil
	case n.Gone && n.Since > cursor:
		return nil, nil
	case n.Gone:
		return []publish.Message{one("Delete", "venue")}, nil
	case n.Since > cursor:
		return []publish.Message{one("Announce", "venue"), one("Create", "alice")}, nil
	}
	return []publish.Message{one("Update", "venue")}, nil
}

// throne says who leads.
type throne struct {
	mu      sync.Mutex
	leads   bool
	changed chan struct{}
}

func newThrone(leads bool) *throne { return &throne{leads: leads, changed: make(chan struct{})} }

func (t *throne) set(leads bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.leads = leads
	close(t.changed)
	t.changed = make(chan struct{})
}

func (t *throne) Leads() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.leads
}

func (t *throne) Consistent(context.Context) error { return nil }

func (t *throne) Changed() <-chan struct{} {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.changed
}

// got is what an inbox was sent.
type got struct {
	inbox, body string
	at          time.Time
}

// others are the other instances, without a network.
type others struct {
	answer func(ctx context.Context, inbox, body string) error // may be nil

	mu  sync.Mutex
	all []got
}

// Do implements Client.
func (o *others) Do(ctx context.Context, r fetch.Request) (*fetch.Response, error) {
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(r.Timeout, fetch.DefaultTimeout))
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, r.Method, r.URL, nil)
	if err != nil {
		return nil, fetch.ErrInvalidURL
	}
	if err := r.Sign(req); err != nil {
		return nil, err
	}
	o.mu.Lock()
	o.all = append(o.all, got{r.URL, string(r.Body), time.Now()})
	o.mu.Unlock()
	if o.answer != nil {
		if err := o.answer(ctx, r.URL, string(r.Body)); err != nil {
			return nil, err
		}
	}
	return &fetch.Response{Status: http.StatusNoContent}, nil
}

// at lists what an inbox was sent.
func (o *others) at(inbox string) (bodies []string) {
	for _, g := range o.got(inbox) {
		bodies = append(bodies, g.body)
	}
	return bodies
}

func (o *others) got(inbox string) (all []got) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, g := range o.all {
		if g.inbox == inbox {
			all = append(all, g)
		}
	}
	return all
}

func (o *others) reset() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.all = nil
}

// options are those of a node that leads.
func options(t testing.TB, w *world, c Client) Options {
	t.Helper()
	at, err := activitypub.NewAddresses("https://shoal.example")
	if err != nil {
		t.Fatal(err)
	}
	return Options{
		Proposer: w, Facts: w, Leader: newThrone(true), Catalog: w, Follows: w, Teller: w, Client: c,
		Sign: func(*http.Request, []byte, string) error { return nil }, Now: time.Now, Sane: func() bool { return true },
		Random: func() float64 { return 0 }, At: at, Log: slog.New(slog.DiscardHandler), Metrics: prometheus.NewRegistry(),
	}
}

// run starts a delivery, and gives what ends it.
func run(t testing.TB, o Options) (_ *Delivery, stop func()) {
	t.Helper()
	d, err := New(o)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- d.Run(ctx) }()
	return d, sync.OnceFunc(func() {
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
}

func same(t testing.TB, what string, got []string, want ...string) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Errorf("%s: %q; want %q", what, strings.Join(got, ", "), strings.Join(want, ", "))
	}
}

func inboxOf(host string) string { return "https://" + host + "/inbox" }
