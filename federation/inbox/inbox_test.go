package inbox

import (
	"bytes"
	"context"
	"crypto/rsa"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"
	"go.uber.org/goleak"

	"shoal/federation/activitypub"
	"shoal/federation/actors"
	"shoal/federation/actors/actorstest"
	"shoal/federation/httpsig"
	"shoal/federation/ldsig"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const us = "https://shoal.example"

// stand is an inbox, a remote instance, and who takes what comes.
type stand struct {
	*Inbox
	far *actorstest.Instance
	at  atomic.Int64 // of the clock, after start

	mu    sync.Mutex
	taken []string // bearer, type and object
	err   error
	hold  func(*activitypub.Activity)
}

func (s *stand) now() time.Time       { return time.Unix(1.7e9, s.at.Load()) }
func (s *stand) pass(d time.Duration) { s.at.Add(int64(d)) }

// Take is Taker's.
func (s *stand) Take(_ context.Context, bearer string, a *activitypub.Activity) error {
	s.mu.Lock()
	hold := s.hold
	s.mu.Unlock()
	if hold != nil {
		hold(a)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.err == nil {
		s.taken = append(s.taken, strings.ReplaceAll(bearer+" "+a.Type+" "+a.Object.ID(), s.far.URL, "far"))
	}
	return s.err
}

// took gives what was taken since the last call.
func (s *stand) took() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	defer func() { s.taken = nil }()
	return strings.Join(s.taken, ", ")
}

func start(t testing.TB) *stand {
	t.Helper()
	s := &stand{far: actorstest.New(t)}
	at, err := activitypub.NewAddresses(us)
	if err != nil {
		t.Fatal(err)
	}
	s.Inbox = New(Options{
		Keys:  actors.New(actors.Options{Client: actorstest.Client(t, s.far), At: at, Now: s.now}),
		Taker: s, Host: at.Host(), Now: s.now, Log: slog.New(slog.DiscardHandler), Metrics: prometheus.NewRegistry(),
	})
	return s
}

// request makes one that an actor signs.
func (s *stand) request(t testing.TB, actor string, doc any) *http.Request {
	t.Helper()
	return actorstest.Signed(t, us+"/inbox", actor, doc, actorstest.Key(), s.now())
}

// send has a request answered. It can be sent again.
func (s *stand) send(r *http.Request) *httptest.ResponseRecorder {
	in := r.Clone(r.Context())
	if r.GetBody != nil {
		in.Body, _ = r.GetBody()
	}
	in.RequestURI = in.URL.RequestURI()
	if in.RemoteAddr == "" {
		in.RemoteAddr = "192.0.2.1:1234"
	}
	w := httptest.NewRecorder()
	s.ServeHTTP(w, in)
	return w
}

func (s *stand) follow(id string) *activitypub.Activity {
	return s.far.Follow(s.far.Instance.ID, us+"/accounts/peertube", id)
}

func TestTaken(t *testing.T) {
	s := start(t)
	if w := s.send(s.request(t, s.far.Instance.ID, s.follow("1"))); w.Code != http.StatusNoContent || w.Body.Len() != 0 {
		t.Errorf("%d %s", w.Code, w.Body)
	}
	if got := s.took(); got != "far/accounts/peertube Follow "+us+"/accounts/peertube" {
		t.Errorf("%q", got)
	}
	if n := testutil.ToFloat64(s.activities.WithLabelValues(outcomeAccepted)); n != 1 {
		t.Errorf("%v are counted", n)
	}
}

// TestPlainBody: a report comes without @context and without signature.
func TestPlainBody(t *testing.T) {
	s := start(t)
	body := fmt.Appendf(nil, `{"type":"Flag","id":"%[1]s/flags/1","actor":"%[1]s/accounts/alice","object":["%[2]s/videos/watch/1"],"content":"bad"}`, s.far.URL, us)
	if w := s.send(s.request(t, s.far.Account.ID, body)); w.Code != http.StatusNoContent || s.took() == "" {
		t.Errorf("%d %s", w.Code, w.Body)
	}
}

// TestSigner has activities come whose actor has not signed them, or not as it must be.
func TestSigner(t *testing.T) {
	s := start(t)
	other := actorstest.New(t)
	follow := s.follow("1")
	late := s.request(t, s.far.Instance.ID, follow)
	changed := s.request(t, s.far.Instance.ID, follow)
	changed.GetBody = nil
	changed.Body = http.NoBody
	elsewhere := s.request(t, s.far.Instance.ID, follow)
	elsewhere.Host = "other.example"
	bare := s.request(t, s.far.Instance.ID, follow)
	bare.Header.Del("Signature")
	forged := actorstest.Signed(t, us+"/inbox", s.far.Instance.ID, follow, actorstest.Other(), s.now())
	for name, tc := range map[string]struct {
		r    *http.Request
		code int
	}{
		"another host's actor":      {s.request(t, other.Instance.ID, follow), http.StatusForbidden},
		"another actor of the host": {s.request(t, s.far.Account.ID, follow), http.StatusForbidden},
		"forged":                    {forged, http.StatusForbidden},
		"unsigned":                  {bare, http.StatusUnauthorized},
		"for another host":          {elsewhere, http.StatusForbidden},
		"without its body":          {changed, http.StatusBadRequest},
		"of nobody":                 {s.request(t, s.far.URL+"/accounts/nobody", follow), http.StatusForbidden},
		"of ours":                   {s.request(t, us+"/accounts/peertube", follow), http.StatusForbidden},
	} {
		w := s.send(tc.r)
		if w.Code != tc.code || !strings.Contains(w.Header().Get("Content-Type"), "problem+json") || strings.Contains(w.Body.String(), "127.0.0.1") {
			t.Errorf("%s: %d %s", name, w.Code, w.Body)
		}
	}
	s.pass(httpsig.Skew + time.Second)
	if w := s.send(late); w.Code != http.StatusUnauthorized {
		t.Errorf("late: %d %s", w.Code, w.Body)
	}
	if got := s.took(); got != "" {
		t.Errorf("taken: %s", got)
	}
}

// TestPassedOn has an instance bring what an actor of another one has signed.
func TestPassedOn(t *testing.T) {
	s := start(t)
	other := actorstest.New(t)
	view := other.ViewCount(s.far.URL+"/videos/watch/1", "1", "2", activitypub.Public)
	send := func(key *rsa.PrivateKey, creator string, change func([]byte) []byte) int {
		t.Helper()
		body, err := ldsig.Sign(view, creator, key, s.now())
		if err != nil {
			t.Fatal(err)
		}
		return s.send(s.request(t, s.far.Instance.ID, change(body))).Code
	}
	same := func(b []byte) []byte { return b }
	if code, got := send(actorstest.Key(), other.Instance.ID, same), s.took(); code != http.StatusNoContent || !strings.HasPrefix(got, "far/accounts/peertube View") {
		t.Errorf("%d %q", code, got)
	}
	// What somebody passes on does not stand in the way of the same when its actor brings it.
	body, err := ldsig.Sign(view, other.Instance.ID, actorstest.Key(), s.now())
	if err != nil {
		t.Fatal(err)
	}
	for _, bearer := range []string{s.far.Instance.ID, other.Instance.ID} {
		if w := s.send(s.request(t, bearer, body)); w.Code != http.StatusNoContent || (s.took() == "") != (bearer == s.far.Instance.ID) {
			t.Errorf("brought by %s: %d", bearer, w.Code)
		}
	}
	for name, code := range map[string]int{
		"another key":   send(actorstest.Other(), other.Instance.ID, same),
		"another actor": send(actorstest.Key(), other.Account.ID, same),
		"changed":       send(actorstest.Key(), other.Instance.ID, func(b []byte) []byte { return bytes.ReplaceAll(b, []byte("watch/1"), []byte("watch/2")) }),
	} {
		if got := s.took(); code != http.StatusForbidden || got != "" {
			t.Errorf("%s: %d, taken: %s", name, code, got)
		}
	}
}

// TestSignedForOthers has an actor bring what could be passed on, under a linked-data signature that may not hold: it is taken, but others
// get it only if it does.
func TestSignedForOthers(t *testing.T) {
	s := start(t)
	alice, video := s.far.Account.ID, us+"/videos/watch/1"
	down := actorstest.New(t)
	down.Status("/accounts/alice", http.StatusBadGateway)
	var creator string
	s.hold = func(a *activitypub.Activity) { creator = a.Creator }
	for i, tc := range []struct {
		name, creator string
		key           *rsa.PrivateKey
		holds         bool
	}{
		{"its own", alice, actorstest.Key(), true},
		{"its own, by the key's name", alice + "#main-key", actorstest.Key(), true},
		{"junk", alice, actorstest.Other(), false},
		{"of another actor", s.far.Instance.ID, actorstest.Key(), false},
		{"of a host that is not there", down.Account.ID, actorstest.Key(), false},
	} {
		id := s.far.URL + "/" + strconv.Itoa(i)
		for _, what := range []activitypub.Object{
			s.far.Comment(activitypub.CommentFacts{ID: id + "/note", Account: alice, InReplyTo: video, Content: "Bravo", Published: s.now()}),
			s.far.CacheFile(id+"/copy", video, s.far.URL+"/copies/1", s.now().Add(time.Hour)),
		} {
			create, err := s.far.Create(alice, what)
			if err != nil {
				t.Fatal(err)
			}
			body, err := ldsig.Sign(create, tc.creator, tc.key, s.now())
			if err != nil {
				t.Fatal(err)
			}
			if w := s.send(s.request(t, alice, body)); w.Code != http.StatusNoContent || s.took() == "" || (creator != "") != tc.holds {
				t.Errorf("%s of %s: %d %s, the signature is by %q", tc.name, what.ObjectType(), w.Code, w.Body, creator)
			}
		}
	}
}

// TestFarewell: who is gone cannot sign. Whether that is so, the host says.
func TestFarewell(t *testing.T) {
	s := start(t)
	alice := s.far.Account.ID
	farewell := s.far.Delete(alice, alice)
	forged := func() *http.Request {
		return actorstest.Signed(t, us+"/inbox", alice, farewell, actorstest.Other(), s.now())
	}
	if w := s.send(forged()); w.Code != http.StatusNoContent || s.took() != "" {
		t.Errorf("forged: %d", w.Code)
	}
	s.far.Status("/accounts/alice", http.StatusBadGateway)
	s.pass(time.Minute)
	if w := s.send(forged()); w.Code != http.StatusNoContent || s.took() != "" {
		t.Errorf("the host is ill: %d", w.Code)
	}
	s.far.Status("/accounts/alice", http.StatusNotFound)
	s.far.Status("/.well-known/nodeinfo", http.StatusNotFound)
	s.pass(time.Minute)
	if w := s.send(forged()); w.Code != http.StatusNoContent || s.took() != "" {
		t.Errorf("the host is down: %d", w.Code)
	}
	s.far.Status("/accounts/alice", http.StatusGone)
	s.pass(time.Minute)
	if w := s.send(forged()); w.Code != http.StatusNoContent || s.took() != "far/accounts/alice Delete far/accounts/alice" {
		t.Errorf("gone: %d", w.Code)
	}
	// Somebody who is gone says that another one is.
	venue := s.far.Channel.ID
	if w := s.send(s.request(t, alice, s.far.Delete(venue, venue))); w.Code != http.StatusNoContent || s.took() != "" {
		t.Errorf("another one: %d", w.Code)
	}
	if w := s.send(s.request(t, alice, s.far.Delete(alice, s.far.URL+"/videos/watch/1"))); w.Code != http.StatusForbidden || s.took() != "" {
		t.Errorf("a video: %d", w.Code)
	}
}

// TestHostileBodies: they change nothing and cost little.
func TestHostileBodies(t *testing.T) {
	s := start(t)
	for name, tc := range map[string]struct {
		body string
		code int
	}{
		"huge":          {strings.Repeat(" ", maxBodyBytes+1), http.StatusRequestEntityTooLarge},
		"deep":          {`{"type":"Follow","object":` + strings.Repeat(`{"object":`, 50_000), http.StatusBadRequest},
		"wide":          {`{"type":"Follow","to":[` + strings.Repeat(`1,`, 100_000) + `1]}`, http.StatusBadRequest},
		"no JSON":       {`<html>`, http.StatusBadRequest},
		"an array":      {`[]`, http.StatusBadRequest},
		"nothing":       {``, http.StatusBadRequest},
		"without actor": {`{"type":"Follow"}`, http.StatusForbidden},
	} {
		w := s.send(s.request(t, s.far.Instance.ID, []byte(tc.body)))
		if got := s.took(); w.Code != tc.code || got != "" {
			t.Errorf("%s: %d %s, taken: %s", name, w.Code, w.Body, got)
		}
	}
}

// TestRepeated: what comes again has one effect.
func TestRepeated(t *testing.T) {
	s := start(t)
	instance := s.far.Instance.ID
	send := func(r *http.Request, want bool) {
		t.Helper()
		if w := s.send(r); w.Code != http.StatusNoContent {
			t.Errorf("%d %s", w.Code, w.Body)
		}
		if got := s.took(); (got != "") != want {
			t.Errorf("taken: %q", got)
		}
	}
	follow := s.follow("1")
	first := s.request(t, instance, follow)
	send(first, true)
	send(first, false)
	s.pass(time.Second)
	send(s.request(t, instance, follow), false) // its sender has not heard the answer
	send(s.request(t, instance, s.far.Undo(follow)), true)
	send(s.request(t, instance, follow), true) // PeerTube follows again under the same id
	send(first, false)
	s.pass(2 * time.Minute)
	send(s.request(t, instance, follow), true)
	send(first, false)

	// What could not be done is done when it comes again.
	s.pass(time.Second)
	s.err = errors.New("no leader")
	second := s.request(t, instance, s.follow("2"))
	if w := s.send(second); w.Code != http.StatusServiceUnavailable || w.Header().Get("Retry-After") == "" || strings.Contains(w.Body.String(), "leader") {
		t.Errorf("%d %s", w.Code, w.Body)
	}
	s.err = nil
	send(second, true)
}

// TestTogether has one activity come many times at once.
func TestTogether(t *testing.T) {
	s := start(t)
	var all sync.WaitGroup
	for range 20 {
		all.Go(func() {
			if w := s.send(s.request(t, s.far.Instance.ID, s.follow("1"))); w.Code != http.StatusNoContent {
				t.Errorf("%d %s", w.Code, w.Body)
			}
		})
	}
	all.Wait()
	if got := s.took(); strings.Count(got, "Follow") != 1 {
		t.Error(got)
	}
	if s.keyLocks.Len() != 0 || s.hostSlots.Len() != 0 || s.subjectLocks.Len() != 0 || len(s.bodySlots.used) != 0 || len(s.keyFetches.used) != 0 {
		t.Error("places are left taken")
	}
}

// TestMuted has a host send of which nothing is heard: its signature is not looked at, but for a follow.
func TestMuted(t *testing.T) {
	s := start(t)
	s.o.Muted = func(_ context.Context, host string) (bool, error) { return host == s.far.Host(), nil }
	if w := s.send(s.request(t, s.far.Instance.ID, s.far.Announce(s.far.Instance.ID, "1", "1"))); w.Code != http.StatusNoContent || s.took() != "" {
		t.Errorf("%d %s", w.Code, w.Body)
	}
	if n := s.far.Asked("/accounts/peertube"); n != 0 {
		t.Errorf("its key was asked for %d times", n)
	}
	s.send(s.request(t, s.far.Instance.ID, s.follow("1")))
	if got := s.took(); !strings.Contains(got, "Follow") {
		t.Errorf("%q", got)
	}
}

// TestEcho has an instance pass on what was said here: it is told no lie, and nothing happens.
func TestEcho(t *testing.T) {
	s := start(t)
	at, _ := activitypub.NewAddresses(us)
	own := activitypub.Builder{At: at}.Like(at.Account("alice"), s.far.At.Video("1"), s.far.Account.ID, "1")
	if code, got := s.send(s.request(t, s.far.Instance.ID, own)).Code, s.took(); code != http.StatusNoContent || got != "" {
		t.Errorf("%d %q", code, got)
	}
}
