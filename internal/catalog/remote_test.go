package catalog

import (
	"context"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/testkit/assert"
)

// newRemoteVideo returns the nth video of a remote instance.
func newRemoteVideo(host string, n int, change ...func(*Video)) Video {
	id := fmt.Sprintf("%08x-0000-4000-9000-%012x", host[:4], n)
	at := "https://" + host
	published := time.Date(2025, 6, 1, 0, n, 0, 0, time.UTC)
	v := Video{
		UUID: id, Name: fmt.Sprint("Harbour ", n), Description: "Boats.", Tags: []string{"boats"}, Comments: 1, Download: true, State: Published,
		Duration: time.Minute, Views: 3, Published: published, Updated: published,
		Channel: Channel{
			Name: "boats@" + host, DisplayName: "Boats", URL: at + "/video-channels/boats", Avatar: at + "/c.png", Banner: at + "/b.png",
			Account: Account{Name: "alice@" + host, DisplayName: "Alice", URL: at + "/accounts/alice", Avatar: at + "/a.png"},
		},
		Remote: &Remote{
			URL: at + "/videos/watch/" + id, Host: host, Page: at + "/w/" + id, Playlist: at + "/hls/" + id + ".m3u8",
			Thumbnail: at + "/t.jpg", Preview: at + "/p.jpg", Fetched: fsmtest.Epoch,
		},
	}
	for _, c := range change {
		c(&v)
	}
	return v
}

func put(t testing.TB, c *Catalog, videos ...Video) {
	t.Helper()
	if rejected, err := c.PutElsewhere(t.Context(), videos); err != nil || len(rejected) > 0 {
		t.Fatalf("rejected: %q, %v", rejected, err)
	}
}

