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
	"shoal/internal/testkit/testenv"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const us = "https://shoal.example"

// clock is one that the test sets.
type clock struct{ atomic.Int64 }

func (c *clock) now() time.Time       { return time.Unix(1.7e9, c.Load()) }
func (c *clock) pass(d time.Duration) { c.Add(int64(d)) }

func ours(t testing.TB) activitypub.Addresses {
	t.Helper()
	at, err := activitypub.NewAddresses(us)
	if err != nil {
		t.Fatal(err)
	}
	return at
}

func start(t testing.TB) (*actors.Actors, *actorstest.Instance, *clock) {
	t.Helper()
	far, c := actorstest.New(t), &clock{}
	at := ours(t)
	return actors.New(actors.Options{
		Client: actorstest.Client(t, far), At: at, Now: c.now,
		Sign: func(r *http.Request) error { return httpsig.Sign(r, nil, at.Instance(), actorstest.Key(), c.now()) },
	}), far, c
}

func path(far *actorstest.Instance, url string) string { return strings.TrimPrefix(url, far.URL) }

// TestKeyForms has a key's id with its fragment, without, as an address of its own, and as an account lead to one actor.
func TestKeyForms(t *testing.T) {
	a, far, _ := start(t)
	id := far.Account.ID
	far.Give(id+"/main-key", far.Account) // GoToSocial's
	for _, keyID := range []string{id, id + "#main-key", id + "/main-key", "acct:alice@" + far.Host()} {
		name, _, err := httpsig.KeyName(keyID)
		if err != nil {
			t.Fatal(err)
		}
		if a.Near(name, false) != (keyID == id+"#main-key") {
			t.Errorf("%s is near: %v", keyID, a.Near(name, false))
		}
		owner, key, err := a.Key(t.Context(), name, false)
		if err != nil || owner != id || !key.Equal(&actorstest.Key().PublicKey) {
			t.Errorf("%s: %s, %v", keyID, owner, err)
		}
		if !a.Near(name, false) {
			t.Errorf("%s is not near", keyID)
		}
	}
}

func TestSigned(t *testing.T) {
	a, far, _ := start(t)
	var signed, bare atomic.Bool
	far.Handle(path(far, far.Account.ID), func(_ http.ResponseWriter, r *http.Request) {
		signed.Store(strings.Contains(r.Header.Get("Signature"), us+"/accounts/peertube") && strings.Contains(r.Header.Get("Accept"), "activity+json"))
	})
	far.Handle("/.well-known/nodeinfo", func(_ http.ResponseWriter, r *http.Request) { bare.Store(r.Header.Get("Signature") == "") })
	_, _ = a.Get(t.Context(), far.Account.ID, false)
	_, _ = a.Instance(t.Context(), far.Host())
	if !signed.Load() || !bare.Load() {
		t.Errorf("an object is asked for as the instance: %v; NodeInfo as nobody: %v", signed.Load(), bare.Load())
	}
}

// TestRemembered is how often an actor is asked for.
func TestRemembered(t *testing.T) {
	a, far, c := start(t)
	id := far.Account.ID
	get := func(fresh bool, wantAsked int, wantErr bool) {
		t.Helper()
		got, err := a.Get(t.Context(), id, fresh)
		if (err != nil) != wantErr || err == nil && got.ID != id {
			t.Errorf("%+v, %v", got, err)
		}
		if n := far.Asked(path(far, id)); n != wantAsked {
			t.Errorf("asked %d times, want %d", n, wantAsked)
		}
	}
	get(false, 1, false)
	get(true, 1, false) // a minute has not passed
	c.pass(time.Minute)
	get(false, 1, false)
	get(true, 2, false)
	c.pass(47 * time.Hour)
	get(false, 2, false)
	c.pass(time.Hour)
	get(false, 3, false)
	a.Changed(id)
	get(false, 3, false)
	c.pass(time.Minute)
	get(false, 4, false)
	get(false, 4, false)

	far.Status(path(far, id), http.StatusBadGateway)
	c.pass(48 * time.Hour)
	get(false, 5, false) // what was known holds while the host is ill
	get(true, 5, true)
	get(false, 5, false)
	far.Status(path(far, id), http.StatusGone)
	c.pass(time.Minute)
	get(false, 6, true)
	c.pass(9 * time.Minute)
	get(false, 6, true)
	far.Give(id, far.Account)
	c.pass(time.Minute)
	get(false, 7, false)
}

