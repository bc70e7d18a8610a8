package mirrors

import (
	"context"
	"crypto/rand"
	"crypto/rsa"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/federation/activitypub"
	"shoal/federation/follows"
	"shoal/federation/ldsig"
	"shoal/federation/moderation"
	"shoal/federation/publish"
	"shoal/internal/catalog"
	"shoal/internal/testkit/assert"
)

const (
	localURL       = "https://shoal.example"
	remoteURL      = "https://far.example"
	thirdURL       = "https://near.example"
	remoteVideoURL = remoteURL + "/videos/watch/5b0f3c1e-0000-4000-8000-000000000001"
)

var signingKey = sync.OnceValue(func() *rsa.PrivateKey {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		panic(err)
	}
	return key
})

// fixture is an Exchange over real state, with a running local stream of alice's and a remote one
// on far.example.
type fixture struct {
	*Exchange
	t           testing.TB
	state       *fsmtest.State
	catalog     *catalog.Catalog
	localVideo  catalog.Video
	session     catalog.Session
	unreachable bool
}

func start(t testing.TB) *fixture {
	t.Helper()
	st := fsmtest.New(t, func(reg *state.Registry) {
		for _, register := range []func(*state.Registry){catalog.Register, catalog.RegisterFormerOwners, follows.Register, moderation.Register, Register} {
			register(reg)
		}
	})
	s := &fixture{t: t, state: st, catalog: catalog.New(st, st)}
	at, _ := activitypub.NewAddresses(localURL)
	s.Exchange = NewExchange(Options{
		At: at, Mirrors: New(st, st, st.Now), Videos: s.catalog, Actors: s, Teller: s, Log: slog.New(slog.DiscardHandler),
	})
	_, err := s.catalog.CreateUser(t.Context(), catalog.NewUser{Name: "alice", Role: catalog.RegularUser, PasswordHash: "x", Quota: -1, DailyQuota: -1})
	assert.NoError(s.t, err)
	ch, err := s.catalog.Channel(t.Context(), "alice_channel")
	assert.NoError(s.t, err)
	s.localVideo, err = s.catalog.CreateLive(t.Context(), catalog.NewLive{ChannelID: ch.ID, Name: "Concert", Privacy: catalog.Public, Permanent: true})
	assert.NoError(s.t, err)
	s.begin()
	s.saveRemoteStream(catalog.Published)
	return s
}

func (s *fixture) begin() {
	s.t.Helper()
	s.state.Advance(time.Minute)
	var err error
	s.session, err = s.catalog.BeginSession(s.t.Context(), catalog.NewSession{Video: s.localVideo.UUID, At: s.state.Now(), MaxLives: -1, MaxUser: -1})
	assert.NoError(s.t, err)
}

func (s *fixture) end() {
	s.t.Helper()
	s.state.Advance(time.Minute)
	_, err := s.catalog.EndSession(s.t.Context(), catalog.EndSession{UUID: s.session.UUID, At: s.state.Now()})
	assert.NoError(s.t, err)
}

func (s *fixture) saveRemoteStream(videoState catalog.VideoState) {
	s.t.Helper()
	s.state.Advance(time.Minute)
	now := s.state.Now()
	left, err := s.catalog.PutElsewhere(s.t.Context(), []catalog.Video{{
		UUID: remoteVideoURL[len(remoteVideoURL)-36:], Name: "Theirs", Comments: 1, State: videoState, IsLive: true, Published: now, Updated: now,
		Channel: catalog.Channel{
			Name: "harbour@far.example", URL: remoteURL + "/video-channels/harbour", Account: catalog.Account{Name: "boats@far.example", URL: remoteURL + "/accounts/boats"},
		},
		Remote: &catalog.Remote{URL: remoteVideoURL, Host: "far.example", Page: remoteVideoURL, Playlist: remoteURL + "/hls/1/master.m3u8", Fetched: now},
	}})
	if err != nil || len(left) > 0 {
		s.t.Fatal(left, err)
	}
}

// Get implements Actors.
func (s *fixture) Get(_ context.Context, id string, _ bool) (*activitypub.Actor, error) {
	if s.unreachable {
		return nil, errors.New("nobody answers")
	}
	name := id[strings.LastIndex(id, "/")+1:]
	kind := activitypub.TypePerson
	if name == "peertube" {
		kind = activitypub.TypeApplication
	}
	return &activitypub.Actor{Type: kind, ID: id, PreferredUsername: name}, nil
}

