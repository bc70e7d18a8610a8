package notices

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/federation/activitypub"
	"shoal/federation/follows"
	"shoal/federation/moderation"
	"shoal/internal/catalog"
	"shoal/internal/catalog/comments"
	"shoal/internal/catalog/subscriptions"
	"shoal/internal/testkit/assert"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// fixture is an instance with the users root (an admin), alice and bob.
type fixture struct {
	testing.TB
	*Notices
	state         *fsmtest.State
	catalog       *catalog.Catalog
	comments      *comments.Store
	follows       *follows.Follows
	moderation    *moderation.Moderation
	subscriptions *subscriptions.Subscriptions
	readers       map[string]Reader
}

func start(t testing.TB) *fixture {
	t.Helper()
	f := fsmtest.New(t, func(reg *state.Registry) {
		catalog.Register(reg)
		follows.Register(reg)
		moderation.Register(reg)
		comments.Register(reg)
		subscriptions.Register(reg)
		Register(reg)
	})
	s := &fixture{
		t, New(f, f, f.Now), f, catalog.New(f, f), comments.New(f, f), follows.New(f, f), moderation.New(f, f), subscriptions.New(f, f), map[string]Reader{},
	}
	for name, role := range map[string]catalog.Role{"root": catalog.Admin, "alice": catalog.RegularUser, "bob": catalog.RegularUser} {
		u, err := s.catalog.CreateUser(t.Context(), catalog.NewUser{Name: name, Role: role, PasswordHash: "x", MustChange: true, Quota: catalog.Unlimited, DailyQuota: catalog.Unlimited})
		assert.NoError(s, err)
		s.readers[name] = Reader{u.ID, name, role == catalog.Admin}
	}
	return s
}

// expectNotices checks a user's notices, newest first. Each is written as its kind and actor,
// between asterisks if unread.
func (s *fixture) expectNotices(name, want string) []Notice {
	s.Helper()
	s.state.Advance(time.Second)
	all, total, err := s.List(s.Context(), s.readers[name], Filter{Count: 1000})
	assert.NoError(s, err)
	words := make([]string, len(all))
	for i, n := range all {
		words[i] = strings.TrimSpace(map[Kind]string{
			NewVideo: "video", NewLive: "live", NewComment: "comment", Answer: "answer", NewFollower: "follower", Removed: "removed", Ready: "ready", Failed: "failed",
			ReportJudged: "judged", ReportMessage: "message", NewReport: "report", NewRequest: "request", NewInstance: "instance", HostWaiting: "host",
			FollowedBack: "back", NewUser: "user",
		}[n.Kind] + " " + n.Who)
		if !n.Read {
			words[i] = "*" + words[i] + "*"
		}
	}
	if got := strings.Join(words, ", "); got != want || total != len(all) {
		s.Errorf("%s has %s; want %s", name, got, want)
	}
	return all
}

// createStream creates a public stream.
func (s *fixture) createStream(owner string) catalog.Video {
	s.Helper()
	ch, err := s.catalog.Channel(s.Context(), owner+"_channel")
	assert.NoError(s, err)
	v, err := s.catalog.CreateLive(s.Context(), catalog.NewLive{ChannelID: ch.ID, Name: "Concert", SaveReplay: true})
	assert.NoError(s, err)
	return v
}

// begin starts a broadcast. The returned function ends it, with a replay unless an error is given.
func (s *fixture) begin(v catalog.Video) (end func(reason string)) {
	s.Helper()
	on, err := s.catalog.BeginSession(s.Context(), catalog.NewSession{Video: v.UUID, At: s.state.Now(), MaxLives: catalog.Unlimited, MaxUser: catalog.Unlimited})
	assert.NoError(s, err)
	return func(reason string) {
		s.Helper()
		s.state.Advance(time.Minute)
		e := catalog.EndSession{UUID: on.UUID, At: s.state.Now(), Error: reason}
		if reason == "" {
			e.Recording = &catalog.Recording{Duration: time.Minute, Bytes: 1000, HasAudio: true}
		}
		_, err := s.catalog.EndSession(s.Context(), e)
		assert.NoError(s, err)
	}
}

