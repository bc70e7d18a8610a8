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
	"shoal/internal/testkit/assert"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const localURL = "https://shoal.example"

// fixture is an inbox and a remote instance. It records accepted activities.
type fixture struct {
	*Inbox
	remote *actorstest.Instance
	offset atomic.Int64 // fake time since the start

	mu       sync.Mutex
	accepted []string // sender, type and object
	err      error
	hold     func(*activitypub.Activity)
}

func (s *fixture) now() time.Time          { return time.Unix(1.7e9, s.offset.Load()) }
func (s *fixture) advance(d time.Duration) { s.offset.Add(int64(d)) }

// Take implements Taker.
func (s *fixture) Take(_ context.Context, sender string, a *activitypub.Activity) error {
	s.mu.Lock()
	hold := s.hold
	s.mu.Unlock()
	if hold != nil {
		hold(a)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.err == nil {
		s.accepted = append(s.accepted, strings.ReplaceAll(sender+" "+a.Type+" "+a.Object.ID(), s.remote.URL, "far"))
	}
	return s.err
}

// drain returns the activities accepted since the last call.
func (s *fixture) drain() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	defer func() { s.accepted = nil }()
	return strings.Join(s.accepted, ", ")
}

func start(t testing.TB) *fixture {
	t.Helper()
	s := &fixture{remote: actorstest.New(t)}
	at, err := activitypub.NewAddresses(localURL)
	assert.NoError(t, err)
	s.Inbox = New(Options{
		Keys:  actors.New(actors.Options{Client: actorstest.Client(t, s.remote), At: at, Now: s.now}),
		Taker: s, Host: at.Host(), Now: s.now, Log: slog.New(slog.DiscardHandler), Metrics: prometheus.NewRegistry(),
	})
	return s
}

// request returns a request signed by actor.
func (s *fixture) request(t testing.TB, actor string, doc any) *http.Request {
	t.Helper()
	return actorstest.Signed(t, localURL+"/inbox", actor, doc, actorstest.Key(), s.now())
}