func TestRemoteVideos(t *testing.T) {
	t.Parallel()
	c, s := open(t)
	ctx := t.Context()
	want := newRemoteVideo("tube.example", 1)
	put(t, c, want, newRemoteVideo("tube.example", 2), newRemoteVideo("other.example", 1))
	got, err := c.VideoElsewhere(ctx, want.Remote.URL)
	assert.NoError(t, err)
	if again := video(t, c, want.UUID); !reflect.DeepEqual(got, again) {
		t.Errorf("lookup by UUID = %+v; want %+v", again, got)
	}
	if got.Privacy != RemotePublic || !reflect.DeepEqual(got.Remote, want.Remote) || got.Name != want.Name || got.Channel.URL != want.Channel.URL ||
		got.Channel.Account.URL != want.Channel.Account.URL || got.Channel.Account.Name != "alice@tube.example" || got.Poster == 0 || got.Live != nil ||
		got.Channel.Avatar != want.Channel.Avatar || got.Channel.Banner != want.Channel.Banner || got.Channel.Account.Avatar != want.Channel.Account.Avatar {
		t.Errorf("%+v\n%+v", got, want)
	}

	index := s.Index()
	put(t, c, want, newRemoteVideo("tube.example", 2, func(v *Video) { v.Remote.Fetched = v.Remote.Fetched.Add(time.Hour) }))
	if s.Index() != index {
		t.Error("an unchanged video was written again")
	}
	put(t, c, newRemoteVideo("tube.example", 1, func(v *Video) { v.Remote.Fetched = v.Remote.Fetched.Add(48 * time.Hour) }))
	if now := video(t, c, want.UUID); now.Remote.Fetched.Sub(want.Remote.Fetched) != 48*time.Hour || now.ID != got.ID {
		t.Errorf("after a refetch: %+v", now)
	}
	put(t, c, newRemoteVideo("tube.example", 1, func(v *Video) {
		v.Name, v.Channel.Name, v.Channel.Account.DisplayName, v.State, v.IsLive = "Storm", "storms@tube.example", "Alice B.", WaitingForLive, true
		v.Channel.Account.Avatar = ""
		v.Remote.Playlist, v.Remote.Permanent = "", true
	}))
	if now := video(t, c, want.UUID); now.Name != "Storm" || now.Channel.Name != "storms@tube.example" || now.Channel.Account.DisplayName != "Alice B." ||
		!now.IsLive || now.State != WaitingForLive || now.Remote.Playlist != "" || !now.Remote.Permanent || now.ID != got.ID {
		t.Errorf("after a change: %+v %+v", now, now.Remote)
	}

	if n, err := c.LastNews(ctx); n != 0 || err != nil {
		t.Errorf("a remote video is in the changelog: %d, %v", n, err)
	}
	if n, err := c.DropElsewhere(ctx, want.Remote.URL, "https://tube.example/none"); n != 1 || err != nil {
		t.Errorf("removed %d, %v", n, err)
	}
	if _, err := c.Channel(ctx, "storms@tube.example"); !isNotFound(err) {
		t.Errorf("a channel without videos: %v", err)
	}
	if a, err := c.Account(ctx, "Alice@tube.example"); err != nil || a.URL != want.Channel.Account.URL || a.Avatar != "" {
		t.Errorf("%+v, %v", a, err)
	}
	for _, url := range []string{want.Channel.URL, want.Channel.Account.URL} {
		if v, err := c.VideoOfElsewhere(ctx, url); err != nil || v.Channel.Account.URL != want.Channel.Account.URL {
			t.Errorf("a video of %s: %+v, %v", url, v, err)
		}
	}
	wantRefusal(t, "a video of an unknown actor", second(c.VideoOfElsewhere(ctx, "https://tube.example/accounts/bob")), ErrNotFound)
	if n, err := c.ForgetActorElsewhere(ctx, "https://tube.example/accounts/bob"); n != 0 || err != nil {
		t.Errorf("removed %d for an unknown actor, %v", n, err)
	}
	for _, except := range []string{want.Channel.URL, want.Channel.Account.URL} {
		if n, err := c.ForgetElsewhere(ctx, "tube.example", "https://tube.example/other", except); n != 0 || err != nil {
			t.Errorf("removed %d exempt videos, %v", n, err)
		}
		if n, err := c.ForgetActorElsewhere(ctx, want.Channel.URL, except); n != 0 || err != nil {
			t.Errorf("removed %d exempt videos, %v", n, err)
		}
	}
	if n, err := c.ForgetElsewhere(ctx, "Tube.example"); n != 1 || err != nil {
		t.Errorf("removed %d, %v", n, err)
	}
	for table, want := range map[string]int{"video": 1, "channel": 1, "account": 1, "elsewhere_video": 1, "elsewhere_channel": 1, "elsewhere_account": 1} {
		if n := count(t, c, table); n != want {
			t.Errorf("%d rows in %s; want %d", n, table, want)
		}
	}
	for _, url := range []string{"https://third.example/accounts/alice", "https://third.example/video-channels/boats"} {
		put(t, c, newRemoteVideo("third.example", 1), newRemoteVideo("third.example", 2))
		if n, err := c.ForgetActorElsewhere(ctx, url); n != 2 || err != nil || count(t, c, "elsewhere_account") != 1 {
			t.Errorf("removed %d with %s, %v", n, url, err)
		}
	}
}

