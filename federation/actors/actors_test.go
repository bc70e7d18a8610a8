package actors_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/goleak"

	"shoal/federation/activitypub"
	"shoal/federation/actors"
	"shoal/federation/actors/actorstest"
	"shoal/federation/httpsig"
	"shoal/internal/network/fetch"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const localURL = "https://shoal.example"

// fakeClock advances only when the test tells it to.
type fakeClock struct{ atomic.Int64 }

func (c *fakeClock) now() time.Time          { return time.Unix(1.7e9, c.Load()) }
func (c *fakeClock) advance(d time.Duration) { c.Add(int64(d)) }

func localAddresses(t testing.TB) activitypub.Addresses {
	t.Helper()
	at, err := activitypub.NewAddresses(localURL)
	assert.NoError(t, err)
	return at
}

func start(t testing.TB) (*actors.Actors, *actorstest.Instance, *fakeClock) {
	t.Helper()
	remote, c := actorstest.New(t), &fakeClock{}
	addrs := localAddresses(t)
	return actors.New(actors.Options{
		Client: actorstest.Client(t, remote), At: addrs, Now: c.now,
		Sign: func(r *http.Request) error { return httpsig.Sign(r, nil, addrs.Instance(), actorstest.Key(), c.now()) },
	}), remote, c
}

func path(remote *actorstest.Instance, url string) string { return strings.TrimPrefix(url, remote.URL) }

// TestKeyIDForms checks that a key ID resolves to the same actor with a fragment, without one, as a
// separate URL and as an acct: URI.
func TestKeyIDForms(t *testing.T) {
	a, remote, _ := start(t)
	id := remote.Account.ID
	remote.ServeObject(id+"/main-key", remote.Account) // GoToSocial's form
	for _, keyID := range []string{id, id + "#main-key", id + "/main-key", "acct:alice@" + remote.Host()} {
		name, _, err := httpsig.KeyName(keyID)
		assert.NoError(t, err)
		if a.Near(name, false) != (keyID == id+"#main-key") {
			t.Errorf("Near(%s) = %v", keyID, a.Near(name, false))
		}
		owner, key, err := a.Key(t.Context(), name, false)
		if err != nil || owner != id || !key.Equal(&actorstest.Key().PublicKey) {
			t.Errorf("%s: %s, %v", keyID, owner, err)
		}
		if !a.Near(name, false) {
			t.Errorf("%s is not cached", keyID)
		}
	}
}

func TestRequestSigning(t *testing.T) {
	a, remote, _ := start(t)
	var signed, unsigned atomic.Bool
	remote.Handle(path(remote, remote.Account.ID), func(_ http.ResponseWriter, r *http.Request) {
		signed.Store(strings.Contains(r.Header.Get("Signature"), localURL+"/accounts/peertube") && strings.Contains(r.Header.Get("Accept"), "activity+json"))
	})
	remote.Handle("/.well-known/nodeinfo", func(_ http.ResponseWriter, r *http.Request) { unsigned.Store(r.Header.Get("Signature") == "") })
	_, _ = a.Get(t.Context(), remote.Account.ID, false)
	_, _ = a.Instance(t.Context(), remote.Host())
	if !signed.Load() || !unsigned.Load() {
		t.Errorf("object request signed by the instance: %v; NodeInfo request unsigned: %v", signed.Load(), unsigned.Load())
	}
}

