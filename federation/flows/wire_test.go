package flows

import (
	"context"
	"log/slog"
	"net/http"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/cluster/fsm/fsmtest"
	"shoal/federation/activitypub"
	"shoal/federation/actors"
	"shoal/federation/actors/actorstest"
	"shoal/federation/follows"
	"shoal/federation/httpsig"
	"shoal/federation/inbox"
	"shoal/internal/network/fetch"
	"shoal/internal/testkit/assert"
)

// node is an instance with an inbox that delivers activities immediately.
type node struct {
	*Flows
	*actorstest.Instance
	follows *follows.Follows
	client  *fetch.Client
}

func startNode(t *testing.T) *node {
	t.Helper()
	n := &node{Instance: actorstest.New(t)}
	n.client = actorstest.Client(t, n.Instance)
	db := fsmtest.New(t, follows.Register)
	n.follows = follows.New(db, db)
	known := actors.New(actors.Options{Client: n.client, At: n.At, Now: time.Now, Sign: func(r *http.Request) error {
		return httpsig.Sign(r, nil, n.At.Instance(), actorstest.Key(), time.Now())
	}})
	log := slog.New(slog.DiscardHandler)
	n.Flows = New(Options{
		At: n.At, Rules: activitypub.Rules{Local: true}, Actors: known, Follows: n.follows, Letters: n, Videos: fakeVideos{&fixture{remote: n.Instance}},
		Names: &fixture{}, Policy: func(context.Context) (Policy, error) { return Policy{FollowBack: true}, nil }, Now: time.Now, Log: log,
	})
	in := inbox.New(inbox.Options{Keys: known, Taker: n.Flows, Host: n.Host(), Now: time.Now, Log: log, Metrics: prometheus.NewRegistry()})
	n.Handle("/accounts/peertube/inbox", in.ServeHTTP)
	return n
}

// Post implements DeliveryQueue.
func (n *node) Post(ctx context.Context, inbox, actor string, body []byte) error {
	_, err := n.client.Do(ctx, fetch.Request{
		Method: http.MethodPost, URL: inbox, ContentType: activitypub.MediaActivity, Body: body,
		Sign: func(r *http.Request) error { return httpsig.Sign(r, body, actor, actorstest.Key(), time.Now()) },
	})
	return err
}

// TestMutualFollowBack checks that two instances that both follow back accept each other without
// looping.
func TestMutualFollowBack(t *testing.T) {
	one, other := startNode(t), startNode(t)
	_, err := one.FollowHost(t.Context(), other.Host())
	assert.NoError(t, err)
	for _, n := range []*node{one, other} {
		const both = "peertube follows peertube: 1"
		checkEqual(t, "followers", list(t, n.follows.Followers), both)
		checkEqual(t, "following", list(t, n.follows.Following), both)
		if requests := n.RequestCount("/accounts/peertube/inbox"); requests != 2 {
			t.Errorf("received %d activities", requests)
		}
	}
}