func TestInvalidRemoteVideos(t *testing.T) {
	t.Parallel()
	c, _ := open(t)
	ctx := t.Context()
	user(t, c, "alice")
	own := makeLive(t, c, NewLive{ChannelID: firstChannel(t, c, "alice").ID, Name: "Ours"})
	put(t, c, newRemoteVideo("tube.example", 1))
	for name, change := range map[string]func(*Video){
		"our UUID":      func(v *Video) { v.UUID = own.UUID },
		"another's":     func(v *Video) { v.UUID = newRemoteVideo("tube.example", 1).UUID },
		"in capitals":   func(v *Video) { v.UUID = strings.ToUpper(own.UUID) },
		"no UUID":       func(v *Video) { v.UUID = "" },
		"our account":   func(v *Video) { v.Channel.Account.Name = "alice" },
		"another host":  func(v *Video) { v.Channel.Name = "boats@tube.example" },
		"no name":       func(v *Video) { v.Name = "\x00\n" },
		"invalid state": func(v *Video) { v.State = 7 },
	} {
		v := newRemoteVideo("evil.example", 5, change)
		if rejected, err := c.PutElsewhere(ctx, []Video{v}); err != nil || len(rejected) != 1 {
			t.Errorf("%s: the video was accepted, %v", name, err)
		}
	}
	if _, err := c.VideoElsewhere(ctx, newRemoteVideo("evil.example", 5).Remote.URL); !isNotFound(err) {
		t.Errorf("an invalid video was stored: %v", err)
	}
	long := strings.Repeat("\U0001F41F\x07", 5000)
	put(t, c, newRemoteVideo("loud.example", 1, func(v *Video) { v.Name, v.Description, v.Tags = long, long, []string{"a", "ok", "OK", long, "b\nc"} }))
	v, err := c.VideoElsewhere(ctx, newRemoteVideo("loud.example", 1).Remote.URL)
	if err != nil || utf16Len(v.Name) != maxVideoName || utf16Len(v.Description) != maxRemoteText || len(v.Tags) != 3 {
		t.Errorf("%d, %d, %q, %v", utf16Len(v.Name), utf16Len(v.Description), v.Tags, err)
	}
}

func TestRemoteVideosAreReadOnly(t *testing.T) {
	t.Parallel()
	c, _ := open(t)
	ctx := t.Context()
	alice := user(t, c, "alice")
	r := newRemoteVideo("tube.example", 1, func(v *Video) { v.IsLive = true })
	put(t, c, r)
	stored := video(t, c, r.UUID)
	own := makeLive(t, c, NewLive{ChannelID: firstChannel(t, c, "alice").ID, Name: "Ours"})
	wantRefusal(t, "a change", second(c.UpdateVideo(ctx, stored.UUID, VideoChange{Name: new("Mine")})), ErrRemote)
	wantRefusal(t, "a deletion", second(c.DeleteVideo(ctx, stored.UUID)), ErrRemote)
	wantRefusal(t, "an encoder", second(c.BeginSession(ctx, NewSession{Video: stored.UUID, At: stored.Published, MaxLives: Unlimited, MaxUser: Unlimited})), ErrNotFound)
	wantRefusal(t, "a key", second(c.RotateKey(ctx, stored.UUID)), ErrNotFound)
	wantRefusal(t, "a live's settings", second(c.UpdateLive(ctx, stored.UUID, LiveChange{SaveReplay: new(true)})), ErrNotFound)
	wantRefusal(t, "a live in a channel", second(c.CreateLive(ctx, NewLive{ChannelID: stored.Channel.ID, Name: "Mine"})), ErrNotFound)
	wantRefusal(t, "a video moved there", second(c.UpdateVideo(ctx, own.UUID, VideoChange{ChannelID: &stored.Channel.ID})), ErrNotFound)
	wantRefusal(t, "a channel of an account", second(c.CreateChannel(ctx, NewChannel{AccountID: stored.Channel.Account.ID, Name: "mine"})), ErrNotFound)
	wantRefusal(t, "a channel's name", second(c.UpdateChannel(ctx, stored.Channel.Name, ChannelChange{DisplayName: new("Mine")})), ErrRemote)
	wantRefusal(t, "a channel's deletion", second(c.DeleteChannel(ctx, stored.Channel.Name)), ErrRemote)
	wantRefusal(t, "an account's name", second(c.proposer.Propose(ctx, updateAccount{Name: stored.Channel.Account.Name, Display: new("Mine")})), ErrRemote)
	wantRefusal(t, "a privacy", second(c.UpdateVideo(ctx, own.UUID, VideoChange{Privacy: new(RemotePublic)})), ErrInvalid)
	wantRefusal(t, "a name", second(c.CreateUser(ctx, NewUser{Name: "bob@tube.example"})), ErrInvalid)
	wantRefusal(t, "a log-in", third(c.UserByName(ctx, stored.Channel.Account.Name)), ErrNotFound)
	for what, err := range map[string]error{
		"views":  c.AddViews(ctx, map[string]int64{stored.UUID: 5}),
		"a trim": c.DropRecording(ctx, stored.UUID, "no room"),
	} {
		if err != nil {
			t.Errorf("%s: %v", what, err)
		}
	}
	if now := video(t, c, stored.UUID); !reflect.DeepEqual(now, stored) {
		t.Errorf("got %+v; want %+v", now, stored)
	}
	stats, err := c.Stats(ctx)
	if err != nil || stats.Channels != 1 || stats.Videos != 0 || stats.Views != 0 || stats.RemoteVideos != 1 {
		t.Errorf("%+v, %v", stats, err)
	}
	if _, n, err := c.Accounts(ctx, Page{}); err != nil || n != 1 {
		t.Errorf("%d accounts, %v", n, err)
	}
	for locality, want := range map[Locality]int{LocalOnly: 1, RemoteOnly: 1, LocalAndRemote: 2} {
		channels, n, err := c.Channels(ctx, ChannelFilter{Locality: locality})
		if err != nil || n != want || len(channels) != want {
			t.Errorf("%d: %d channels, %v", locality, n, err)
		}
		for _, ch := range channels {
			if isRemote(ch.Name) != (ch.URL != "") || isRemote(ch.Name) != (ch.Account.URL != "") {
				t.Errorf("%+v", ch)
			}
		}
	}

	// A local video takes precedence over a remote one with the same identifier.
	if _, err := c.DeleteUser(ctx, alice.ID); err != nil {
		t.Error(err)
	}
	assert.NoError(t, c.Provision(ctx, "n1", []Declared{{UUID: stored.UUID, Name: "main", Key: "key"}}))
	if now := video(t, c, stored.UUID); now.Live == nil || now.Privacy != Public || now.Remote != nil {
		t.Errorf("got %+v", now)
	}
	if n := count(t, c, "elsewhere_video") + count(t, c, "elsewhere_channel") + count(t, c, "elsewhere_account"); n != 0 {
		t.Errorf("%d rows are left", n)
	}
}