// TestActorCaching checks when an actor is fetched again.
func TestActorCaching(t *testing.T) {
	a, remote, c := start(t)
	id := remote.Account.ID
	get := func(fresh bool, wantRequests int, wantErr bool) {
		t.Helper()
		got, err := a.Get(t.Context(), id, fresh)
		if (err != nil) != wantErr || err == nil && got.ID != id {
			t.Errorf("%+v, %v", got, err)
		}
		if n := remote.RequestCount(path(remote, id)); n != wantRequests {
			t.Errorf("got %d requests, want %d", n, wantRequests)
		}
	}
	get(false, 1, false)
	get(true, 1, false) // a minute has not passed
	c.advance(time.Minute)
	get(false, 1, false)
	get(true, 2, false)
	c.advance(47 * time.Hour)
	get(false, 2, false)
	c.advance(time.Hour)
	get(false, 3, false)
	a.Changed(id)
	get(false, 3, false)
	c.advance(time.Minute)
	get(false, 4, false)
	get(false, 4, false)

	remote.Status(path(remote, id), http.StatusBadGateway)
	c.advance(48 * time.Hour)
	get(false, 5, false) // the cached actor is used while the host fails
	get(true, 5, true)
	get(false, 5, false)
	remote.Status(path(remote, id), http.StatusGone)
	c.advance(time.Minute)
	get(false, 6, true)
	c.advance(9 * time.Minute)
	get(false, 6, true)
	remote.ServeObject(id, remote.Account)
	c.advance(time.Minute)
	get(false, 7, false)
}

// TestRestartingInstance checks that actors do not count as deleted when the proxy of a restarting
// instance returns 404 for everything.
func TestRestartingInstance(t *testing.T) {
	a, remote, c := start(t)
	nodeinfo := path(remote, "/.well-known/nodeinfo")
	for _, id := range []string{remote.Account.ID, remote.Instance.ID} {
		_, err := a.Get(t.Context(), id, false)
		assert.NoError(t, err)
		remote.Status(path(remote, id), http.StatusNotFound)
	}
	remote.Status(nodeinfo, http.StatusNotFound)
	check := func(id string, gone bool) {
		t.Helper()
		c.advance(time.Minute)
		if _, err := a.Get(t.Context(), id, true); fetch.IsGone(err) != gone || fetch.Temporary(err) == gone {
			t.Errorf("%s: %v", id, err)
		}
		if _, err := a.Get(t.Context(), id, false); (err != nil) != gone {
			t.Errorf("%s, cached: %v", id, err)
		}
	}
	check(remote.Account.ID, false)
	remote.Document(nodeinfo, "application/json", remote.NodeInfoLinks())
	check(remote.Instance.ID, false)
	check(remote.Account.ID, true)

	// The actor is back a moment later.
	remote.Handle(path(remote, remote.Channel.ID), func(w http.ResponseWriter, r *http.Request) {
		remote.ServeObject(remote.Channel.ID, remote.Channel)
		http.NotFound(w, r)
	})
	if _, err := a.Get(t.Context(), remote.Channel.ID, false); err != nil {
		t.Error(err)
	}
}

func TestKeyErrors(t *testing.T) {
	a, remote, _ := start(t)
	remote.Status("/ill", http.StatusServiceUnavailable)
	remote.Status("/gone", http.StatusGone)
	for name, want := range map[string]error{
		remote.URL + "/ill": httpsig.ErrKeyUnavailable, remote.URL + "/gone": httpsig.ErrKey, "acct:nobody@" + remote.Host(): httpsig.ErrKey,
		localURL + "/accounts/peertube": httpsig.ErrKey, "acct:peertube@shoal.example": httpsig.ErrKey,
	} {
		_, _, err := a.Key(t.Context(), name, false)
		if !errors.Is(err, want) || fetch.IsGone(err) != (strings.HasSuffix(name, "gone") || strings.HasPrefix(name, "acct:nobody")) {
			t.Errorf("%s: %v", name, err)
		}
		if !a.Near(name, false) {
			t.Errorf("%s: the failure is not cached", name)
		}
	}
}

