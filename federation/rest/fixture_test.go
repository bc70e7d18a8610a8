package rest

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/goleak"
	"golang.org/x/crypto/argon2"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/federation/follows"
	"shoal/federation/mirrors"
	"shoal/federation/moderation"
	"shoal/federation/notices"
	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
	"shoal/internal/catalog/avatars"
	"shoal/internal/catalog/comments"
	"shoal/internal/catalog/playlists"
	"shoal/internal/catalog/podcasts"
	"shoal/internal/catalog/siteconfig"
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/catalog/subscriptions"
	"shoal/internal/live/audience"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
	"shoal/internal/sys/effect/precondition"
	"shoal/internal/testkit/assert"
)

func TestMain(m *testing.M) {
	goleak.VerifyTestMain(m)
}

// TestCalls runs the tests that can share one fixture, since building and checking it dominates
// their cost.
func TestCalls(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	for name, f := range map[string]func(*testing.T, *fixture){
		"Document":       testDocument,
		"ServedDocument": testServedDocument,
		"EveryOperation": testEveryOperation,
		"NothingThere":   testNotFound,
		"WrongBodies":    testInvalidBodies,
		"WrongQueries":   testInvalidQueries,
		"OtherRequests":  testOtherRequests,
		"Forms":          testForms,
		"OpenBodies":     testAnonymousBodies,
		"Pictures":       testThumbnails,
		"Studio":         testStudio,
		"Views":          testViews,
		"UpdateLive":     testUpdateLive,
		"CreateLive":     testCreateLive,
		"Sessions":       testSessions,
		"UpdateVideo":    testUpdateVideo,
		"DeleteLive":     testDeleteLive,
	} {
		t.Run(name, func(t *testing.T) {
			s.t = t
			f(t, s)
		})
	}
	s.t = t
}

const password = "correct horse"

// passwordHash is the hash of password in PHC string format, at the minimum cost.
var passwordHash = sync.OnceValue(func() string {
	salt := []byte("salt of the tests")
	b64 := base64.RawStdEncoding.EncodeToString
	return "$argon2id$v=19$m=8,t=1,p=1$" + b64(salt) + "$" + b64(argon2.IDKey([]byte(password), salt, 1, 8, 1, 32))
})

// fixture is an API over a real catalog and real authentication.
type fixture struct {
	t          testing.TB
	api        *API
	catalog    *catalog.Catalog
	state      *countingState
	auth       *auth.Auth
	authClock  func() time.Time
	lives      *fakeBroadcasts
	storage    *fakeStorage
	posters    *fakePosters
	cluster    *fakeCluster
	flows      *fakeFlows
	moderation *fakeModeration
	from       string // the client's address
	host       string
	users      map[string]catalog.User
	tokens     map[string]string
	mounted    *document // replaces the shared document after API.Mount
}

// countingState counts reads and can inject failures.
type countingState struct {
	*fsmtest.State
	registry *state.Registry
	reads    atomic.Int64
	// failAt, if not 0, is the value of reads at which a read fails.
	failAt atomic.Int64
	// refuse, if set, can fail a proposal.
	refuse func(state.Command) error
}

func (c *countingState) Propose(ctx context.Context, cmd state.Command) (any, error) {
	if c.refuse != nil {
		if err := c.refuse(cmd); err != nil {
			return nil, err
		}
	}
	return precondition.Proposer{Commit: c.State.Propose, Reader: c.State, Registry: c.registry}.Propose(ctx, cmd)
}

func (c *countingState) Read(ctx context.Context, f func(state.Querier) error) error {
	if c.reads.Add(1) == c.failAt.Load() {
		return errors.New("disk I/O error")
	}
	return c.State.Read(ctx, f)
}