// send serves a request and leaves it reusable.
func (s *fixture) send(r *http.Request) *httptest.ResponseRecorder {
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

func (s *fixture) follow(id string) *activitypub.Activity {
	return s.remote.Follow(s.remote.Instance.ID, localURL+"/accounts/peertube", id)
}

func TestAccepted(t *testing.T) {
	s := start(t)
	if w := s.send(s.request(t, s.remote.Instance.ID, s.follow("1"))); w.Code != http.StatusNoContent || w.Body.Len() != 0 {
		t.Errorf("%d %s", w.Code, w.Body)
	}
	if got := s.drain(); got != "far/accounts/peertube Follow "+localURL+"/accounts/peertube" {
		t.Errorf("%q", got)
	}
	if n := testutil.ToFloat64(s.activities.WithLabelValues(outcomeAccepted)); n != 1 {
		t.Errorf("counter = %v", n)
	}
}

// TestPlainBody checks that a report needs neither @context nor a linked-data signature.
func TestPlainBody(t *testing.T) {
	s := start(t)
	body := fmt.Appendf(nil, `{"type":"Flag","id":"%[1]s/flags/1","actor":"%[1]s/accounts/alice","object":["%[2]s/videos/watch/1"],"content":"bad"}`, s.remote.URL, localURL)
	if w := s.send(s.request(t, s.remote.Account.ID, body)); w.Code != http.StatusNoContent || s.drain() == "" {
		t.Errorf("%d %s", w.Code, w.Body)
	}
}

// TestInvalidSigner checks that an activity is rejected unless its actor signed it correctly.
func TestInvalidSigner(t *testing.T) {
	s := start(t)
	other := actorstest.New(t)
	follow := s.follow("1")
	late := s.request(t, s.remote.Instance.ID, follow)
	changed := s.request(t, s.remote.Instance.ID, follow)
	changed.GetBody = nil
	changed.Body = http.NoBody
	wrongHost := s.request(t, s.remote.Instance.ID, follow)
	wrongHost.Host = "other.example"
	unsigned := s.request(t, s.remote.Instance.ID, follow)
	unsigned.Header.Del("Signature")
	forged := actorstest.Signed(t, localURL+"/inbox", s.remote.Instance.ID, follow, actorstest.Other(), s.now())
	for name, tc := range map[string]struct {
		r    *http.Request
		code int
	}{
		"another host's actor":      {s.request(t, other.Instance.ID, follow), http.StatusForbidden},
		"another actor of the host": {s.request(t, s.remote.Account.ID, follow), http.StatusForbidden},
		"forged":                    {forged, http.StatusForbidden},
		"unsigned":                  {unsigned, http.StatusUnauthorized},
		"for another host":          {wrongHost, http.StatusForbidden},
		"without its body":          {changed, http.StatusBadRequest},
		"unknown actor":             {s.request(t, s.remote.URL+"/accounts/nobody", follow), http.StatusForbidden},
		"local actor":               {s.request(t, localURL+"/accounts/peertube", follow), http.StatusForbidden},
	} {
		w := s.send(tc.r)
		if w.Code != tc.code || !strings.Contains(w.Header().Get("Content-Type"), "problem+json") || strings.Contains(w.Body.String(), "127.0.0.1") {
			t.Errorf("%s: %d %s", name, w.Code, w.Body)
		}
	}
	s.advance(httpsig.Skew + time.Second)
	if w := s.send(late); w.Code != http.StatusUnauthorized {
		t.Errorf("late: %d %s", w.Code, w.Body)
	}
	if got := s.drain(); got != "" {
		t.Errorf("accepted: %s", got)
	}
}

// TestForwarded delivers an activity signed by an actor of a third instance.
func TestForwarded(t *testing.T) {
	s := start(t)
	other := actorstest.New(t)
	view := other.ViewCount(s.remote.URL+"/videos/watch/1", "1", "2", activitypub.Public)
	send := func(key *rsa.PrivateKey, creator string, change func([]byte) []byte) int {
		t.Helper()
		body, err := ldsig.Sign(view, creator, key, s.now())
		assert.NoError(t, err)
		return s.send(s.request(t, s.remote.Instance.ID, change(body))).Code
	}
	same := func(b []byte) []byte { return b }
	if code, got := send(actorstest.Key(), other.Instance.ID, same), s.drain(); code != http.StatusNoContent || !strings.HasPrefix(got, "far/accounts/peertube View") {
		t.Errorf("%d %q", code, got)
	}
	// A forwarded copy does not suppress the same activity from its actor.
	body, err := ldsig.Sign(view, other.Instance.ID, actorstest.Key(), s.now())
	assert.NoError(t, err)
	for _, sender := range []string{s.remote.Instance.ID, other.Instance.ID} {
		if w := s.send(s.request(t, sender, body)); w.Code != http.StatusNoContent || (s.drain() == "") != (sender == s.remote.Instance.ID) {
			t.Errorf("sent by %s: %d", sender, w.Code)
		}
	}
	for name, code := range map[string]int{
		"another key":   send(actorstest.Other(), other.Instance.ID, same),
		"another actor": send(actorstest.Key(), other.Account.ID, same),
		"changed":       send(actorstest.Key(), other.Instance.ID, func(b []byte) []byte { return bytes.ReplaceAll(b, []byte("watch/1"), []byte("watch/2")) }),
	} {
		if got := s.drain(); code != http.StatusForbidden || got != "" {
			t.Errorf("%s: %d, accepted: %s", name, code, got)
		}
	}
}

// TestForwardableSignature checks that an activity sent by its own actor is accepted even with an
// invalid linked-data signature, but can be forwarded only with a valid one.
func TestForwardableSignature(t *testing.T) {
	s := start(t)
	alice, video := s.remote.Account.ID, localURL+"/videos/watch/1"
	down := actorstest.New(t)
	down.Status("/accounts/alice", http.StatusBadGateway)
	var creator string
	s.hold = func(a *activitypub.Activity) { creator = a.Creator }
	for i, tc := range []struct {
		name, creator string
		key           *rsa.PrivateKey
		valid         bool
	}{
		{"own signature", alice, actorstest.Key(), true},
		{"own signature, by key ID", alice + "#main-key", actorstest.Key(), true},
		{"junk", alice, actorstest.Other(), false},
		{"another actor", s.remote.Instance.ID, actorstest.Key(), false},
		{"unreachable host", down.Account.ID, actorstest.Key(), false},
	} {
		id := s.remote.URL + "/" + strconv.Itoa(i)
		for _, object := range []activitypub.Object{
			s.remote.Comment(activitypub.CommentFacts{ID: id + "/note", Account: alice, InReplyTo: video, Content: "Bravo", Published: s.now()}),
			s.remote.CacheFile(id+"/copy", video, s.remote.URL+"/copies/1", s.now().Add(time.Hour)),
		} {
			create, err := s.remote.Create(alice, object)
			assert.NoError(t, err)
			body, err := ldsig.Sign(create, tc.creator, tc.key, s.now())
			assert.NoError(t, err)
			if w := s.send(s.request(t, alice, body)); w.Code != http.StatusNoContent || s.drain() == "" || (creator != "") != tc.valid {
				t.Errorf("%s of %s: %d %s, the signature is by %q", tc.name, object.ObjectType(), w.Code, w.Body, creator)
			}
		}
	}
}

// TestActorDeletion checks that a deletion is confirmed with the actor's host, since a deleted
// actor has no key.
func TestActorDeletion(t *testing.T) {
	s := start(t)
	alice := s.remote.Account.ID
	deletion := s.remote.Delete(alice, alice)
	forged := func() *http.Request {
		return actorstest.Signed(t, localURL+"/inbox", alice, deletion, actorstest.Other(), s.now())
	}
	if w := s.send(forged()); w.Code != http.StatusNoContent || s.drain() != "" {
		t.Errorf("forged: %d", w.Code)
	}
	s.remote.Status("/accounts/alice", http.StatusBadGateway)
	s.advance(time.Minute)
	if w := s.send(forged()); w.Code != http.StatusNoContent || s.drain() != "" {
		t.Errorf("the host returns errors: %d", w.Code)
	}
	s.remote.Status("/accounts/alice", http.StatusNotFound)
	s.remote.Status("/.well-known/nodeinfo", http.StatusNotFound)
	s.advance(time.Minute)
	if w := s.send(forged()); w.Code != http.StatusNoContent || s.drain() != "" {
		t.Errorf("the host is down: %d", w.Code)
	}
	s.remote.Status("/accounts/alice", http.StatusGone)
	s.advance(time.Minute)
	if w := s.send(forged()); w.Code != http.StatusNoContent || s.drain() != "far/accounts/alice Delete far/accounts/alice" {
		t.Errorf("gone: %d", w.Code)
	}
	// A deleted actor tries to delete another actor.
	venue := s.remote.Channel.ID
	if w := s.send(s.request(t, alice, s.remote.Delete(venue, venue))); w.Code != http.StatusNoContent || s.drain() != "" {
		t.Errorf("another actor: %d", w.Code)
	}
	if w := s.send(s.request(t, alice, s.remote.Delete(alice, s.remote.URL+"/videos/watch/1"))); w.Code != http.StatusForbidden || s.drain() != "" {
		t.Errorf("a video: %d", w.Code)
	}
}

// TestHostileBodies checks that malformed bodies are cheap and have no effect.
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
		w := s.send(s.request(t, s.remote.Instance.ID, []byte(tc.body)))
		if got := s.drain(); w.Code != tc.code || got != "" {
			t.Errorf("%s: %d %s, accepted: %s", name, w.Code, w.Body, got)
		}
	}
}

