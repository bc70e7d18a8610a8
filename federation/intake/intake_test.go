package intake

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"shoal/cluster/fsm/fsmtest"
	"shoal/federation/activitypub"
	"shoal/internal/catalog"
	"shoal/internal/network/fetch"
	"shoal/internal/testkit/assert"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const remoteURL = "https://tube.example"

// fakeRemote serves the objects of remote instances.
type fakeRemote struct {
	mu       sync.Mutex
	objects  map[string]activitypub.Object
	requests int
	down     bool
	follows  map[string]bool // hosts and actors
	leads    bool
}

func (w *fakeRemote) rounds(context.Context) ([]string, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.leads {
		return nil, nil
	}
	return []string{remoteURL + "/accounts/peertube"}, nil
}

// count returns the number of requests.
func (w *fakeRemote) count() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.requests
}

func (w *fakeRemote) Object(_ context.Context, id string) (activitypub.Object, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.requests++
	if w.down {
		return nil, errors.New("nobody answers")
	}
	o, ok := w.objects[id]
	if !ok {
		return nil, &fetch.StatusError{Status: http.StatusNotFound}
	}
	text, err := activitypub.Encode(o)
	if err != nil {
		return nil, err
	}
	return activitypub.Decode(text)
}

func (w *fakeRemote) Get(ctx context.Context, id string, _ bool) (*activitypub.Actor, error) {
	o, err := w.Object(ctx, id)
	if err != nil {
		return nil, err
	}
	a, ok := o.(*activitypub.Actor)
	if !ok {
		return nil, errors.New("no actor")
	}
	return a, nil
}

func (w *fakeRemote) Follows(_ context.Context, host string, actors ...string) (bool, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.follows[host] || slices.ContainsFunc(actors, func(a string) bool { return w.follows[a] }), nil
}

func (w *fakeRemote) Actors(_ context.Context, host string) (ids []string, whole bool, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for id := range w.follows {
		if activitypub.HostOf(id) == host {
			ids = append(ids, id)
		}
	}
	return ids, w.follows[host], nil
}

func (w *fakeRemote) set(o activitypub.Object) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.objects[o.ObjectID()] = o
}

func (w *fakeRemote) setDown(down bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.down = down
}

func (w *fakeRemote) remove(id string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.objects, id)
}

// fakeCatalog stores remote videos and records writes.
type fakeCatalog struct {
	mu     sync.Mutex
	videos map[string]catalog.Video
	writes []time.Time
	fail   bool
}

func (s *fakeCatalog) PutElsewhere(_ context.Context, videos []catalog.Video) ([]string, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.writes = append(s.writes, time.Now())
	if s.fail {
		return nil, errors.New("no leader")
	}
	for _, v := range videos {
		s.videos[v.Remote.URL] = v
	}
	return nil, nil
}

func (s *fakeCatalog) DropElsewhere(_ context.Context, urls ...string) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, u := range urls {
		delete(s.videos, u)
	}
	return len(urls), nil
}

func (s *fakeCatalog) ForgetElsewhere(_ context.Context, host string, but ...string) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for u, v := range s.videos {
		if activitypub.HostOf(u) == host && !belongsTo(&v, but...) {
			delete(s.videos, u)
		}
	}
	return 0, nil
}

func (s *fakeCatalog) ForgetActorElsewhere(_ context.Context, id string, but ...string) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for u, v := range s.videos {
		if belongsTo(&v, id) && !belongsTo(&v, but...) {
			delete(s.videos, u)
		}
	}
	return 0, nil
}

func (s *fakeCatalog) VideoElsewhere(_ context.Context, url string) (catalog.Video, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	v, ok := s.videos[url]
	if !ok {
		return v, catalog.ErrNotFound
	}
	return v, nil
}

func (s *fakeCatalog) VideoOfElsewhere(_ context.Context, actor string) (catalog.Video, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, v := range s.videos {
		if v.Channel.URL == actor || v.Channel.Account.URL == actor {
			return v, nil
		}
	}
	return catalog.Video{}, catalog.ErrNotFound
}