// Tell implements Teller.
func (s *fixture) Tell(_ context.Context, n catalog.News, _ int64) ([]publish.Message, error) {
	return []publish.Message{{Actor: "other news"}}, nil
}

// offer returns a host's Create and Undo activities for a mirror.
func (s *fixture) offer(host, video string, expires time.Time) (create, undo *activitypub.Activity) {
	s.t.Helper()
	at, err := activitypub.NewAddresses(host)
	assert.NoError(s.t, err)
	b := activitypub.Builder{At: at}
	create, err = b.Create(at.Instance(), b.CacheFile(at.Redundancy("1"), video, host+"/copies/1", expires))
	assert.NoError(s.t, err)
	return create, b.Undo(create)
}

// receive delivers an activity as if over the network.
func (s *fixture) receive(bearer string, a *activitypub.Activity) {
	s.t.Helper()
	body, err := ldsig.Sign(a, a.Actor, signingKey(), s.state.Now())
	assert.NoError(s.t, err)
	a, err = activitypub.DecodeActivity(body)
	assert.NoError(s.t, err)
	a.Text = body
	handled, err := s.Take(s.t.Context(), bearer, a)
	refusal := (*state.Refusal)(nil)
	if !handled || err != nil && !errors.As(err, &refusal) {
		s.t.Errorf("%s of %s: %v, %v", a.Type, a.Actor, handled, err)
	}
}

func (s *fixture) accept(from Accept, hosts ...string) {
	s.t.Helper()
	assert.NoError(s.t, s.SetRules(s.t.Context(), Rules{from, hosts}))
}

// checkMirrors checks where a video's files are available.
func (s *fixture) checkMirrors(what, video string, want ...string) {
	s.t.Helper()
	got, err := s.Of(s.t.Context(), video)
	assert.NoError(s.t, err)
	if !slices.Equal(got, want) {
		s.t.Errorf("%s: the files are at %v; want %v", what, got, want)
	}
}

// sentAfter returns the activity types that a follower receives after a sequence number.
func (s *fixture) sentAfter(after int64) (all []string) {
	s.t.Helper()
	changes, err := s.catalog.News(s.t.Context(), after, 100)
	assert.NoError(s.t, err)
	for _, n := range changes {
		messages, err := s.Exchange.Tell(s.t.Context(), n, after)
		assert.NoError(s.t, err)
		for _, m := range messages {
			if m.Body == nil {
				continue // a change to a video
			}
			a, err := activitypub.DecodeActivity(m.Body)
			assert.NoError(s.t, err)
			doc, err := ldsig.Read(m.Body)
			assert.NoError(s.t, err)
			assert.NoError(s.t, doc.Verify(&signingKey().PublicKey, 0))
			if m.Actor != localURL+"/accounts/peertube" || !slices.Contains(m.Locals, "alice_channel") {
				s.t.Errorf("%+v", m)
			}
			all = append(all, a.Type+" but to "+m.Except)
		}
	}
	return all
}

func (s *fixture) last() int64 {
	s.t.Helper()
	n, err := s.catalog.LastNews(s.t.Context())
	assert.NoError(s.t, err)
	return n
}

// TestAcceptPolicy checks that mirrors are added and removed according to the admin's policy.
func TestAcceptPolicy(t *testing.T) {
	t.Parallel()
	s := start(t)
	live := localURL + "/videos/watch/" + s.localVideo.UUID
	offerAll := func() {
		for _, host := range []string{remoteURL, thirdURL} {
			create, _ := s.offer(host, live, time.Time{})
			s.receive(create.Actor, create)
		}
	}
	offerAll()
	s.checkMirrors("default policy", s.localVideo.UUID)
	s.accept(Followings)
	follow, err := follows.New(s.state, s.state).Follow(t.Context(), follows.Actor{
		URL: thirdURL + "/accounts/peertube", Type: "Application", Name: "peertube", Inbox: thirdURL + "/inbox",
	}, "peertube")
	assert.NoError(s.t, err)
	offerAll()
	s.checkMirrors("pending follow", s.localVideo.UUID)
	assert.NoError(s.t, follows.New(s.state, s.state).Answered(t.Context(), follow.Remote.URL, "peertube", follows.Accepted))
	offerAll()
	s.checkMirrors("accepted follow", s.localVideo.UUID, thirdURL+"/copies/1")
	_, err = follows.New(s.state, s.state).Unfollow(t.Context(), follow.ID)
	assert.NoError(s.t, err)
	s.checkMirrors("former follow", s.localVideo.UUID)
	s.accept(Chosen, " FAR.example")
	offerAll()
	s.checkMirrors("listed host", s.localVideo.UUID, remoteURL+"/copies/1")
	s.accept(Anybody)
	offerAll()
	s.checkMirrors("anybody", s.localVideo.UUID, remoteURL+"/copies/1", thirdURL+"/copies/1")
	_, err = moderation.New(s.state, s.state).Block(t.Context(), moderation.Block{Account: "PeerTube@far.example", Setter: "root"})
	assert.NoError(s.t, err)
	s.checkMirrors("without a muted account", s.localVideo.UUID, thirdURL+"/copies/1")
	s.accept(Nobody)
	s.checkMirrors("policy reset to nobody", s.localVideo.UUID)
	for _, r := range []Rules{{"friends", nil}, {Chosen, []string{"https://far.example/"}}, {Chosen, make([]string, maxHosts+1)}} {
		if err := s.SetRules(t.Context(), r); !errors.Is(err, ErrRules) {
			t.Errorf("%+v: %v", r, err)
		}
	}
}

