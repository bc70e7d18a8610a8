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
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const tube = "https://tube.example"

// world is what other instances give out.
type world struct {
	mu      sync.Mutex
	objects map[string]activitypub.Object
	asked   int
	down    bool
	follows map[string]bool // hosts and actors
	leads   bool
}

func (w *world) rounds(context.Context) ([]string, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.leads {
		return nil, nil
	}
	return []string{tube + "/accounts/peertube"}, nil
}

// count says how often something was asked for.
func (w *world) count() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.asked
}

func (w *world) Object(_ context.Context, id string) (activitypub.Object, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.asked++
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

func (w *world) Get(ctx context.Context, id string, _ bool) (*activitypub.Actor, error) {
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

func (w *world) Follows(_ context.Context, host string, actors ...string) (bool, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.follows[host] || slices.ContainsFunc(actors, func(a string) bool { return w.follows[a] }), nil
}

func (w *world) Actors(_ context.Context, host string) (ids []string, whole bool, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for id := range w.follows {
		if activitypub.HostOf(id) == host {
			ids = append(ids, id)
		}
	}
	return ids, w.follows[host], nil
}

func (w *world) set(o activitypub.Object) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.objects[o.ObjectID()] = o
}

func (w *world) setDown(down bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.down = down
}

func (w *world) remove(id string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.objects, id)
}

// shelf keeps videos as the catalog does, and counts how often it is written to.
type shelf struct {
	mu     sync.Mutex
	videos map[string]catalog.Video
	writes []time.Time
	fail   bool
}

func (s *shelf) PutElsewhere(_ context.Context, videos []catalog.Video) ([]string, error) {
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

func (s *shelf) DropElsewhere(_ context.Context, urls ...string) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, u := range urls {
		delete(s.videos, u)
	}
	return len(urls), nil
}

func (s *shelf) ForgetElsewhere(_ context.Context, host string, but ...string) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for u, v := range s.videos {
		if activitypub.HostOf(u) == host && !belongsTo(&v, but...) {
			delete(s.videos, u)
		}
	}
	return 0, nil
}

func (s *shelf) ForgetActorElsewhere(_ context.Context, id string, but ...string) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for u, v := range s.videos {
		if belongsTo(&v, id) && !belongsTo(&v, but...) {
			delete(s.videos, u)
		}
	}
	return 0, nil
}

func (s *shelf) VideoElsewhere(_ context.Context, url string) (catalog.Video, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	v, ok := s.videos[url]
	if !ok {
		return v, catalog.ErrNotFound
	}
	return v, nil
}

func (s *shelf) VideoOfElsewhere(_ context.Context, actor string) (catalog.Video, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, v := range s.videos {
		if v.Channel.URL == actor || v.Channel.Account.URL == actor {
			return v, nil
		}
	}
	return catalog.Video{}, catalog.ErrNotFound
}

// has gives the names of what is there, in order.
func (s *shelf) has() string {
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
	if err != nil {
		t.Fatal(err)
	}
	return activitypub.Builder{At: at}
}

func uuid(n int) string { return fmt.Sprintf("5b0f3c1e-0000-4000-8000-%012x", n) }

var published = time.Date(1999, 12, 1, 12, 0, 0, 0, time.UTC) // before the time of synctest

// film makes a video of an instance.
func film(t testing.TB, base string, n int, change ...func(*activitypub.VideoFacts)) *activitypub.Video {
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
	if err != nil {
		t.Fatal(err)
	}
	return v
}

// live makes a live of an instance, in a phase.
func live(phase activitypub.Phase, at time.Duration) func(*activitypub.VideoFacts) {
	return func(f *activitypub.VideoFacts) {
		f.Seconds, f.Live, f.Updated = 0, &activitypub.LiveFacts{Phase: phase, Permanent: true, Latency: 1}, published.Add(at)
	}
}

func instance(t testing.TB, base string) *activitypub.Actor {
	return builder(t, base).Application(activitypub.ActorFacts{Name: activitypub.InstanceName})
}

// group is a channel of alice.
func group(t testing.TB, name string) *activitypub.Actor {
	return builder(t, tube).Group(activitypub.ActorFacts{Name: name, Account: "alice"})
}