// names returns the sorted names of the stored videos.
func (s *fakeCatalog) names() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	names := []string{}
	for _, v := range s.videos {
		names = append(names, v.Name)
	}
	slices.Sort(names)
	return strings.Join(names, " ")
}

func builder(t testing.TB, base string) activitypub.Builder {
	t.Helper()
	at, err := activitypub.NewAddresses(base)
	assert.NoError(t, err)
	return activitypub.Builder{At: at}
}

func uuid(n int) string { return fmt.Sprintf("5b0f3c1e-0000-4000-8000-%012x", n) }

var published = time.Date(1999, 12, 1, 12, 0, 0, 0, time.UTC) // before synctest's start time

// newVideo builds a remote video.
func newVideo(t testing.TB, base string, n int, change ...func(*activitypub.VideoFacts)) *activitypub.Video {
	t.Helper()
	f := activitypub.VideoFacts{
		UUID: uuid(n), Account: "alice", Channel: "boats", Name: fmt.Sprintf("film%03d", n), Description: "Boats.", Comments: 1, Published: published,
		Updated: published, Seconds: 90, Views: 7, Tags: []string{"boats"}, Category: &activitypub.Identifier{ID: "4"}, Language: &activitypub.Identifier{ID: "fr"},
		Aspect: 1.7778, HLS: &activitypub.HLSFacts{Playlist: base + "/hls/master.m3u8"},
		Pictures: []activitypub.Image{{URL: base + "/small.jpg", Width: 280, Height: 157}, {URL: base + "/large.jpg", Width: 850, Height: 480}},
	}
	for _, c := range change {
		c(&f)
	}
	v, err := builder(t, base).Video(f)
	assert.NoError(t, err)
	return v
}

// asLive turns a video into a live stream in the given phase.
func asLive(phase activitypub.Phase, at time.Duration) func(*activitypub.VideoFacts) {
	return func(f *activitypub.VideoFacts) {
		f.Seconds, f.Live, f.Updated = 0, &activitypub.LiveFacts{Phase: phase, Permanent: true, Latency: 1}, published.Add(at)
	}
}

func instance(t testing.TB, base string) *activitypub.Actor {
	return builder(t, base).Application(activitypub.ActorFacts{Name: activitypub.InstanceName})
}

// group returns one of alice's channels.
func group(t testing.TB, name string) *activitypub.Actor {
	return builder(t, remoteURL).Group(activitypub.ActorFacts{Name: name, Account: "alice"})
}

// newIntake returns an Intake that follows one remote instance.
func newIntake(t testing.TB, s VideoStore) (*Intake, *fakeRemote) {
	t.Helper()
	w := &fakeRemote{objects: map[string]activitypub.Object{}, follows: map[string]bool{"tube.example": true}}
	for _, base := range []string{remoteURL, "https://other.example"} {
		b := builder(t, base)
		w.set(b.Person(activitypub.ActorFacts{Name: "alice", DisplayName: "Alice"}))
		w.set(b.Group(activitypub.ActorFacts{Name: "boats", DisplayName: "Boats", Account: "alice"}))
	}
	return New(Options{World: w, Shelf: s, Follows: w, Rounds: w.rounds, Now: time.Now, Log: slog.New(slog.DiscardHandler)}), w
}

// run runs an Intake in virtual time.
func run(t *testing.T, f func(t *testing.T, i *Intake, w *fakeRemote, s *fakeCatalog)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		s := &fakeCatalog{videos: map[string]catalog.Video{}}
		i, w := newIntake(t, s)
		ctx, stop := context.WithCancel(t.Context())
		done := make(chan error)
		go func() { done <- i.Run(ctx) }()
		f(t, i, w, s)
		stop()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
}

func waitForWrites() {
	time.Sleep(2 * writeInterval)
	synctest.Wait()
}

