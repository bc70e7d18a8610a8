package site

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"shoal/federation/activitypub"
	"shoal/internal/catalog"
	"shoal/internal/testkit/assert"
)

// collection fetches a collection.
func (s *fixture) collection(path string) *activitypub.Collection {
	s.Helper()
	c, ok := s.object(path).(*activitypub.Collection)
	if !ok || c.TotalItems == nil || c.ID != base+path {
		s.Fatalf("%s: %+v", path, c)
	}
	return c
}

// TestCollectionsHaveTotals checks for totals, without which PeerTube rejects a video.
func TestCollectionsHaveTotals(t *testing.T) {
	t.Parallel()
	s := newFixture(t, base)
	v := s.createStream(catalog.Public)
	video := "/videos/watch/" + v.UUID
	for path, total := range map[string]int64{
		"/accounts/peertube/followers": 7, "/accounts/peertube/following": 3, "/accounts/alice/followers": 7, "/video-channels/alice_channel/followers": 7,
		"/accounts/alice/playlists": 0, "/accounts/peertube/outbox": 1, "/accounts/alice/outbox": 1, "/video-channels/alice_channel/outbox": 1,
		video + "/likes": 0, video + "/dislikes": 0, video + "/comments": 0, video + "/announces": 2,
	} {
		if c := s.collection(path); *c.TotalItems != total || c.Type != "OrderedCollection" {
			t.Errorf("%s: %+v; want %d", path, c, total)
		}
	}
	if doc := s.fetchJSON(video+"/chapters", http.StatusOK); doc["id"] != base+video+"/chapters" || fmt.Sprint(doc["hasPart"]) != "[]" {
		t.Errorf("the chapters are %v", doc)
	}
}

// TestOutboxes reads all pages, as a new follower does.
func TestOutboxes(t *testing.T) {
	t.Parallel()
	s := newFixture(t, base)
	var want []string
	for i := range 23 {
		want = append(want, base+"/videos/watch/"+s.createStream(catalog.Public).UUID)
		if i%10 == 0 { // on every page
			s.createStream(catalog.Unlisted)
			s.createStream(catalog.Private)
		}
	}
	slices.Reverse(want) // the latest first
	for actor, kind := range map[string]string{
		"/accounts/peertube": "Announce", "/video-channels/alice_channel": "Announce", "/accounts/alice": "Create",
	} {
		var got []string
		pages := 0
		for next := s.collection(actor + "/outbox").First; next != ""; pages++ {
			c := s.collection(strings.TrimPrefix(next, base))
			for _, i := range c.Items {
				a := i.Object.(*activitypub.Activity)
				if err := (activitypub.Rules{}).Activity(a); err != nil || a.Type != kind || a.Actor != base+actor {
					t.Errorf("%s: %v: %+v", actor, err, a)
				}
				got = append(got, a.Object.ID())
				if o := s.object(strings.TrimPrefix(a.ID, base)); o.(*activitypub.Activity).Actor != a.Actor {
					t.Errorf("at %s there is %+v", a.ID, o)
				}
			}
			next = c.Next
		}
		if pages != 3 || !slices.Equal(got, want) {
			t.Errorf("%s: %d pages with %v; want %v", actor, pages, got, want)
		}
	}
	if c := s.collection("/accounts/peertube/outbox?page=9"); len(c.Items) != 0 || c.Next != "" {
		t.Errorf("after the last page: %+v", c)
	}
	for _, page := range []string{"", "0", "-1", "x", "1048577", "99999999999999999999"} {
		s.fetchJSON("/accounts/peertube/outbox?page="+page, http.StatusBadRequest)
	}
}

// TestShares checks that a video's shares are listed and can be fetched by ID.
func TestShares(t *testing.T) {
	t.Parallel()
	s := newFixture(t, base)
	v := s.createStream(catalog.Public)
	path := "/videos/watch/" + v.UUID
	var by []string
	for _, i := range s.collection(path + "/announces?page=1").Items {
		a := s.object(strings.TrimPrefix(i.ID, base)).(*activitypub.Activity)
		if a.ID != i.ID || a.Type != "Announce" || a.Object.ID() != base+path {
			t.Errorf("%+v", a)
		}
		by = append(by, a.Actor)
	}
	if !slices.Equal(by, []string{base + "/video-channels/alice_channel", base + "/accounts/peertube"}) {
		t.Errorf("the video is shared by %v", by)
	}
	if a := s.object(path + "/activity").(*activitypub.Activity); a.Type != "Create" || a.Actor != base+"/accounts/alice" || a.Object.Type() != "Video" {
		t.Errorf("%+v", a)
	}
	for _, below := range []string{"/announces/alice", "/announces/bob", "/announces/peertube/x", "/updates/2026-01-01T00:00:00.000Z", "/posts", "/posts/x", "/x"} {
		s.fetchJSON(path+below, http.StatusNotFound)
	}
}

