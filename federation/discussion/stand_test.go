package discussion

import (
	"context"
	"crypto/rand"
	"crypto/rsa"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/federation/activitypub"
	"shoal/federation/ldsig"
	"shoal/internal/catalog"
	"shoal/internal/catalog/comments"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const (
	us    = "https://shoal.example"
	far   = "https://far.example"
	bea   = far + "/accounts/bea"
	owner = far + "/accounts/boats" // of the video there
	there = far + "/videos/watch/5b0f3c1e-0000-4000-8000-000000000001"
)

var secret = sync.OnceValue(func() *rsa.PrivateKey {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		panic(err)
	}
	return key
})

// stand is a Discussion over a real state: alice has a live here, boats@far.example a video there. It notes what is sent.
type stand struct {
	*Discussion
	t       testing.TB
	catalog *catalog.Catalog
	state   *fsmtest.State
	here    catalog.Video
	afar    catalog.Video
	at      activitypub.Builder // the other instance's
	off     bool                // it cannot be reached
	letters []string
}

func start(t testing.TB) *stand {
	t.Helper()
	facts := fsmtest.New(t, func(reg *state.Registry) { catalog.Register(reg); comments.Register(reg) })
	s := &stand{t: t, catalog: catalog.New(facts, facts), state: facts}
	at, _ := activitypub.NewAddresses(us)
	s.at.At, _ = activitypub.NewAddresses(far)
	s.Discussion = New(Options{
		At: at, Remarks: comments.New(facts, facts), Videos: s.catalog, Actors: s, Letters: s, Now: facts.Now, Log: slog.New(slog.DiscardHandler),
		Key: func(context.Context) (*rsa.PrivateKey, error) { return secret(), nil },
	})
	for _, name := range []string{"alice", "bob"} {
		if _, err := s.catalog.CreateUser(t.Context(), catalog.NewUser{Name: name, Role: catalog.RegularUser, PasswordHash: "x", Quota: -1, DailyQuota: -1}); err != nil {
			t.Fatal(err)
		}
	}
	ch, err := s.catalog.Channel(t.Context(), "alice_channel")
	if err != nil {
		t.Fatal(err)
	}
	if s.here, err = s.catalog.CreateLive(t.Context(), catalog.NewLive{ChannelID: ch.ID, Name: "Concert", Privacy: catalog.Public}); err != nil {
		t.Fatal(err)
	}
	s.afar = catalog.Video{
		UUID: there[len(there)-36:], Name: "Theirs", Comments: 1, State: catalog.Published, Duration: time.Minute, Published: facts.Now(), Updated: facts.Now(),
		Channel: catalog.Channel{
			Name: "harbour@far.example", DisplayName: "Harbour", URL: far + "/video-channels/harbour",
			Account: catalog.Account{Name: "boats@far.example", DisplayName: "Boats", URL: owner},
		},
		Remote: &catalog.Remote{URL: there, Host: "far.example", Page: there, Fetched: facts.Now()},
	}
	s.shelve()
	return s
}

// shelve writes the other instance's video as it is now.
func (s *stand) shelve() {
	s.t.Helper()
	s.state.Advance(time.Minute)
	s.afar.Updated = s.state.Now()
	if left, err := s.catalog.PutElsewhere(s.t.Context(), []catalog.Video{s.afar}); err != nil || len(left) > 0 {
		s.t.Fatal(left, err)
	}
}

// Get is that of Actors.
func (s *stand) Get(_ context.Context, id string, _ bool) (*activitypub.Actor, error) {
	if s.off {
		return nil, errors.New("nobody answers")
	}
	name := id[strings.LastIndex(id, "/")+1:]
	host := "https://" + activitypub.HostOf(id)
	return &activitypub.Actor{
		Type: activitypub.TypePerson, ID: id, PreferredUsername: name, Name: strings.ToUpper(name), Inbox: id + "/inbox", Endpoints: &activitypub.Endpoints{SharedInbox: host + "/inbox"},
	}, nil
}

// Post is that of Letters: each must hold, and be signed so that it can be passed on.
func (s *stand) Post(_ context.Context, inbox, actor string, body []byte) error {
	a, err := activitypub.DecodeActivity(body)
	if err != nil {
		return err
	}
	doc, err := ldsig.Read(body)
	if err == nil {
		err = doc.Verify(&secret().PublicKey, 0)
	}
	if err != nil || a.Creator != actor+"#main-key" || a.Actor != actor {
		return fmt.Errorf("the signature of %s: %w", body, err)
	}
	if err := (activitypub.Rules{}).Activity(a); err != nil && a.Type != activitypub.TypeDelete { // of another's comment, too
		return err
	}
	s.letters = append(s.letters, fmt.Sprintf("%s to %s: %s %s %s", short(actor), short(inbox), a.Type, a.Object.Type(), short(a.Object.ID())))
	return nil
}

// short writes an address for people.
func short(s string) string {
	return strings.NewReplacer(us, "us", far, "far", "/videos/watch/5b0f3c1e-0000-4000-8000-000000000001", "/theirs").Replace(s)
}

// sent gives the letters since the last call.
func (s *stand) sent() string {
	defer func() { s.letters = nil }()
	return strings.ReplaceAll(strings.Join(s.letters, "; "), "/videos/watch/"+s.here.UUID, "/ours")
}

// hears has an activity come, as it does over the wire.
func (s *stand) hears(bearer string, a *activitypub.Activity) (mine bool) {
	s.t.Helper()
	body, err := ldsig.Sign(a, a.Actor, secret(), s.state.Now())
	if err != nil {
		s.t.Fatal(err)
	}
	if a, err = activitypub.DecodeActivity(body); err != nil {
		s.t.Fatal(err)
	}
	a.Text = body
	if mine, err = s.Take(s.t.Context(), bearer, a); err != nil && !errors.Is(err, activitypub.ErrRefused) && !errors.Is(err, comments.ErrAlreadyDeleted) {
		s.t.Errorf("%s: %v", a.Type, err)
	}
	return mine
}

// said lists what was said of a video, with who judges it looking.
func (s *stand) said(v *catalog.Video) string {
	s.t.Helper()
	all, _, err := s.List(s.t.Context(), comments.Filter{Video: v.UUID, OldestFirst: true})
	if err != nil {
		s.t.Fatal(err)
	}
	var lines []string
	for _, c := range all {
		held := ""
		if c.State == comments.Held {
			held = " (held)"
		}
		lines = append(lines, fmt.Sprintf("%s<%d: %s%s", c.Author.Name, c.ReplyTo, c.Text, held))
	}
	tally, err := s.Tallies(s.t.Context(), v.UUID)
	if err != nil {
		s.t.Fatal(err)
	}
	return fmt.Sprintf("%s %v", strings.Join(lines, "; "), tally[v.UUID])
}

func same(t testing.TB, what, got, want string) {
	t.Helper()
	if got != want {
		t.Errorf("%s:\n got %s\nwant %s", what, got, want)
	}
}
