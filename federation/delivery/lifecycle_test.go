package delivery

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/federation/activitypub"
	"shoal/federation/follows"
	"shoal/federation/httpsig"
	"shoal/federation/publish"
	"shoal/internal/catalog"
	"shoal/internal/catalog/avatars"
	"shoal/internal/catalog/playlists"
	"shoal/internal/testkit/assert"
)

// startInstance delivers the changes of a real catalog, which has the user alice. It needs synctest.
func startInstance(t *testing.T) (cat *catalog.Catalog, followers *follows.Follows, o *fakeClient, channel catalog.Channel, stop func()) {
	time.Sleep(time.Until(fsmtest.Epoch.Add(time.Hour)))
	w := &fixture{State: fsmtest.New(t, func(reg *state.Registry) {
		catalog.Register(reg)
		catalog.RegisterFormerOwners(reg)
		follows.Register(reg)
		Register(reg)
		follows.RegisterDepartures(reg)
	}), firstWrite: make(chan struct{})}
	cat, followers, o = catalog.New(w, w), follows.New(w, w), &fakeClient{}
	opts := leaderOptions(t, w, o)
	publisher := publish.New(opts.At, cat, avatars.New(w, w), playlists.New(w, w), time.Now)
	opts.Catalog, opts.Follows, opts.Teller, opts.Viewers = cat, followers, publisher, func(string) int { return 3 }
	opts.Sign = func(r *http.Request, body []byte, actor string) error {
		key, err := publisher.Key(r.Context())
		if err != nil {
			return err
		}
		return httpsig.Sign(r, body, actor, key, time.Now())
	}
	_, stop = run(t, opts)

	_, err := cat.CreateUser(t.Context(), catalog.NewUser{
		Name: "alice", Role: catalog.RegularUser, PasswordHash: "hash", Quota: catalog.Unlimited, DailyQuota: catalog.Unlimited,
	})
	assert.NoError(t, err)
	channel, err = cat.Channel(t.Context(), "alice_channel")
	assert.NoError(t, err)
	return cat, followers, o, channel, stop
}

// TestStreamLifecycle follows a stream's changes from the catalog to a remote inbox.
func TestStreamLifecycle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cat, followers, o, channel, stop := startInstance(t)
		defer stop()
		const tube = "https://tube.example"
		_, err := followers.Followed(t.Context(), follows.Actor{
			URL: tube + "/accounts/peertube", Type: activitypub.TypeApplication, Name: "peertube", Inbox: tube + "/accounts/peertube/inbox", SharedInbox: tube + "/inbox",
		}, activitypub.InstanceName, tube+"/accounts/peertube/follows/1", follows.Accepted)
		assert.NoError(t, err)
		time.Sleep(time.Second)
		start := time.Now()
		expectDelivered := func(what string, within time.Duration, want ...string) {
			t.Helper()
			time.Sleep(time.Minute)
			var got []string
			for _, g := range o.requests(tube + "/inbox") {
				a, err := activitypub.DecodeActivity([]byte(g.body))
				assert.NoError(t, err)
				if err := (activitypub.Rules{}).Activity(a); err != nil {
					t.Error(err)
				}
				got = append(got, a.Type+" by "+strings.TrimPrefix(a.Actor, "https://shoal.example"))
				if late := g.at.Sub(start); a.Type != activitypub.TypeView && late > within {
					t.Errorf("%s: %s after %v", what, a.Type, late)
				}
			}
			if !slices.Equal(got, want) {
				t.Errorf("%s:\n%s\nwant\n%s", what, strings.Join(got, "\n"), strings.Join(want, "\n"))
			}
			o.reset()
			start = time.Now()
		}
		live, err := cat.CreateLive(t.Context(), catalog.NewLive{ChannelID: channel.ID, Name: "Monday at the Venue", SaveReplay: true})
		assert.NoError(t, err)
		const byInstance, byAccount = " by /accounts/peertube", " by /accounts/alice"
		expectDelivered("stream created", 2*time.Second, "Announce"+byInstance, "Announce by /video-channels/alice_channel")
		session, err := cat.BeginSession(t.Context(), catalog.NewSession{Video: live.UUID, At: time.Now(), MaxLives: catalog.Unlimited, MaxUser: catalog.Unlimited})
		assert.NoError(t, err)
		expectDelivered("broadcast started", 5*time.Second, "Update"+byAccount, "View"+byInstance)
		_, err = cat.EndSession(t.Context(), catalog.EndSession{UUID: session.UUID, At: time.Now(), Recording: &catalog.Recording{
			Duration: time.Minute, Bytes: 1 << 20, Width: 1280, Height: 720, Rate: 25, HasVideo: true, HasAudio: true,
		}})
		assert.NoError(t, err)
		expectDelivered("replay saved", 2*time.Second, "Announce"+byInstance, "Announce by /video-channels/alice_channel", "Update"+byAccount, "View"+byInstance)
		_, err = cat.DeleteVideo(t.Context(), live.UUID)
		assert.NoError(t, err)
		expectDelivered("video deleted", time.Second, "Delete"+byAccount)

		// When the channel is deleted, an actor that followed only the channel is notified too, and
		// its follow is removed.
		const reader = "https://social.example/users/bea"
		_, err = followers.Followed(t.Context(), follows.Actor{
			URL: reader, Type: activitypub.TypePerson, Name: "bea", Inbox: reader + "/inbox",
		}, channel.Name, reader+"/follows/1", follows.Accepted)
		assert.NoError(t, err)
		_, err = cat.CreateChannel(t.Context(), catalog.NewChannel{AccountID: channel.Account.ID, Name: "gigs"})
		assert.NoError(t, err)
		time.Sleep(time.Minute)
		o.reset()
		start = time.Now()
		_, err = cat.DeleteChannel(t.Context(), channel.Name)
		assert.NoError(t, err)
		time.Sleep(time.Minute)
		if got := o.requests(reader + "/inbox"); len(got) != 1 || !strings.Contains(got[0].body, `"Delete"`) {
			t.Errorf("the channel's follower received %+v", got)
		}
		if n, _, err := followers.Count(t.Context(), channel.Name); err != nil || n != 0 {
			t.Errorf("the deleted channel has %d followers, %v", n, err)
		}
		expectDelivered("channel deleted", time.Second, "Delete by /video-channels/alice_channel")
	})
}

