package views

import (
	"context"
	"crypto/rand"
	"crypto/rsa"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"shoal/federation/activitypub"
	"shoal/federation/ldsig"
	"shoal/internal/catalog"
	"shoal/internal/live/audience"
	"shoal/internal/network/fetch"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const (
	live      = "5b0f3c1e-0000-4000-8000-000000000001"
	recording = "5b0f3c1e-0000-4000-8000-000000000002"
	draft     = "5b0f3c1e-0000-4000-8000-000000000003"
)

var key = sync.OnceValue(func() *rsa.PrivateKey {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		panic(err)
	}
	return key
})

// fixture is an instance. Its reports go to the videos' owner and are also counted as PeerTube
// would count them.
type fixture struct {
	*Views
	t           testing.TB
	at          activitypub.Builder
	now         time.Time
	owner       *fixture // nil for the owner itself
	unreachable bool     // the owner does not respond

	mu    sync.Mutex
	ids   map[string]time.Time // viewers, as PeerTube counts them
	views int                  // views, as PeerTube counts them
	added map[string]int64
}

func newFixture(t testing.TB, base string, owner *fixture) *fixture {
	t.Helper()
	s := &fixture{t: t, now: time.Date(2026, 12, 18, 20, 0, 0, 0, time.UTC), owner: owner, ids: map[string]time.Time{}, added: map[string]int64{}}
	at, err := activitypub.NewAddresses(base)
	assert.NoError(t, err)
	s.at.At = at
	s.Views = New(Options{
		At: at, Videos: s, Actors: s, Client: s, Sign: func(*http.Request, []byte, string) error { return nil },
		Key: func(context.Context) (*rsa.PrivateKey, error) { return key(), nil },
		Add: func(video string, n int64) { s.added[video] += n },
		Now: func() time.Time { return s.now }, Sane: func() bool { return true }, Log: slog.New(slog.DiscardHandler),
	})
	return s
}

func newPair(t testing.TB) (local, origin *fixture) {
	origin = newFixture(t, "https://far.example", nil)
	return newFixture(t, "https://shoal.example", origin), origin
}

// Video implements Videos.
func (s *fixture) Video(_ context.Context, uuid string) (catalog.Video, error) {
	if uuid != live && uuid != recording && uuid != draft {
		return catalog.Video{}, catalog.ErrNotFound
	}
	v := catalog.Video{ID: 7, UUID: uuid, IsLive: uuid == live, Privacy: catalog.Public}
	if uuid == draft {
		v.Privacy = catalog.Private
	}
	if s.owner != nil {
		v.Remote = &catalog.Remote{URL: s.owner.at.At.Video(uuid), Host: s.owner.at.At.Host()}
		v.Channel.Account.URL = s.owner.at.At.Account("alice")
	}
	return v, nil
}

// VideoElsewhere implements Videos.
func (s *fixture) VideoElsewhere(ctx context.Context, url string) (catalog.Video, error) {
	for _, uuid := range []string{live, recording} {
		if s.owner != nil && url == s.owner.at.At.Video(uuid) {
			return s.Video(ctx, uuid)
		}
	}
	return catalog.Video{}, catalog.ErrNotFound
}

// Get implements Actors.
func (s *fixture) Get(_ context.Context, id string, _ bool) (*activitypub.Actor, error) {
	return &activitypub.Actor{ID: id, Inbox: id + "/inbox"}, nil
}

// Do implements Client.
func (s *fixture) Do(ctx context.Context, r fetch.Request) (*fetch.Response, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.unreachable {
		return nil, errors.New("nobody answers")
	}
	doc, err := ldsig.Read(r.Body)
	if err != nil || doc.Verify(&key().PublicKey, 0) != nil {
		s.t.Errorf("PeerTube could not forward it: %v: %s", err, r.Body)
	}
	a, err := activitypub.DecodeActivity(r.Body)
	if err != nil {
		return nil, err
	}
	if err := (activitypub.Rules{}).Activity(a); err != nil {
		s.t.Errorf("%v: %s", err, r.Body)
	}
	if a.Expires != nil {
		s.ids[a.ID] = a.Expires.Time
	} else {
		s.views++
	}
	return &fetch.Response{}, s.owner.Heard(ctx, a.Actor, a)
}

// watch simulates n viewers for d, reporting every 5 s.
func (s *fixture) watch(video string, n int, d time.Duration) {
	s.t.Helper()
	for end := s.now.Add(d); s.now.Before(end); {
		for i := range n {
			s.Watch(audience.Heartbeat{Video: video, Session: fmt.Sprint(i), From: audience.Address(i), Position: time.Duration(s.now.Unix()) * time.Second})
		}
		s.sendReports(s.t.Context())
		s.now = s.now.Add(audience.HeartbeatInterval)
		s.owner.now = s.now
	}
}

