package publish

import (
	"context"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/federation/activitypub"
	"shoal/internal/catalog"
	"shoal/internal/catalog/avatars"
	"shoal/internal/catalog/partial"
	"shoal/internal/catalog/playlists"
	"shoal/internal/testkit/assert"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const base = "https://shoal.example"

// fixture is a publisher over a real catalog, with the account alice and her channel.
type fixture struct {
	*testing.T
	state       *fsmtest.State
	catalog     *catalog.Catalog
	avatarStore *avatars.Store
	lists       *playlists.Playlists
	channel     catalog.Channel
	clock       func() time.Time // long after the last change, unless a test says otherwise
	*Publisher
}

// sharedKeyCatalog reuses one key, since key generation would dominate the test time.
type sharedKeyCatalog struct{ *catalog.Catalog }

var testKey = sync.OnceValue(newKey)

func (sharedKeyCatalog) Secret(context.Context, string, func() string) (string, error) {
	return testKey(), nil
}

func register(reg *state.Registry) {
	catalog.Register(reg)
	avatars.Register(reg)
	playlists.Register(reg)
	catalog.RegisterFormerOwners(reg)
	partial.Register(reg)
}

func newFixture(t *testing.T) *fixture {
	t.Helper()
	at, err := activitypub.NewAddresses(base)
	assert.NoError(t, err)
	s := &fixture{T: t, state: fsmtest.New(t, register)}
	s.clock = func() time.Time { return s.state.Now().Add(time.Minute) }
	s.catalog = catalog.New(s.state, s.state)
	s.avatarStore = avatars.New(s.state, s.state)
	s.lists = playlists.New(s.state, s.state)
	s.Publisher = New(at, sharedKeyCatalog{s.catalog}, s.avatarStore, s.lists, func() time.Time { return s.clock() })
	s.channel = s.createUser("alice")
	return s
}

// createUser creates a user and returns the default channel.
func (s *fixture) createUser(name string) catalog.Channel {
	s.Helper()
	_, err := s.catalog.CreateUser(s.Context(), catalog.NewUser{
		Name: name, Role: catalog.RegularUser, PasswordHash: "hash", Quota: catalog.Unlimited, DailyQuota: catalog.Unlimited,
	})
	assert.NoError(s, err)
	ch, err := s.catalog.Channel(s.Context(), name+"_channel")
	assert.NoError(s, err)
	return ch
}

func (s *fixture) createStream(n catalog.NewLive) *catalog.Video {
	s.Helper()
	if n.ChannelID == 0 {
		n.ChannelID = s.channel.ID
	}
	if n.Name == "" {
		n.Name = "Monday at the Venue"
	}
	v, err := s.catalog.CreateLive(s.Context(), n)
	assert.NoError(s, err)
	return &v
}

// begin starts a broadcast.
func (s *fixture) begin(v *catalog.Video) catalog.Session {
	s.Helper()
	s.state.Advance(time.Minute)
	session, err := s.catalog.BeginSession(s.Context(), catalog.NewSession{
		Video: v.UUID, At: s.state.Now(), MaxLives: catalog.Unlimited, MaxUser: catalog.Unlimited,
	})
	assert.NoError(s, err)
	return session
}

// end ends a broadcast with a recording and returns the replay, or nil.
func (s *fixture) end(session catalog.Session) *catalog.Video {
	s.Helper()
	s.state.Advance(time.Hour)
	replay, err := s.catalog.EndSession(s.Context(), catalog.EndSession{UUID: session.UUID, At: s.state.Now(), Recording: &catalog.Recording{
		Duration: time.Hour, Bytes: 1 << 30, Width: 1280, Height: 720, Rate: 25, HasVideo: true, HasAudio: true,
	}})
	assert.NoError(s, err)
	return replay
}

func (s *fixture) reload(v *catalog.Video) *catalog.Video {
	s.Helper()
	got, err := s.catalog.Video(s.Context(), v.UUID)
	assert.NoError(s, err)
	return &got
}

// object returns a video's object after a round trip through PeerTube's validation, which must not
// change it.
func (s *fixture) object(v *catalog.Video) *activitypub.Video {
	s.Helper()
	o, err := s.Video(s.Context(), v)
	assert.NoError(s, err)
	return roundTrip(s.T, o).(*activitypub.Video)
}

// roundTrip encodes, decodes and validates an object.
func roundTrip(t *testing.T, o activitypub.Object) activitypub.Object {
	t.Helper()
	text, err := activitypub.Encode(o)
	assert.NoError(t, err)
	return decodeValid(t, text)
}

func decodeValid(t *testing.T, text []byte) activitypub.Object {
	t.Helper()
	got, err := activitypub.Decode(text)
	if err != nil {
		t.Fatalf("%v: %s", err, text)
	}
	before, err := activitypub.Encode(got)
	assert.NoError(t, err)
	var rules activitypub.Rules
	switch o := got.(type) {
	case *activitypub.Video:
		err = rules.Video(o, base)
	case *activitypub.Actor:
		err = rules.Actor(o, base)
	case *activitypub.Activity:
		err = rules.Activity(o)
	case *activitypub.Note:
		err = rules.Post(o)
	case *activitypub.Playlist:
		err = rules.Playlist(o, base)
	default:
		t.Fatalf("%T: %s", got, text)
	}
	if err != nil {
		t.Errorf("%v: %s", err, text)
	}
	if after, err := activitypub.Encode(got); err != nil || string(after) != string(before) {
		t.Errorf("%v: after validation\n%s\nwant\n%s", err, after, before)
	}
	return got
}
