package catalog

import (
	"reflect"
	"testing"
	"time"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/testkit/assert"
)

// changesAfter lists all changelog entries after a sequence number.
func changesAfter(t testing.TB, c *Catalog, after int64) []News {
	t.Helper()
	all, err := c.News(t.Context(), after, 1000)
	assert.NoError(t, err)
	last, err := c.LastNews(t.Context())
	if err != nil || len(all) > 0 && last != all[len(all)-1].Seq || len(all) == 0 && last > after {
		t.Fatalf("latest sequence number = %d, %v; entries: %+v", last, err, all)
	}
	return all
}

// changelogIDs holds the UUIDs used in the corpus.
var changelogIDs = []string{
	"5b0f3c1e-0000-4000-8000-000000000011", "5b0f3c1e-0000-4000-8000-000000000012", "5b0f3c1e-0000-4000-8000-000000000013",
	"5b0f3c1e-0000-4000-8000-000000000014", "5b0f3c1e-0000-4000-8000-000000000015",
}

// changelogScript changes videos in every way and checks the changelog after each step.
func changelogScript(t *testing.T, s *fsmtest.State) {
	c, ctx := New(s, s), t.Context()
	makeUser(t, c, NewUser{Name: "root", Quota: Unlimited, DailyQuota: Unlimited})
	makeUser(t, c, NewUser{Name: "bob", Role: RegularUser, Quota: Unlimited, DailyQuota: Unlimited})
	bob, bobs := firstChannel(t, c, "bob"), firstChannel(t, c, "bob").Account
	root := firstChannel(t, c, "root")
	gigs, err := c.CreateChannel(ctx, NewChannel{AccountID: bobs.ID, Name: "gigs"})
	assert.NoError(t, err)
	main, other, session, replay := changelogIDs[0], changelogIDs[1], changelogIDs[2], changelogIDs[3]
	change := func(uuid string, v VideoChange) func() error {
		return func() error { return second(c.UpdateVideo(ctx, uuid, v)) }
	}
	first := map[string]int64{main: 1, other: 2, replay: 9}
	of := func(seq int64, uuid string, since int64, gone bool) News {
		return entry(seq, uuid, since, gone, "bob", "bob_channel", first[uuid])
	}
	last := int64(0)
	for _, step := range []struct {
		what string
		do   func() error
		want []News
	}{
		{"create a private stream", func() error {
			return second(c.CreateLive(ctx, NewLive{UUID: main, ChannelID: bob.ID, Name: "One", Key: "k1", Privacy: Private, Permanent: true, SaveReplay: true, ReplayPrivacy: Unlisted}))
		}, nil},
		{"rename it", change(main, VideoChange{Name: new("First")}), nil},
		{"make it public", change(main, VideoChange{Privacy: new(Public)}), []News{of(1, main, 1, false)}},
		{"create a public stream", func() error {
			return second(c.CreateLive(ctx, NewLive{UUID: other, ChannelID: bob.ID, Name: "Two", Key: "k2", Privacy: Public}))
		}, []News{of(2, other, 2, false)}},
		{"change the description", change(main, VideoChange{Description: new("d")}), []News{of(3, main, 1, false)}},
		{"set the same description", change(main, VideoChange{Description: new("d")}), nil},
		{"tags", change(main, VideoChange{Tags: &[]string{"one"}}), []News{of(4, main, 1, false)}},
		{"set a poster", change(main, VideoChange{Poster: new(int64(2))}), []News{of(5, main, 1, false)}},
		{"views", func() error { return c.AddViews(ctx, map[string]int64{main: 2}) }, nil},
		{"another key", func() error { return second(s.Propose(ctx, rotateKey{main, "k3"})) }, nil},
		{"another latency", func() error { return second(c.UpdateLive(ctx, main, LiveChange{Latency: new(SmallLatency)})) }, []News{of(6, main, 1, false)}},
		{"start a broadcast", func() error {
			return second(c.BeginSession(ctx, NewSession{UUID: session, Video: main, At: s.Now(), MaxLives: 1, MaxUser: 1}))
		}, []News{of(7, main, 1, false)}},
		{"end it with a replay", func() error {
			return second(c.EndSession(ctx, EndSession{UUID: session, At: s.Now(), ReplayUUID: replay, Recording: &Recording{Duration: time.Hour, Bytes: 9}}))
		}, []News{of(8, main, 1, false)}},
		{"the replay is public", change(replay, VideoChange{Privacy: new(Public)}), []News{of(9, replay, 9, false)}},
		{"make it unlisted", change(other, VideoChange{Privacy: new(Unlisted)}), []News{of(10, other, 2, true)}},
		{"rename while unlisted", change(other, VideoChange{Name: new("Second")}), nil},
		{"make it private", change(other, VideoChange{Privacy: new(Private)}), nil},
		{"make it public again", change(other, VideoChange{Privacy: new(Public)}), []News{of(11, other, 11, false)}},
		{"another channel", change(other, VideoChange{ChannelID: &gigs.ID}), []News{entry(12, other, 11, false, "bob", "gigs", 2)}},
		// A follower that has known the video since entry 2, and missed its first removal, must get
		// this entry too.
		{"the channel is gone", func() error { return second(c.DeleteChannel(ctx, "gigs")) }, []News{
			entry(13, other, 2, true, "bob", "gigs", 2), entry(14, "actor/gigs", 0, true, "", "gigs", 0),
		}},
		{"another account", change(replay, VideoChange{ChannelID: &root.ID}), []News{entry(15, replay, 9, false, "root", "root_channel", 9)}},
		{"the account is gone", func() error { return second(c.DeleteUser(ctx, bobs.UserID)) }, []News{
			of(16, main, 1, true), entry(17, "actor/bob_channel", 0, true, "", "bob_channel", 0), entry(18, "actor/bob", 0, true, "bob", "", 0),
		}},
		{"the replay is gone", func() error { return second(c.DeleteVideo(ctx, replay)) }, []News{entry(19, replay, 9, true, "root", "root_channel", 9)}},
	} {
		s.Advance(time.Minute)
		if err := step.do(); err != nil {
			t.Fatalf("%s: %v", step.what, err)
		}
		got := changesAfter(t, c, last)
		if len(got)+len(step.want) > 0 && !reflect.DeepEqual(got, step.want) {
			t.Errorf("%s: %+v; want %+v", step.what, got, step.want)
		}
		if len(got) > 0 {
			last = got[len(got)-1].Seq
		}
	}
	if some, err := c.News(ctx, 0, 2); err != nil || len(some) != 2 || some[0].Seq != 13 || some[1].Seq != 14 {
		t.Errorf("the first two: %+v, %v", some, err)
	}
	check, err := s.Machine().CheckCommand(ctx)
	if err == nil {
		_, err = s.Propose(ctx, check)
	}
	if err != nil {
		t.Error(err)
	}
}

