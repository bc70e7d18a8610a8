package flows

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"shoal/cluster/fsm/fsmtest"
	"shoal/federation/activitypub"
	"shoal/federation/actors"
	"shoal/federation/actors/actorstest"
	"shoal/federation/follows"
	"shoal/internal/catalog"
	"shoal/internal/testkit/assert"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const localURL = "https://shoal.example"

var now = time.Date(2026, 12, 18, 20, 0, 0, 0, time.UTC)

// fixture is a Flows with fake dependencies that record their calls.
type fixture struct {
	*Flows
	remote  *actorstest.Instance
	follows *follows.Follows
	policy  Policy
	muted   string

	mu     sync.Mutex
	err    error // returned by every fake
	events []string
}

func start(t testing.TB) *fixture {
	t.Helper()
	at, err := activitypub.NewAddresses(localURL)
	assert.NoError(t, err)
	s := &fixture{remote: actorstest.New(t)}
	clock := func() time.Time { return now }
	db := fsmtest.New(t, follows.Register)
	s.follows = follows.New(db, db)
	s.Flows = New(Options{
		At: at, Rules: activitypub.Rules{Local: true},
		Actors:  actors.New(actors.Options{Client: actorstest.Client(t, s.remote), At: at, Now: clock}),
		Follows: s.follows, Letters: s, Videos: fakeVideos{s}, Views: s, Names: s,
		Policy: func(context.Context) (Policy, error) { return s.policy, nil },
		Muted: func(_ context.Context, host string, accounts ...string) (bool, error) {
			return host == s.muted || slices.Contains(accounts, s.muted), nil
		},
		Reports: s,
		Now:     clock, Log: slog.New(slog.DiscardHandler),
	})
	return s
}

func (s *fixture) record(format string, args ...any) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.err == nil {
		s.events = append(s.events, strings.NewReplacer(s.remote.URL, "far", s.remote.Host(), "far", localURL, "us").Replace(fmt.Sprintf(format, args...)))
	}
	return s.err
}

// recorded returns the events since the last call.
func (s *fixture) recorded() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	defer func() { s.events = nil }()
	return strings.Join(s.events, "; ")
}

// receive delivers an activity as if over the network.
func (s *fixture) receive(t testing.TB, a *activitypub.Activity) string {
	t.Helper()
	text, err := activitypub.Encode(a)
	assert.NoError(t, err)
	a, err = activitypub.DecodeActivity(text)
	assert.NoError(t, err)
	if err := s.Take(t.Context(), a.Actor, a); err != nil {
		t.Errorf("%s: %v", a.Type, err)
	}
	return s.recorded()
}

// Account and Channel implement Names. alice owns the channel venue.
func (s *fixture) Account(_ context.Context, name string) (catalog.Account, error) {
	if name == "alice" {
		return catalog.Account{Name: name}, nil
	}
	return catalog.Account{}, catalog.ErrNotFound
}

func (s *fixture) Channel(_ context.Context, name string) (catalog.Channel, error) {
	if name == "venue" {
		return catalog.Channel{Name: name}, nil
	}
	return catalog.Channel{}, catalog.ErrNotFound
}

// Post implements DeliveryQueue.
func (s *fixture) Post(_ context.Context, inbox, actor string, body []byte) error {
	a, err := activitypub.DecodeActivity(body)
	if err != nil {
		return err
	}
	if err := (activitypub.Rules{}).Activity(a); err != nil {
		return err
	}
	if a.Actor != actor {
		return fmt.Errorf("%s signs as %s", a.Actor, actor)
	}
	return s.record("sent to %s: %s %s %s", inbox, actor, a.Type, a.Object.ID())
}

// Reported implements Reports.
func (s *fixture) Reported(_ context.Context, by *activitypub.Actor, a *activitypub.Activity) error {
	return s.record("%s reports %s: %s", by.ID, a.Object.ID(), a.Content)
}

// fakeVideos records changes to remote videos.
type fakeVideos struct{ *fixture }

// foreign marks an activity about another host's object.
const foreign = "FOREIGN"

func (v fakeVideos) about(what, signer, id string) error {
	if !activitypub.SameHost(signer, id) {
		what = foreign
	}
	return v.record("%s by %s: %s", what, signer, id)
}

func (v fakeVideos) Announced(_ context.Context, by *activitypub.Actor, video string) error {
	return v.record("announced by %s: %s", by.ID, video)
}

func (v fakeVideos) Updated(_ context.Context, signer string, o *activitypub.Video) error {
	return v.about("updated", signer, o.ID)
}

func (v fakeVideos) Deleted(_ context.Context, signer, id string) error {
	return v.about("deleted", signer, id)
}

func (v fakeVideos) Renamed(_ context.Context, by *activitypub.Actor) error {
	return v.record("%s is called %s", by.ID, by.Name)
}

func (v fakeVideos) Followed(_ context.Context, by *activitypub.Actor) error {
	return v.record("crawl %s", by.Outbox)
}

func (v fakeVideos) Forgotten(_ context.Context, host string) error {
	return v.record("forget the videos of %s", host)
}

func (v fakeVideos) ForgottenActor(_ context.Context, id string) error {
	return v.record("forget the videos by %s", id)
}

// Heard implements Views.
func (s *fixture) Heard(_ context.Context, sender string, a *activitypub.Activity) error {
	return s.record("%s reports viewers of %s, by %s", a.Actor, a.Object.ID(), sender)
}
