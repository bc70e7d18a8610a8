package catalog

import (
	"flag"
	"testing"
	"time"

	"shoal/cluster/fsm/fsmtest"
	"shoal/internal/testkit/assert"
)

var update = flag.Bool("update", false, "record scripts that have no corpus file yet")

// TestCorpus replays commands recorded by earlier versions. Never change a released script.
func TestCorpus(t *testing.T) {
	fsmtest.Corpus(t, "testdata", *update, Register,
		fsmtest.Script{Name: "people-1", Run: usersScript},
		fsmtest.Script{Name: "broadcasts-1", Run: broadcastsScript},
		fsmtest.Script{Name: "corrections-1", Run: correctionsScript},
		fsmtest.Script{Name: "elsewhere-1", Run: remoteVideosScript},
		fsmtest.Script{Name: "news-1", Run: changelogScript},
		fsmtest.Script{Name: "uploads-1", Run: uploadsScript},
		fsmtest.Script{Name: "files-1", Run: remoteFilesScript},
		fsmtest.Script{Name: "privacy-2", Run: cutoffScript},
		fsmtest.Script{Name: "empty-broadcast-3", Run: emptyBroadcastScript},
		fsmtest.Script{Name: "rollover-5", Run: rolloverScript},
		fsmtest.Script{Name: "compound-7", Run: compoundScript},
		fsmtest.Script{Name: "secrets-7", Run: resetSecretsScript},
		fsmtest.Script{Name: "first-channel-7", Run: firstChannelScript},
		fsmtest.Script{Name: "recovery-8", Run: recoveryScript},
		fsmtest.Script{Name: "retired-keys-8", Run: retiredKeysScript},
		fsmtest.Script{Name: "remote-limits-9", Run: remoteLimitsScript},
	)
}

func remoteLimitsScript(t *testing.T, s *fsmtest.State) {
	c := New(LowRemoteLimits{s}, s)
	for n, host := range []string{"first.example", "second.example", "third.example"} {
		put(t, c, newRemoteVideo("tube.example", n), newRemoteVideo(host, n, func(v *Video) { v.Remote.Found = true }))
	}
}

func firstChannelScript(t *testing.T, s *fsmtest.State) {
	c := New(s, s)
	makeUser(t, c, NewUser{Name: "alice", Channel: "choir"})
	wantRefusal(t, "a taken handle", second(c.CreateUser(t.Context(), NewUser{Name: "bob", Channel: "choir"})), ErrNameTaken)
}

// usersScript creates, changes and deletes users.
func usersScript(t *testing.T, s *fsmtest.State) {
	c, ctx := New(s, s), t.Context()
	root := makeUser(t, c, NewUser{Name: "root", Email: "root@example.org", PasswordHash: "hash", Quota: Unlimited, DailyQuota: Unlimited, MustChange: true})
	alice := makeUser(t, c, NewUser{Name: "alice", Role: RegularUser, Quota: 1000, DailyQuota: 500})
	wantRefusal(t, "twice", second(c.CreateUser(ctx, NewUser{Name: "alice"})), ErrNameTaken)
	s.Advance(time.Hour)
	assert.NoError(t, second(c.UpdateUser(ctx, root.ID, UserChange{MustChange: new(false), PasswordHash: new("other"), Display: new("Root"), Description: new("d")})))
	wantRefusal(t, "the last", second(c.UpdateUser(ctx, root.ID, UserChange{Role: new(Moderator)})), ErrLastAdmin)
	assert.NoError(t, second(c.proposer.Propose(ctx, updateAccount{Name: "alice", Display: new("Alice")})))
	assert.NoError(t, second(c.CreateChannel(ctx, NewChannel{AccountID: alice.Account.ID, Name: "Gigs", Description: "d"})))
	assert.NoError(t, second(c.UpdateChannel(ctx, "gigs", ChannelChange{Support: new("s")})))
	token := func(name string, of int64) NewToken {
		return NewToken{of, "a" + name, "r" + name, s.Now().Add(time.Hour), s.Now().Add(24 * time.Hour)}
	}
	assert.NoError(t, c.Issue(ctx, token("1", alice.ID)))
	assert.NoError(t, second(c.Refresh(ctx, "r1", token("2", 0))))
	wantRefusal(t, "again", second(c.Refresh(ctx, "r1", token("3", 0))), ErrNotFound)
	assert.NoError(t, c.Issue(ctx, token("4", root.ID)))
	assert.NoError(t, c.Revoke(ctx, "a4"))
	assert.NoError(t, second(c.proposer.Propose(ctx, revokeUser{User: root.ID})))
	s.Advance(48 * time.Hour)
	assert.NoError(t, c.Issue(ctx, token("5", root.ID)))
	assert.NoError(t, second(c.Secret(ctx, "media.token", func() string { return "secret" })))
	assert.NoError(t, c.UpdateSettings(ctx, DefaultSettings()))
	assert.NoError(t, second(c.UpdateUser(ctx, alice.ID, UserChange{Blocked: new(true), Reason: new("spam")})))
	assert.NoError(t, second(c.DeleteChannel(ctx, "gigs")))
	wantRefusal(t, "the last", second(c.DeleteChannel(ctx, "alice_channel")), ErrLastChannel)
	assert.NoError(t, second(c.DeleteUser(ctx, alice.ID)))
}