func TestChangelog(t *testing.T) { t.Parallel(); changelogScript(t, fsmtest.New(t, Register)) }

// TestChangelogBeforeMigration covers a cluster before and after it gains the changelog table.
func TestChangelogBeforeMigration(t *testing.T) {
	t.Parallel()
	s := fsmtest.NewAt(t, Register, state.Versions{Commands: state.CommandSetFirstRelease, Schemas: map[string]int{"catalog": 1}})
	c, ctx := New(s, s), t.Context()
	makeUser(t, c, NewUser{Name: "root", Quota: Unlimited, DailyQuota: Unlimited})
	ch := firstChannel(t, c, "root")
	for i, p := range []Privacy{Public, Private, Public, Public} {
		makeLive(t, c, NewLive{UUID: changelogIDs[i], ChannelID: ch.ID, Name: "Live", Privacy: p})
		s.Advance(time.Minute)
	}
	begin(t, c, changelogIDs[0], s.Now()) // the latest
	if got := changesAfter(t, c, 0); len(got) != 0 {
		t.Errorf("entries before the migration: %+v", got)
	}
	for _, raise := range s.Machine().SchemaBehind() {
		_, err := s.Propose(ctx, raise)
		assert.NoError(t, err)
	}
	var want []News
	for i, uuid := range []string{changelogIDs[2], changelogIDs[3], changelogIDs[0]} {
		want = append(want, entry(int64(i+1), uuid, int64(i+1), false, "root", "root_channel", int64(i+1)))
	}
	if got := changesAfter(t, c, 0); !reflect.DeepEqual(got, want) {
		t.Errorf("%+v; want %+v", got, want)
	}
}

func entry(seq int64, video string, since int64, gone bool, account, channel string, first int64) News {
	return News{Seq: seq, Video: video, Since: since, Gone: gone, Account: account, Channel: channel, First: first}
}