// postComment comments as a local user, or as a remote one named "name@host".
func (s *fixture) postComment(who, text, video string, to int64, held bool) comments.Comment {
	s.Helper()
	n := comments.NewComment{Video: video, ReplyTo: to, Author: comments.Author{Name: who}, Text: text, Held: held}
	if name, host, remote := strings.Cut(who, "@"); remote {
		n.Author.URL, n.URL, n.At = "https://"+host+"/"+name, fmt.Sprintf("https://%s/%d", host, s.state.Now().UnixNano()), s.state.Now().Add(-time.Hour)
	}
	s.state.Advance(time.Second)
	c, err := s.comments.Put(s.Context(), n)
	assert.NoError(s, err)
	return c
}

func TestAudioBatch(t *testing.T) {
	s := start(t)
	upload := func(owner string, hasVideo bool) {
		ch, err := s.catalog.Channel(s.Context(), owner+"_channel")
		assert.NoError(s, err)
		v, err := s.catalog.CreateUpload(s.Context(), catalog.NewUpload{ChannelID: ch.ID, Name: "Song", Privacy: catalog.Private})
		assert.NoError(s, err)
		_, err = s.catalog.FinishUpload(s.Context(), v.UUID, catalog.Recording{Duration: time.Minute, HasAudio: true, HasVideo: hasVideo})
		assert.NoError(s, err)
		s.state.Advance(25 * time.Minute)
	}
	for range 5 {
		upload("alice", false)
	}
	s.expectNotices("alice", "*ready*")
	upload("alice", true)
	upload("bob", false)
	s.expectNotices("bob", "*ready*")
	upload("alice", false) // after more than an hour
	s.expectNotices("alice", "*ready*, *ready*, *ready*")
}

func TestComments(t *testing.T) {
	s := start(t)
	v := s.createStream("alice")
	first := s.postComment("bob", "Well", v.UUID, 0, false)
	s.expectNotices("alice", "*comment bob*")
	s.postComment("alice", "Well", v.UUID, first.ID, false)
	s.expectNotices("alice", "*comment bob*") // no notice for her own comment
	s.expectNotices("bob", "*answer alice*")
	assert.NoError(s, s.ReadAll(t.Context(), s.readers["alice"]))

	// A remote comment arrives an hour late and is held.
	held := s.postComment("bea@far.example", "Well", v.UUID, first.ID, true)
	if got := s.expectNotices("alice", "*comment bea@far.example*, comment bob"); got[0].State != int(comments.Held) || got[0].Video != v.UUID || got[0].Ref != held.ID || got[0].Thread != first.ID {
		t.Errorf("the comment: %+v", got[0])
	}
	s.expectNotices("bob", "*answer alice*")
	_, err := s.comments.Approve(t.Context(), held.ID, "")
	assert.NoError(s, err)
	s.expectNotices("bob", "*answer bea@far.example*, *answer alice*")
	// After an edit it is held again.
	_, err = s.comments.Put(t.Context(), comments.NewComment{Video: v.UUID, Author: held.Author, Text: "Not so well", Held: true, URL: held.URL})
	assert.NoError(s, err)
	s.expectNotices("alice", "*comment bea@far.example*, *comment bea@far.example*, comment bob")
	_, err = s.comments.Delete(t.Context(), held.ID)
	assert.NoError(s, err)
	s.expectNotices("alice", "comment bob")

	// Muting an account hides its past and future notices.
	for range 2 {
		s.postComment("bob", "Well", v.UUID, 0, false)
		_, err = s.moderation.Block(t.Context(), moderation.Block{Owner: s.readers["alice"].User, Account: "bob"})
		assert.NoError(s, err)
		s.expectNotices("alice", "")
	}
	private := catalog.Private
	_, err = s.catalog.UpdateVideo(t.Context(), v.UUID, catalog.VideoChange{Privacy: &private})
	assert.NoError(s, err)
	s.expectNotices("bob", "") // it no longer concerns him
}