func expect(t *testing.T, s *fakeCatalog, when, want string) {
	t.Helper()
	waitForWrites()
	if got := s.names(); got != want {
		t.Errorf("%s: %q; want %q", when, got, want)
	}
}

// TestStreamLifecycle follows a remote stream from its announcement to its deletion.
func TestStreamLifecycle(t *testing.T) {
	run(t, func(t *testing.T, i *Intake, w *fakeRemote, s *fakeCatalog) {
		ctx := t.Context()
		waiting := newVideo(t, remoteURL, 1, asLive(activitypub.Waiting, 0))
		w.set(waiting)
		assert.NoError(t, i.Announced(ctx, instance(t, remoteURL), waiting.ID))
		expect(t, s, "announced", "film001")
		v := s.videos[waiting.ID]
		if v.State != catalog.WaitingForLive || !v.IsLive || v.Remote.Playlist != "" || !v.Remote.Permanent || v.Channel.Name != "boats@tube.example" ||
			v.Channel.Account.Name != "alice@tube.example" || v.Category != 4 || v.Language != "fr" || v.Remote.Thumbnail != remoteURL+"/small.jpg" ||
			v.Remote.Preview != remoteURL+"/large.jpg" || v.Aspect != 17778 || v.Channel.URL != remoteURL+"/video-channels/boats" {
			t.Errorf("%+v\n%+v", v, v.Remote)
		}
		assert.NoError(t, i.Updated(ctx, remoteURL+"/accounts/alice", newVideo(t, remoteURL, 1, asLive(activitypub.Running, time.Minute))))
		waitForWrites()
		if v := s.videos[waiting.ID]; v.State != catalog.Published || v.Remote.Playlist != remoteURL+"/hls/master.m3u8" {
			t.Errorf("while live: %+v %+v", v, v.Remote)
		}
		channel, account := *w.objects[v.Channel.URL].(*activitypub.Actor), *w.objects[v.Channel.Account.URL].(*activitypub.Actor)
		channel.Name, channel.Icon, account.Name = "Ships", []activitypub.Image{{URL: remoteURL + "/ships.png"}}, "Alice B."
		for _, by := range []*activitypub.Actor{&channel, &account, instance(t, remoteURL)} {
			if err := i.Renamed(ctx, by); err != nil {
				t.Error(err)
			}
			waitForWrites()
		}
		if v := s.videos[waiting.ID]; v.Channel.DisplayName != "Ships" || v.Channel.Avatar != remoteURL+"/ships.png" || v.Channel.Account.DisplayName != "Alice B." {
			t.Errorf("renamed: %+v", v.Channel)
		}
		if err := i.Deleted(ctx, "https://other.example/accounts/alice", waiting.ID); !errors.Is(err, ErrRefused) {
			t.Errorf("another host: %v", err)
		}
		expect(t, s, "deleted by another host", "film001")
		before := w.count()
		for _, by := range []string{"accounts/eve", "accounts/peertube", "video-channels/boats", "accounts/eve"} {
			if err := i.Deleted(ctx, remoteURL+"/"+by, waiting.ID); err != nil {
				t.Error(err)
			}
			if err := i.Deleted(ctx, remoteURL+"/"+by, remoteURL+"/accounts/alice"); err != nil {
				t.Error(err)
			}
		}
		expect(t, s, "deleted by other actors on its host", "film001")
		if n := w.count() - before; n != 3 { // for the video, its channel and its account
			t.Errorf("%d confirmation requests", n)
		}
		if err := i.Deleted(ctx, remoteURL+"/accounts/alice", waiting.ID); err != nil {
			t.Error(err)
		}
		expect(t, s, "deleted", "")
		assert.NoError(t, i.Announced(ctx, instance(t, remoteURL), waiting.ID))
		expect(t, s, "announced again", "film001")
		if err := i.Deleted(ctx, remoteURL+"/accounts/alice", remoteURL+"/accounts/alice"); err != nil {
			t.Error(err)
		}
		expect(t, s, "with its account", "")
	})
}