// TestMovedVideo checks that a channel's follower gets the withdrawals of a video that has left it,
// even after the channel was deleted.
func TestMovedVideo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cat, followers, o, channel, stop := startInstance(t)
		defer stop()
		ctx := t.Context()
		must := func(_ any, err error) {
			t.Helper()
			assert.NoError(t, err)
		}
		const reader = "https://social.example/users/bea"
		expect := func(what, activity, without string) {
			t.Helper()
			time.Sleep(time.Minute)
			got := o.requests(reader + "/inbox")
			if len(got) != 1 || !strings.Contains(got[0].body, `"type":"`+activity+`"`) || strings.Contains(got[0].body, without) {
				t.Errorf("%s: the follower received %+v, want one %s without %q", what, got, activity, without)
			}
			o.reset()
		}
		actor := follows.Actor{URL: reader, Type: activitypub.TypePerson, Name: "bea", Inbox: reader + "/inbox"}
		must(followers.Followed(ctx, actor, channel.Name, reader+"/follows/1", follows.Accepted))
		gigs, err := cat.CreateChannel(ctx, catalog.NewChannel{AccountID: channel.Account.ID, Name: "gigs"})
		must(gigs, err)
		video, err := cat.CreateLive(ctx, catalog.NewLive{ChannelID: channel.ID, Name: "Monday at the Venue"})
		must(video, err)
		must(nil, cat.PutCaption(ctx, video.UUID, "fr", []byte("WEBVTT")))
		must(cat.UpdateVideo(ctx, video.UUID, catalog.VideoChange{Poster: new(int64(987654321))}))
		time.Sleep(time.Minute)
		o.reset()

		must(cat.UpdateVideo(ctx, video.UUID, catalog.VideoChange{ChannelID: &gigs.ID}))
		expect("moved", "Update", channel.Name)
		must(cat.UpdateVideo(ctx, video.UUID, catalog.VideoChange{Poster: new(int64(0))}))
		expect("thumbnail removed", "Update", "987654321")
		must(cat.DeleteChannel(ctx, channel.Name))
		expect("channel deleted", "Delete", video.UUID)
		must(nil, cat.DropCaption(ctx, video.UUID, "fr"))
		expect("captions removed", "Update", ".vtt")

		must(cat.CreateUser(ctx, catalog.NewUser{Name: "root", Role: catalog.Admin, PasswordHash: "hash"}))
		must(cat.DeleteUser(ctx, channel.Account.UserID))
		expect("user deleted", "Delete", "Update")
		if n, _, err := followers.Count(ctx, channel.Name); err != nil || n != 0 {
			t.Errorf("the deleted channel still has %d followers, %v", n, err)
		}
	})
}