func TestMentions(t *testing.T) {
	s := start(t)
	assert.NoError(s, s.follows.RecordDomain(t.Context(), "us.example:8443"))
	v := s.createStream("alice")
	post := func(who, text string, to int64) int64 {
		t.Helper()
		return s.postComment(who, text, v.UUID, to, false).ID
	}
	first := post("root", "Where is @bob? Not bob@bob, nor @bob2, @bobs.", 0)
	s.expectNotices("bob", "*answer root*")
	post("bob", "Here, @ROOT, @root and @Alice.", first)
	s.expectNotices("root", "*answer bob*") // once
	s.expectNotices("alice", "*comment bob*, *comment root*")
	post("bea@far.example", "@bob @root@far.example @root@us.example", 0) // users of her own instance and of third ones
	s.expectNotices("bob", "*answer root*")
	s.expectNotices("root", "*answer bob*")
	post("bea@far.example", "(@root@us.example:8443)", 0)
	s.expectNotices("root", "*answer bea@far.example*, *answer bob*")
}

// FuzzMentions checks that no text can make a comment's write fail, which would halt the cluster.
func FuzzMentions(f *testing.F) {
	s := fsmtest.New(f, func(reg *state.Registry) { follows.Register(reg) })
	query := strings.NewReplacer("NEW.text", "?1", "NEW.host", "?2").Replace(mentionedSQL)
	for _, text := range []string{"@bob", "a @b.c_d. @e@f", `"@\"@\u0040`, "@\x00@\x1f\n@\xff\xfe@é", strings.Repeat("@a", 1500)} {
		f.Add(text, "")
		f.Add(text, "far.example")
	}
	f.Fuzz(func(t *testing.T, text, host string) {
		var all []string
		err := s.Read(t.Context(), func(q state.Querier) (err error) {
			all, err = state.List(t.Context(), q, "the names", func(r state.Row) (name string, err error) {
				err = r.Scan(&name)
				return name, err
			}, query, text, host)
			return err
		})
		if err != nil || len(all) > 10 {
			t.Errorf("%q: %q, %v", text, all, err)
		}
		for _, name := range all {
			if !strings.Contains(strings.ToLower(text), "@"+name) {
				t.Errorf("%q mentions %q", text, name)
			}
		}
	})
}

