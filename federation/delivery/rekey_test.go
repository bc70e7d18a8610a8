package delivery

import (
	"context"
	"crypto/rsa"
	"errors"
	"net/http"
	"path"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/federation/activitypub"
	"shoal/federation/follows"
	"shoal/federation/httpsig"
	"shoal/federation/publish"
	"shoal/internal/catalog"
	"shoal/internal/catalog/avatars"
	"shoal/internal/catalog/comments"
	"shoal/internal/catalog/playlists"
	"shoal/internal/network/fetch"
	"shoal/internal/testkit/assert"
)

// strictInbox treats keys as PeerTube does: it never fetches a known actor again, and applies an
// Update some time after it has answered.
type strictInbox struct {
	queueDelay time.Duration

	mu                  sync.Mutex
	keys                map[string]*rsa.PublicKey // by the actor's name
	offline             bool
	announces, rejected int // activities other than an actor's Update
}

func (in *strictInbox) Key(_ context.Context, id string, _ bool) (string, *rsa.PublicKey, error) {
	return id, in.keys[path.Base(id)], nil
}

func (in *strictInbox) locked(f func()) {
	in.mu.Lock()
	defer in.mu.Unlock()
	f()
}

type strictInboxes map[string]*strictInbox

func (all strictInboxes) Do(ctx context.Context, r fetch.Request) (*fetch.Response, error) {
	req, _ := http.NewRequestWithContext(ctx, r.Method, r.URL, nil)
	req.Header.Set("Content-Type", r.ContentType)
	activity, err := activitypub.DecodeActivity(r.Body)
	if err = errors.Join(err, r.Sign(req)); err != nil {
		return nil, err
	}
	in := all[req.Host]
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.offline {
		return nil, context.DeadlineExceeded
	}
	actor, isActor := activity.Object.Object.(*activitypub.Actor)
	if _, err := (&httpsig.Verifier{Keys: in, Now: time.Now}).Verify(ctx, req, r.Body); err != nil {
		if !isActor {
			in.rejected++
		}
		return nil, &fetch.StatusError{Status: http.StatusForbidden}
	}
	if isActor {
		key, _ := httpsig.ParsePublicKey(actor.PublicKey.PEM)
		time.AfterFunc(in.queueDelay, func() { in.locked(func() { in.keys[path.Base(actor.ID)] = key }) })
	} else if activity.Type == activitypub.TypeAnnounce {
		in.announces++
	}
	return &fetch.Response{Status: http.StatusNoContent}, nil
}

//shoal:test norace
func TestRekey(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		check := func(_ any, err error) {
			t.Helper()
			assert.NoError(t, err)
		}
		time.Sleep(time.Until(fsmtest.Epoch.Add(time.Hour)))
		ctx, w := t.Context(), &fixture{firstWrite: make(chan struct{}), State: fsmtest.New(t, func(reg *state.Registry) {
			catalog.Register(reg)
			comments.Register(reg)
			avatars.Register(reg)
			playlists.Register(reg)
			Register(reg)
		})}
		store := catalog.New(w, w)
		for _, name := range []string{"alice", "bob"} {
			check(store.CreateUser(ctx, catalog.NewUser{Name: name, Quota: catalog.Unlimited, DailyQuota: catalog.Unlimited}))
		}
		remote := strictInboxes{
			"prompt.example": {queueDelay: time.Second}, "slow.example": {queueDelay: 20 * time.Second},
			"offline.example": {offline: true}, "channel.example": {},
		}
		o := leaderOptions(t, w, remote)
		publisher := publish.New(o.At, store, avatars.New(w, w), playlists.New(w, w), time.Now)
		o.Catalog, o.Teller, o.Sign, o.Actor = store, publisher, publisher.Sign, publisher.Actor
		currentKey := func() *rsa.PublicKey {
			key, err := publisher.Key(ctx)
			check(key, err)
			return &key.PublicKey
		}
		everyone := []string{"alice", "alice_channel", "bob", "bob_channel", "peertube"}
		for host, in := range remote {
			in.keys = map[string]*rsa.PublicKey{}
			for _, name := range everyone {
				in.keys[name] = currentKey()
			}
			followed := "peertube"
			if host == "channel.example" {
				followed = "alice_channel"
			}
			w.audience = append(w.audience, follows.Receiver{Inbox: inboxOf(host), Host: host, Locals: []string{followed}})
		}
		wantUpdated := func(host string, want ...string) {
			t.Helper()
			in, key := remote[host], currentKey()
			in.locked(func() {
				checkEqual(t, host, slices.DeleteFunc(slices.Clone(everyone), func(name string) bool { return !in.keys[name].Equal(key) }), want...)
				if in.announces == 0 || in.rejected > 0 {
					t.Errorf("%s accepted %d Announces and rejected %d activities", host, in.announces, in.rejected)
				}
			})
		}
		wantRetired := func(want int) {
			t.Helper()
			if keys, err := store.RetiredKeys(ctx); err != nil || len(keys) != want {
				t.Errorf("got %d retired keys and error %v, want %d", len(keys), err, want)
			}
		}
		_, stop := run(t, o)
		defer func() { stop() }()
		time.Sleep(5 * time.Second)

		// The stream precedes the replacement in the log, but can only be signed with the new key.
		stop()
		channel, err := store.Channel(ctx, "alice_channel")
		check(channel, err)
		check(store.CreateLive(ctx, catalog.NewLive{ChannelID: channel.ID, Name: "Concert", Privacy: catalog.Public}))
		check(nil, store.ResetSecrets(ctx))
		o.Metrics = prometheus.NewRegistry()
		_, stop = run(t, o)
		time.Sleep(10 * time.Second)
		wantUpdated("prompt.example", everyone...)
		wantUpdated("channel.example", "alice", "alice_channel", "peertube")
		time.Sleep(time.Minute)
		wantUpdated("slow.example", everyone...)

		// One follower misses two replacements and a change of leader.
		check(nil, store.ResetSecrets(ctx))
		time.Sleep(2 * time.Second)
		stop()
		o.Metrics = prometheus.NewRegistry()
		_, stop = run(t, o)
		time.Sleep(time.Minute)
		wantRetired(2)
		remote["offline.example"].locked(func() { remote["offline.example"].offline = false })
		time.Sleep(5 * time.Minute)
		for _, host := range []string{"prompt.example", "slow.example", "offline.example"} {
			wantUpdated(host, everyone...)
		}
		wantRetired(0)
	})
}
