package fallback

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/ingest/internal/playout"
	"shoal/internal/catalog"
	"shoal/internal/catalog/catalogtest"
	"shoal/internal/catalog/playlists"
	"shoal/internal/catalog/tracks"
	"shoal/internal/testkit/assert"
)

func TestPrivacy(t *testing.T) {
	db, ctx := fsmtest.New(t, func(r *state.Registry) { catalog.Register(r); playlists.Register(r); r.Add(catalogtest.SQLCommand{}) }), t.Context()
	c, lists := catalog.New(db, db), playlists.New(db, db)
	l := Library{c, lists, tracks.New(db, db), new(playout.Cache)}
	must := func(_ any, err error) {
		t.Helper()
		assert.NoError(t, err)
	}
	users := map[string]catalog.User{}
	for _, name := range []string{"root", "alice", "bob"} {
		u, err := c.CreateUser(ctx, catalog.NewUser{Name: name, Quota: catalog.Unlimited, DailyQuota: catalog.Unlimited})
		must(nil, err)
		users[name] = u
	}
	newStream := func(owner, name string, privacy catalog.Privacy) catalog.Video {
		channel, err := c.Channel(ctx, owner+"_channel")
		must(nil, err)
		v, err := c.CreateLive(ctx, catalog.NewLive{ChannelID: channel.ID, Name: name, Privacy: privacy, SaveReplay: true})
		must(nil, err)
		return v
	}
	list, err := lists.Create(ctx, playlists.Playlist{Account: users["alice"].Account.ID, Name: "Night", Privacy: catalog.Private})
	must(nil, err)
	addVideo := func(owner, name string, privacy catalog.Privacy) string {
		v := newStream(owner, name, privacy)
		s, err := c.BeginSession(ctx, catalog.NewSession{Video: v.UUID, At: db.Now(), MaxLives: 1, MaxUser: 1})
		must(nil, err)
		must(c.EndSession(ctx, catalog.EndSession{UUID: s.UUID, At: db.Now(), Recording: &catalog.Recording{Duration: time.Minute}}))
		must(lists.Add(ctx, list.ID, v.ID, nil, nil))
		return v.UUID
	}
	public, unlisted := addVideo("bob", "public", catalog.Public), addVideo("alice", "unlisted", catalog.Unlisted)
	foreign := addVideo("bob", "foreign", catalog.Unlisted)
	stream, bobs := newStream("alice", "Radio", catalog.Unlisted), newStream("bob", "Other", catalog.Public)

	for name, tt := range map[string]struct {
		stream                *catalog.Video
		user, video, playlist string
		consent               bool
		want                  error
	}{
		"public":               {&stream, "root", public, "", false, nil},
		"own, with consent":    {&stream, "alice", unlisted, "", true, nil},
		"own, without consent": {&stream, "alice", unlisted, "", false, ErrConsent},
		"administrator":        {&stream, "root", unlisted, "", true, ErrNotOwner},
		"another user's":       {&stream, "alice", foreign, "", true, ErrNotFound},
		"another's playlist":   {&bobs, "bob", "", list.UUID, true, ErrNotFound},
		"a stream":             {&stream, "alice", bobs.UUID, "", true, ErrNotFound},
		"missing":              {&stream, "alice", "' OR 1 --", "", true, ErrNotFound},
	} {
		if _, err := l.Choose(ctx, tt.stream, users[tt.user].ID, tt.video, tt.playlist, tt.consent); !errors.Is(err, tt.want) {
			t.Errorf("%s: got %v, want %v", name, err, tt.want)
		}
	}

	var setting Setting
	choose := func(consent bool) {
		setting, err = l.Choose(ctx, &stream, users["alice"].ID, "", list.UUID, consent)
		must(nil, err)
	}
	plays := func(want string) {
		t.Helper()
		var names []string
		current, err := c.Video(ctx, stream.UUID)
		must(nil, err)
		list, err := l.list(ctx, &current, setting)
		must(nil, err)
		for i := range list.Len() {
			if v, err := l.allowed(ctx, stream.LiveID(), &setting, list.At(i).Video); err == nil {
				names = append(names, v.Name)
			}
		}
		if got := strings.Join(names, " "); got != want {
			t.Errorf("plays %q, want %q", got, want)
		}
	}
	setPrivacy := func(uuid string, p catalog.Privacy) { must(c.UpdateVideo(ctx, uuid, catalog.VideoChange{Privacy: &p})) }
	choose(false)
	plays("public")
	choose(true)
	addVideo("alice", "later", catalog.Private)
	plays("public unlisted")
	setPrivacy(public, catalog.Private)
	plays("unlisted")
	setPrivacy(unlisted, catalog.Private)
	plays("")
	choose(true)
	plays("unlisted later")
	setPrivacy(stream.UUID, catalog.Public)
	plays("")
	playing, err := c.Video(ctx, unlisted)
	must(nil, err)
	if _, err := l.allowed(ctx, stream.LiveID(), &setting, playing.ID); !errors.Is(err, ErrNotFound) {
		t.Errorf("a playing video continues after the audience grew: %v", err)
	}

	// On a station, the owner's consent covers later additions, but no change of privacy.
	stream, err = c.Video(ctx, stream.UUID)
	must(nil, err)
	withdrawn := addVideo("alice", "withdrawn", catalog.Public)
	if _, err := l.ChooseForStation(ctx, &stream, users["root"].ID, "", list.UUID, true); !errors.Is(err, ErrNotOwner) {
		t.Errorf("an administrator's consent: %v", err)
	}
	setting, err = l.ChooseForStation(ctx, &stream, users["alice"].ID, "", list.UUID, true)
	must(nil, err)
	addVideo("alice", "newest", catalog.Private)
	addVideo("bob", "bob's", catalog.Private)
	setPrivacy(withdrawn, catalog.Private)
	plays("unlisted later newest")

	// Videos whose media are missing are skipped and reported.
	for available, want := range map[string]error{"newest": nil, "": ErrNothingToPlay} {
		p := Player{Stream: stream.LiveID(), Setting: setting, Library: l, MediaMissing: func(v *catalog.Video) bool { return v.Name != available }}
		if err := p.checkPrograms(ctx); !errors.Is(err, want) || !errors.Is(p.problem.err, ErrUnreadable) {
			t.Errorf("only %q is available: error %v, problem %v", available, err, p.problem.err)
		}
	}

	// A smaller audience needs no new consent.
	must(c.UpdateLive(ctx, stream.UUID, catalog.LiveChange{ReplayPrivacy: new(catalog.Private)}))
	setPrivacy(stream.UUID, catalog.Unlisted)
	plays("unlisted later newest")
	stream, err = c.Video(ctx, stream.UUID)
	must(nil, err)
	choose(true)
	must(c.UpdateLive(ctx, stream.UUID, catalog.LiveChange{ReplayPrivacy: new(catalog.Unlisted)}))
	plays("")

	// A video also stops if it comes after the entries that the consent lists.
	setPrivacy(withdrawn, catalog.Public)
	must(db.Propose(ctx, catalogtest.SQLCommand{SQL: fmt.Sprintf(`WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < %d)
		INSERT INTO playlist_video SELECT 1000 + i, %d, v.id, v.id, NULL, NULL FROM n, video v WHERE v.uuid = '%s'`, maxListed, list.ID, withdrawn)}))
	last := addVideo("alice", "last", catalog.Unlisted)
	stream, err = c.Video(ctx, stream.UUID)
	must(nil, err)
	setting, err = l.ChooseForStation(ctx, &stream, users["alice"].ID, "", list.UUID, true)
	if must(nil, err); setting.Consent.Videos[last] != 0 {
		t.Fatal("the consent lists the last video")
	}
	setPrivacy(withdrawn, catalog.Private)
	plays("unlisted later newest last")
	setPrivacy(last, catalog.Private)
	plays("unlisted later newest")
}