func TestVideos(t *testing.T) {
	s := start(t)
	ctx := t.Context()
	s.begin(s.createStream("alice"))("")
	s.expectNotices("alice", "*ready*")
	s.state.Advance(time.Second)
	assert.NoError(s, s.subscriptions.Subscribe(ctx, s.readers["bob"].User, subscriptions.Channel{Name: "alice_channel"}))
	assert.NoError(s, s.subscriptions.Subscribe(ctx, s.readers["alice"].User, subscriptions.Channel{Name: "alice_channel"}))
	s.expectNotices("bob", "") // earlier videos are not new

	s.state.Advance(time.Second)
	v := s.createStream("alice")
	end := s.begin(v)
	assert.NoError(s, s.state.Read(ctx, func(q state.Querier) error {
		if n, err := state.Value[int](ctx, q, "notifications", `SELECT count(*) FROM notice WHERE user = ?`, s.readers["bob"].User); err != nil || n > 0 {
			t.Errorf("%d rows were written for a subscriber: %v", n, err)
		}
		return nil
	}))
	before := s.state.Index()
	if on := s.expectNotices("bob", "*live alice*"); on[0].Video != v.UUID || on[0].Name != "alice_channel" {
		t.Errorf("stream notice: %+v", on[0])
	} else {
		assert.NoError(s, s.Read(ctx, s.readers["bob"], on[0].ID, 77))
	}
	s.expectNotices("bob", "live alice")
	assert.NoError(s, s.Read(ctx, s.readers["bob"], s.expectNotices("bob", "live alice")[0].ID)) // that writes nothing
	if wrote := s.state.Index() - before; wrote != 1 {
		t.Errorf("%d commands to mark one notice as read", wrote)
	}
	end("")
	s.expectNotices("bob", "*video alice*")
	s.expectNotices("alice", "*ready*, *ready*")
	assert.NoError(s, s.ReadAll(ctx, s.readers["bob"]))
	s.expectNotices("bob", "video alice")

	s.begin(s.createStream("alice"))("The disk is full.")
	s.expectNotices("alice", "*failed*, *ready*, *ready*")
	assert.NoError(s, s.SetUnwanted(ctx, s.readers["alice"].User, []Kind{Ready, Failed, Ready}))
	assert.NoError(s, s.SetUnwanted(ctx, s.readers["bob"].User, []Kind{NewVideo}))
	s.expectNotices("alice", "")
	s.expectNotices("bob", "")
	assert.NoError(s, s.SetUnwanted(ctx, s.readers["bob"].User, nil))
	s.expectNotices("bob", "video alice")
	_, err := s.moderation.Block(ctx, moderation.Block{Owner: s.readers["bob"].User, Account: "Alice"})
	assert.NoError(s, err)
	s.expectNotices("bob", "")
	s.state.Advance(maxVideoAge)
	assert.NoError(s, s.moderation.Unblock(ctx, moderation.Block{Owner: s.readers["bob"].User, Account: "alice"}))
	s.expectNotices("bob", "")
}

// TestLateRemoteVideo covers a remote video that arrives after its publication time.
func TestLateRemoteVideo(t *testing.T) {
	s := start(t)
	assert.NoError(s, s.subscriptions.Subscribe(t.Context(), s.readers["bob"].User, subscriptions.Channel{Name: "boats@far.example", URL: "https://far.example/c/boats"}))
	s.state.Advance(time.Minute)
	published := s.state.Now()
	s.state.Advance(time.Minute)
	s.postComment("alice", "Well", s.createStream("bob").UUID, 0, false)
	assert.NoError(s, s.ReadAll(t.Context(), s.readers["bob"]))
	s.state.Advance(time.Minute)
	v := remoteVideo(s, "6b1f3a52-9c1d-4e0a-8f5e-2f6a1c0d9e11", "https://far.example/v/1", "boats@far.example", "https://far.example/c/boats")
	v.Published = published
	left, err := s.catalog.PutElsewhere(t.Context(), []catalog.Video{v})
	if err != nil || len(left) > 0 {
		t.Fatal(left, err)
	}
	s.expectNotices("bob", "*video bea@far.example*, comment alice")
	_, err = s.moderation.Block(t.Context(), moderation.Block{Owner: s.readers["bob"].User, Host: "far.example"})
	assert.NoError(s, err)
	s.expectNotices("bob", "comment alice")
}

// remoteVideo returns a just-published remote video with the given video and channel identifiers.
func remoteVideo(s *fixture, uuid, url, channel, at string) catalog.Video {
	now := s.state.Now()
	return catalog.Video{
		UUID: uuid, Name: "A boat", State: catalog.Published, Comments: 1, Published: now, Updated: now,
		Remote: &catalog.Remote{URL: url, Host: "far.example", Fetched: now},
		Channel: catalog.Channel{
			Name: channel, URL: at, DisplayName: "Boats", Account: catalog.Account{Name: "bea@far.example", URL: "https://far.example/a/bea", DisplayName: "Bea"},
		},
	}
}