// TestMirrorLifecycle follows a mirror of a local stream and checks what followers receive.
func TestMirrorLifecycle(t *testing.T) {
	t.Parallel()
	s := start(t)
	s.accept(Anybody)
	live := localURL + "/videos/watch/" + s.localVideo.UUID
	before := s.last()
	create, _ := s.offer(remoteURL, live, s.state.Now().Add(time.Hour))
	s.receive(create.Actor, create)
	s.checkMirrors("offered", s.localVideo.UUID, remoteURL+"/copies/1")
	if got := s.sentAfter(before); !slices.Equal(got, []string{"Create but to far.example"}) {
		t.Errorf("sent: %q", got)
	}
	s.state.Advance(50 * time.Minute)
	longer, _ := s.offer(remoteURL, live, s.state.Now().Add(time.Hour))
	longer.Type, longer.ID = "Update", longer.ID+"/2"
	s.receive(create.Actor, longer)
	s.state.Advance(30 * time.Minute)
	s.checkMirrors("extended", s.localVideo.UUID, remoteURL+"/copies/1")
	if got := s.sentAfter(before); !slices.Equal(got, []string{"Update but to far.example"}) {
		t.Errorf("sent: %q", got)
	}
	index := s.state.Index()
	s.receive(create.Actor, longer)
	if s.state.Index() != index {
		t.Error("an unchanged mirror was written again")
	}
	s.state.Advance(30 * time.Minute)
	s.checkMirrors("expired", s.localVideo.UUID)
	if got := s.sentAfter(before); got != nil {
		t.Errorf("sent for an expired mirror: %q", got)
	}

	create, undo := s.offer(remoteURL, live, time.Time{})
	s.receive(create.Actor, create)
	s.receive(thirdURL+"/accounts/peertube", undo) // from another instance
	s.checkMirrors("without expiry", s.localVideo.UUID, remoteURL+"/copies/1")
	s.receive(create.Actor, undo)
	s.checkMirrors("undone", s.localVideo.UUID)
	if got := s.sentAfter(before); !slices.Equal(got, []string{"Undo but to far.example"}) {
		t.Errorf("sent: %q", got)
	}

	s.receive(create.Actor, create)
	s.end()
	s.checkMirrors("the broadcast is over", s.localVideo.UUID)
	s.receive(create.Actor, create)
	s.checkMirrors("nothing to mirror", s.localVideo.UUID)
	s.begin()
	s.receive(create.Actor, create)
	s.checkMirrors("next broadcast", s.localVideo.UUID, remoteURL+"/copies/1")
	s.end()
	assert.NoError(s.t, errorOf(s.catalog.DeleteVideo(t.Context(), s.localVideo.UUID)))
	s.checkMirrors("deleted", s.localVideo.UUID)
	if got := s.sentAfter(before); got != nil {
		t.Errorf("sent for a deleted video: %q", got)
	}
}

// TestMirrorsOfRemoteStream checks that a remote instance can forward offers for its stream.
func TestMirrorsOfRemoteStream(t *testing.T) {
	t.Parallel()
	s := start(t)
	s.accept(Anybody)
	uuid, before := remoteVideoURL[len(remoteVideoURL)-36:], s.last()
	create, undo := s.offer(thirdURL, remoteVideoURL, time.Time{})
	s.receive(create.Actor, create)
	s.checkMirrors("not forwarded by the origin", uuid)
	s.receive(remoteURL+"/accounts/peertube", create)
	s.checkMirrors("forwarded", uuid, thirdURL+"/copies/1")
	s.receive(remoteURL+"/accounts/peertube", undo)
	s.checkMirrors("forwarded Undo", uuid)
	s.receive(remoteURL+"/accounts/peertube", create)
	s.saveRemoteStream(catalog.LiveEnded)
	s.checkMirrors("stream ended", uuid)
	if got := s.sentAfter(before); got != nil {
		t.Errorf("sent for a remote video: %q", got)
	}
}