// TestRejectedVideos covers senders that are not followed, and followed ones that exceed their
// authority.
func TestRejectedVideos(t *testing.T) {
	run(t, func(t *testing.T, i *Intake, w *fakeRemote, s *fakeCatalog) {
		ctx := t.Context()
		own, foreign := newVideo(t, remoteURL, 1), newVideo(t, "https://other.example", 2)
		unlisted := newVideo(t, remoteURL, 3, func(f *activitypub.VideoFacts) { f.Unlisted = true })
		stray := newVideo(t, remoteURL, 4)
		stray.AttributedTo = []activitypub.Attribution{{ID: "https://other.example/video-channels/boats"}}
		stray.Audience = stray.AttributedTo[0].ID
		noChannel := newVideo(t, remoteURL, 5, func(f *activitypub.VideoFacts) { f.Channel = "alice" })
		for _, v := range []*activitypub.Video{own, foreign, unlisted, stray, noChannel} {
			w.set(v)
		}
		for what, video := range map[string]string{
			"from another host": foreign.ID, "unlisted": unlisted.ID, "unknown channel": stray.ID, "in an account": noChannel.ID, "not a video": remoteURL + "/accounts/alice", "gone": remoteURL + "/x",
		} {
			_ = i.Announced(ctx, instance(t, remoteURL), video) // only the effect matters
			expect(t, s, what, "")
		}
		_ = i.Announced(ctx, instance(t, "https://other.example"), foreign.ID)
		expect(t, s, "from an unfollowed actor", "")
		_ = i.Updated(ctx, "https://other.example/accounts/alice", foreign)
		expect(t, s, "changed by an unfollowed actor", "")
		_ = i.Updated(ctx, "https://other.example/accounts/alice", own)
		expect(t, s, "changed by another host", "")
		w.follows["https://other.example/video-channels/boats"] = true
		_ = i.Announced(ctx, instance(t, "https://other.example"), foreign.ID)
		expect(t, s, "by an instance whose channel we follow", "")
		if err := i.Updated(ctx, "https://other.example/accounts/alice", foreign); err != nil {
			t.Error(err)
		}
		expect(t, s, "from a followed channel", "film002")
		if err := i.Updated(ctx, remoteURL+"/accounts/alice", own); err != nil {
			t.Error(err)
		}
		expect(t, s, "changed, but not known yet", "film001 film002")
		own.To, own.Cc = []string{}, []string{}
		if err := i.Updated(ctx, remoteURL+"/accounts/alice", own); err != nil {
			t.Error(err)
		}
		expect(t, s, "not public any more", "film002")
	})
}