func TestFollowers(t *testing.T) {
	s := start(t)
	follow := func(i int, host, local string, status follows.State) {
		t.Helper()
		at := fmt.Sprintf("https://%s/%d", host, i)
		_, err := s.follows.Followed(t.Context(), follows.Actor{URL: at, Name: fmt.Sprint("f", i), Inbox: at}, local, at+"/follow", status)
		assert.NoError(s, err)
	}
	follow(1, "far.example", "alice", follows.Accepted)
	follow(1, "far.example", "alice", follows.Accepted)
	follow(1, "far.example", "bob_channel", follows.Accepted)
	follow(2, "far.example", activitypub.InstanceName, follows.Pending)
	follow(3, "far.example", "nobody", follows.Accepted)
	s.expectNotices("alice", "*follower f1@far.example*")
	if got := s.expectNotices("bob", "*follower f1@far.example*"); got[0].Name != "bob_channel" {
		t.Errorf("followed: %+v", got[0])
	}
	s.expectNotices("root", "*instance f2@far.example*")
	// One instance is followed back, and another at an admin's request.
	for i, host := range []string{"far.example", "other.example"} {
		at := fmt.Sprintf("https://%s/%d", host, i+2)
		_, err := s.follows.Follow(t.Context(), follows.Actor{URL: at, Name: fmt.Sprint("f", i+2), Inbox: at}, activitypub.InstanceName)
		assert.NoError(s, err)
	}
	s.expectNotices("root", "*back f2@far.example*, *instance f2@far.example*")

	// One host's followers cannot crowd out other notices.
	for i := range maxPerHost + 10 {
		follow(10+i, "many.example", "bob", follows.Accepted)
	}
	_, total, err := s.List(t.Context(), s.readers["bob"], Filter{})
	assert.NoError(s, err)
	if total != maxPerHost+1 {
		t.Errorf("%d are kept", total)
	}
	unread := false
	some, total, err := s.List(t.Context(), s.readers["bob"], Filter{Read: &unread, Kinds: []Kind{NewFollower}, Old: true, Start: 1, Count: 2})
	assert.NoError(s, err)
	if total != maxPerHost+1 || len(some) != 2 || some[0].Who != "f20@many.example" {
		t.Errorf("%d, %+v", total, some)
	}
}

func TestModerators(t *testing.T) {
	s := start(t)
	ctx := t.Context()
	report := func(by string) int64 {
		t.Helper()
		r, err := s.moderation.Report(ctx, moderation.Report{Reporter: by, Text: "Spam", About: moderation.Subject{Kind: moderation.OfAccount, Ref: "bob", Account: "bob"}})
		assert.NoError(s, err)
		return r.ID
	}
	decide := func(id int64, status moderation.State) {
		t.Helper()
		_, err := s.moderation.Judge(ctx, id, &status, nil)
		assert.NoError(s, err)
	}
	sendMessage := func(id int64, by string, isModerator bool) {
		t.Helper()
		_, err := s.moderation.Say(ctx, id, moderation.Message{Writer: by, Moderator: isModerator, Text: "Well"})
		assert.NoError(s, err)
	}
	id := report("alice")
	own := report("root")
	s.expectNotices("root", "*report alice*") // no notice for his own report
	s.expectNotices("alice", "")
	sendMessage(id, "root", true)
	sendMessage(id, "alice", false)
	s.expectNotices("alice", "*message root*")
	s.expectNotices("root", "*message alice*, *report alice*")
	decide(id, moderation.Accepted)
	decide(own, moderation.Accepted)
	if got := s.expectNotices("alice", "*judged*, *message root*"); got[0].State != int(moderation.Accepted) || got[0].Ref != id {
		t.Errorf("the report: %+v", got[0])
	}
	s.expectNotices("root", "*message alice*, report alice") // the report is resolved

	assert.NoError(s, s.moderation.SetRules(ctx, moderation.Rules{Registration: moderation.Approval, NewHosts: true}))
	r, err := s.moderation.Request(ctx, moderation.Request{Name: "carol"})
	assert.NoError(s, err)
	_, err = s.moderation.Admits(ctx, "new.example")
	assert.NoError(s, err)
	if got := s.expectNotices("root", "*host @new.example*, *request*, *message alice*, report alice"); got[0].Name != "new.example" || got[1].Name != "carol" {
		t.Errorf("waiting: %+v", got[:2])
	}
	_, err = s.moderation.Decide(ctx, r.ID, moderation.Accepted, "")
	assert.NoError(s, err)
	assert.NoError(s, s.moderation.Admit(ctx, "new.example", moderation.Accepted))
	s.expectNotices("root", "host @new.example, request, *message alice*, report alice")
	_, err = s.catalog.CreateUser(ctx, catalog.NewUser{Name: "dave", Role: catalog.RegularUser, PasswordHash: "x", Quota: catalog.Unlimited, DailyQuota: catalog.Unlimited})
	assert.NoError(s, err)
	s.expectNotices("root", "*user dave*, host @new.example, request, *message alice*, report alice")
	assert.NoError(s, s.moderation.Note(ctx, moderation.AuditEntry{Who: "root", Deed: "deleteVideo", About: "video 6b1f3a52", Account: "alice", Text: "Concert"}))
	if got := s.expectNotices("alice", "*removed*, *judged*, *message root*"); got[0].Video != "6b1f3a52" || got[0].Name != "Concert" {
		t.Errorf("the video: %+v", got[0])
	}
	s.state.Advance(retention)
	s.expectNotices("root", "")
	s.expectNotices("bob", "")

	// That may have been a wrong clock, so a new notice deletes none.
	s.state.Advance(time.Hour)
	_, err = s.moderation.Request(ctx, moderation.Request{Name: "erin"})
	assert.NoError(s, err)
	s.state.Advance(-retention)
	if _, total, err := s.List(ctx, s.readers["root"], Filter{Count: 10}); err != nil || total < 2 {
		t.Errorf("%d notices are left, %v", total, err)
	}
}

