package site

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/federation/activitypub"
	"shoal/federation/discussion"
	"shoal/federation/publish"
	"shoal/internal/catalog"
	"shoal/internal/catalog/avatars"
	"shoal/internal/catalog/comments"
	"shoal/internal/catalog/playlists"
	"shoal/internal/testkit/assert"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const base = "https://shoal.example"

// sharedKeyCatalog reuses one key, since key generation would dominate the test time.
type sharedKeyCatalog struct{ *catalog.Catalog }

var (
	keyOnce   sync.Once
	sharedKey string
)

func (sharedKeyCatalog) Secret(_ context.Context, _ string, create func() string) (string, error) {
	keyOnce.Do(func() { sharedKey = create() })
	return sharedKey, nil
}

// fakeFollows reports 7 followers and 3 follows for every actor.
type fakeFollows struct{}

func (fakeFollows) Count(context.Context, string) (followers, following int, err error) {
	return 7, 3, nil
}

// fixture is a site over a real catalog, with the account alice and her channel.
type fixture struct {
	*testing.T
	state    *fsmtest.State
	catalog  *catalog.Catalog
	comments *comments.Store
	channel  catalog.Channel
	site     *Handler
	mux      *http.ServeMux
}

func newFixture(t *testing.T, at string) *fixture {
	t.Helper()
	addresses, err := activitypub.NewAddresses(at)
	assert.NoError(t, err)
	s := &fixture{T: t, state: fsmtest.New(t, func(reg *state.Registry) { catalog.Register(reg); comments.Register(reg); playlists.Register(reg) }), mux: http.NewServeMux()}
	s.catalog = catalog.New(s.state, s.state)
	s.comments = comments.New(s.state, s.state)
	disc := discussion.New(discussion.Options{At: addresses, Remarks: s.comments, Videos: s.catalog})
	s.site = New(Options{Remarks: disc, Publisher: publish.New(addresses, sharedKeyCatalog{s.catalog}, avatars.New(s.state, s.state), playlists.New(s.state, s.state), s.state.Now), Facts: s.catalog, Follows: fakeFollows{}, Version: "1.2.3"})
	s.site.Open = func(context.Context) (bool, error) { return true, nil }
	for _, p := range Patterns {
		s.mux.Handle(p, s.site)
	}
	s.mux.Handle("/", s.site.Pages(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/html")
		_, _ = w.Write([]byte("a page"))
	})))
	_, err = s.catalog.CreateUser(t.Context(), catalog.NewUser{
		Name: "alice", Role: catalog.RegularUser, PasswordHash: "hash", Quota: catalog.Unlimited, DailyQuota: catalog.Unlimited,
	})
	assert.NoError(t, err)
	s.channel, err = s.catalog.Channel(t.Context(), "alice_channel")
	assert.NoError(t, err)
	return s
}

func (s *fixture) createStream(privacy catalog.Privacy) catalog.Video {
	s.Helper()
	s.state.Advance(time.Minute)
	n := catalog.NewLive{ChannelID: s.channel.ID, Name: "Monday at the Venue", Privacy: privacy}
	if privacy == catalog.PasswordProtected {
		n.PasswordHashes = []string{"hash"}
	}
	v, err := s.catalog.CreateLive(s.Context(), n)
	assert.NoError(s, err)
	return v
}

type response struct {
	*httptest.ResponseRecorder
	t testing.TB
}

// get sends a request with the given Accept header.
func (s *fixture) get(path, accept string) response {
	s.Helper()
	r := httptest.NewRequest(http.MethodGet, path, nil)
	r.Header.Set("User-Agent", peerTubeAgent)
	if accept != "" {
		r.Header.Set("Accept", accept)
	}
	return s.do(r)
}

const peerTubeAgent = "PeerTube/8.2.1 (+https://far.example)"

func (s *fixture) do(r *http.Request) response {
	s.Helper()
	w := httptest.NewRecorder()
	s.mux.ServeHTTP(w, r)
	return response{w, s.T}
}

// fetchJSON requests an object as a remote instance does and checks the status.
func (s *fixture) fetchJSON(path string, status int) (doc map[string]any) {
	s.Helper()
	a := s.get(path, activitypub.Accept)
	if a.Code != status {
		s.Errorf("%s: %d %s; want %d", path, a.Code, a.Body, status)
	}
	if a.Header().Get("Access-Control-Allow-Origin") != "*" || !strings.Contains(a.Header().Get("Vary"), "Accept") {
		s.Errorf("%s: %v", path, a.Header())
	}
	want := "application/activity+json; charset=utf-8"
	if status >= 400 && status != http.StatusGone {
		want = "application/problem+json"
	}
	if got := a.Header().Get("Content-Type"); got != want {
		s.Errorf("%s: got %s; want %s", path, got, want)
	}
	if err := json.Unmarshal(a.Body.Bytes(), &doc); err != nil {
		s.Errorf("%s: %v: %s", path, err, a.Body)
	}
	return doc
}

// object fetches and validates an object.
func (s *fixture) object(path string) activitypub.Object {
	s.Helper()
	a := s.get(path, activitypub.Accept)
	o, err := activitypub.Decode(a.Body.Bytes())
	if err != nil || a.Code != http.StatusOK {
		s.Fatalf("%s: %d, %v: %s", path, a.Code, err, a.Body)
	}
	var rules activitypub.Rules
	requested := s.site.addrs.Base() + path
	switch o := o.(type) {
	case *activitypub.Video:
		err = rules.Video(o, requested)
	case *activitypub.Actor:
		err = rules.Actor(o, requested)
	case *activitypub.Activity:
		err = rules.Activity(o)
	case *activitypub.Note:
		err = rules.Post(o)
	}
	if err != nil {
		s.Errorf("%s: %v", path, err)
	}
	return o
}