// newFixture returns a fixture with the users root (an admin), mod (a moderator), alice and bob.
func newFixture(t testing.TB, change ...func(*Options)) *fixture {
	t.Helper()
	fsmState := new(countingState)
	fsmState.State = fsmtest.New(t, func(r *state.Registry) {
		fsmState.registry = r
		catalog.Register(r)
		follows.Register(r)
		moderation.Register(r)
		comments.Register(r)
		mirrors.Register(r)
		subscriptions.Register(r)
		notices.Register(r)
		avatars.Register(r)
		playlists.Register(r)
		podcasts.Register(r)
		streamconfig.Register(r)
		siteconfig.Register(r)
		catalog.RegisterEvents(r)
		catalog.RegisterCrew(r)
		catalog.RegisterHiddenVideos(r)
		precondition.Register(r)
	})
	reg := prometheus.NewRegistry()
	cat := catalog.New(fsmState, fsmState)
	s := &fixture{
		t: t, catalog: cat, state: fsmState,
		authClock: time.Now,
		lives:     &fakeBroadcasts{status: map[media.LiveID]broadcast.Status{}}, storage: &fakeStorage{}, posters: &fakePosters{kept: map[string]int64{}}, cluster: newFakeCluster(),
		from: "192.0.2.7:40000", host: "live.example:8080",
		users: map[string]catalog.User{}, tokens: map[string]string{},
	}
	s.auth = auth.New(auth.Options{
		Catalog: cat, Config: auth.DefaultConfig(), Now: func() time.Time { return s.authClock() }, Log: slog.New(slog.DiscardHandler), Metrics: reg,
	})
	s.lives.catalog = cat
	s.flows = &fakeFlows{Follows: follows.New(fsmState, fsmState)}
	o := Options{
		Catalog: cat, Auth: s.auth, Audience: audience.New(audience.DefaultConfig(), reg),
		Lives: s.lives, Posters: s.posters, Storage: s.storage, Remarks: comments.New(fsmState, fsmState), Subscriptions: subscriptions.New(fsmState, fsmState),
		Faces: avatars.New(fsmState, fsmState), Playlists: playlists.New(fsmState, fsmState), Podcasts: podcasts.New(fsmState, fsmState), Node: fakeNode{}, Downloads: fakeDownloads{}, Cluster: s.cluster,
		Follows: s.flows.Follows, Flows: s.flows, Deliveries: s.flows, Moderator: s.moderator(fsmState), Mirrors: mirrors.New(fsmState, fsmState, fsmState.Now),
		Settings: streamconfig.New(fsmState, fsmState), SiteConfig: siteconfig.New(fsmState, fsmState),
		Notices: notices.New(fsmState, fsmState, fsmState.Now),
		Log:     slog.New(slog.NewTextHandler(testLog{t}, &slog.HandlerOptions{Level: slog.LevelWarn})), Version: "1.2.3", RTMPPort: 1935,
	}
	for _, f := range change {
		f(&o)
	}
	var err error
	s.api, err = New(o)
	assert.NoError(t, err)
	for _, name := range []string{"root", "mod", "alice", "bob"} {
		role, ok := map[string]catalog.Role{"root": catalog.Admin, "mod": catalog.Moderator}[name]
		if !ok {
			role = catalog.RegularUser
		}
		u, err := cat.CreateUser(t.Context(), catalog.NewUser{
			Name: name, Role: role, PasswordHash: passwordHash(), Quota: catalog.Unlimited, DailyQuota: catalog.Unlimited,
		})
		assert.NoError(t, err)
		s.users[name] = u
	}
	return s
}

// freezeClock stops the clock, so that rate limits do not refill during a slow test run.
func (s *fixture) freezeClock() {
	now := time.Now()
	s.api.server.Now = func() time.Time { return now }
	s.authClock = s.api.server.Now
}

// testLog fails the test on any log line, since the API logs only its own faults.
type testLog struct{ t testing.TB }

func (l testLog) Write(line []byte) (int, error) {
	l.t.Errorf("logged: %s", line)
	return len(line), nil
}

// token logs a user in, once.
func (s *fixture) token(name string) string {
	s.t.Helper()
	if name == "" {
		return ""
	}
	if _, ok := s.users[name]; !ok {
		return name // already a token
	}
	if t, ok := s.tokens[name]; ok {
		return t
	}
	// Create the token as auth does, but skip password hashing.
	secret := make([]byte, 32)
	rand.Read(secret)
	token := base64.RawURLEncoding.EncodeToString(secret)
	hash := func(s string) string { sum := sha256.Sum256([]byte(s)); return hex.EncodeToString(sum[:]) }
	err := s.catalog.Issue(s.t.Context(), catalog.NewToken{
		UserID: s.users[name].ID, AccessHash: hash(token), RefreshHash: hash("refresh " + token),
		AccessExpires: time.Now().Add(time.Hour), RefreshExpires: time.Now().Add(time.Hour),
	})
	assert.NoError(s.t, err)
	s.tokens[name] = token
	return token
}

// response is the result of an API call.
type response struct {
	t testing.TB
	*httptest.ResponseRecorder
	call string
}

// option changes a request.
type option func(*http.Request)

func header(name, value string) option { return func(r *http.Request) { r.Header.Set(name, value) } }

// do calls the API as a user, or as a visitor if as is "". The body is sent as JSON unless it is an
// io.Reader. Every response is checked against the OpenAPI document.
func (s *fixture) do(as, method, path string, body any, options ...option) response {
	s.t.Helper()
	var reader io.Reader
	kind := ""
	switch b := body.(type) {
	case nil:
	case io.Reader:
		reader = b
	default:
		text, err := json.Marshal(b)
		assert.NoError(s.t, err)
		reader, kind = bytes.NewReader(text), api.TypeJSON
	}
	r := httptest.NewRequestWithContext(s.t.Context(), method, path, reader)
	r.Host, r.RemoteAddr = s.host, s.from
	if kind != "" {
		r.Header.Set("Content-Type", kind)
	}
	if token := s.token(as); token != "" {
		r.Header.Set("Authorization", "Bearer "+token)
	}
	for _, o := range options {
		o(r)
	}
	w := httptest.NewRecorder()
	s.api.ServeHTTP(w, r)
	a := response{s.t, w, method + " " + path}
	s.checkAgainstDocument(r, a)
	return a
}

