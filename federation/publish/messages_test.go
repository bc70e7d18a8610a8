package publish

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"image"
	"image/png"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"shoal/federation/activitypub"
	"shoal/internal/catalog"
	"shoal/internal/catalog/avatars"
	"shoal/internal/testkit/assert"
)

// messages describes the activities for a change: type, actor, object and audience.
func (s *fixture) messages(n catalog.News, cursor int64) []string {
	s.Helper()
	messages, err := s.Tell(s.Context(), n, cursor)
	assert.NoError(s, err)
	var all []string
	for _, m := range messages {
		a := decodeValid(s.T, m.Body).(*activitypub.Activity)
		if m.Actor != a.Actor || !strings.HasPrefix(a.ID, a.Object.ID()) || !slices.Contains(a.To, activitypub.Public) {
			s.Errorf("signed by %s: %s", m.Actor, m.Body)
		}
		line := fmt.Sprintf("%s by %s to %s", a.Type, strings.TrimPrefix(a.Actor, base+"/"), strings.Join(m.Locals, " "))
		if v, ok := a.Object.Object.(*activitypub.Video); ok {
			line += fmt.Sprintf(", state %d, plays %t", v.State, v.HLS() != nil)
		}
		all = append(all, line)
	}
	return all
}

func (s *fixture) expectMessages(what string, n catalog.News, cursor int64, want ...string) {
	s.Helper()
	if got := s.messages(n, cursor); !slices.Equal(got, want) {
		s.Errorf("%s:\n%s\nwant\n%s", what, strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

const (
	shareByInstance = "Announce by accounts/peertube to peertube"
	shareByChannel  = "Announce by video-channels/alice_channel to peertube alice_channel alice"
	creation        = "Create by accounts/alice to alice"
	update          = "Update by accounts/alice to peertube alice_channel alice"
	post            = "Create by video-channels/alice_channel to alice_channel"
	withdrawal      = "Delete by accounts/alice to peertube alice_channel alice"
	postWithdrawal  = "Delete by video-channels/alice_channel to alice_channel"
)

func TestOneTimeStreamMessages(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	v := s.createStream(catalog.NewLive{SaveReplay: true})
	n := catalog.News{Seq: 5, Video: v.UUID, Since: 5, Account: "alice", Channel: "alice_channel"}
	s.expectMessages("new", n, 4, shareByInstance, shareByChannel, creation+", state 4, plays false")

	session := s.begin(v)
	n.Seq = 6
	s.expectMessages("begins", n, 5, update+", state 1, plays true", post)
	s.expectMessages("begins, new follower", n, 4, shareByInstance, shareByChannel, creation+", state 1, plays true", post)

	s.end(session)
	n.Seq = 7
	s.expectMessages("is a replay", n, 6, shareByInstance, shareByChannel, update+", state 1, plays true")
	s.expectMessages("is a replay, new follower", n, 4, shareByInstance, shareByChannel, creation+", state 1, plays true")

	_, err := s.catalog.DeleteVideo(t.Context(), v.UUID)
	assert.NoError(t, err)
	n.Seq, n.Gone = 8, true
	s.expectMessages("deleted", n, 7, withdrawal, postWithdrawal)
	s.expectMessages("deleted, new follower", n, 4)
}

// TestActorUpdates checks that a changed actor is sent once, whether or not the recipient knows it.
func TestActorUpdates(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	var img bytes.Buffer
	assert.NoError(t, png.Encode(&img, image.NewGray(image.Rect(0, 0, 20, 20))))
	for _, at := range []avatars.Slot{
		{OwnerType: avatars.Channel, Owner: s.channel.ID, Kind: avatars.Avatar}, {OwnerType: avatars.Channel, Owner: s.channel.ID, Kind: avatars.Banner}, {Kind: avatars.Avatar},
	} {
		_, err := s.avatarStore.Put(t.Context(), at, bytes.NewReader(img.Bytes()))
		assert.NoError(t, err)
	}
	name := "Alice A."
	_, err := s.catalog.UpdateUser(t.Context(), s.channel.Account.UserID, catalog.UserChange{Display: &name})
	assert.NoError(t, err)
	changes, err := s.catalog.News(t.Context(), 0, 10)
	if err != nil || len(changes) != 3 {
		t.Fatalf("changes: %+v, %v", changes, err)
	}
	s.expectMessages("superseded change", catalog.News{Seq: 1, Video: changes[0].Video, Account: "alice", Channel: "alice_channel"}, 0)
	s.expectMessages("a channel", changes[0], 0, "Update by video-channels/alice_channel to peertube alice_channel alice")
	s.expectMessages("the instance", changes[1], 99, "Update by accounts/peertube to peertube")
	s.expectMessages("an account", changes[2], 0, "Update by accounts/alice to peertube alice")
	s.expectMessages("nobody", catalog.News{Seq: 9, Video: "accounts/bob", Account: "bob"}, 0)
	a0, err := s.catalog.Account(t.Context(), "alice")
	assert.NoError(t, err)
	s.clock = func() time.Time { return a0.Updated.Add(time.Second) }
	synctest.Test(t, func(t *testing.T) {
		begun := time.Now()
		if m, err := s.Tell(t.Context(), changes[2], 0); err != nil || len(m) != 1 || time.Since(begun) != debounceDelay-time.Second {
			t.Errorf("a second after the change, sent after %v: %+v, %v", time.Since(begun), m, err)
		}
	})
	s.clock = func() time.Time { return time.Time{} } // before any change
	synctest.Test(t, func(t *testing.T) {
		begun := time.Now()
		if m, err := s.Tell(t.Context(), changes[0], 0); err != nil || len(m) != 1 || time.Since(begun) != propagationDelay {
			t.Errorf("with later changes queued, sent after %v: %+v, %v", time.Since(begun), m, err)
		}
	})
	s.clock = func() time.Time { return s.state.Now().Add(time.Minute) }

	a, err := s.Channel(t.Context(), "alice_channel")
	if err != nil || len(a.Icon) != 3 || len(a.Image) != 2 || !strings.HasPrefix(a.Icon[0].URL, base+"/lazy-static/avatars/") || a.Icon[0].MediaType != "image/jpeg" {
		t.Errorf("%+v, %v", a, err)
	}
	roundTrip(t, a)
}

func TestPermanentStreamMessages(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	v := s.createStream(catalog.NewLive{Permanent: true, SaveReplay: true})
	replay := s.end(s.begin(v))
	s.expectMessages("waits again", catalog.News{Seq: 7, Video: v.UUID, Since: 5}, 6, update+", state 4, plays false")
	s.expectMessages("its replay", catalog.News{Seq: 8, Video: replay.UUID, Since: 8}, 7, shareByInstance, shareByChannel, creation+", state 1, plays true")
	s.expectMessages("its replay has changed", catalog.News{Seq: 9, Video: replay.UUID, Since: 8}, 8, update+", state 1, plays true")
}

func TestEndWithoutReplayMessages(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	v := s.createStream(catalog.NewLive{})
	s.end(s.begin(v))
	s.expectMessages("ended", catalog.News{Seq: 7, Video: v.UUID, Since: 5}, 6, update+", state 5, plays false")
}

// TestNoMessages covers superseded changes and videos that are not federated.
func TestNoMessages(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	for _, privacy := range []catalog.Privacy{catalog.Unlisted, catalog.Private, catalog.Internal} {
		v := s.createStream(catalog.NewLive{Privacy: privacy})
		s.begin(v)
		for cursor := range int64(3) {
			s.expectMessages("hidden", catalog.News{Seq: 3, Video: v.UUID, Since: 2}, cursor)
		}
	}
	s.expectMessages("deleted", catalog.News{Seq: 3, Video: "0b8a4d1c-55a2-4a07-93e5-2f0a1c9d7e11", Since: 2}, 2)
}

// TestStableActivityIDs checks that a repeated activity keeps its ID, so that recipients can
// deduplicate it.
func TestStableActivityIDs(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	v := s.createStream(catalog.NewLive{SaveReplay: true})
	var ids [][]string
	activityIDs := func(n catalog.News, cursor int64) {
		t.Helper()
		first, err := s.Tell(t.Context(), n, cursor)
		assert.NoError(t, err)
		second, err := s.Tell(t.Context(), n, cursor)
		if err != nil || !reflect.DeepEqual(first, second) {
			t.Errorf("%v: %+v; first it was %+v", err, second, first)
		}
		var all []string
		for _, m := range first {
			all = append(all, decodeValid(t, m.Body).ObjectID())
		}
		ids = append(ids, all)
	}
	activityIDs(catalog.News{Seq: 1, Video: v.UUID, Since: 1}, 0)
	session := s.begin(v)
	activityIDs(catalog.News{Seq: 2, Video: v.UUID, Since: 1}, 1)
	s.state.Advance(1e9)
	name := "Another name"
	_, err := s.catalog.UpdateVideo(t.Context(), v.UUID, catalog.VideoChange{Name: &name})
	assert.NoError(t, err)
	activityIDs(catalog.News{Seq: 3, Video: v.UUID, Since: 1}, 2)
	s.end(session)
	activityIDs(catalog.News{Seq: 4, Video: v.UUID, Since: 1}, 3)
	shares := []string{s.At().Announce(v.UUID, "peertube"), s.At().Announce(v.UUID, "alice_channel")}
	if !slices.Equal(ids[0][:2], shares) || !slices.Equal(ids[3][:2], shares) {
		t.Errorf("the shares are %v", ids)
	}
	if ids[1][0] == ids[2][0] || ids[2][0] == ids[3][2] {
		t.Errorf("two changes have one id: %v", ids)
	}
	if want := s.At().Post(v.UUID, session.UUID) + "/activity"; ids[1][1] != want || ids[2][1] != want {
		t.Errorf("the post of one broadcast is %v; want %s", ids, want)
	}
}

// TestPost checks the post that a channel's followers see.
func TestPost(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	display := "The <Venue>"
	_, err := s.catalog.UpdateChannel(t.Context(), s.channel.Name, catalog.ChannelChange{DisplayName: &display})
	assert.NoError(t, err)
	v := s.createStream(catalog.NewLive{Permanent: true, Tags: []string{"free jazz"}, NSFW: true})
	session := s.begin(v)
	page := base + "/w/" + catalog.ShortUUID(v.UUID)
	for language, line := range map[string]string{
		"en": "The &lt;Venue&gt; is live: Monday at the Venue", "fr": "The &lt;Venue&gt; est en direct : Monday at the Venue",
		"de": "The &lt;Venue&gt; ist live: Monday at the Venue", "ja": "The &lt;Venue&gt; is live: Monday at the Venue",
	} {
		settings, err := s.catalog.Settings(t.Context())
		assert.NoError(t, err)
		settings.Language = language
		assert.NoError(t, s.catalog.UpdateSettings(t.Context(), settings))
		o, err := s.Post(t.Context(), s.reload(v), session.UUID)
		assert.NoError(t, err)
		note := roundTrip(t, o).(*activitypub.Note)
		if note.Content != "<p>"+line+`</p><p><a href="`+page+"?broadcast="+session.UUID+`">`+page+"</a></p>" || note.AttributedTo != s.At().Channel("alice_channel") ||
			!note.Published.Equal(session.Start) || !note.Sensitive || note.URL != page || note.Tag[0].Name != "#freejazz" {
			t.Errorf("%s: %+v", language, note)
		}
	}
	other := s.begin(s.createStream(catalog.NewLive{}))
	for _, id := range []string{"", "1", other.UUID, v.UUID} {
		if o, err := s.Post(t.Context(), v, id); !isNotFound(err) {
			t.Errorf("a post of %q: %+v, %v", id, o, err)
		}
	}
}

// TestWaitsForPropagation checks that a change is sent only once all nodes know it.
func TestWaitsForPropagation(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	v := s.createStream(catalog.NewLive{})
	n := catalog.News{Seq: 2, Video: v.UUID, Since: 1}
	expectWait := func(what string, late, want time.Duration) {
		t.Helper()
		changed := s.reload(v).Updated
		s.clock = func() time.Time { return changed.Add(late) }
		synctest.Test(t, func(t *testing.T) {
			begun := time.Now()
			if _, err := s.Tell(t.Context(), n, 1); err != nil || time.Since(begun) != want {
				t.Errorf("%v after %s it waits for %v, %v; want %v", late, what, time.Since(begun), err, want)
			}
		})
	}
	for late, want := range map[time.Duration]time.Duration{-time.Hour: propagationDelay, 0: propagationDelay, propagationDelay: 0, time.Hour: 0} {
		expectWait("a change", late, want)
	}
	s.begin(v)
	expectWait("the start of a broadcast", 0, propagationDelay)
	s.state.Advance(time.Hour)
	_, err := s.catalog.UpdateVideo(t.Context(), v.UUID, catalog.VideoChange{Poster: new(int64)})
	assert.NoError(t, err)
	expectWait("a change while live", 0, propagationDelay)
	s.clock = s.state.Now
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if m, err := s.Tell(ctx, n, 1); !errors.Is(err, context.Canceled) {
		t.Errorf("%+v, %v", m, err)
	}
}

// TestChangeLogMessages checks that a follower receives every entry of the catalog's change log.
func TestChangeLogMessages(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	cursor := int64(0)
	expectSent := func(what string, want ...string) {
		t.Helper()
		changes, err := s.catalog.News(t.Context(), cursor, 100)
		assert.NoError(t, err)
		var got []string
		for _, n := range changes {
			got = append(got, s.messages(n, cursor)...)
			cursor = n.Seq
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s:\n%s\nwant\n%s", what, strings.Join(got, "\n"), strings.Join(want, "\n"))
		}
	}
	changes := func(v *catalog.Video, privacy catalog.Privacy) {
		t.Helper()
		_, err := s.catalog.UpdateVideo(t.Context(), v.UUID, catalog.VideoChange{Privacy: &privacy})
		assert.NoError(t, err)
	}

	v := s.createStream(catalog.NewLive{SaveReplay: true, Privacy: catalog.Private})
	expectSent("a private stream")
	changes(v, catalog.Public)
	expectSent("made public", shareByInstance, shareByChannel, creation+", state 4, plays false")
	session := s.begin(v)
	expectSent("broadcast started", update+", state 1, plays true", post)
	s.end(session)
	expectSent("its replay", shareByInstance, shareByChannel, update+", state 1, plays true")
	addViews := func(n int64) {
		t.Helper()
		assert.NoError(t, s.catalog.AddViews(t.Context(), map[string]int64{v.UUID: n}))
	}
	addViews(10)
	expectSent("10 views", shareByInstance, shareByChannel, update+", state 1, plays true")
	addViews(9)
	expectSent("19 views")
	s.state.Advance(48 * time.Hour)
	addViews(81)
	expectSent("100 views, days later", update+", state 1, plays true")
	changes(v, catalog.Unlisted)
	expectSent("made unlisted", withdrawal, postWithdrawal)
	changes(v, catalog.Public)
	expectSent("made public again", shareByInstance, shareByChannel, creation+", state 1, plays true")
	_, err := s.catalog.DeleteVideo(t.Context(), v.UUID)
	assert.NoError(t, err)
	expectSent("deleted", withdrawal, postWithdrawal)

	p := s.createStream(catalog.NewLive{Permanent: true, SaveReplay: true})
	expectSent("a permanent stream", shareByInstance, shareByChannel, creation+", state 4, plays false")
	s.end(s.begin(p))
	expectSent("a broadcast that ended before it was announced", update+", state 4, plays false", shareByInstance, shareByChannel, creation+", state 1, plays true")
}

// TestDeletedAccountMessages checks that deleting an account and its channel is announced, unless
// the name has been reused.
func TestDeletedAccountMessages(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	s.createUser("bob")
	u, err := s.catalog.Account(t.Context(), "bob")
	if err == nil {
		_, err = s.catalog.DeleteUser(t.Context(), u.UserID)
	}
	assert.NoError(t, err)
	changes, err := s.catalog.News(t.Context(), 0, 10)
	if err != nil || len(changes) != 2 {
		t.Fatalf("%+v, %v", changes, err)
	}
	s.expectMessages("the channel", changes[0], 0, "Delete by video-channels/bob_channel to peertube bob_channel")
	s.expectMessages("the account", changes[1], 0, "Delete by accounts/bob to peertube bob")
	changes[1].Gone = false
	s.expectMessages("name reused", changes[1], 0)
}
