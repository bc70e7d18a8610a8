package publishing

import (
	"context"
	"errors"
	"log/slog"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog/catalogtest"
	"shoal/internal/network/uplink"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/peertube"
)

// leader is a Node and a state.Proposer whose clock and quorum a test controls.
type leader struct {
	db       *fsmtest.State
	now      time.Time
	isCutOff bool
}

func (*leader) Leads() bool                      { return true }
func (*leader) Leader() string                   { return "self" }
func (*leader) Consistent(context.Context) error { return nil }
func (l *leader) Now() time.Time                 { return l.now }

func (l *leader) Propose(ctx context.Context, c state.Command) (any, error) {
	if l.isCutOff {
		return nil, errors.New("no quorum")
	}
	return l.db.Propose(ctx, c)
}

func TestLoginLifetime(t *testing.T) {
	ctx := t.Context()
	tube := peertube.New(peertube.State{TwoFactor: true})
	server := httptest.NewServer(tube)
	defer server.Close()
	node := &leader{db: fsmtest.New(t, register), now: time.Now()}
	q := New(Options{Store: NewStore(node, node.db), Cluster: Cluster{Node: node}, Uplink: &uplink.Background{Scheduler: &uplink.Scheduler{}}, Log: slog.New(slog.DiscardHandler)})
	_, err := node.Propose(ctx, catalogtest.User(7, "owner"))
	assert.NoError(t, err)
	d := &destination{ID: "d", User: 7, Kind: kindPeerTube, URL: server.URL, Username: peertube.Email, Admin: true}
	assert.NoError(t, q.logIn(ctx, d, &connectRequest{Password: peertube.Password, Code: peertube.Code}))
	assert.NoError(t, update(ctx, q.Store, set{Destination: d.ID}, func(saved *destination) error {
		*saved = *d
		return nil
	}))
	runAfter := func(days time.Duration, wantTasks int) {
		t.Helper()
		node.now = node.now.Add(days * 24 * time.Hour)
		tasks, err := q.tasks(ctx)
		assert.NoError(t, err)
		if len(tasks) != wantTasks {
			t.Fatalf("%d tasks, want %d", len(tasks), wantTasks)
		}
		for _, task := range tasks {
			q.perform(ctx, task)
		}
		d, err = q.Store.destination(ctx, d.ID)
		assert.NoError(t, err)
	}

	// An unused login is renewed, although the first commit of the new tokens fails.
	first := d.Tokens
	runAfter(4, 0)
	node.isCutOff = true
	runAfter(2, 1)
	node.isCutOff = false
	runAfter(0, 1)
	runAfter(4, 0)
	if d.Expired || d.Tokens == first {
		t.Fatal("the login was not renewed")
	}

	// Several tasks find the access token expired, but the refresh token works only once.
	tube.Do(func(s *peertube.State) { s.Access = "" })
	var requests sync.WaitGroup
	for range 4 {
		requests.Go(func() {
			if _, _, err := q.account(d).Account(ctx); err != nil {
				t.Error(err)
			}
		})
	}
	requests.Wait()

	tube.Do(func(s *peertube.State) { s.Blocked = true })
	runAfter(6, 1)
	if !d.Expired {
		t.Error("the login of a blocked account has not expired")
	}

	assert.NoError(t, q.Store.updateCopy(ctx, d.ID, "video", func(c *videoCopy) { c.Ref.ID = "copy" }))
	assert.NoError(t, q.Store.Disconnect(ctx, d.ID))
	record, err := state.Get(ctx, node.db, func(q state.Querier) (string, error) { return set{Destination: d.ID}.current(ctx, q) })
	assert.NoError(t, err)
	if record == "" || strings.Contains(record, peertube.SecretPrefix) {
		t.Errorf("after disconnecting, the record is %q, want one without tokens", record)
	}
}