// TestListByLocality lists local videos, remote videos and both.
func TestListByLocality(t *testing.T) {
	t.Parallel()
	c, _ := open(t)
	ctx := t.Context()
	alice := user(t, c, "alice")
	own := makeLive(t, c, NewLive{ChannelID: firstChannel(t, c, "alice").ID, Name: "Harbour ours"})
	begin(t, c, own.UUID, time.Date(2025, 6, 1, 0, 1, 30, 0, time.UTC))
	live := func(v *Video) { v.IsLive = true }
	put(t, c, newRemoteVideo("tube.example", 1), newRemoteVideo("tube.example", 2, live), newRemoteVideo("other.example", 3))
	own1 := Viewer{UserID: alice.ID, Role: RegularUser, LoggedIn: true}
	for name, tc := range map[string]struct {
		f    VideoFilter
		want string
	}{
		"ours":            {VideoFilter{}, "ours"},
		"others'":         {VideoFilter{Locality: RemoteOnly}, "3 2 1"},
		"all":             {VideoFilter{Locality: LocalAndRemote}, "3 2 ours 1"},
		"by name":         {VideoFilter{Locality: LocalAndRemote, Sort: "name"}, "1 2 3 ours"},
		"lives":           {VideoFilter{Locality: LocalAndRemote, IsLive: new(true)}, "2 ours"},
		"by words":        {VideoFilter{Locality: LocalAndRemote, Search: "harb"}, "3 2 ours 1"},
		"ours by words":   {VideoFilter{Search: "harb"}, "ours"},
		"by tag":          {VideoFilter{Locality: LocalAndRemote, Tags: []string{"boats"}}, "3 2 1"},
		"a channel":       {VideoFilter{Locality: LocalAndRemote, Channel: "boats@tube.example"}, "2 1"},
		"an account":      {VideoFilter{Locality: LocalAndRemote, Account: "alice@other.example"}, "3"},
		"own videos":      {VideoFilter{Locality: LocalAndRemote, OwnedBy: alice.ID, Viewer: own1}, "ours"},
		"a moderator's":   {VideoFilter{Locality: LocalAndRemote, Viewer: moderator, Privacies: []Privacy{Private}}, ""},
		"public ones":     {VideoFilter{Locality: LocalAndRemote, Viewer: moderator, Privacies: []Privacy{Public}}, "3 2 ours 1"},
		"of a host":       {VideoFilter{Locality: LocalAndRemote, Host: "tube.example"}, "2 1"},
		"of a host, by":   {VideoFilter{Locality: LocalAndRemote, Host: "tube.example", Search: "harbour", Sort: "name"}, "1 2"},
		"ours of a host":  {VideoFilter{Host: "tube.example"}, ""},
		"a page of them":  {VideoFilter{Locality: LocalAndRemote, Start: 1, Count: 2}, "2 ours"},
		"of no such kind": {VideoFilter{Locality: LocalAndRemote, Viewer: moderator, Privacies: []Privacy{RemotePublic}}, ""},
	} {
		videos, total, err := c.Videos(ctx, tc.f)
		got := []string{}
		for _, v := range videos {
			got = append(got, strings.TrimPrefix(v.Name, "Harbour "))
			if (v.Remote != nil) != (v.Privacy == RemotePublic) {
				t.Errorf("%s: %+v", name, v)
			}
		}
		if err != nil || strings.Join(got, " ") != tc.want || tc.f.Count == 0 && total != len(got) {
			t.Errorf("%s: %q of %d, %v; want %s", name, got, total, err, tc.want)
		}
	}
}