// remoteVideosScript adds, changes and removes remote videos.
func remoteVideosScript(t *testing.T, s *fsmtest.State) {
	c, ctx := New(s, s), t.Context()
	makeUser(t, c, NewUser{Name: "root", Quota: Unlimited, DailyQuota: Unlimited})
	put(t, c, newRemoteVideo("tube.example", 1), newRemoteVideo("tube.example", 2), newRemoteVideo("other.example", 1), newRemoteVideo("other.example", 2))
	s.Advance(time.Hour)
	moved := newRemoteVideo("tube.example", 2, func(v *Video) {
		v.Name, v.IsLive, v.State, v.Remote.Permanent, v.Remote.Playlist = "Éclair 東京 🐟", true, WaitingForLive, true, ""
		v.Channel.Name, v.Channel.Account.Name = "storms@tube.example", "bob@tube.example"
	})
	put(t, c, moved)
	taken := newRemoteVideo("late.example", 1, func(v *Video) { v.UUID = moved.UUID })
	if left, err := c.PutElsewhere(ctx, []Video{taken}); err != nil || len(left) != 1 {
		t.Fatalf("%q, %v", left, err)
	}
	put(t, c, newRemoteVideo("tube.example", 2, func(v *Video) { v.UUID = "5b0f3c1e-0000-4000-8000-00000000000a" })) // a different video with the same ID
	wantRefusal(t, "theirs", second(c.DeleteVideo(ctx, newRemoteVideo("tube.example", 1).UUID)), ErrRemote)
	assert.NoError(t, second(c.DropElsewhere(ctx, newRemoteVideo("tube.example", 1).Remote.URL)))
	assert.NoError(t, c.Provision(ctx, "n1", []Declared{
		{UUID: newRemoteVideo("other.example", 2).UUID, Name: "main", Title: "Main stage", Key: "key-1"},
	}))
	assert.NoError(t, second(c.ForgetElsewhere(ctx, "other.example")))
	put(t, c, newRemoteVideo("third.example", 1), newRemoteVideo("third.example", 2))
	assert.NoError(t, second(c.ForgetActorElsewhere(ctx, "https://third.example/accounts/alice")))
}