func TestConcurrentGetsShareFetch(t *testing.T) {
	a, remote, _ := start(t)
	id := remote.Channel.ID
	arrived, release := make(chan struct{}, 1), make(chan struct{})
	remote.Handle(path(remote, id), func(w http.ResponseWriter, r *http.Request) {
		arrived <- struct{}{}
		select {
		case <-release:
		case <-r.Context().Done():
			return
		}
		w.Header().Set("Content-Type", activitypub.MediaActivity)
		text, _ := activitypub.Encode(remote.Channel)
		_, _ = w.Write(text)
	})
	// When the first caller cancels, another one takes over the fetch.
	ctx, cancel := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	wg.Go(func() {
		if _, err := a.Get(ctx, id, false); !errors.Is(err, context.Canceled) {
			t.Error(err)
		}
	})
	<-arrived
	for range 20 {
		wg.Go(func() {
			if _, err := a.Get(t.Context(), id, false); err != nil {
				t.Error(err)
			}
		})
	}
	cancel()
	<-arrived
	close(release)
	wg.Wait()
	if n := remote.RequestCount(path(remote, id)); n != 2 {
		t.Errorf("got %d requests", n)
	}
}

func TestInstance(t *testing.T) {
	a, remote, _ := start(t)
	find := func() error {
		got, err := a.Instance(t.Context(), strings.ToUpper(remote.Host()))
		if err == nil && got.ID != remote.Instance.ID {
			t.Errorf("found %s", got.ID)
		}
		return err
	}
	if err := find(); err != nil || remote.RequestCount("/.well-known/webfinger") != 0 {
		t.Error(err)
	}
	remote.Status("/.well-known/nodeinfo", http.StatusNotFound)
	if err := find(); err != nil || remote.RequestCount("/.well-known/webfinger") != 1 {
		t.Error(err)
	}
	remote.Document("/.well-known/nodeinfo", "application/json", activitypub.JRD{})
	if err := find(); err != nil {
		t.Error(err)
	}
	remote.Status("/.well-known/webfinger", http.StatusNotFound)
	if err := find(); !errors.Is(err, actors.ErrNoInstance) {
		t.Error(err)
	}
	other := actorstest.New(t)
	remote.Document("/.well-known/nodeinfo", "application/json", other.NodeInfoLinks())
	if err := find(); !errors.Is(err, actors.ErrNoInstance) || !strings.Contains(err.Error(), other.Host()) {
		t.Error(err)
	}
	remote.Status("/.well-known/nodeinfo", http.StatusBadGateway)
	if err := find(); !fetch.Temporary(err) || errors.Is(err, actors.ErrNoInstance) {
		t.Error(err)
	}
	if got, err := a.Finger(t.Context(), "@venue@"+other.Host()); err != nil || got.ID != other.Channel.ID {
		t.Error(err)
	}
	if _, err := a.Finger(t.Context(), "venue"); !errors.Is(err, actors.ErrRefused) {
		t.Error(err)
	}
}