// TestRemoteVideoLimit exceeds the number of videos stored for one host.
func TestRemoteVideoLimit(t *testing.T) {
	t.Parallel()
	_, m := populatedCatalog(t, 10, 2)
	c := New(m, m)
	_, err := m.Propose(t.Context(), fillRemoteVideos{N: maxRemoteVideos, Hosts: 1})
	assert.NoError(t, err)
	old := newRemoteVideo("host0.example", 1, func(v *Video) { v.Published = time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC) })
	if rejected, err := c.PutElsewhere(t.Context(), []Video{old}); err != nil || len(rejected) != 1 {
		t.Errorf("an old one: %q, %v", rejected, err)
	}
	put(t, c, newRemoteVideo("host0.example", 2), newRemoteVideo("host1.example", 1))
	if n := count(t, c, "elsewhere_video"); n != maxRemoteVideos+1 {
		t.Errorf("%d videos", n)
	}
	if n, err := c.ForgetElsewhere(t.Context(), "host0.example"); err != nil || n != maxRemoteVideos {
		t.Errorf("removed %d, %v", n, err)
	}
}

func TestRemoteVideosBeforeMigration(t *testing.T) {
	t.Parallel()
	s := fsmtest.NewAt(t, Register, state.Versions{Commands: state.CommandSetFirstRelease, Schemas: map[string]int{"catalog": remoteStep - 1}})
	c := New(s, s)
	ctx := t.Context()
	user(t, c, "alice")
	v := makeLive(t, c, NewLive{ChannelID: firstChannel(t, c, "alice").ID, Name: "Ours"})
	wantRefusal(t, "put", second(c.PutElsewhere(ctx, []Video{newRemoteVideo("tube.example", 1)})), state.ErrNotYet)
	wantRefusal(t, "read", second(c.VideoElsewhere(ctx, "https://tube.example/1")), ErrNotFound)
	for what, err := range map[string]error{
		"drop": second(c.DropElsewhere(ctx, "https://tube.example/1")), "forget": second(c.ForgetElsewhere(ctx, "tube.example")),
		"list": third(c.Videos(ctx, VideoFilter{Locality: LocalAndRemote})), "channels": third(c.Channels(ctx, ChannelFilter{Locality: LocalAndRemote})), "delete": second(c.DeleteVideo(ctx, v.UUID)),
	} {
		if err != nil {
			t.Errorf("%s: %v", what, err)
		}
	}
}