// TestCrawl follows an instance with many videos.
func TestCrawl(t *testing.T) {
	run(t, func(t *testing.T, i *Intake, w *fakeRemote, s *fakeCatalog) {
		b, by := builder(t, remoteURL), instance(t, remoteURL)
		const all, pageSize = 45, 10
		w.set(b.Collection(by.Outbox, all, true))
		for page := 1; (page-1)*pageSize < all; page++ {
			var items []activitypub.Item
			for n := (page - 1) * pageSize; n < min(page*pageSize, all); n++ {
				v := newVideo(t, remoteURL, n)
				w.set(v)
				a := b.Announce(by.ID, uuid(n), "1")
				items = append(items, activitypub.Item{ID: a.ID, Object: a})
			}
			w.set(b.Page(by.Outbox, page, all, items, page*pageSize < all))
		}
		assert.NoError(t, i.Followed(t.Context(), by))
		waitForWrites()
		if n := len(s.videos); n != all {
			t.Errorf("%d videos; want %d", n, all)
		}
		for n := range s.writes[1:] {
			if d := s.writes[n+1].Sub(s.writes[n]); d < writeInterval {
				t.Errorf("%v between two writes", d)
			}
		}
		if len(s.writes) > 3 {
			t.Errorf("%d writes", len(s.writes))
		}

		// A day later, one video is new, one is deleted, and a stream has ended.
		before := w.count()
		w.set(by)
		w.mu.Lock()
		w.leads = true
		w.mu.Unlock()
		last := s.videos[newVideo(t, remoteURL, 3).ID]
		last.IsLive = true
		_, _ = s.PutElsewhere(t.Context(), []catalog.Video{last})
		_, _ = s.DropElsewhere(t.Context(), newVideo(t, remoteURL, 7).ID)
		time.Sleep(crawlInterval)
		waitForWrites()
		if v := s.videos[last.Remote.URL]; len(s.videos) != all || v.IsLive {
			t.Errorf("%d videos after a crawl; live: %v", len(s.videos), v.IsLive)
		}
		if n := w.count() - before; n > 2*all/pageSize+10 {
			t.Errorf("a crawl made %d requests", n)
		}

		w.mu.Lock()
		w.follows = map[string]bool{}
		w.mu.Unlock()
		if err := i.Forgotten(t.Context(), "tube.example"); err != nil {
			t.Error(err)
		}
		expect(t, s, "forgotten", "")
		before = w.count()
		assert.NoError(t, i.Followed(t.Context(), by))
		waitForWrites()
		if w.count() != before {
			t.Error("an unfollowed instance was crawled")
		}
	})
}

// TestRemovesUnfollowedVideos checks that only videos that no follow covers are removed.
func TestRemovesUnfollowedVideos(t *testing.T) {
	run(t, func(t *testing.T, i *Intake, w *fakeRemote, s *fakeCatalog) {
		ctx := t.Context()
		for n, channel := range []string{"boats", "trains"} {
			v := newVideo(t, remoteURL, n+1, func(f *activitypub.VideoFacts) { f.Channel = channel })
			w.set(v)
			w.set(group(t, channel))
			assert.NoError(t, i.Announced(ctx, instance(t, remoteURL), v.ID))
		}
		boats, trains := group(t, "boats").ID, group(t, "trains").ID
		follow := func(all ...string) {
			w.mu.Lock()
			defer w.mu.Unlock()
			w.follows = map[string]bool{}
			for _, a := range all {
				w.follows[a] = true
			}
		}
		check := func(err error, what, want string) {
			t.Helper()
			if err != nil {
				t.Error(err)
			}
			expect(t, s, what, want)
		}
		expect(t, s, "both", "film001 film002")
		check(i.ForgottenActor(ctx, trains), "the instance is followed", "film001 film002")
		follow(boats, trains)
		check(i.Forgotten(ctx, "tube.example"), "both channels are followed", "film001 film002")
		follow(boats)
		check(i.ForgottenActor(ctx, boats), "the channel is still followed", "film001 film002")
		check(i.ForgottenActor(ctx, trains), "one channel is followed", "film001")
		follow()
		check(i.Forgotten(ctx, "tube.example"), "nobody is followed", "")
	})
}

// TestRefreshOnView checks that viewing a stale video refetches it.
func TestRefreshOnView(t *testing.T) {
	run(t, func(t *testing.T, i *Intake, w *fakeRemote, s *fakeCatalog) {
		ctx := t.Context()
		v := newVideo(t, remoteURL, 1)
		w.set(v)
		assert.NoError(t, i.Announced(ctx, instance(t, remoteURL), v.ID))
		waitForWrites()
		view := func() int {
			before := w.count()
			stored := s.videos[v.ID]
			i.Look(&stored)
			waitForWrites()
			return w.count() - before
		}
		if n := view(); n != 0 {
			t.Errorf("a fresh video was requested %d times", n)
		}
		time.Sleep(staleAfter)
		w.setDown(true)
		if n := view() + view(); n != 1 {
			t.Errorf("a stale video was requested %d times", n)
		}
		time.Sleep(refreshInterval)
		w.setDown(false)
		w.set(newVideo(t, remoteURL, 1, func(f *activitypub.VideoFacts) { f.Name = "another" }))
		view()
		expect(t, s, "refetched", "another")
		time.Sleep(staleAfter)
		w.remove(v.ID)
		view()
		expect(t, s, "deleted meanwhile", "")

		on := newVideo(t, remoteURL, 2, asLive(activitypub.Running, 0))
		w.set(on)
		assert.NoError(t, i.Announced(ctx, instance(t, remoteURL), on.ID))
		waitForWrites()
		time.Sleep(liveStaleAfter)
		w.set(newVideo(t, remoteURL, 2, asLive(activitypub.Waiting, time.Minute)))
		stored := s.videos[on.ID]
		i.Look(&stored)
		waitForWrites()
		if v := s.videos[on.ID]; v.State != catalog.WaitingForLive {
			t.Errorf("a stream whose end was missed has state %d", v.State)
		}
	})
}

