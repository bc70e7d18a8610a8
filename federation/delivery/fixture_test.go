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
	"shoal/internal/sys/retry"
	"shoal/internal/testkit/assert"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const instance = "https://shoal.example/accounts/peertube"

// fixture is the replicated state with a fake catalog, publisher and follower list.
type fixture struct {
	*fsmtest.State
	writes     atomic.Int64
	firstWrite chan struct{} // signals the first write
	once       sync.Once
	changes    atomic.Uint64
	wakers     retry.Wakers

	mu          sync.Mutex
	last        int64
	news        map[string]catalog.News // by video
	audience    []follows.Receiver
	lives       []catalog.Video
	renders     int // number of times messages were rendered
	broken      string
	renderDelay time.Duration
}

// newFixture returns an empty fixture that also accepts the given test commands.
func newFixture(t testing.TB, known ...state.Command) *fixture {
	time.Sleep(time.Until(fsmtest.Epoch.Add(time.Hour))) // synctest starts in 2000, and state time never goes back
	return &fixture{State: fsmtest.New(t, func(reg *state.Registry) {
		Register(reg)
		reg.Add(known...)
	}), news: map[string]catalog.News{}, firstWrite: make(chan struct{})}
}

// Propose implements state.Proposer using the current time.
func (w *fixture) Propose(ctx context.Context, c state.Command) (any, error) {
	w.SetNow(time.Now())
	v, err := w.State.Propose(ctx, c)
	if _, ok := c.(checkpoint); ok {
		w.writes.Add(1)
		w.once.Do(func() { close(w.firstWrite) })
	}
	return v, err
}

// Index implements state.Reader.
func (w *fixture) Index() uint64 { return w.State.Index() + w.changes.Load() }

// NotifyChanges implements state.Notifier.
func (w *fixture) NotifyChanges(ctx context.Context, c chan<- struct{}) bool {
	w.wakers.Add(ctx, c)
	return w.State.NotifyChanges(ctx, c)
}

func (w *fixture) countChange() {
	w.changes.Add(1)
	w.wakers.Wake()
}

// change records a public change to a video.
func (w *fixture) change(video string, gone bool) int64 {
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
	w.countChange()
	return n.Seq
}

func (w *fixture) follow(inboxes ...string) {
	w.mu.Lock()
	for _, inbox := range inboxes {
		w.audience = append(w.audience, follows.Receiver{Inbox: inbox, Host: activitypub.HostOf(inbox), Locals: []string{"venue"}})
	}
	w.mu.Unlock()
	w.countChange()
}

func (w *fixture) unfollow(inbox string) {
	w.mu.Lock()
	w.audience = slices.DeleteFunc(slices.Clone(w.audience), func(r follows.Receiver) bool { return r.Inbox == inbox })
	w.mu.Unlock()
	w.countChange()
}

func (w *fixture) Audience(context.Context) ([]follows.Receiver, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.audience, nil
}

// Followers implements Follows, with one actor per inbox.
func (w *fixture) Followers(_ context.Context, by follows.Filter) (all []follows.Follow, _ int, _ error) {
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
func (w *fixture) Forget(_ context.Context, actor string) error {
	w.unfollow(actor)
	return nil
}

func (w *fixture) LastNews(context.Context) (int64, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.last, nil
}

func (w *fixture) News(_ context.Context, after int64, limit int) (all []catalog.News, _ error) {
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

func (w *fixture) Videos(context.Context, catalog.VideoFilter) ([]catalog.Video, int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.lives, len(w.lives), nil
}

// Tell renders readable messages such as "Announce v1 3". Subjects that start with "note" come from
// evil.example.
func (w *fixture) Tell(_ context.Context, n catalog.News, cursor int64) ([]publish.Message, error) {
	time.Sleep(w.renderDelay)
	w.mu.Lock()
	defer w.mu.Unlock()
	if n.Video == w.broken {
		return nil, fmt.Errorf("%s is broken", n.Video)
	}
	w.renders++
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

// fakeLeader lets a test set whether a node is the leader.
type fakeLeader struct {
	mu      sync.Mutex
	leads   bool
	changed chan struct{}
}

func newFakeLeader(leads bool) *fakeLeader {
	return &fakeLeader{leads: leads, changed: make(chan struct{})}
}

func (t *fakeLeader) set(leads bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.leads = leads
	close(t.changed)
	t.changed = make(chan struct{})
}

func (t *fakeLeader) Leads() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.leads
}

func (t *fakeLeader) Consistent(context.Context) error { return nil }

func (t *fakeLeader) Changed() <-chan struct{} {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.changed
}

// sentRequest is a request that an inbox received.
type sentRequest struct {
	inbox, body string
	at          time.Time
}

// fakeClient simulates remote instances without a network.
type fakeClient struct {
	respond func(ctx context.Context, inbox, body string) error // may be nil

	mu  sync.Mutex
	all []sentRequest
}

// Do implements Client.
func (o *fakeClient) Do(ctx context.Context, r fetch.Request) (*fetch.Response, error) {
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
	o.all = append(o.all, sentRequest{r.URL, string(r.Body), time.Now()})
	o.mu.Unlock()
	if o.respond != nil {
		if err := o.respond(ctx, r.URL, string(r.Body)); err != nil {
			return nil, err
		}
	}
	return &fetch.Response{Status: http.StatusNoContent}, nil
}

// bodies returns the bodies sent to an inbox.
func (o *fakeClient) bodies(inbox string) (bodies []string) {
	for _, g := range o.requests(inbox) {
		bodies = append(bodies, g.body)
	}
	return bodies
}

func (o *fakeClient) requests(inbox string) (all []sentRequest) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, g := range o.all {
		if g.inbox == inbox {
			all = append(all, g)
		}
	}
	return all
}

func (o *fakeClient) reset() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.all = nil
}

func leaderOptions(t testing.TB, w *fixture, c Client) Options {
	t.Helper()
	at, err := activitypub.NewAddresses("https://shoal.example")
	assert.NoError(t, err)
	return Options{
		Proposer: w, Facts: w, Leader: newFakeLeader(true), Catalog: w, Follows: w, Teller: w, Client: c,
		Sign: func(*http.Request, []byte, string) error { return nil }, Now: time.Now, Sane: func() bool { return true },
		Random: func() float64 { return 0 }, At: at, Log: slog.New(slog.DiscardHandler), Metrics: prometheus.NewRegistry(),
	}
}

// run starts a Delivery and returns a function that stops it.
func run(t testing.TB, o Options) (_ *Delivery, stop func()) {
	t.Helper()
	d, err := New(o)
	assert.NoError(t, err)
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

func checkEqual(t testing.TB, what string, got []string, want ...string) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Errorf("%s: %q; want %q", what, strings.Join(got, ", "), strings.Join(want, ", "))
	}
}

func inboxOf(host string) string { return "https://" + host + "/inbox" }