// want checks the status.
func (a response) want(status int) response {
	a.t.Helper()
	if a.Code != status {
		a.t.Fatalf("%s: %d %s; want %d", a.call, a.Code, a.Body, status)
	}
	return a
}

// wantProblem checks for a problem document with the given status and, unless it is "", code.
func (a response) wantProblem(status int, code string) map[string]any {
	a.t.Helper()
	a.want(status)
	p := a.object()
	if a.Header().Get("Content-Type") != api.TypeProblem || p["status"] != float64(status) || p["error"] != p["detail"] || p["detail"] == "" {
		a.t.Errorf("%s: not a problem: %s", a.call, a.Body)
	}
	if got, _ := p["code"].(string); code != "" && got != code {
		a.t.Errorf("%s: code %q; want %q", a.call, got, code)
	}
	return p
}

// wantInvalid checks for a validation error that names field.
func (a response) wantInvalid(field string) {
	a.t.Helper()
	p := a.wantProblem(http.StatusBadRequest, "")
	wrong, _ := p["invalid-params"].(map[string]any)
	if wrong[field] == nil || !strings.Contains(p["detail"].(string), field) {
		a.t.Errorf("%s: %s; want it to name %s", a.call, a.Body, field)
	}
}

func (a response) object() map[string]any {
	a.t.Helper()
	var v map[string]any
	if err := json.Unmarshal(a.Body.Bytes(), &v); err != nil {
		a.t.Fatalf("%s: %v: %s", a.call, err, a.Body)
	}
	return v
}

// at returns the value at a path such as "data.0.account.name".
func (a response) at(path string) any {
	a.t.Helper()
	var v any = a.object()
	for step := range strings.SplitSeq(path, ".") {
		switch t := v.(type) {
		case map[string]any:
			v = t[step]
		case []any:
			i := 0
			if _, err := fmt.Sscan(step, &i); err != nil || i >= len(t) {
				return nil
			}
			v = t[i]
		default:
			return nil
		}
	}
	return v
}

// wantFields checks alternating paths and values.
func (a response) wantFields(pairs ...any) {
	a.t.Helper()
	for i := 0; i < len(pairs); i += 2 {
		want := pairs[i+1]
		if n, ok := want.(int); ok {
			want = float64(n)
		}
		if got := a.at(pairs[i].(string)); got != want {
			a.t.Errorf("%s: %s is %v; want %v", a.call, pairs[i], got, want)
		}
	}
}

// channel returns the ID of a user's first channel.
func (s *fixture) channel(name string) int64 {
	s.t.Helper()
	all, _, err := s.catalog.Channels(s.t.Context(), catalog.ChannelFilter{Account: name, Sort: "createdAt"})
	if err != nil || len(all) == 0 {
		s.t.Fatal(err)
	}
	return all[0].ID
}

func (s *fixture) createStream(owner string, change ...func(*catalog.NewLive)) catalog.Video {
	s.t.Helper()
	n := catalog.NewLive{ChannelID: s.channel(owner), Name: "Concert", SaveReplay: true}
	for _, f := range change {
		f(&n)
	}
	v, err := s.catalog.CreateLive(s.t.Context(), n)
	assert.NoError(s.t, err)
	return v
}

// begin starts a broadcast.
func (s *fixture) begin(v catalog.Video) catalog.Session {
	s.t.Helper()
	session, err := s.catalog.BeginSession(s.t.Context(), catalog.NewSession{
		Video: v.UUID, At: s.state.Now(), MaxLives: catalog.Unlimited, MaxUser: catalog.Unlimited,
	})
	assert.NoError(s.t, err)
	s.lives.set(v, broadcast.Running, session)
	return session
}

// endWithReplay ends a broadcast with a 90-second recording.
func (s *fixture) endWithReplay(v catalog.Video, session catalog.Session) {
	s.t.Helper()
	s.state.Advance(90 * time.Second)
	_, err := s.catalog.EndSession(s.t.Context(), catalog.EndSession{UUID: session.UUID, At: s.state.Now(), Recording: &catalog.Recording{
		Session: session.UUID, Duration: 90 * time.Second, Bytes: 12_345_678, Width: 1280, Height: 720, Rate: 25, HasVideo: true, HasAudio: true,
	}})
	assert.NoError(s.t, err)
	s.lives.set(v, broadcast.Ended, session)
}