// sharedCounts returns the counts that nodes exchange, by video.
func (s *fixture) sharedCounts() map[string]int {
	all := map[string]int{}
	for _, t := range s.SharedViewerCounts() {
		all[t.Video] = t.Viewers
	}
	return all
}

// peertubeViewers returns the number of viewers that PeerTube would count.
func (s *fixture) peertubeViewers() (n int) {
	for _, until := range s.ids {
		if until.After(s.now) {
			n++
		}
	}
	return n
}

// TestViewers checks that the origin counts each local viewer once, however long they watch, at a
// bounded cost.
func TestViewers(t *testing.T) {
	for _, n := range []int{1, numSlots, testenv.Scale(2*numSlots, 400)} {
		local, origin := newPair(t)
		local.watch(live, n, testenv.Scale(viewerTTL+minResendInterval+audience.HeartbeatInterval, 10*time.Minute))
		if got := origin.sharedCounts()[live]; got != n {
			t.Errorf("%d viewers, %d counted", n, got)
		}
		if got := local.peertubeViewers(); got != min(n, numSlots) || len(local.ids) != got {
			t.Errorf("%d viewers; PeerTube counts %d of %d", n, got, len(local.ids))
		}
		if got := local.sharedCounts()[live]; got != n {
			t.Errorf("%d viewers, %d counted locally", n, got)
		}
		local.watch(live, 0, 3*time.Minute)
		if got := origin.sharedCounts()[live] + local.peertubeViewers() + len(local.reports); got != 0 {
			t.Errorf("%d still counted after %d left", got, n)
		}
	}
}

// TestViews checks that views are also counted at the origin.
func TestViews(t *testing.T) {
	for _, n := range []int{1, numSlots, testenv.Scale(2*numSlots, 400)} {
		local, origin := newPair(t)
		local.watch(recording, n, 2*time.Minute)
		if want := map[string]int64{recording: int64(n)}; !maps.Equal(origin.added, want) || local.views != min(n, numSlots) || len(local.ids) > 0 {
			t.Errorf("%d views: %v at the origin, %d for PeerTube, and %d viewers", n, origin.added, local.views, len(local.ids))
		}
	}
}

// TestUnreachableOrigin checks that reports back off and then carry the current counts.
func TestUnreachableOrigin(t *testing.T) {
	local, origin := newPair(t)
	local.unreachable = true
	local.watch(live, 3, time.Minute)
	if len(local.backoffUntil) != 1 {
		t.Errorf("backoff: %v", local.backoffUntil)
	}
	local.unreachable = false
	local.watch(live, 5, failureBackoff)
	if got := origin.sharedCounts()[live]; got != 5 || origin.added[live] != 5 {
		t.Errorf("%d viewers, %d views", got, origin.added[live])
	}
	local.unreachable = true
	local.watch(recording, 3, time.Minute)
	local.watch(recording, 0, 2*failureBackoff)
	if len(local.reports) > 0 {
		t.Errorf("%d reports never expire", len(local.reports))
	}
}

// TestMuted checks that a muted instance gets no reports.
func TestMuted(t *testing.T) {
	local, _ := newPair(t)
	local.o.Muted = func(_ context.Context, host string) (bool, error) { return host == "far.example", nil }
	local.watch(live, 3, time.Minute)
	if len(local.ids) > 0 {
		t.Error("the muted instance got a report")
	}
}