// TestPosts checks that a channel's posts remain available at their URLs.
func TestPosts(t *testing.T) {
	t.Parallel()
	s := newFixture(t, base)
	v := s.createStream(catalog.Public)
	session, err := s.catalog.BeginSession(t.Context(), catalog.NewSession{Video: v.UUID, At: s.state.Now(), MaxLives: catalog.Unlimited, MaxUser: catalog.Unlimited})
	assert.NoError(t, err)
	path := "/videos/watch/" + v.UUID + "/posts/" + session.UUID
	for range 2 {
		if o := s.object(path).(*activitypub.Note); o.ID != base+path || o.AttributedTo != base+"/video-channels/alice_channel" {
			t.Errorf("%+v", o)
		}
		if a := s.object(path + "/activity").(*activitypub.Activity); a.Type != "Create" || a.Object.ID() != base+path {
			t.Errorf("%+v", a)
		}
		_, err := s.catalog.EndSession(t.Context(), catalog.EndSession{UUID: session.UUID, At: s.state.Now()})
		assert.NoError(t, err)
	}
}

// TestPrivacy requests videos of every privacy level, and all their subresources.
func TestPrivacy(t *testing.T) {
	t.Parallel()
	s := newFixture(t, base)
	for _, privacy := range []catalog.Privacy{catalog.Unlisted, catalog.Private, catalog.Internal, catalog.PasswordProtected} {
		v := s.createStream(privacy)
		session, err := s.catalog.BeginSession(t.Context(), catalog.NewSession{Video: v.UUID, At: s.state.Now(), MaxLives: catalog.Unlimited, MaxUser: catalog.Unlimited})
		assert.NoError(t, err)
		status := http.StatusNotFound
		if privacy == catalog.Unlisted {
			status = http.StatusOK
		}
		for _, ref := range []string{"/videos/watch/" + v.UUID, "/w/" + catalog.ShortUUID(v.UUID)} {
			s.fetchJSON(ref, status)
		}
		for _, below := range []string{"/likes", "/announces", "/activity", "/comments", "/chapters"} {
			s.fetchJSON("/videos/watch/"+v.UUID+below, status)
		}
		for _, below := range []string{"/announces/peertube", "/announces/alice_channel", "/posts/" + session.UUID} {
			s.fetchJSON("/videos/watch/"+v.UUID+below, http.StatusNotFound)
		}
		s.fetchJSON(fmt.Sprintf("/videos/watch/%d", v.ID), http.StatusNotFound) // numeric IDs can be guessed
	}
	if c := s.collection("/accounts/peertube/outbox"); *c.TotalItems != 0 || c.First != "" {
		t.Errorf("the outbox has %+v", c)
	}
}

func TestInvalidPaths(t *testing.T) {
	t.Parallel()
	s := newFixture(t, base)
	for _, path := range []string{
		"/accounts/", "/accounts/bob", "/accounts/alice_channel", "/accounts/alice%40tube.example", "/accounts/alice%2Foutbox", "/accounts/alice/outbox/1", "/accounts/alice/x",
		"/accounts/alice/", "/video-channels/alice", "/video-channels/peertube", "/videos/watch/", "/videos/watch/x", "/videos/watch/%00",
		"/videos/watch/00000000-0000-0000-0000-000000000000", "/accounts/" + strings.Repeat("a", 3000), "/accounts/a/b/c/d/e/f/g/h/i",
	} {
		s.fetchJSON(path, http.StatusNotFound)
	}
}

// TestActorKeys compares an actor's keys with those that PeerTube sends.
func TestActorKeys(t *testing.T) {
	t.Parallel()
	s := newFixture(t, base)
	common := strings.Fields("@context endpoints followers following id inbox name outbox playlists preferredUsername publicKey type url")
	for path, more := range map[string]string{
		"/accounts/peertube": "", "/accounts/alice": "published discoverable indexable",
		"/video-channels/alice_channel": "attributedTo postingRestrictedToMods published discoverable indexable",
	} {
		var doc map[string]json.RawMessage
		assert.NoError(t, json.Unmarshal(s.get(path, "application/activity+json").Body.Bytes(), &doc))
		for _, optional := range []string{"summary", "support", "icon", "image"} {
			delete(doc, optional)
		}
		want := append(strings.Fields(more), common...)
		for _, k := range want {
			if _, ok := doc[k]; !ok {
				t.Errorf("%s has no %s", path, k)
			}
			delete(doc, k)
		}
		if len(doc) > 0 {
			t.Errorf("%s has %v, which PeerTube does not send", path, doc)
		}
	}
}