func TestDeduplication(t *testing.T) {
	s := start(t)
	instance := s.remote.Instance.ID
	send := func(r *http.Request, want bool) {
		t.Helper()
		if w := s.send(r); w.Code != http.StatusNoContent {
			t.Errorf("%d %s", w.Code, w.Body)
		}
		if got := s.drain(); (got != "") != want {
			t.Errorf("accepted: %q", got)
		}
	}
	follow := s.follow("1")
	first := s.request(t, instance, follow)
	send(first, true)
	send(first, false)
	s.advance(time.Second)
	send(s.request(t, instance, follow), false) // the sender missed the response
	send(s.request(t, instance, s.remote.Undo(follow)), true)
	send(s.request(t, instance, follow), true) // PeerTube follows again under the same id
	send(first, false)
	s.advance(2 * time.Minute)
	send(s.request(t, instance, follow), true)
	send(first, false)

	// An activity that failed is processed when it is retried.
	s.advance(time.Second)
	s.err = errors.New("no leader")
	second := s.request(t, instance, s.follow("2"))
	if w := s.send(second); w.Code != http.StatusServiceUnavailable || w.Header().Get("Retry-After") == "" || strings.Contains(w.Body.String(), "leader") {
		t.Errorf("%d %s", w.Code, w.Body)
	}
	s.err = nil
	send(second, true)
}

func TestConcurrentDuplicates(t *testing.T) {
	s := start(t)
	var all sync.WaitGroup
	for range 20 {
		all.Go(func() {
			if w := s.send(s.request(t, s.remote.Instance.ID, s.follow("1"))); w.Code != http.StatusNoContent {
				t.Errorf("%d %s", w.Code, w.Body)
			}
		})
	}
	all.Wait()
	if got := s.drain(); strings.Count(got, "Follow") != 1 {
		t.Error(got)
	}
	if s.keyLocks.Len() != 0 || s.hostSlots.Len() != 0 || s.subjectLocks.Len() != 0 || len(s.bodySlots.used) != 0 || len(s.keyFetches.used) != 0 {
		t.Error("locks or slots were leaked")
	}
}

// TestMuted checks that a muted host's signature is verified only for a Follow.
func TestMuted(t *testing.T) {
	s := start(t)
	s.o.Muted = func(_ context.Context, host string) (bool, error) { return host == s.remote.Host(), nil }
	if w := s.send(s.request(t, s.remote.Instance.ID, s.remote.Announce(s.remote.Instance.ID, "1", "1"))); w.Code != http.StatusNoContent || s.drain() != "" {
		t.Errorf("%d %s", w.Code, w.Body)
	}
	if n := s.remote.RequestCount("/accounts/peertube"); n != 0 {
		t.Errorf("the key was requested %d times", n)
	}
	s.send(s.request(t, s.remote.Instance.ID, s.follow("1")))
	if got := s.drain(); !strings.Contains(got, "Follow") {
		t.Errorf("%q", got)
	}
}

// TestEcho checks that a local activity that is forwarded back gets an accurate status and has no
// effect.
func TestEcho(t *testing.T) {
	s := start(t)
	at, _ := activitypub.NewAddresses(localURL)
	own := activitypub.Builder{At: at}.Like(at.Account("alice"), s.remote.At.Video("1"), s.remote.Account.ID, "1")
	if code, got := s.send(s.request(t, s.remote.Instance.ID, own)).Code, s.drain(); code != http.StatusNoContent || got != "" {
		t.Errorf("%d %q", code, got)
	}
}