// TestQueryPlans checks that no query scans all notices or all videos.
func TestQueryPlans(t *testing.T) {
	s := start(t)
	for name, query := range map[string]string{"written": storedSQL, "published": publishedSQL} {
		assert.NoError(s, s.state.Read(t.Context(), func(q state.Querier) error {
			steps, err := state.List(t.Context(), q, "the plan", func(r state.Row) (text string, err error) {
				var none int
				err = r.Scan(&none, &none, &none, &text)
				return text, err
			}, "EXPLAIN QUERY PLAN "+query, 1, "alice", 1, 2)
			if i := slices.IndexFunc(steps, func(s string) bool {
				return strings.HasPrefix(s, "SCAN") && s != "SCAN new" && !strings.Contains(s, "CONSTANT")
			}); i >= 0 {
				t.Errorf("%s: %s in\n%s", name, steps[i], strings.Join(steps, "\n"))
			}
			return err
		}))
	}
}

// BenchmarkUnread counts unread notices for a user with many subscriptions, as each open page does
// every few minutes.
func BenchmarkUnread(b *testing.B) {
	s := start(b)
	const channels, videos = 100, 10
	for i := range channels {
		name := fmt.Sprintf("c%d@far.example", i)
		url := fmt.Sprint("https://far.example/c/", i)
		assert.NoError(s, s.subscriptions.Subscribe(b.Context(), s.readers["bob"].User, subscriptions.Channel{Name: name, URL: url}))
		s.state.Advance(time.Second)
		var all []catalog.Video
		for v := range videos {
			all = append(all, remoteVideo(s, fmt.Sprintf("6b1f3a52-9c1d-4e0a-8f5e-%06d%06d", i, v), fmt.Sprint("https://far.example/v/", i, "/", v), name, url))
		}
		_, err := s.catalog.PutElsewhere(b.Context(), all)
		assert.NoError(s, err)
	}
	unread := false
	for b.Loop() {
		if _, total, err := s.List(b.Context(), s.readers["bob"], Filter{Read: &unread}); err != nil || total != maxVideos {
			b.Fatal(total, err)
		}
	}
}
