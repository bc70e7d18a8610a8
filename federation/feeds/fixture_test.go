package feeds

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/avatars"
	"shoal/internal/catalog/podcasts"
	"shoal/internal/catalog/subscriptions"
	"shoal/internal/testkit/assert"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const base = "https://shoal.example"

// fixture serves feeds from a real catalog, with the account alice and her channel.
type fixture struct {
	*testing.T
	state   *fsmtest.State
	catalog *catalog.Catalog
	channel catalog.Channel
	feeds   *Handler

	subscriptions *subscriptions.Subscriptions
	muted         catalog.Muted
	sizes         [2]int64
}

func newFixture(t *testing.T) *fixture {
	t.Helper()
	s := &fixture{T: t, state: fsmtest.New(t, func(r *state.Registry) {
		catalog.Register(r)
		subscriptions.Register(r)
		avatars.Register(r)
		podcasts.Register(r)
	})}
	s.catalog, s.subscriptions = catalog.New(s.state, s.state), subscriptions.New(s.state, s.state)
	s.feeds = New(Options{
		Facts: s.catalog, Subscriptions: s.subscriptions, Faces: avatars.New(s.state, s.state).All, Version: "1.2.3",
		FaceFile: avatars.New(s.state, s.state).File, Podcast: podcasts.New(s.state, s.state).Get,
		Sizes: func(*catalog.Video) (main, audio int64) { return s.sizes[0], s.sizes[1] },
		Mutes: func(context.Context, int64) (catalog.Muted, error) { return s.muted, nil },
		Origin: func(r *http.Request) (string, error) {
			if r.Host == "" {
				return "", errors.New("no host")
			}
			return base, nil
		},
	})
	if _, err := s.catalog.CreateUser(t.Context(), catalog.NewUser{
		Name: "alice", Role: catalog.RegularUser, PasswordHash: "hash", Quota: catalog.Unlimited, DailyQuota: catalog.Unlimited,
	}); err != nil {
		t.Fatal(err)
	}
	var err error
	s.channel, err = s.catalog.Channel(t.Context(), "alice_channel")
	assert.NoError(t, err)
	return s
}

func (s *fixture) createStream(name string, privacy catalog.Privacy, saveReplay bool) catalog.Video {
	s.Helper()
	s.state.Advance(time.Minute)
	v, err := s.catalog.CreateLive(s.Context(), catalog.NewLive{ChannelID: s.channel.ID, Name: name, Privacy: privacy, SaveReplay: saveReplay})
	assert.NoError(s, err)
	return v
}

// begin starts a broadcast.
func (s *fixture) begin(v catalog.Video) catalog.Session {
	s.Helper()
	s.state.Advance(time.Minute)
	session, err := s.catalog.BeginSession(s.Context(), catalog.NewSession{Video: v.UUID, At: s.state.Now(), MaxLives: catalog.Unlimited, MaxUser: catalog.Unlimited})
	assert.NoError(s, err)
	return session
}

// end ends a broadcast, with a recording if the stream saves replays.
func (s *fixture) end(session catalog.Session) {
	s.Helper()
	s.state.Advance(time.Hour)
	e := catalog.EndSession{UUID: session.UUID, At: s.state.Now()}
	if session.SaveReplay {
		e.Recording = &catalog.Recording{Duration: time.Hour, Bytes: 1 << 30, Width: 1280, Height: 720, Rate: 25, HasVideo: true, HasAudio: true}
	}
	_, err := s.catalog.EndSession(s.Context(), e)
	assert.NoError(s, err)
}

// get requests a feed.
func (s *fixture) get(path string, headers ...string) *httptest.ResponseRecorder {
	s.Helper()
	r := httptest.NewRequest(http.MethodGet, path, nil)
	for i := 0; i+1 < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	w := httptest.NewRecorder()
	s.feeds.ServeHTTP(w, r)
	return w
}

// injection is a title that tries to escape from the surrounding markup.
const injection = `Tea & "Biscuits" ]]></title><script>alert(1)</script>`

// populate creates a stream in each state, a replay, and hidden videos.
func (s *fixture) populate() {
	s.Helper()
	replay := s.createStream(injection, catalog.Public, true)
	text, tags := "First line\nsecond <b>line</b>\n\nhttps://shoal.example", []string{"tea", "live music"}
	_, err := s.catalog.UpdateVideo(s.Context(), replay.UUID, catalog.VideoChange{Description: &text, Tags: &tags})
	assert.NoError(s, err)
	s.end(s.begin(replay))
	s.end(s.begin(s.createStream("Gone by", catalog.Public, false)))
	s.begin(s.createStream("Now on", catalog.Public, false))
	s.createStream("Later", catalog.Public, false)
	for _, p := range []catalog.Privacy{catalog.Unlisted, catalog.Private, catalog.Internal} {
		s.begin(s.createStream("Hidden", p, false))
	}
}

// titles returns the titles of feed items.
func titles(items []element) string {
	var all []string
	for _, i := range items {
		all = append(all, i.text("title"))
	}
	return strings.Join(all, "|")
}