// TestIncomingCounts checks which senders are trusted for which videos.
func TestIncomingCounts(t *testing.T) {
	local, origin := newPair(t)
	soon := local.now.Add(time.Minute)
	originBuilder, localBuilder, third := origin.at, local.at, activitypub.Builder{}
	third.At, _ = activitypub.NewAddresses("https://third.example")
	originVideo, localVideo := originBuilder.At.Video(live), localBuilder.At.Video(live)
	for _, tc := range []struct {
		what   string
		who    *fixture
		sender string
		a      *activitypub.Activity
		want   int
	}{
		{"count from the origin", local, originBuilder.At.Instance(), originBuilder.ViewCounter(originVideo, "1", "1", 42, soon), 42},
		{"second count from the origin", local, originBuilder.At.Instance(), originBuilder.ViewCounter(originVideo, "1", "1", 7, soon), 7},
		{"forwarded by an origin that counts", local, originBuilder.At.Instance(), third.ViewViewer(originVideo, "1", "1", soon), 7},
		{"count from another host", local, third.At.Instance(), third.ViewCounter(originVideo, "1", "1", 99, soon), 7},
		{"over", local, originBuilder.At.Instance(), originBuilder.ViewCounter(originVideo, "1", "1", 99, local.now), 7},
		{"remote viewer of a local video", origin, localBuilder.At.Instance(), localBuilder.ViewViewer(originVideo, "1", "1", soon), 1},
		{"repeated", origin, localBuilder.At.Instance(), localBuilder.ViewViewer(originVideo, "1", "1", soon), 1},
		{"newer PeerTube form", origin, localBuilder.At.Instance(), localBuilder.ViewCounter(originVideo, "1", "2", 1, soon), 2},
		{"forwarded by an unrelated host", origin, third.At.Instance(), localBuilder.ViewViewer(originVideo, "1", "3", soon), 2},
		{"a million", origin, third.At.Instance(), third.ViewViewer(originVideo, "1", "1", soon).Together(1_000_000), 2 + maxPerInstance},
		{"and more", origin, third.At.Instance(), third.ViewViewer(originVideo, "1", "2", soon).Together(1_000_000), 2 + maxPerInstance},
		{"subresource of the video", origin, localBuilder.At.Instance(), localBuilder.ViewViewer(originVideo+"/likes", "1", "9", soon), 2 + maxPerInstance},
		{"not public", origin, localBuilder.At.Instance(), localBuilder.ViewViewer(originBuilder.At.Video(draft), "1", "9", soon), 2 + maxPerInstance},
		{"unknown video", origin, localBuilder.At.Instance(), localBuilder.ViewViewer(originBuilder.At.Video("x"), "1", "9", soon), 2 + maxPerInstance},
		{"a third instance's video", origin, localBuilder.At.Instance(), localBuilder.ViewViewer(localVideo, "1", "9", soon), 2 + maxPerInstance},
	} {
		if err := tc.who.Heard(t.Context(), tc.sender, tc.a); err != nil {
			t.Errorf("%s: %v", tc.what, err)
		}
		if got := tc.who.sharedCounts(); got[live] != tc.want || len(got) != 1 {
			t.Errorf("%s: %v, want %d", tc.what, got, tc.want)
		}
	}
	for range 3 {
		_ = origin.Heard(t.Context(), localBuilder.At.Instance(), localBuilder.ViewCount(originBuilder.At.Video(recording), "1", "1").Together(700))
	}
	if origin.added[recording] != maxPerInstance {
		t.Errorf("%d views", origin.added[recording])
	}
}

// TestForwardedViewers checks that viewers are summed when the origin, like PeerTube, sends no
// total.
func TestForwardedViewers(t *testing.T) {
	local, origin := newPair(t)
	for i := range 3 {
		a := origin.at.ViewViewer(origin.at.At.Video(live), "1", fmt.Sprint(i), local.now.Add(time.Minute))
		assert.NoError(t, local.Heard(t.Context(), origin.at.At.Instance(), a))
	}
	local.watch(live, 2, 5*time.Second)
	if got := local.sharedCounts()[live]; got != 5 {
		t.Errorf("%d viewers", got)
	}
}

func TestEntryLimits(t *testing.T) {
	l, now := newRemoteCounts(), time.Date(2026, 12, 18, 20, 0, 0, 0, time.UTC)
	for host := range 12 {
		for i := range maxEntriesPerHost + 5 {
			l.putViewers(fmt.Sprint(host), live, fmt.Sprint(i), 1, now.Add(time.Hour), now)
		}
	}
	for i := range maxTotals + 5 {
		l.setTotal(fmt.Sprint(i), 1, now.Add(time.Hour), now)
	}
	if l.entryCount != maxEntries || len(l.hosts["0"]) != maxEntriesPerHost || len(l.totals) != maxTotals {
		t.Errorf("%d entries, %d for one host, %d totals", l.entryCount, len(l.hosts["0"]), len(l.totals))
	}
	now = now.Add(maxLifetime)
	l.sweep(now)
	l.putViewers("new", live, "1", 1, now.Add(time.Hour), now)
	l.setTotal("new", 1, now.Add(time.Hour), now)
	if l.entryCount != 1 || len(l.hosts) != 1 || len(l.totals) != 1 {
		t.Errorf("after all viewers left: %d entries, %d hosts, %d totals", l.entryCount, len(l.hosts), len(l.totals))
	}
}

func TestRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		local, origin := newPair(t)
		ctx, stop := context.WithCancel(t.Context())
		done := make(chan error)
		local.Watch(audience.Heartbeat{Video: live, Session: "1"})
		go func() { done <- local.Run(ctx) }()
		time.Sleep(audience.HeartbeatInterval)
		synctest.Wait()
		if got := origin.sharedCounts()[live]; got != 1 {
			t.Errorf("%d viewers", got)
		}
		stop()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
}
