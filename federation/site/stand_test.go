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
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const base = "https://shoal.example"

// keyed has a key that is made once for all tests: that is most of what they cost.
type keyed struct{ *catalog.Catalog }

var (
	making sync.Once
	made   string
)

func (keyed) Secret(_ context.Context, _ string, create func() string) (string, error) {
	making.Do(func() { made = create() })
	return made, nil
}

// follows has 7 followers of everybody, who follow 3.
type follows struct{}

func (follows) Count(context.Context, string) (followers, following int, err error) { return 7, 3, nil }

// stand is a site over a real catalog, with the account alice and her channel.
type stand struct {
	*testing.T
	state   *fsmtest.State
	catalog *catalog.Catalog
	remarks *comments.Store
	channel catalog.Channel
	site    *Handler
	mux     *http.ServeMux
}

func newStand(t *testing.T, at string) *stand {
	t.Helper()
	addresses, err := activitypub.NewAddresses(at)
	if err != nil {
		t.Fatal(err)
	}
	s := &stand{T: t, state: fsmtest.New(t, func(reg *state.Registry) { catalog.Register(reg); comments.Register(reg); playlists.Register(reg) }), mux: http.NewServeMux()}
	s.catalog = catalog.New(s.state, s.state)
	s.remarks = comments.New(s.state, s.state)
	said := discussion.New(discussion.Options{At: addresses, Remarks: s.remarks, Videos: s.catalog})
	s.site = New(Options{Remarks: said, Publisher: publish.New(addresses, keyed{s.catalog}, avatars.New(s.state, s.state), playlists.New(s.state, s.state), s.state.Now), Facts: s.catalog, Follows: follows{}, Version: "1.2.3"})
	s.site.Open = func(context.Context) (bool, error) { return true, nil }
	for _, p := range Patterns {
		s.mux.Handle(p, s.site)
	}
	s.mux.Handle("/", s.site.Pages(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/html")
		_, _ = w.Write([]byte("a page"))
	})))
	if _, err := s.catalog.CreateUser(t.Context(), catalog.NewUser{
		Name: "alice", Role: catalog.RegularUser, PasswordHash: "hash", Quota: catalog.Unlimited, DailyQuota: catalog.Unlimited,
	}); err != nil {
		t.Fatal(err)
	}
	if s.channel, err = s.catalog.Channel(t.Context(), "alice_channel"); err != nil {
		t.Fatal(err)
	}
	return s
}

// live makes a live that waits.
func (s *stand) live(privacy catalog.Privacy) catalog.Video {
	s.Helper()
	s.state.Advance(time.Minute)
	n := catalog.NewLive{ChannelID: s.channel.ID, Name: "Monday at the Venue", Privacy: privacy}
	if privacy == catalog.PasswordProtected {
		n.PasswordHashes = []string{"hash"}
	}
	v, err := s.catalog.CreateLive(s.Context(), n)
	if err != nil {
		s.Fatal(err)
	}
	return v
}

// answer is what a request gave.
type answer struct {
	*httptest.ResponseRecorder
	t testing.TB
}

// get asks as somebody with an Accept.
func (s *stand) get(path, accept string) answer {
	s.Helper()
	r := httptest.NewRequest(http.MethodGet, path, nil)
	if accept != "" {
		r.Header.Set("Accept", accept)
	}
	return s.do(r)
}

func (s *stand) do(r *http.Request) answer {
	s.Helper()
	w := httptest.NewRecorder()
	s.mux.ServeHTTP(w, r)
	return answer{w, s.T}
}

// asks gets an object as another instance does, and its JSON.
func (s *stand) asks(path string, status int) (doc map[string]any) {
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
		s.Errorf("%s: it is %s; want %s", path, got, want)
	}
	if err := json.Unmarshal(a.Body.Bytes(), &doc); err != nil {
		s.Errorf("%s: %v: %s", path, err, a.Body)
	}
	return doc
}

// object gets one that must hold.
func (s *stand) object(path string) activitypub.Object {
	s.Helper()
	a := s.get(path, activitypub.Accept)
	o, err := activitypub.Decode(a.Body.Bytes())
	if err != nil || a.Code != http.StatusOK {
		s.Fatalf("%s: %d, %v: %s", path, a.Code, err, a.Body)
	}
	var rules activitypub.Rules
	asked := s.site.addrs.Base() + path
	switch o := o.(type) {
	case *activitypub.Video:
		err = rules.Video(o, asked)
	case *activitypub.Actor:
		err = rules.Actor(o, asked)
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