// stand makes an Intake over a world with one instance, which is followed.
func stand(t testing.TB, s Shelf) (*Intake, *world) {
	t.Helper()
	w := &world{objects: map[string]activitypub.Object{}, follows: map[string]bool{"tube.example": true}}
	for _, base := range []string{tube, "https://other.example"} {
		b := builder(t, base)
		w.set(b.Person(activitypub.ActorFacts{Name: "alice", DisplayName: "Alice"}))
		w.set(b.Group(activitypub.ActorFacts{Name: "boats", DisplayName: "Boats", Account: "alice"}))
	}
	return New(Options{World: w, Shelf: s, Follows: w, Rounds: w.rounds, Now: time.Now, Log: slog.New(slog.DiscardHandler)}), w
}

// run runs an Intake in a bubble of virtual time.
func run(t *testing.T, f func(t *testing.T, i *Intake, w *world, s *shelf)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		s := &shelf{videos: map[string]catalog.Video{}}
		i, w := stand(t, s)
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

// settle lets everything be written.
func settle() {
	time.Sleep(2 * writeInterval)
	synctest.Wait()
}

func expect(t *testing.T, s *shelf, when, want string) {
	t.Helper()
	settle()
	if got := s.has(); got != want {
		t.Errorf("%s: %q; want %q", when, got, want)
	}
}

// TestLife follows a live from its announcement to its deletion.
func TestLife(t *testing.T) {
	run(t, func(t *testing.T, i *Intake, w *world, s *shelf) {
		ctx := t.Context()
		waiting := film(t, tube, 1, live(activitypub.Waiting, 0))
		w.set(waiting)
		if err := i.Announced(ctx, instance(t, tube), waiting.ID); err != nil {
			t.Fatal(err)
		}
		expect(t, s, "announced", "film001")
		v := s.videos[waiting.ID]
		if v.State != catalog.WaitingForLive || !v.IsLive || v.Remote.Playlist != "" || !v.Remote.Permanent || v.Channel.Name != "boats@tube.example" ||
			v.Channel.Account.Name != "alice@tube.example" || v.Category != 4 || v.Language != "fr" || v.Remote.Thumbnail != tube+"/small.jpg" ||
			v.Remote.Preview != tube+"/large.jpg" || v.Aspect != 17778 || v.Channel.URL != tube+"/video-channels/boats" {
			t.Errorf("%+v\n%+v", v, v.Remote)
		}
		if err := i.Updated(ctx, tube+"/accounts/alice", film(t, tube, 1, live(activitypub.Running, time.Minute))); err != nil {
			t.Fatal(err)
		}
		settle()
		if v := s.videos[waiting.ID]; v.State != catalog.Published || v.Remote.Playlist != tube+"/hls/master.m3u8" {
			t.Errorf("on the air: %+v %+v", v, v.Remote)
		}
		channel, account := *w.objects[v.Channel.URL].(*activitypub.Actor), *w.objects[v.Channel.Account.URL].(*activitypub.Actor)
		channel.Name, channel.Icon, account.Name = "Ships", []activitypub.Image{{URL: tube + "/ships.png"}}, "Alice B."
		for _, by := range []*activitypub.Actor{&channel, &account, instance(t, tube)} {
			if err := i.Renamed(ctx, by); err != nil {
				t.Error(err)
			}
			settle()
		}
		if v := s.videos[waiting.ID]; v.Channel.DisplayName != "Ships" || v.Channel.Avatar != tube+"/ships.png" || v.Channel.Account.DisplayName != "Alice B." {
			t.Errorf("renamed: %+v", v.Channel)
		}
		if err := i.Deleted(ctx, "https://other.example/accounts/alice", waiting.ID); !errors.Is(err, ErrRefused) {
			t.Errorf("another host: %v", err)
		}
		expect(t, s, "deleted by another host", "film001")
		asked := w.count()
		for _, by := range []string{"accounts/eve", "accounts/peertube", "video-channels/boats", "accounts/eve"} {
			if err := i.Deleted(ctx, tube+"/"+by, waiting.ID); err != nil {
				t.Error(err)
			}
			if err := i.Deleted(ctx, tube+"/"+by, tube+"/accounts/alice"); err != nil {
				t.Error(err)
			}
		}
		expect(t, s, "deleted by others of its host", "film001")
		if n := w.count() - asked; n != 3 { // for the video, its channel and its account
			t.Errorf("the host was asked %d times whether that is so", n)
		}
		if err := i.Deleted(ctx, tube+"/accounts/alice", waiting.ID); err != nil {
			t.Error(err)
		}
		expect(t, s, "deleted", "")
		if err := i.Announced(ctx, instance(t, tube), waiting.ID); err != nil {
			t.Fatal(err)
		}
		expect(t, s, "announced again", "film001")
		if err := i.Deleted(ctx, tube+"/accounts/alice", tube+"/accounts/alice"); err != nil {
			t.Error(err)
		}
		expect(t, s, "with its account", "")
	})
}

// TestNotTaken has strangers, and friends who say too much.
func TestNotTaken(t *testing.T) {
	run(t, func(t *testing.T, i *Intake, w *world, s *shelf) {
		ctx := t.Context()
		ours, theirs := film(t, tube, 1), film(t, "https://other.example", 2)
		unlisted := film(t, tube, 3, func(f *activitypub.VideoFacts) { f.Unlisted = true })
		stray := film(t, tube, 4)
		stray.AttributedTo = []activitypub.Attribution{{ID: "https://other.example/video-channels/boats"}}
		stray.Audience = stray.AttributedTo[0].ID
		nobody := film(t, tube, 5, func(f *activitypub.VideoFacts) { f.Channel = "alice" })
		for _, v := range []*activitypub.Video{ours, theirs, unlisted, stray, nobody} {
			w.set(v)
		}
		for what, video := range map[string]string{
			"of another host": theirs.ID, "unlisted": unlisted.ID, "of no channel": stray.ID, "in an account": nobody.ID, "no video": tube + "/accounts/alice", "gone": tube + "/x",
		} {
			_ = i.Announced(ctx, instance(t, tube), video) // whatever it says
			expect(t, s, what, "")
		}
		_ = i.Announced(ctx, instance(t, "https://other.example"), theirs.ID)
		expect(t, s, "of whom we do not follow", "")
		_ = i.Updated(ctx, "https://other.example/accounts/alice", theirs)
		expect(t, s, "changed by whom we do not follow", "")
		_ = i.Updated(ctx, "https://other.example/accounts/alice", ours)
		expect(t, s, "changed by another host", "")
		w.follows["https://other.example/video-channels/boats"] = true
		_ = i.Announced(ctx, instance(t, "https://other.example"), theirs.ID)
		expect(t, s, "by an instance whose channel we follow", "")
		if err := i.Updated(ctx, "https://other.example/accounts/alice", theirs); err != nil {
			t.Error(err)
		}
		expect(t, s, "of a channel that we follow", "film002")
		if err := i.Updated(ctx, tube+"/accounts/alice", ours); err != nil {
			t.Error(err)
		}
		expect(t, s, "changed, but not known yet", "film001 film002")
		ours.To, ours.Cc = []string{}, []string{}
		if err := i.Updated(ctx, tube+"/accounts/alice", ours); err != nil {
			t.Error(err)
		}
		expect(t, s, "not public any more", "film002")
	})
}

// TestCrawl follows an instance with many videos.
func TestCrawl(t *testing.T) {
	run(t, func(t *testing.T, i *Intake, w *world, s *shelf) {
		b, by := builder(t, tube), instance(t, tube)
		const all, each = 45, 10
		w.set(b.Collection(by.Outbox, all, true))
		for page := 1; (page-1)*each < all; page++ {
			var items []activitypub.Item
			for n := (page - 1) * each; n < min(page*each, all); n++ {
				v := film(t, tube, n)
				w.set(v)
				a := b.Announce(by.ID, uuid(n), "1")
				items = append(items, activitypub.Item{ID: a.ID, Object: a})
			}
			w.set(b.Page(by.Outbox, page, all, items, page*each < all))
		}
		if err := i.Followed(t.Context(), by); err != nil {
			t.Fatal(err)
		}
		settle()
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

		// A day later it has one more, one less, and a live has ended that was one.
		asked := w.count()
		w.set(by)
		w.mu.Lock()
		w.leads = true
		w.mu.Unlock()
		last := s.videos[film(t, tube, 3).ID]
		last.IsLive = true
		_, _ = s.PutElsewhere(t.Context(), []catalog.Video{last})
		_, _ = s.DropElsewhere(t.Context(), film(t, tube, 7).ID)
		time.Sleep(crawlInterval)
		settle()
		if v := s.videos[last.Remote.URL]; len(s.videos) != all || v.IsLive {
			t.Errorf("%d videos after a round; live: %v", len(s.videos), v.IsLive)
		}
		if n := w.count() - asked; n > 2*all/each+10 {
			t.Errorf("a round asked %d times", n)
		}

		w.mu.Lock()
		w.follows = map[string]bool{}
		w.mu.Unlock()
		if err := i.Forgotten(t.Context(), "tube.example"); err != nil {
			t.Error(err)
		}
		expect(t, s, "forgotten", "")
		asked = w.count()
		if err := i.Followed(t.Context(), by); err != nil {
			t.Fatal(err)
		}
		settle()
		if w.count() != asked {
			t.Error("it was gone through an instance that is not followed")
		}
	})
}

// TestForgotten: only what nobody follows any more goes.
func TestForgotten(t *testing.T) {
	run(t, func(t *testing.T, i *Intake, w *world, s *shelf) {
		ctx := t.Context()
		for n, channel := range []string{"boats", "trains"} {
			v := film(t, tube, n+1, func(f *activitypub.VideoFacts) { f.Channel = channel })
			w.set(v)
			w.set(group(t, channel))
			if err := i.Announced(ctx, instance(t, tube), v.ID); err != nil {
				t.Fatal(err)
			}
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
		check(i.ForgottenActor(ctx, boats), "it is followed all the same", "film001 film002")
		check(i.ForgottenActor(ctx, trains), "one channel is followed", "film001")
		follow()
		check(i.Forgotten(ctx, "tube.example"), "nobody is followed", "")
	})
}

// TestLook has somebody look at old videos.
func TestLook(t *testing.T) {
	run(t, func(t *testing.T, i *Intake, w *world, s *shelf) {
		ctx := t.Context()
		v := film(t, tube, 1)
		w.set(v)
		if err := i.Announced(ctx, instance(t, tube), v.ID); err != nil {
			t.Fatal(err)
		}
		settle()
		look := func() int {
			before := w.count()
			here := s.videos[v.ID]
			i.Look(&here)
			settle()
			return w.count() - before
		}
		if n := look(); n != 0 {
			t.Errorf("a new one was asked for %d times", n)
		}
		time.Sleep(staleAfter)
		w.setDown(true)
		if n := look() + look(); n != 1 {
			t.Errorf("an old one was asked for %d times", n)
		}
		time.Sleep(refreshInterval)
		w.setDown(false)
		w.set(film(t, tube, 1, func(f *activitypub.VideoFacts) { f.Name = "another" }))
		look()
		expect(t, s, "asked for anew", "another")
		time.Sleep(staleAfter)
		w.remove(v.ID)
		look()
		expect(t, s, "gone meanwhile", "")

		on := film(t, tube, 2, live(activitypub.Running, 0))
		w.set(on)
		if err := i.Announced(ctx, instance(t, tube), on.ID); err != nil {
			t.Fatal(err)
		}
		settle()
		time.Sleep(liveStaleAfter)
		w.set(film(t, tube, 2, live(activitypub.Waiting, time.Minute)))
		here := s.videos[on.ID]
		i.Look(&here)
		settle()
		if v := s.videos[on.ID]; v.State != catalog.WaitingForLive {
			t.Errorf("a live whose end was not heard of is %d", v.State)
		}
	})
}

// TestNoLeader cannot write for a while.
func TestNoLeader(t *testing.T) {
	run(t, func(t *testing.T, i *Intake, w *world, s *shelf) {
		s.fail = true
		for n := range 3 {
			v := film(t, tube, n)
			w.set(v)
			if err := i.Announced(t.Context(), instance(t, tube), v.ID); err != nil {
				t.Fatal(err)
			}
			settle()
		}
		if err := i.Deleted(t.Context(), tube+"/accounts/alice", film(t, tube, 1).ID); err != nil {
			t.Fatal(err)
		}
		settle()
		s.mu.Lock()
		s.fail = false
		s.mu.Unlock()
		expect(t, s, "with a leader again", "film000 film002")
	})
}

// TestFull has more than fits, while nothing can be written.
func TestFull(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newWriteBuffer()
		lay := func(n int) error {
			ctx, stop := context.WithTimeout(t.Context(), time.Second)
			defer stop()
			return d.put(ctx, catalog.Video{Remote: &catalog.Remote{URL: tube + "/" + uuid(n)}})
		}
		for n := range writeBufferSize {
			if err := lay(n); err != nil {
				t.Fatal(err)
			}
		}
		if err := lay(0); err != nil {
			t.Errorf("a later word: %v", err)
		}
		if err := lay(writeBufferSize); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("one more: %v", err)
		}
		var all sync.WaitGroup
		for n := range 5 {
			all.Go(func() {
				if err := d.put(t.Context(), catalog.Video{Remote: &catalog.Remote{URL: tube + "/" + uuid(1000+n)}}); err != nil {
					t.Error(err)
				}
			})
		}
		synctest.Wait()
		if videos, _ := d.beginWrite(); len(videos) != writeBufferSize {
			t.Errorf("%d were taken", len(videos))
		}
		all.Wait()
		d.endWrite(true)
		if videos, _ := d.beginWrite(); len(videos) != 5 {
			t.Errorf("%d more were taken", len(videos))
		}
	})
}