// fillRemoteVideos is a test-only command that inserts many remote videos.
type fillRemoteVideos struct{ N, Hosts int }

func (fillRemoteVideos) Kind() string { return "catalogtest.elsewhere.fill/1" }

func (f fillRemoteVideos) Apply(tx *state.Tx) (any, error) {
	for i := range f.Hosts {
		v := newRemoteVideo(fmt.Sprintf("host%d.example", i), i)
		if ok, err := encodeRemote(&v).put(tx, remoteLimits{perHost: maxRemoteVideos}); err != nil || !ok {
			return nil, fmt.Errorf("%v, %w", ok, err)
		}
	}
	first, err := queryOne(context.Background(), tx, "the last", state.ScanColumn[int64], `SELECT max(id) FROM video`)
	if err != nil {
		return nil, err
	}
	// Copy the last rows, with the same distribution of filter columns as fillVideos.
	if _, err := tx.Exec(`WITH one (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM one WHERE i < ?1)
		INSERT INTO video (id, uuid, channel_id, account_id, privacy, state, is_live, nsfw, created, updated, published, original, duration, views,
			category, licence, language, comments, download, access, aspect, poster, alias, name, tags, support, description)
		SELECT ?2 + i, printf('%08x-0000-4000-a000-%012x', i * 2654435761 % 4294967296, i), channel_id, account_id, privacy, state, is_live, i % 50 = 7,
			created, updated, 1700000000000 + i * 60000, 0, (i % 7200) * 1000000000, i * 7919 % 10007, i % 16, 0,
			CASE i % 3 WHEN 0 THEN '' WHEN 1 THEN 'en' ELSE 'fr' END, 1, 1, 0, 17778, 5, '', printf('Harbour %d of town %d', i, i % 977), tags, '', description
		FROM one JOIN video v ON v.id = ?2 - i % ?3 ORDER BY i`, f.N-f.Hosts, first, f.Hosts); err != nil {
		return nil, err
	}
	if _, err := tx.Exec(`UPDATE counter SET last = ? WHERE series = 'video'`, first+int64(f.N)); err != nil {
		return nil, err
	}
	_, err = tx.Exec(`INSERT INTO elsewhere_video (video_id, url, host, published, fetched, permanent, page, playlist, thumbnail, preview)
		SELECT v.id, e.url || v.id, e.host, v.published, e.fetched, 0, e.page, e.playlist, e.thumbnail, e.preview
		FROM video v JOIN elsewhere_video e ON e.video_id = ?1 - (v.id - ?1) % ?2 WHERE v.id > ?1 ORDER BY v.id`, first, f.Hosts)
	return nil, err
}

// TestNamesHaveNoBidiControls checks that a name cannot reorder the text around it.
func TestNamesHaveNoBidiControls(t *testing.T) {
	t.Parallel()
	s := fsmtest.New(t, Register)
	c := New(s, s)
	alice := user(t, c, "alice")
	trick := "Al\u202Emoc.evil@\u2066"
	wantRefusal(t, "a display name", second(c.UpdateUser(t.Context(), alice.ID, UserChange{Display: &trick})), ErrInvalid)
	v := newRemoteVideo("tube.example", 1)
	v.Name, v.Channel.DisplayName, v.Channel.Account.DisplayName = trick, trick, trick
	if rejected, err := c.PutElsewhere(t.Context(), []Video{v}); err != nil || len(rejected) > 0 {
		t.Fatal(rejected, err)
	}
	got, err := c.VideoElsewhere(t.Context(), v.Remote.URL)
	if want := "Almoc.evil@"; err != nil || got.Name != want || got.Channel.DisplayName != want || got.Channel.Account.DisplayName != want {
		t.Errorf("%+v, %v", got, err)
	}
}
