package subscriptions

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"go.uber.org/goleak"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/testkit/assert"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// fixture is an instance with the users alice and bob.
type fixture struct {
	*Subscriptions
	catalog    *catalog.Catalog
	state      *fsmtest.State
	alice, bob int64
}

func start(t testing.TB) *fixture {
	t.Helper()
	db := fsmtest.New(t, func(reg *state.Registry) { catalog.Register(reg); Register(reg); reg.Add(fill{}) })
	s := &fixture{Subscriptions: New(db, db), catalog: catalog.New(db, db), state: db}
	for name, id := range map[string]*int64{"alice": &s.alice, "bob": &s.bob} {
		u, err := s.catalog.CreateUser(t.Context(), catalog.NewUser{Name: name, Role: catalog.RegularUser, PasswordHash: "x", Quota: catalog.Unlimited, DailyQuota: catalog.Unlimited})
		assert.NoError(t, err)
		*id = u.ID
	}
	return s
}

var boats = Channel{"boats@far.example", "https://far.example/video-channels/boats"}

func (s *fixture) subscribe(t testing.TB, user int64, all ...Channel) {
	t.Helper()
	for _, c := range all {
		if err := s.Subscribe(t.Context(), user, c); err != nil {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

// describe lists a user's subscriptions and the known remote channels.
func (s *fixture) describe(t testing.TB, user int64) string {
	t.Helper()
	all, err := s.List(t.Context(), user)
	assert.NoError(t, err)
	away, err := s.Elsewhere(t.Context())
	assert.NoError(t, err)
	var names []string
	for _, one := range all {
		names = append(names, one.Name)
	}
	return fmt.Sprint(names, len(away))
}

func checkEqual(t testing.TB, what string, got, want any) {
	t.Helper()
	if fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("%s:\n got %v\nwant %v", what, got, want)
	}
}

func TestSubscriptions(t *testing.T) {
	s := start(t)
	ctx := t.Context()
	mine := Channel{Name: "alice_channel"}
	s.subscribe(t, s.alice, boats, mine, boats)
	s.subscribe(t, s.bob, boats, mine)
	checkEqual(t, "alice's", s.describe(t, s.alice), "[alice_channel boats@far.example] 1")
	n, err := s.Count(ctx, "Alice_Channel", boats.Name, "bob_channel")
	checkEqual(t, "counted", fmt.Sprint(n, err), "map[Alice_Channel:2 boats@far.example:2 bob_channel:0] <nil>")

	if removed, err := s.Unsubscribe(ctx, s.alice, "BOATS@far.example"); !removed || err != nil {
		t.Error(removed, err)
	}
	if removed, err := s.Unsubscribe(ctx, s.alice, boats.Name); removed || err != nil {
		t.Error(removed, err)
	}
	yes, err := s.Has(ctx, s.alice, boats.Name, mine.Name)
	checkEqual(t, "alice has", fmt.Sprint(yes, err), "map[alice_channel:true boats@far.example:false] <nil>")
	if yes, err := s.HasSubscriber(ctx, "https://far.example/other", boats.URL); !yes || err != nil {
		t.Errorf("bob's subscription was lost: %v, %v", yes, err)
	}

	_, err = s.catalog.DeleteUser(ctx, s.alice)
	assert.NoError(t, err)
	checkEqual(t, "bob's without alice and her channel", s.describe(t, s.bob), "[boats@far.example] 1")
	if err := s.RemoveChannel(ctx, boats.URL); err != nil {
		t.Error(err)
	}
	checkEqual(t, "bob's without the boats", s.describe(t, s.bob), "[] 0")
	s.subscribe(t, s.bob, boats)
	_, err = s.catalog.DeleteUser(ctx, s.bob)
	assert.NoError(t, err)
	checkEqual(t, "nobody's", s.describe(t, s.bob), "[] 0")
}

func TestFeed(t *testing.T) {
	s := start(t)
	ctx := t.Context()
	first, err := s.FeedToken(ctx, s.alice)
	if err != nil || len(first) != 36 {
		t.Fatal(first, err)
	}
	if again, err := s.FeedToken(ctx, s.alice); again != first || err != nil {
		t.Error(again, err)
	}
	second, err := s.RenewFeed(ctx, s.alice)
	if err != nil || second == first {
		t.Error(second, err)
	}
	for token, want := range map[string]int64{first: 0, second: s.alice, "": 0} {
		if owner, err := s.FeedOf(ctx, token); owner != want || err != nil {
			t.Errorf("owner of %q = %d; want %d, %v", token, owner, want, err)
		}
	}
	if token, err := s.FeedToken(ctx, 99); token != "" || err != nil {
		t.Errorf("token of an unknown user = %q, %v", token, err)
	}
}

// fill is a test-only command that inserts many subscriptions at once.
type fill struct {
	User int64
	N    int
}

func (fill) Kind() string { return "subscriptionstest.subscriptions.fill/1" }

func (f fill) Apply(tx *state.Tx) (any, error) {
	for i := range f.N {
		name := fmt.Sprintf("c%d@far.example", i)
		if _, err := (putSubscription{f.User, name, "https://far.example/" + name}).Apply(tx); err != nil {
			return nil, err
		}
	}
	return nil, nil
}

func TestBounds(t *testing.T) {
	s := start(t)
	_, err := s.state.Propose(t.Context(), fill{s.alice, maxPerUser})
	assert.NoError(t, err)
	if err := s.Subscribe(t.Context(), s.alice, boats); !errors.Is(err, ErrFull) {
		t.Error(err)
	}
	s.subscribe(t, s.alice, Channel{"c1@far.example", "https://far.example/c1@far.example"}) // known
	s.subscribe(t, s.bob, boats)
	for _, c := range []Channel{{}, {Name: "nobody"}, {Name: "a@b.example"}, {"alice_channel", boats.URL}, {strings.Repeat("x", 501) + "@b", boats.URL}} {
		if err := s.Subscribe(t.Context(), s.bob, c); !errors.Is(err, ErrChannelNotFound) {
			t.Errorf("%.50v: %v", c, err)
		}
	}
}

// TestBeforeMigration checks that there are no subscriptions until the tables exist.
func TestBeforeMigration(t *testing.T) {
	reg := state.NewRegistry()
	catalog.Register(reg)
	db := fsmtest.NewAt(t, func(reg *state.Registry) { catalog.Register(reg); Register(reg) }, reg.Versions())
	s := New(db, db)
	if all, err := s.List(t.Context(), 1); err != nil || len(all) > 0 {
		t.Error(all, err)
	}
	if err := s.Subscribe(t.Context(), 1, boats); !errors.Is(err, state.ErrNotYet) {
		t.Error(err)
	}
}
