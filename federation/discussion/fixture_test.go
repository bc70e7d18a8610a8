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
	"shoal/internal/testkit/assert"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const (
	localURL       = "https://shoal.example"
	remoteURL      = "https://far.example"
	bea            = remoteURL + "/accounts/bea"
	owner          = remoteURL + "/accounts/boats" // of the remote video
	remoteVideoURL = remoteURL + "/videos/watch/5b0f3c1e-0000-4000-8000-000000000001"
)

var signingKey = sync.OnceValue(func() *rsa.PrivateKey {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		panic(err)
	}
	return key
})

// fixture is a Discussion over real state that records outgoing activities. alice has a local
// stream, and boats@far.example a remote video.
type fixture struct {
	*Discussion
	t           testing.TB
	catalog     *catalog.Catalog
	state       *fsmtest.State
	localVideo  catalog.Video
	remoteVideo catalog.Video
	remote      activitypub.Builder
	unreachable bool
	posted      []string
	postedHTML  bool // the last activity was a comment in the standard dialect
}

func start(t testing.TB) *fixture {
	t.Helper()
	st := fsmtest.New(t, func(reg *state.Registry) {
		catalog.Register(reg)
		catalog.RegisterFormerOwners(reg)
		comments.Register(reg)
	})
	s := &fixture{t: t, catalog: catalog.New(st, st), state: st}
	at, _ := activitypub.NewAddresses(localURL)
	s.remote.At, _ = activitypub.NewAddresses(remoteURL)
	s.Discussion = New(Options{
		At: at, Remarks: comments.New(st, st), Videos: s.catalog, Actors: s, Letters: s, Now: st.Now, Log: slog.New(slog.DiscardHandler),
		Key: func(context.Context) (*rsa.PrivateKey, error) { return signingKey(), nil },
	})
	for _, name := range []string{"alice", "bob"} {
		_, err := s.catalog.CreateUser(t.Context(), catalog.NewUser{Name: name, Role: catalog.RegularUser, PasswordHash: "x", Quota: -1, DailyQuota: -1})
		assert.NoError(t, err)
	}
	ch, err := s.catalog.Channel(t.Context(), "alice_channel")
	assert.NoError(t, err)
	s.localVideo, err = s.catalog.CreateLive(t.Context(), catalog.NewLive{ChannelID: ch.ID, Name: "Concert", Privacy: catalog.Public})
	assert.NoError(t, err)
	s.remoteVideo = catalog.Video{
		UUID: remoteVideoURL[len(remoteVideoURL)-36:], Name: "Theirs", Comments: 1, State: catalog.Published, Duration: time.Minute, Published: st.Now(), Updated: st.Now(),
		Channel: catalog.Channel{
			Name: "harbour@far.example", DisplayName: "Harbour", URL: remoteURL + "/video-channels/harbour",
			Account: catalog.Account{Name: "boats@far.example", DisplayName: "Boats", URL: owner},
		},
		Remote: &catalog.Remote{URL: remoteVideoURL, Host: "far.example", Page: remoteVideoURL, Fetched: st.Now()},
	}
	s.saveRemoteVideo()
	return s
}

func (s *fixture) saveRemoteVideo() {
	s.t.Helper()
	s.state.Advance(time.Minute)
	s.remoteVideo.Updated = s.state.Now()
	if left, err := s.catalog.PutElsewhere(s.t.Context(), []catalog.Video{s.remoteVideo}); err != nil || len(left) > 0 {
		s.t.Fatal(left, err)
	}
}

// Get implements Actors.
func (s *fixture) Get(_ context.Context, id string, _ bool) (*activitypub.Actor, error) {
	if s.unreachable {
		return nil, errors.New("nobody answers")
	}
	name := id[strings.LastIndex(id, "/")+1:]
	host := "https://" + activitypub.HostOf(id)
	return &activitypub.Actor{
		Type: activitypub.TypePerson, ID: id, PreferredUsername: name, Name: strings.ToUpper(name), Inbox: id + "/inbox", Endpoints: &activitypub.Endpoints{SharedInbox: host + "/inbox"},
	}, nil
}

// Post implements DeliveryQueue. Each activity must be valid, and signed so that it can be
// forwarded.
func (s *fixture) Post(_ context.Context, inbox, actor string, body []byte) error {
	a, err := activitypub.DecodeActivity(body)
	if err != nil {
		return err
	}
	doc, err := ldsig.Read(body)
	if err == nil {
		err = doc.Verify(&signingKey().PublicKey, 0)
	}
	isSigned := err == nil && a.Creator == actor+"#main-key"
	isHTMLComment := a.Type == activitypub.TypeCreate && !strings.Contains(string(body), activitypub.Markdown)
	if a.Actor != actor || !isSigned && !isHTMLComment {
		return fmt.Errorf("the signature of %s: %w", body, err)
	}
	if err := (activitypub.Rules{}).Activity(a); err != nil && a.Type != activitypub.TypeDelete { // also for another actor's comment
		return err
	}
	s.postedHTML = isHTMLComment
	s.posted = append(s.posted, fmt.Sprintf("%s to %s: %s %s %s", abbreviate(actor), abbreviate(inbox), a.Type, a.Object.Type(), abbreviate(a.Object.ID())))
	return nil
}

// abbreviate shortens URLs for readability.
func abbreviate(s string) string {
	return strings.NewReplacer(localURL, "us", remoteURL, "far", "/videos/watch/5b0f3c1e-0000-4000-8000-000000000001", "/theirs").Replace(s)
}

// sent returns the activities posted since the last call.
func (s *fixture) sent() string {
	defer func() { s.posted = nil }()
	return strings.ReplaceAll(strings.Join(s.posted, "; "), "/videos/watch/"+s.localVideo.UUID, "/ours")
}

// receive delivers an activity as if over the network.
func (s *fixture) receive(bearer string, a *activitypub.Activity) (handled bool) {
	s.t.Helper()
	body, err := ldsig.Sign(a, a.Actor, signingKey(), s.state.Now())
	assert.NoError(s.t, err)
	a, err = activitypub.DecodeActivity(body)
	assert.NoError(s.t, err)
	a.Text = body
	if handled, err = s.Take(s.t.Context(), bearer, a); err != nil && !errors.Is(err, activitypub.ErrRefused) && !errors.Is(err, comments.ErrAlreadyDeleted) {
		s.t.Errorf("%s: %v", a.Type, err)
	}
	return handled
}

// summary lists a video's comments and ratings as a moderator sees them.
func (s *fixture) summary(v *catalog.Video) string {
	s.t.Helper()
	all, _, err := s.List(s.t.Context(), comments.Filter{Video: v.UUID, OldestFirst: true})
	assert.NoError(s.t, err)
	var lines []string
	for _, c := range all {
		held := ""
		if c.State == comments.Held {
			held = " (held)"
		}
		lines = append(lines, fmt.Sprintf("%s<%d: %s%s", c.Author.Name, c.ReplyTo, c.Text, held))
	}
	tally, err := s.Tallies(s.t.Context(), v.UUID)
	assert.NoError(s.t, err)
	return fmt.Sprintf("%s %v", strings.Join(lines, "; "), tally[v.UUID])
}

func checkEqual(t testing.TB, what, got, want string) {
	t.Helper()
	if got != want {
		t.Errorf("%s:\n got %s\nwant %s", what, got, want)
	}
}
