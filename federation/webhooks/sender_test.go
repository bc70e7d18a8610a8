package webhooks

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"shoal/cluster/fsm/fsmtest"
)

type leadership struct{ atomic.Bool }

func (l *leadership) Leads() bool                      { return l.Load() }
func (l *leadership) Consistent(context.Context) error { return nil }

type received struct {
	header http.Header
	body   []byte
}

// TestRetryAfterLeaderChange has one sender fail and another, which shares only the replicated
// state with it, retry. A receiver that hangs must not delay either.
func TestRetryAfterLeaderChange(t *testing.T) {
	t.Parallel()
	db := fsmtest.New(t, register)
	ctx, store := t.Context(), New(db, db)
	requests, hung := make(chan received, 10), make(chan struct{}, 10)
	var count atomic.Int32
	receiver := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if r.URL.Path == "/hangs" {
			hung <- struct{}{}
			<-r.Context().Done()
			return
		}
		requests <- received{r.Header, body}
		if count.Add(1) == 1 {
			w.WriteHeader(http.StatusBadGateway)
		}
	}))
	defer receiver.Close()
	id, secret, err := store.Create(ctx, "Pager", receiver.URL+"/url-token", Events, "https://shoal.example")
	_, _, err2 := store.Create(ctx, "Slow", receiver.URL+"/hangs", Events, "")
	must(0, errors.Join(err, err2))
	must(db.Propose(ctx, setNodeState{"n2", "Attic", true}))

	var log bytes.Buffer
	run := func(ahead time.Duration, state string) {
		now, leader := time.Now().Add(ahead), new(leadership)
		leader.Store(true)
		running, stop := context.WithCancel(ctx)
		var senders sync.WaitGroup
		for _, role := range []*leadership{leader, {}} {
			s := &Sender{
				Store: store, Cluster: role, Log: slog.New(slog.NewTextHandler(&log, nil)),
				Nodes:  func(context.Context) ([]Node, error) { return []Node{{ID: "n2"}}, nil },
				client: newClient(), now: func() time.Time { return now },
			}
			s.client.Timeout = 0
			senders.Go(func() { _ = s.Run(running) })
		}
		<-hung
		for d := (Delivery{}); d.State != state || d.Status == 0; time.Sleep(10 * time.Millisecond) {
			d = must(store.List(ctx))[0].Deliveries[0]
		}
		stop()
		senders.Wait()
	}
	run(-time.Minute, Pending)
	run(0, Delivered)

	if len(requests) != 2 {
		t.Fatalf("got %d requests, want 2", len(requests))
	}
	first, second := <-requests, <-requests
	if first.header.Get("Webhook-Id") != second.header.Get("Webhook-Id") || !bytes.Equal(first.body, second.body) {
		t.Errorf("the retry differs: %s, then %s", first, second)
	}
	if !matches(string(second.body), `"type":"node.lost" "timestamp":"2 "url":"https://shoal.example/admin/nodes"`) {
		t.Errorf("body: %s", second.body)
	}
	if err := must(standardwebhooks.NewWebhook(secret)).Verify(second.body, second.header); err != nil {
		t.Errorf("verify: %v", err)
	}
	if must(standardwebhooks.NewWebhook(must(store.RotateSecret(ctx, id)))).Verify(second.body, second.header) == nil {
		t.Error("another secret verifies the request")
	}
	if text := log.String(); !strings.Contains(text, "status=502") || strings.Contains(text, "url-token") || strings.Contains(text, secret[6:]) {
		t.Errorf("log: %s", text)
	}
}

func TestResult(t *testing.T) {
	now := time.UnixMilli(0)
	for _, tt := range []struct {
		m          message
		status     int
		retryAfter string
		state      string
		wait       time.Duration
	}{
		{status: 204, state: Delivered},
		{status: 302, state: Pending, wait: 5 * time.Second},
		{status: 429, retryAfter: "90", state: Pending, wait: 90 * time.Second},
		{status: 503, retryAfter: "99999999999999", state: Pending, wait: time.Hour},
		{status: 410, state: Failed},
		{m: message{event: Test}, status: 500, state: Failed},
		{m: message{attempts: 7}, status: 500, state: Pending, wait: 12 * time.Hour},
		{m: message{attempts: 8}, status: 500, state: Failed},
	} {
		a := tt.m.result(&http.Response{StatusCode: tt.status, Header: http.Header{"Retry-After": {tt.retryAfter}}}, nil, now)
		if a.State != tt.state || a.Next != tt.wait.Milliseconds() {
			t.Errorf("%+v: got %+v", tt, a)
		}
	}
}

func TestFailureReason(t *testing.T) {
	secure := httptest.NewUnstartedServer(http.NotFoundHandler())
	secure.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelError)
	secure.StartTLS()
	defer secure.Close()
	if _, err := newClient().Get(secure.URL); failureReason(err) != "tls" {
		t.Errorf("%v: got reason %q, want tls", err, failureReason(err))
	}
}

func TestNodeWatcher(t *testing.T) {
	db := fsmtest.New(t, register)
	ctx, store := t.Context(), New(db, db)
	expect := queued(t, store)
	must(db.Propose(ctx, createWebhook{ID: "a", Events: NodeLost}))
	node := Node{ID: "n2"}
	w := nodeWatcher{store: store, nodes: func(context.Context) ([]Node, error) { return []Node{node}, nil }}
	now := time.Now()
	step := func(online bool, elapsed time.Duration) {
		node.Online, now = online, now.Add(elapsed)
		must(0, errors.Join(w.load(ctx), w.check(ctx, now)))
	}
	step(false, 0)
	step(false, lostTimeout-time.Second)
	step(true, time.Second)
	step(false, time.Second)
	expect() // a restart
	step(false, lostTimeout)
	expect(NodeLost)
	index := db.Index()
	w.offlineSince = nil // a new leader
	step(false, 0)
	step(false, time.Hour)
	if db.Index() != index {
		t.Error("a known outage was written again")
	}
	step(true, 0)
	step(false, 0)
	step(false, lostTimeout)
	expect(NodeLost)
}