// TestVideoTombstones checks that only videos that were federated leave a tombstone.
func TestVideoTombstones(t *testing.T) {
	t.Parallel()
	s := newFixture(t, base)
	deleted, hidden, unlisted, never := s.createStream(catalog.Public), s.createStream(catalog.Public), s.createStream(catalog.Public), s.createStream(catalog.Unlisted)
	for _, v := range []catalog.Video{deleted, never} {
		_, err := s.catalog.DeleteVideo(t.Context(), v.UUID)
		assert.NoError(t, err)
	}
	for uuid, privacy := range map[string]catalog.Privacy{hidden.UUID: catalog.Private, unlisted.UUID: catalog.Unlisted} {
		_, err := s.catalog.UpdateVideo(t.Context(), uuid, catalog.VideoChange{Privacy: &privacy})
		assert.NoError(t, err)
	}
	for _, v := range []catalog.Video{deleted, hidden} {
		for _, path := range []string{"/videos/watch/" + v.UUID, "/videos/watch/" + v.UUID + "/posts/1"} {
			if doc := s.fetchJSON(path, http.StatusGone); doc["type"] != "Tombstone" || doc["id"] != base+path {
				t.Errorf("%s: %v", path, doc)
			}
		}
	}
	s.object("/videos/watch/" + unlisted.UUID)
	s.fetchJSON("/videos/watch/"+never.UUID, http.StatusNotFound)
}

// TestActorTombstones checks that deleted accounts and channels leave tombstones.
func TestActorTombstones(t *testing.T) {
	t.Parallel()
	s := newFixture(t, base)
	u, err := s.catalog.CreateUser(t.Context(), catalog.NewUser{Name: "carol", Role: catalog.RegularUser, Quota: catalog.Unlimited, DailyQuota: catalog.Unlimited})
	if err == nil {
		_, err = s.catalog.DeleteUser(t.Context(), u.ID)
	}
	assert.NoError(t, err)
	for _, path := range []string{"/accounts/carol", "/video-channels/carol_channel", "/accounts/carol/outbox"} {
		if doc := s.fetchJSON(path, http.StatusGone); doc["type"] != "Tombstone" || doc["id"] != base+path {
			t.Errorf("%s: %v", path, doc)
		}
	}
	s.fetchJSON("/accounts/nobody", http.StatusNotFound)
}

// TestRemoteVideo checks that a remote video redirects to its origin and is not published here.
func TestRemoteVideo(t *testing.T) {
	t.Parallel()
	s := newFixture(t, base)
	const at = "https://tube.example"
	v := catalog.Video{
		UUID: "7d2f6a3e-1b7c-4f55-8f0e-6c4b9a8d5e22", Name: "Boats", Privacy: catalog.RemotePublic, State: catalog.Published, Comments: 1,
		Published: s.state.Now(), Updated: s.state.Now(),
		Channel: catalog.Channel{
			Name: "boats@tube.example", DisplayName: "Boats", URL: at + "/video-channels/boats",
			Account: catalog.Account{Name: "bob@tube.example", DisplayName: "Bob", URL: at + "/accounts/bob"},
		},
		Remote: &catalog.Remote{
			URL: at + "/videos/watch/1", Host: "tube.example", Page: at + "/w/1", Thumbnail: at + "/1.jpg", Preview: at + "/2.jpg", Fetched: s.state.Now(),
		},
	}
	if left, err := s.catalog.PutElsewhere(t.Context(), []catalog.Video{v}); err != nil || len(left) > 0 {
		t.Fatal(left, err)
	}
	for _, path := range []string{"/videos/watch/" + v.UUID, "/w/" + catalog.ShortUUID(v.UUID)} {
		if a := s.get(path, activitypub.Accept); a.Code != http.StatusFound || a.Header().Get("Location") != v.Remote.URL {
			t.Errorf("%s: %d %v %s", path, a.Code, a.Header(), a.Body)
		}
	}
	s.fetchJSON("/accounts/bob@tube.example", http.StatusNotFound)
	s.fetchJSON("/c/boats@tube.example", http.StatusNotFound)
	if c := s.collection("/accounts/peertube/outbox"); *c.TotalItems != 0 {
		t.Errorf("the outbox has %+v", c)
	}
}