// TestDown has the proxy of an instance that starts anew answer 404 to everything: nobody is gone for that.
func TestDown(t *testing.T) {
	a, far, c := start(t)
	nodeinfo := path(far, "/.well-known/nodeinfo")
	for _, id := range []string{far.Account.ID, far.Instance.ID} {
		if _, err := a.Get(t.Context(), id, false); err != nil {
			t.Fatal(err)
		}
		far.Status(path(far, id), http.StatusNotFound)
	}
	far.Status(nodeinfo, http.StatusNotFound)
	ask := func(id string, gone bool) {
		t.Helper()
		c.pass(time.Minute)
		if _, err := a.Get(t.Context(), id, true); fetch.IsGone(err) != gone || fetch.Temporary(err) == gone {
			t.Errorf("%s: %v", id, err)
		}
		if _, err := a.Get(t.Context(), id, false); (err != nil) != gone {
			t.Errorf("%s, as it was known: %v", id, err)
		}
	}
	ask(far.Account.ID, false)
	far.Document(nodeinfo, "application/json", far.NodeInfoLinks())
	ask(far.Instance.ID, false)
	ask(far.Account.ID, true)

	// It is there again a moment later.
	far.Handle(path(far, far.Channel.ID), func(w http.ResponseWriter, r *http.Request) {
		far.Give(far.Channel.ID, far.Channel)
		http.NotFound(w, r)
	})
	if _, err := a.Get(t.Context(), far.Channel.ID, false); err != nil {
		t.Error(err)
	}
}

func TestKeyErrors(t *testing.T) {
	a, far, _ := start(t)
	far.Status("/ill", http.StatusServiceUnavailable)
	far.Status("/gone", http.StatusGone)
	for name, want := range map[string]error{
		far.URL + "/ill": httpsig.ErrKeyUnavailable, far.URL + "/gone": httpsig.ErrKey, "acct:nobody@" + far.Host(): httpsig.ErrKey,
		us + "/accounts/peertube": httpsig.ErrKey, "acct:peertube@shoal.example": httpsig.ErrKey,
	} {
		_, _, err := a.Key(t.Context(), name, false)
		if !errors.Is(err, want) || fetch.IsGone(err) != (strings.HasSuffix(name, "gone") || strings.HasPrefix(name, "acct:nobody")) {
			t.Errorf("%s: %v", name, err)
		}
		if !a.Near(name, false) {
			t.Errorf("%s: the failure is not remembered", name)
		}
	}
}

// TestOneFetch has many ask for one actor.
func TestOneFetch(t *testing.T) {
	a, far, _ := start(t)
	id := far.Channel.ID
	arrived, answer := make(chan struct{}, 1), make(chan struct{})
	far.Handle(path(far, id), func(w http.ResponseWriter, r *http.Request) {
		arrived <- struct{}{}
		select {
		case <-answer:
		case <-r.Context().Done():
			return
		}
		w.Header().Set("Content-Type", activitypub.MediaActivity)
		text, _ := activitypub.Encode(far.Channel)
		_, _ = w.Write(text)
	})
	// Whoever asks first goes away: another one asks in its place.
	ctx, leave := context.WithCancel(t.Context())
	var all sync.WaitGroup
	all.Go(func() {
		if _, err := a.Get(ctx, id, false); !errors.Is(err, context.Canceled) {
			t.Error(err)
		}
	})
	<-arrived
	for range 20 {
		all.Go(func() {
			if _, err := a.Get(t.Context(), id, false); err != nil {
				t.Error(err)
			}
		})
	}
	leave()
	<-arrived
	close(answer)
	all.Wait()
	if n := far.Asked(path(far, id)); n != 2 {
		t.Errorf("asked %d times", n)
	}
}

