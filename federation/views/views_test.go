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
	"shoal/internal/testkit/testenv"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const (
	live  = "5b0f3c1e-0000-4000-8000-000000000001"
	film  = "5b0f3c1e-0000-4000-8000-000000000002"
	draft = "5b0f3c1e-0000-4000-8000-000000000003"
)

var key = sync.OnceValue(func() *rsa.PrivateKey {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		panic(err)
	}
	return key
})

// stand is an instance. What it tells is taken by the one whose videos are watched, and noted as PeerTube would count it.
type stand struct {
	*Views
	t     testing.TB
	at    activitypub.Builder
	now   time.Time
	owner *stand // nil for the one whose videos they are
	off   bool   // the owner does not answer

	mu    sync.Mutex
	ids   map[string]time.Time // viewers, as PeerTube counts them
	plain int                  // views, likewise
	added map[string]int64
}

func newStand(t testing.TB, base string, owner *stand) *stand {
	t.Helper()
	s := &stand{t: t, now: time.Date(2026, 12, 18, 20, 0, 0, 0, time.UTC), owner: owner, ids: map[string]time.Time{}, added: map[string]int64{}}
	at, err := activitypub.NewAddresses(base)
	if err != nil {
		t.Fatal(err)
	}
	s.at.At = at
	s.Views = New(Options{
		At: at, Videos: s, Actors: s, Client: s, Sign: func(*http.Request, []byte, string) error { return nil },
		Key: func(context.Context) (*rsa.PrivateKey, error) { return key(), nil },
		Add: func(video string, n int64) { s.added[video] += n },
		Now: func() time.Time { return s.now }, Sane: func() bool { return true }, Log: slog.New(slog.DiscardHandler),
	})
	return s
}

func pair(t testing.TB) (here, there *stand) {
	there = newStand(t, "https://far.example", nil)
	return newStand(t, "https://shoal.example", there), there
}