// TestNoLeader checks that writes are retried until there is a leader.
func TestNoLeader(t *testing.T) {
	run(t, func(t *testing.T, i *Intake, w *fakeRemote, s *fakeCatalog) {
		s.fail = true
		for n := range 3 {
			v := newVideo(t, remoteURL, n)
			w.set(v)
			assert.NoError(t, i.Announced(t.Context(), instance(t, remoteURL), v.ID))
			waitForWrites()
		}
		assert.NoError(t, i.Deleted(t.Context(), remoteURL+"/accounts/alice", newVideo(t, remoteURL, 1).ID))
		waitForWrites()
		s.mu.Lock()
		s.fail = false
		s.mu.Unlock()
		expect(t, s, "with a leader again", "film000 film002")
	})
}

func TestWriteBufferFull(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newWriteBuffer()
		enqueue := func(n int) error {
			ctx, stop := context.WithTimeout(t.Context(), time.Second)
			defer stop()
			return d.put(ctx, catalog.Video{Remote: &catalog.Remote{URL: remoteURL + "/" + uuid(n)}})
		}
		for n := range writeBufferSize {
			assert.NoError(t, enqueue(n))
		}
		if err := enqueue(0); err != nil {
			t.Errorf("update of a buffered video: %v", err)
		}
		if err := enqueue(writeBufferSize); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("one more: %v", err)
		}
		var all sync.WaitGroup
		for n := range 5 {
			all.Go(func() {
				if err := d.put(t.Context(), catalog.Video{Remote: &catalog.Remote{URL: remoteURL + "/" + uuid(1000+n)}}); err != nil {
					t.Error(err)
				}
			})
		}
		synctest.Wait()
		if videos, _ := d.beginWrite(); len(videos) != writeBufferSize {
			t.Errorf("first batch has %d videos", len(videos))
		}
		all.Wait()
		d.endWrite(true)
		if videos, _ := d.beginWrite(); len(videos) != 5 {
			t.Errorf("second batch has %d videos", len(videos))
		}
	})
}

func TestRealCatalog(t *testing.T) {
	s := fsmtest.New(t, catalog.Register)
	c := catalog.New(s, s)
	i, w := newIntake(t, c)
	v := newVideo(t, remoteURL, 1, asLive(activitypub.Running, 0), func(f *activitypub.VideoFacts) { f.Description = strings.Repeat("x", 9000) })
	w.set(v)
	assert.NoError(t, i.Announced(t.Context(), instance(t, remoteURL), v.ID))
	videos, gone := i.buffer.beginWrite()
	assert.NoError(t, i.store(t.Context(), videos, gone))
	i.buffer.endWrite(true)
	got, total, err := c.Videos(t.Context(), catalog.VideoFilter{Locality: catalog.LocalAndRemote})
	if err != nil || total != 1 || got[0].Name != "film001" || got[0].Remote.Playlist == "" {
		t.Errorf("%+v of %d, %v", got, total, err)
	}
	if err := i.Deleted(t.Context(), remoteURL+"/accounts/alice", v.ID); err != nil {
		t.Error(err)
	}
	assert.NoError(t, i.store(t.Context(), nil, second(i.buffer.beginWrite())))
	if _, err := c.VideoElsewhere(t.Context(), v.ID); !errors.Is(err, catalog.ErrNotFound) {
		t.Errorf("after its deletion: %v", err)
	}
}