// broadcastsScript runs every kind of stream.
func broadcastsScript(t *testing.T, s *fsmtest.State) {
	c, ctx := New(s, s), t.Context()
	declared := Declared{UUID: "5b0f3c1e-0000-4000-8000-000000000001", Name: "main", Title: "Main stage", Key: "key-1", Permanent: true, SaveReplay: true}
	assert.NoError(t, c.Provision(ctx, "n1", []Declared{declared}))
	makeUser(t, c, NewUser{Name: "root", Quota: Unlimited, DailyQuota: Unlimited})
	assert.NoError(t,
		c.Provision(ctx, "n1", []Declared{declared, {UUID: "5b0f3c1e-0000-4000-8000-000000000002", Name: "other", Key: "key-2"}}))
	makeUser(t, c, NewUser{Name: "bob", Role: RegularUser, Quota: 1000, DailyQuota: 1000})
	ch := firstChannel(t, c, "bob")
	short := makeLive(t, c, NewLive{
		UUID: "5b0f3c1e-0000-4000-8000-000000000003", ChannelID: ch.ID, Name: "Éclair 東京 🐟", Description: "d", Tags: []string{"one", "two"}, Category: 2, Language: "fr",
		Key: "key-3", SaveReplay: true, Privacy: PasswordProtected, PasswordHashes: []string{"p"}, Latency: SmallLatency, Takeover: NewestWins,
	})
	wantRefusal(t, "the key", second(c.CreateLive(ctx, NewLive{ChannelID: ch.ID, Name: "Same", Key: "key-3"})), ErrKeyTaken)
	assert.NoError(t, second(c.UpdateLive(ctx, short.UUID, LiveChange{ReplayPrivacy: new(Unlisted)})))
	assert.NoError(t, second(s.Propose(ctx, rotateKey{short.UUID, "key-4"})))
	start := s.Now()
	session := func(live, uuid string) string {
		t.Helper()
		got, err := c.BeginSession(ctx, NewSession{UUID: uuid, Video: live, At: start, MaxLives: 2, MaxUser: 1})
		assert.NoError(t, err)
		return got.UUID
	}
	first := session(short.UUID, "5b0f3c1e-0000-4000-8000-000000000004")
	wantRefusal(t, "on the air", second(c.UpdateLive(ctx, short.UUID, LiveChange{SaveReplay: new(false)})), ErrLiveRunning)
	main := session(declared.UUID, "5b0f3c1e-0000-4000-8000-000000000005")
	s.Advance(time.Hour)
	recording := &Recording{Duration: 59*time.Minute + time.Millisecond, Bytes: 1500, Width: 1280, Height: 720, Rate: 25, HasVideo: true, HasAudio: true}
	for range 2 {
		assert.NoError(t, second(c.EndSession(ctx, EndSession{UUID: first, At: s.Now(), Recording: recording, ReplayUUID: "5b0f3c1e-0000-4000-8000-000000000006"})))
		assert.NoError(t, second(c.EndSession(ctx, EndSession{UUID: main, At: s.Now(), Recording: recording, ReplayUUID: "5b0f3c1e-0000-4000-8000-000000000007"})))
	}
	wantRefusal(t, "no room", second(c.CreateLive(ctx, NewLive{ChannelID: ch.ID, Name: "Full", SaveReplay: true})), ErrQuota)
	assert.NoError(t, c.AddViews(ctx, map[string]int64{short.UUID: 3, declared.UUID: 4}))
	assert.NoError(t, second(c.UpdateVideo(ctx, short.UUID, VideoChange{Name: new("Other"), Tags: &[]string{"two"}, NSFW: new(true), Privacy: new(Private), Poster: new(int64(1))})))
	wantRefusal(t, "the name", second(c.UpdateVideo(ctx, declared.UUID, VideoChange{Name: new("Other")})), ErrDeclared)
	assert.NoError(t, c.DropRecording(ctx, "5b0f3c1e-0000-4000-8000-000000000007", "no room"))
	plain := makeLive(t, c, NewLive{UUID: "5b0f3c1e-0000-4000-8000-000000000008", ChannelID: ch.ID, Name: "Plain", Key: "key-5"})
	ended := session(plain.UUID, "5b0f3c1e-0000-4000-8000-000000000009")
	assert.NoError(t, second(c.EndSession(ctx, EndSession{UUID: ended, At: s.Now(), Error: "nothing came"})))
	wantRefusal(t, "ended stream", second(c.BeginSession(ctx, NewSession{Video: plain.UUID, At: s.Now()})), ErrLiveEnded)
	assert.NoError(t, second(c.DeleteVideo(ctx, short.UUID)))
	assert.NoError(t, c.Provision(ctx, "n1", []Declared{declared}))
	assert.NoError(t, c.UndeclareOrphans(ctx, []string{"n2"}))
	check, err := s.Machine().CheckCommand(ctx)
	assert.NoError(t, err)
	assert.NoError(t, second(s.Propose(ctx, check)))
}