// TestCatalog writes to the real one.
func TestCatalog(t *testing.T) {
	s := fsmtest.New(t, catalog.Register)
	c := catalog.New(s, s)
	i, w := stand(t, c)
	v := film(t, tube, 1, live(activitypub.Running, 0), func(f *activitypub.VideoFacts) { f.Description = strings.Repeat("x", 9000) })
	w.set(v)
	if err := i.Announced(t.Context(), instance(t, tube), v.ID); err != nil {
		t.Fatal(err)
	}
	videos, gone := i.buffer.beginWrite()
	if err := i.store(t.Context(), videos, gone); err != nil {
		t.Fatal(err)
	}
	i.buffer.endWrite(true)
	got, total, err := c.Videos(t.Context(), catalog.VideoFilter{Locality: catalog.LocalAndRemote})
	if err != nil || total != 1 || got[0].Name != "film001" || got[0].Remote.Playlist == "" {
		t.Errorf("%+v of %d, %v", got, total, err)
	}
	if err := i.Deleted(t.Context(), tube+"/accounts/alice", v.ID); err != nil {
		t.Error(err)
	}
	if err := i.store(t.Context(), nil, second(i.buffer.beginWrite())); err != nil {
		t.Fatal(err)
	}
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

func TestPictures(t *testing.T) {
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

func TestFace(t *testing.T) {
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

// TestAdmits has a host, and then one account of it, that are not wanted here.
func TestAdmits(t *testing.T) {
	run(t, func(t *testing.T, i *Intake, w *world, s *shelf) {
		unwanted := "tube.example"
		i.o.Admits = func(_ context.Context, host string, accounts ...string) (bool, error) {
			return host != unwanted && !slices.Contains(accounts, unwanted), nil
		}
		v := film(t, tube, 1)
		w.set(v)
		tell := func() {
			t.Helper()
			if err := i.Announced(t.Context(), instance(t, tube), v.ID); err != nil {
				t.Error(err)
			}
		}
		tell()
		expect(t, s, "from a host that is not wanted", "")
		if w.asked != 0 {
			t.Errorf("it was asked %d times", w.asked)
		}
		unwanted = "alice@tube.example"
		tell()
		expect(t, s, "by an account that is not wanted", "")
		unwanted = ""
		tell()
		expect(t, s, "wanted", "film001")
		unwanted = "alice@tube.example"
		if err := i.Updated(t.Context(), tube+"/accounts/alice", v); err != nil {
			t.Error(err)
		}
		expect(t, s, "not wanted any more", "")
	})
}