func second[A, B any](_ A, b B) B { return b }

func TestText(t *testing.T) {
	for in, want := range map[string]string{
		"<p>One <b>two</b><br/>three</p><p>four &amp; <a href=\"x\">five</a></p>": "One two\nthree\n\nfour & five",
		"a < b, <script>alert(1)</script>c > d":                                   "a < b, c > d",
		"<!-- hidden -->seen":                                                     "seen",
	} {
		if got := plainText(in, activitypub.MediaHTML); got != want {
			t.Errorf("%q is %q; want %q", in, got, want)
		}
		if got := plainText(in, activitypub.Markdown); got != in {
			t.Errorf("Markdown is %q", got)
		}
	}
}

func FuzzText(f *testing.F) {
	for _, seed := range []string{"<p>x", "<<script>", "&#0;&lt;b&gt;", "<!--", "<a <b>>"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, in string) {
		if got := plainText(in, activitypub.MediaHTML); len(got) > 2*len(in)+8 {
			t.Errorf("%q became %q", in, got)
		}
	})
}

func TestThumbnails(t *testing.T) {
	of := func(widths ...int) (all []activitypub.Image) {
		for _, w := range widths {
			all = append(all, activitypub.Image{URL: fmt.Sprint(w), Width: w})
		}
		return all
	}
	for _, tc := range []struct {
		widths       []int
		small, large string
	}{{[]int{850, 280}, "280", "850"}, {[]int{100}, "100", "100"}, {[]int{100, 500, 300}, "300", "500"}, {[]int{1920, 280, 1400, 850}, "280", "850"}} {
		if small, large := thumbnails(of(tc.widths...)); small != tc.small || large != tc.large {
			t.Errorf("%v: %s, %s", tc.widths, small, cmp.Or(large, "none"))
		}
	}
}

func TestAvatar(t *testing.T) {
	for want, all := range map[string][]activitypub.Image{
		"":      {{URL: "moving", MediaType: "image/gif"}},
		"only":  {{URL: "only"}},
		"120":   {{URL: "48", Width: 48}, {URL: "1500", Width: 1500}, {URL: "120", Width: 120}, {URL: "600", Width: 600}},
		"large": {{URL: "small", Width: 24}, {URL: "large", Width: 100}, {URL: "none"}},
	} {
		if got := imageURL(all, 120); got != want {
			t.Errorf("%q; want %q", got, want)
		}
	}
}

// TestBlockedSources blocks a host, and then one of its accounts.
func TestBlockedSources(t *testing.T) {
	run(t, func(t *testing.T, i *Intake, w *fakeRemote, s *fakeCatalog) {
		blocked := "tube.example"
		i.o.Admits = func(_ context.Context, host string, accounts ...string) (bool, error) {
			return host != blocked && !slices.Contains(accounts, blocked), nil
		}
		v := newVideo(t, remoteURL, 1)
		w.set(v)
		announce := func() {
			t.Helper()
			if err := i.Announced(t.Context(), instance(t, remoteURL), v.ID); err != nil {
				t.Error(err)
			}
		}
		announce()
		expect(t, s, "from a blocked host", "")
		if w.requests != 0 {
			t.Errorf("the blocked host got %d requests", w.requests)
		}
		blocked = "alice@tube.example"
		announce()
		expect(t, s, "by a blocked account", "")
		blocked = ""
		announce()
		expect(t, s, "wanted", "film001")
		blocked = "alice@tube.example"
		if err := i.Updated(t.Context(), remoteURL+"/accounts/alice", v); err != nil {
			t.Error(err)
		}
		expect(t, s, "blocked later", "")
	})
}