// Video is that of Videos.
func (s *stand) Video(_ context.Context, uuid string) (catalog.Video, error) {
	if uuid != live && uuid != film && uuid != draft {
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

// VideoElsewhere is that of Videos.
func (s *stand) VideoElsewhere(ctx context.Context, url string) (catalog.Video, error) {
	for _, uuid := range []string{live, film} {
		if s.owner != nil && url == s.owner.at.At.Video(uuid) {
			return s.Video(ctx, uuid)
		}
	}
	return catalog.Video{}, catalog.ErrNotFound
}

// Get is that of Actors.
func (s *stand) Get(_ context.Context, id string, _ bool) (*activitypub.Actor, error) {
	return &activitypub.Actor{ID: id, Inbox: id + "/inbox"}, nil
}

// Do is that of Client.
func (s *stand) Do(ctx context.Context, r fetch.Request) (*fetch.Response, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.off {
		return nil, errors.New("nobody answers")
	}
	doc, err := ldsig.Read(r.Body)
	if err != nil || doc.Verify(&key().PublicKey, 0) != nil {
		s.t.Errorf("PeerTube could not pass it on: %v: %s", err, r.Body)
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
		s.plain++
	}
	return &fetch.Response{}, s.owner.Heard(ctx, a.Actor, a)
}

// watch has so many watch a video for a while, with a round every 5 s.
func (s *stand) watch(video string, n int, d time.Duration) {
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

// told is what the nodes tell each other, by video.
func (s *stand) told() map[string]int {
	all := map[string]int{}
	for _, t := range s.Told() {
		all[t.Video] = t.Viewers
	}
	return all
}

// peertube is how many viewers PeerTube would count.
func (s *stand) peertube() (n int) {
	for _, until := range s.ids {
		if until.After(s.now) {
			n++
		}
	}
	return n
}

// TestViewers: who watches here is counted there, once each however long that lasts, at a cost that has a bound.
func TestViewers(t *testing.T) {
	for _, n := range []int{1, numSlots, testenv.Scale(2*numSlots, 400)} {
		here, there := pair(t)
		here.watch(live, n, testenv.Scale(viewerTTL+minResendInterval+audience.HeartbeatInterval, 10*time.Minute))
		if got := there.told()[live]; got != n {
			t.Errorf("%d watch, and %d are counted", n, got)
		}
		if got := here.peertube(); got != min(n, numSlots) || len(here.ids) != got {
			t.Errorf("%d watch, and PeerTube counts %d, of %d", n, got, len(here.ids))
		}
		if got := here.told()[live]; got != n {
			t.Errorf("%d watch, and here are %d", n, got)
		}
		here.watch(live, 0, 3*time.Minute)
		if got := there.told()[live] + here.peertube() + len(here.reports); got != 0 {
			t.Errorf("%d are left when %d have gone", got, n)
		}
	}
}

// TestViews: what was watched there is counted, too.
func TestViews(t *testing.T) {
	for _, n := range []int{1, numSlots, testenv.Scale(2*numSlots, 400)} {
		here, there := pair(t)
		here.watch(film, n, 2*time.Minute)
		if want := map[string]int64{film: int64(n)}; !maps.Equal(there.added, want) || here.plain != min(n, numSlots) || len(here.ids) > 0 {
			t.Errorf("%d views: %v there, %d for PeerTube, and %d viewers", n, there.added, here.plain, len(here.ids))
		}
	}
}

// TestAway: an instance that does not answer is left alone for a while, and gets what is true then.
func TestAway(t *testing.T) {
	here, there := pair(t)
	here.off = true
	here.watch(live, 3, time.Minute)
	if len(here.backoffUntil) != 1 {
		t.Errorf("left alone: %v", here.backoffUntil)
	}
	here.off = false
	here.watch(live, 5, failureBackoff)
	if got := there.told()[live]; got != 5 || there.added[live] != 5 {
		t.Errorf("%d watch, %d views", got, there.added[live])
	}
	here.off = true
	here.watch(film, 3, time.Minute)
	here.watch(film, 0, 2*failureBackoff)
	if len(here.reports) > 0 {
		t.Errorf("%d reports wait for ever", len(here.reports))
	}
}

// TestMuted: an instance that is muted is told nothing.
func TestMuted(t *testing.T) {
	here, _ := pair(t)
	here.o.Muted = func(_ context.Context, host string) (bool, error) { return host == "far.example", nil }
	here.watch(live, 3, time.Minute)
	if len(here.ids) > 0 {
		t.Error("it is told")
	}
}

// TestHeard says whose words count about what.
func TestHeard(t *testing.T) {
	here, there := pair(t)
	soon := here.now.Add(time.Minute)
	far, us, third := there.at, here.at, activitypub.Builder{}
	third.At, _ = activitypub.NewAddresses("https://third.example")
	theirs, ours := far.At.Video(live), us.At.Video(live)
	for _, tc := range []struct {
		what   string
		who    *stand
		bearer string
		a      *activitypub.Activity
		want   int
	}{
		{"its host counts", here, far.At.Instance(), far.ViewCounter(theirs, "1", "1", 42, soon), 42},
		{"its host counts again", here, far.At.Instance(), far.ViewCounter(theirs, "1", "1", 7, soon), 7},
		{"it counts, and passes on", here, far.At.Instance(), third.ViewViewer(theirs, "1", "1", soon), 7},
		{"another host counts", here, third.At.Instance(), third.ViewCounter(theirs, "1", "1", 99, soon), 7},
		{"over", here, far.At.Instance(), far.ViewCounter(theirs, "1", "1", 99, here.now), 7},
		{"one of ours, seen elsewhere", there, us.At.Instance(), us.ViewViewer(theirs, "1", "1", soon), 1},
		{"the same", there, us.At.Instance(), us.ViewViewer(theirs, "1", "1", soon), 1},
		{"as new PeerTubes tell it", there, us.At.Instance(), us.ViewCounter(theirs, "1", "2", 1, soon), 2},
		{"passed on by a stranger", there, third.At.Instance(), us.ViewViewer(theirs, "1", "3", soon), 2},
		{"a million", there, third.At.Instance(), third.ViewViewer(theirs, "1", "1", soon).Together(1_000_000), 2 + maxPerInstance},
		{"and more", there, third.At.Instance(), third.ViewViewer(theirs, "1", "2", soon).Together(1_000_000), 2 + maxPerInstance},
		{"below the video", there, us.At.Instance(), us.ViewViewer(theirs+"/likes", "1", "9", soon), 2 + maxPerInstance},
		{"not public", there, us.At.Instance(), us.ViewViewer(far.At.Video(draft), "1", "9", soon), 2 + maxPerInstance},
		{"none of ours", there, us.At.Instance(), us.ViewViewer(far.At.Video("x"), "1", "9", soon), 2 + maxPerInstance},
		{"of a third", there, us.At.Instance(), us.ViewViewer(ours, "1", "9", soon), 2 + maxPerInstance},
	} {
		if err := tc.who.Heard(t.Context(), tc.bearer, tc.a); err != nil {
			t.Errorf("%s: %v", tc.what, err)
		}
		if got := tc.who.told(); got[live] != tc.want || len(got) != 1 {
			t.Errorf("%s: %v, want %d", tc.what, got, tc.want)
		}
	}
	for range 3 {
		_ = there.Heard(t.Context(), us.At.Instance(), us.ViewCount(far.At.Video(film), "1", "1").Together(700))
	}
	if there.added[film] != maxPerInstance {
		t.Errorf("%d views", there.added[film])
	}
}

// TestPassedOn: of an instance that does not count, as PeerTube's do not, viewers are added up.
func TestPassedOn(t *testing.T) {
	here, there := pair(t)
	for i := range 3 {
		a := there.at.ViewViewer(there.at.At.Video(live), "1", fmt.Sprint(i), here.now.Add(time.Minute))
		if err := here.Heard(t.Context(), there.at.At.Instance(), a); err != nil {
			t.Fatal(err)
		}
	}
	here.watch(live, 2, 5*time.Second)
	if got := here.told()[live]; got != 5 {
		t.Errorf("%d watch", got)
	}
}

// TestBounds has an instance tell of more than is remembered.
func TestBounds(t *testing.T) {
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
		t.Errorf("%d entries, %d of one, %d counted", l.entryCount, len(l.hosts["0"]), len(l.totals))
	}
	now = now.Add(maxLifetime)
	l.sweep(now)
	l.putViewers("new", live, "1", 1, now.Add(time.Hour), now)
	l.setTotal("new", 1, now.Add(time.Hour), now)
	if l.entryCount != 1 || len(l.hosts) != 1 || len(l.totals) != 1 {
		t.Errorf("%d entries of %d hosts, %d counted, when all have gone", l.entryCount, len(l.hosts), len(l.totals))
	}
}

func TestRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		here, there := pair(t)
		ctx, stop := context.WithCancel(t.Context())
		done := make(chan error)
		here.Watch(audience.Heartbeat{Video: live, Session: "1"})
		go func() { done <- here.Run(ctx) }()
		time.Sleep(audience.HeartbeatInterval)
		synctest.Wait()
		if got := there.told()[live]; got != 1 {
			t.Errorf("%d watch", got)
		}
		stop()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
}