func TestInvalidOffers(t *testing.T) {
	t.Parallel()
	s := start(t)
	s.accept(Anybody)
	live := localURL + "/videos/watch/" + s.localVideo.UUID
	for what, change := range map[string]func(*activitypub.Activity, *activitypub.CacheFile){
		"nothing":               func(_ *activitypub.Activity, f *activitypub.CacheFile) { f.Object = localURL + "/videos/watch/1" },
		"numeric video ID":      func(_ *activitypub.Activity, f *activitypub.CacheFile) { f.Object = localURL + "/videos/watch/" + "2" },
		"comments URL":          func(_ *activitypub.Activity, f *activitypub.CacheFile) { f.Object = live + "/comments" },
		"files on another host": func(_ *activitypub.Activity, f *activitypub.CacheFile) { f.URL.Href = thirdURL + "/copies/1" },
		"plain HTTP":            func(_ *activitypub.Activity, f *activitypub.CacheFile) { f.URL.Href = "http://far.example/copies/1" },
		"a query":               func(_ *activitypub.Activity, f *activitypub.CacheFile) { f.URL.Href += "?to=" },
		"too long":              func(_ *activitypub.Activity, f *activitypub.CacheFile) { f.URL.Href += strings.Repeat("/long", 100) },
		"expired": func(_ *activitypub.Activity, f *activitypub.CacheFile) {
			f.Expires = &activitypub.Time{Time: s.state.Now()}
		},
		"wrong actor":       func(a *activitypub.Activity, _ *activitypub.CacheFile) { a.Actor = remoteURL + "/accounts/bea" },
		"another host's id": func(_ *activitypub.Activity, f *activitypub.CacheFile) { f.ID = thirdURL + "/1" },
		"no HLS":            func(_ *activitypub.Activity, f *activitypub.CacheFile) { f.URL.MediaType = "video/mp4" },
		"a deletion":        func(a *activitypub.Activity, _ *activitypub.CacheFile) { a.Type = "Delete" },
	} {
		create, _ := s.offer(remoteURL, live, time.Time{})
		change(create, create.Object.Object.(*activitypub.CacheFile))
		create.Context, create.Creator = nil, create.Actor
		if handled, err := s.Take(t.Context(), create.Actor, create); !handled || err != nil && !errors.Is(err, activitypub.ErrRefused) && !errors.Is(err, ErrInvalid) {
			t.Errorf("%s: %v, %v", what, handled, err)
		}
		s.checkMirrors(what, s.localVideo.UUID)
	}
	create, _ := s.offer(remoteURL, live, time.Time{})
	s.unreachable = true
	if _, err := s.Take(t.Context(), create.Actor, create); err == nil {
		t.Error("the actor cannot be fetched, but the sender is not asked to retry")
	}
	if handled, err := s.Take(t.Context(), remoteURL, &activitypub.Activity{Type: "Create", Object: activitypub.Whole(&activitypub.Note{Type: "Note"})}); handled || err != nil {
		t.Errorf("a note: %v, %v", handled, err)
	}
}

func errorOf[T any](_ T, err error) error { return err }

// TestMirrorOfMovedVideo relies on sentAfter, which requires alice_channel among the recipients.
func TestMirrorOfMovedVideo(t *testing.T) {
	t.Parallel()
	s := start(t)
	s.accept(Anybody)
	gigs, err := s.catalog.CreateChannel(t.Context(), catalog.NewChannel{AccountID: s.localVideo.Channel.Account.ID, Name: "gigs"})
	assert.NoError(s.t, err)
	_, err = s.catalog.UpdateVideo(t.Context(), s.localVideo.UUID, catalog.VideoChange{ChannelID: &gigs.ID})
	assert.NoError(s.t, err)
	create, undo := s.offer(remoteURL, localURL+"/videos/watch/"+s.localVideo.UUID, s.state.Now().Add(time.Hour))
	s.receive(create.Actor, create)
	before := s.last()
	s.receive(create.Actor, undo)
	if got := s.sentAfter(before); !slices.Equal(got, []string{"Undo but to far.example"}) {
		t.Errorf("sent: %q", got)
	}
}