// TestObjectHost checks that an object is accepted only from its own host and under its own ID.
func TestObjectHost(t *testing.T) {
	a, remote, _ := start(t)
	other := actorstest.New(t)
	note := func(id string) *activitypub.Note {
		return &activitypub.Note{Type: activitypub.TypeNote, ID: id, AttributedTo: remote.Account.ID}
	}
	remote.ServeObject("/note", note(remote.URL+"/note"))
	remote.ServeObject("/short", note(remote.URL+"/note"))
	remote.ServeObject("/round", note(remote.URL+"/short")) // /short in turn claims a different ID
	remote.ServeObject("/foreign", note(other.URL+"/note"))
	other.ServeObject("/note", note(other.URL+"/note"))
	remote.Document("/upload", "application/json", note(remote.URL+"/upload"))
	remote.ServeObject("/nothing", map[string]string{"id": remote.URL + "/nothing"})
	forbidden, err := net.Listen("tcp", "127.0.0.2:0") // The client only allows 127.0.0.1.
	if err != nil {
		testenv.Missing(t, "second loopback address: %v", err)
	}
	defer forbidden.Close()
	for path, to := range map[string]string{
		"/moved": "/note", "/away": other.URL + "/note", "/inside": "https://" + forbidden.Addr().String(),
	} {
		remote.Handle(path, func(w http.ResponseWriter, r *http.Request) { http.Redirect(w, r, to, http.StatusFound) })
	}
	other.Handle("/posing", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", activitypub.MediaActivity)
		_, _ = fmt.Fprintf(w, `{"type":"Note","id":%q}`, remote.URL+"/led")
	})
	remote.Handle("/led", func(w http.ResponseWriter, r *http.Request) {
		http.Redirect(w, r, other.URL+"/posing", http.StatusFound)
	})
	remote.Handle("/long", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", activitypub.MediaActivity)
		_, _ = w.Write(make([]byte, fetch.DefaultLimit+1))
	})
	remote.Handle("/deep", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", activitypub.MediaActivity)
		_, _ = fmt.Fprintf(w, `{"type":"Note","id":%q,"x":%s}`, remote.URL+"/deep", strings.Repeat("[", 1e5))
	})
	for path, want := range map[string]error{
		"/note": nil, "/note#part": nil, "/short": nil, "/moved": nil,
		"/round": actors.ErrRefused, "/foreign": actors.ErrRefused, "/upload": actors.ErrRefused, "/nothing": actors.ErrRefused,
		"/away": actors.ErrRefused, "/led": actors.ErrRefused, "/deep": actors.ErrRefused,
		"/inside": fetch.ErrForbidden, "/long": fetch.ErrTooLarge,
	} {
		o, err := a.Object(t.Context(), remote.URL+path)
		if !errors.Is(err, want) || err != nil && fetch.Temporary(err) || err == nil && o.ObjectID() != remote.URL+"/note" {
			t.Errorf("%s: %v", path, err)
		}
	}
	if _, err := a.Object(t.Context(), localURL+"/videos/watch/1"); !errors.Is(err, actors.ErrOurs) {
		t.Error(err)
	}
	if _, err := a.Get(t.Context(), remote.URL+"/note", false); !errors.Is(err, actors.ErrRefused) {
		t.Error(err)
	}
}

// TestLoopbackForbidden checks that the default client does not fetch from this machine.
func TestLoopbackForbidden(t *testing.T) {
	remote := actorstest.New(t)
	c := fetch.New(fetch.Options{UserAgent: "test"})
	t.Cleanup(c.Close)
	a := actors.New(actors.Options{Client: c, At: localAddresses(t), Now: time.Now})
	if _, err := a.Get(t.Context(), remote.Account.ID, false); !errors.Is(err, fetch.ErrForbidden) {
		t.Error(err)
	}
	if _, err := a.Instance(t.Context(), remote.Host()); !errors.Is(err, fetch.ErrForbidden) {
		t.Error(err)
	}
	if n := remote.RequestCount(path(remote, remote.Account.ID)) + remote.RequestCount("/.well-known/nodeinfo"); n != 0 {
		t.Errorf("%d requests have arrived", n)
	}
}

// TestRefusedActors checks that actors with an invalid key or other invalid fields are rejected.
func TestRefusedActors(t *testing.T) {
	a, remote, _ := start(t)
	other := actorstest.New(t)
	for name, change := range map[string]func(*activitypub.Actor){
		"pkcs1": func(a *activitypub.Actor) {
			a.PublicKey.PEM = strings.ReplaceAll(a.PublicKey.PEM, "PUBLIC", "RSA PUBLIC")
		},
		"stolen":   func(a *activitypub.Actor) { a.PublicKey.Owner = remote.Account.ID },
		"inbox":    func(a *activitypub.Actor) { a.Inbox = other.Account.Inbox },
		"nameless": func(a *activitypub.Actor) { a.PreferredUsername = "" },
		"long":     func(a *activitypub.Actor) { a.Summary = strings.Repeat("x", 64<<10) },
	} {
		bad := *remote.Account
		bad.ID = remote.URL + "/accounts/" + name
		bad.PublicKey.Owner, bad.PublicKey.ID = bad.ID, bad.ID+"#main-key"
		change(&bad)
		remote.ServeObject(bad.ID, &bad)
		if _, _, err := a.Key(t.Context(), bad.ID, false); !errors.Is(err, httpsig.ErrKey) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