func TestInstance(t *testing.T) {
	a, far, _ := start(t)
	find := func() error {
		got, err := a.Instance(t.Context(), strings.ToUpper(far.Host()))
		if err == nil && got.ID != far.Instance.ID {
			t.Errorf("found %s", got.ID)
		}
		return err
	}
	if err := find(); err != nil || far.Asked("/.well-known/webfinger") != 0 {
		t.Error(err)
	}
	far.Status("/.well-known/nodeinfo", http.StatusNotFound)
	if err := find(); err != nil || far.Asked("/.well-known/webfinger") != 1 {
		t.Error(err)
	}
	far.Document("/.well-known/nodeinfo", "application/json", activitypub.JRD{})
	if err := find(); err != nil {
		t.Error(err)
	}
	far.Status("/.well-known/webfinger", http.StatusNotFound)
	if err := find(); !errors.Is(err, actors.ErrNoInstance) {
		t.Error(err)
	}
	other := actorstest.New(t)
	far.Document("/.well-known/nodeinfo", "application/json", other.NodeInfoLinks())
	if err := find(); !errors.Is(err, actors.ErrNoInstance) || !strings.Contains(err.Error(), other.Host()) {
		t.Error(err)
	}
	far.Status("/.well-known/nodeinfo", http.StatusBadGateway)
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

// TestObjectHost: an object is what its own host gives out under its own id.
func TestObjectHost(t *testing.T) {
	a, far, _ := start(t)
	other := actorstest.New(t)
	note := func(id string) *activitypub.Note {
		return &activitypub.Note{Type: activitypub.TypeNote, ID: id, AttributedTo: far.Account.ID}
	}
	far.Give("/note", note(far.URL+"/note"))
	far.Give("/short", note(far.URL+"/note"))
	far.Give("/round", note(far.URL+"/short")) // which says that it is yet another one
	far.Give("/foreign", note(other.URL+"/note"))
	other.Give("/note", note(other.URL+"/note"))
	far.Document("/upload", "application/json", note(far.URL+"/upload"))
	far.Give("/nothing", map[string]string{"id": far.URL + "/nothing"})
	forbidden, err := net.Listen("tcp", "127.0.0.2:0") // The client only allows 127.0.0.1.
	if err != nil {
		testenv.Missing(t, "second loopback address: %v", err)
	}
	defer forbidden.Close()
	for path, to := range map[string]string{
		"/moved": "/note", "/away": other.URL + "/note", "/inside": "https://" + forbidden.Addr().String(),
	} {
		far.Handle(path, func(w http.ResponseWriter, r *http.Request) { http.Redirect(w, r, to, http.StatusFound) })
	}
	other.Handle("/posing", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", activitypub.MediaActivity)
		_, _ = fmt.Fprintf(w, `{"type":"Note","id":%q}`, far.URL+"/led")
	})
	far.Handle("/led", func(w http.ResponseWriter, r *http.Request) {
		http.Redirect(w, r, other.URL+"/posing", http.StatusFound)
	})
	far.Handle("/long", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", activitypub.MediaActivity)
		_, _ = w.Write(make([]byte, fetch.DefaultLimit+1))
	})
	far.Handle("/deep", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", activitypub.MediaActivity)
		_, _ = fmt.Fprintf(w, `{"type":"Note","id":%q,"x":%s}`, far.URL+"/deep", strings.Repeat("[", 1e5))
	})
	for path, want := range map[string]error{
		"/note": nil, "/note#part": nil, "/short": nil, "/moved": nil,
		"/round": actors.ErrRefused, "/foreign": actors.ErrRefused, "/upload": actors.ErrRefused, "/nothing": actors.ErrRefused,
		"/away": actors.ErrRefused, "/led": actors.ErrRefused, "/deep": actors.ErrRefused,
		"/inside": fetch.ErrForbidden, "/long": fetch.ErrTooLarge,
	} {
		o, err := a.Object(t.Context(), far.URL+path)
		if !errors.Is(err, want) || err != nil && fetch.Temporary(err) || err == nil && o.ObjectID() != far.URL+"/note" {
			t.Errorf("%s: %v", path, err)
		}
	}
	if _, err := a.Object(t.Context(), us+"/videos/watch/1"); !errors.Is(err, actors.ErrOurs) {
		t.Error(err)
	}
	if _, err := a.Get(t.Context(), far.URL+"/note", false); !errors.Is(err, actors.ErrRefused) {
		t.Error(err)
	}
}

// TestNoWayInside has an instance of the open Internet lead to this machine.
func TestNoWayInside(t *testing.T) {
	far := actorstest.New(t)
	c := fetch.New(fetch.Options{UserAgent: "test"})
	t.Cleanup(c.Close)
	a := actors.New(actors.Options{Client: c, At: ours(t), Now: time.Now})
	if _, err := a.Get(t.Context(), far.Account.ID, false); !errors.Is(err, fetch.ErrForbidden) {
		t.Error(err)
	}
	if _, err := a.Instance(t.Context(), far.Host()); !errors.Is(err, fetch.ErrForbidden) {
		t.Error(err)
	}
	if n := far.Asked(path(far, far.Account.ID)) + far.Asked("/.well-known/nodeinfo"); n != 0 {
		t.Errorf("%d requests have arrived", n)
	}
}

// TestRefusedActors has actors whose keys, and more, cannot be relied upon.
func TestRefusedActors(t *testing.T) {
	a, far, _ := start(t)
	other := actorstest.New(t)
	for name, change := range map[string]func(*activitypub.Actor){
		"pkcs1": func(a *activitypub.Actor) {
			a.PublicKey.PEM = strings.ReplaceAll(a.PublicKey.PEM, "PUBLIC", "RSA PUBLIC")
		},
		"stolen":   func(a *activitypub.Actor) { a.PublicKey.Owner = far.Account.ID },
		"inbox":    func(a *activitypub.Actor) { a.Inbox = other.Account.Inbox },
		"nameless": func(a *activitypub.Actor) { a.PreferredUsername = "" },
		"long":     func(a *activitypub.Actor) { a.Summary = strings.Repeat("x", 64<<10) },
	} {
		bad := *far.Account
		bad.ID = far.URL + "/accounts/" + name
		bad.PublicKey.Owner, bad.PublicKey.ID = bad.ID, bad.ID+"#main-key"
		change(&bad)
		far.Give(bad.ID, &bad)
		if _, _, err := a.Key(t.Context(), bad.ID, false); !errors.Is(err, httpsig.ErrKey) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
