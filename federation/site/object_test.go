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
)

// collection gets one.
func (s *stand) collection(path string) *activitypub.Collection {
	s.Helper()
	c, ok := s.object(path).(*activitypub.Collection)
	if !ok || c.TotalItems == nil || c.ID != base+path {
		s.Fatalf("%s: %+v", path, c)
	}
	return c
}

// TestCollectionsHaveTotals: without them PeerTube refuses a video.
func TestCollectionsHaveTotals(t *testing.T) {
	t.Parallel()
	s := newStand(t, base)
	v := s.live(catalog.Public)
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
	if doc := s.asks(video+"/chapters", http.StatusOK); doc["id"] != base+video+"/chapters" || fmt.Sprint(doc["hasPart"]) != "[]" {
		t.Errorf("the chapters are %v", doc)
	}
}

// TestOutboxes reads all pages as an instance does that begins to follow.
func TestOutboxes(t *testing.T) {
	t.Parallel()
	s := newStand(t, base)
	var want []string
	for i := range 23 {
		want = append(want, base+"/videos/watch/"+s.live(catalog.Public).UUID)
		if i%10 == 0 { // on every page
			s.live(catalog.Unlisted)
			s.live(catalog.Private)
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
		t.Errorf("behind the last page there is %+v", c)
	}
	for _, page := range []string{"", "0", "-1", "x", "1048577", "99999999999999999999"} {
		s.asks("/accounts/peertube/outbox?page="+page, http.StatusBadRequest)
	}
}

// TestShares: a video's shares are listed, and each is at its id.
func TestShares(t *testing.T) {
	t.Parallel()
	s := newStand(t, base)
	v := s.live(catalog.Public)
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
		t.Errorf("it is shared by %v", by)
	}
	if a := s.object(path + "/activity").(*activitypub.Activity); a.Type != "Create" || a.Actor != base+"/accounts/alice" || a.Object.Type() != "Video" {
		t.Errorf("%+v", a)
	}
	for _, below := range []string{"/announces/alice", "/announces/bob", "/announces/peertube/x", "/updates/2026-01-01T00:00:00.000Z", "/posts", "/posts/x", "/x"} {
		s.asks(path+below, http.StatusNotFound)
	}
}

// TestPosts: what the followers of a channel read stays where it was.
func TestPosts(t *testing.T) {
	t.Parallel()
	s := newStand(t, base)
	v := s.live(catalog.Public)
	session, err := s.catalog.BeginSession(t.Context(), catalog.NewSession{Video: v.UUID, At: s.state.Now(), MaxLives: catalog.Unlimited, MaxUser: catalog.Unlimited})
	if err != nil {
		t.Fatal(err)
	}
	path := "/videos/watch/" + v.UUID + "/posts/" + session.UUID
	for range 2 {
		if o := s.object(path).(*activitypub.Note); o.ID != base+path || o.AttributedTo != base+"/video-channels/alice_channel" {
			t.Errorf("%+v", o)
		}
		if a := s.object(path + "/activity").(*activitypub.Activity); a.Type != "Create" || a.Object.ID() != base+path {
			t.Errorf("%+v", a)
		}
		if _, err := s.catalog.EndSession(t.Context(), catalog.EndSession{UUID: session.UUID, At: s.state.Now()}); err != nil {
			t.Fatal(err)
		}
	}
}

// TestPrivacy asks for videos of every privacy, and for all that is below them.
func TestPrivacy(t *testing.T) {
	t.Parallel()
	s := newStand(t, base)
	for _, privacy := range []catalog.Privacy{catalog.Unlisted, catalog.Private, catalog.Internal, catalog.PasswordProtected} {
		v := s.live(privacy)
		session, err := s.catalog.BeginSession(t.Context(), catalog.NewSession{Video: v.UUID, At: s.state.Now(), MaxLives: catalog.Unlimited, MaxUser: catalog.Unlimited})
		if err != nil {
			t.Fatal(err)
		}
		status := http.StatusNotFound
		if privacy == catalog.Unlisted {
			status = http.StatusOK
		}
		for _, ref := range []string{"/videos/watch/" + v.UUID, "/w/" + catalog.ShortUUID(v.UUID)} {
			s.asks(ref, status)
		}
		for _, below := range []string{"/likes", "/announces", "/activity", "/comments", "/chapters"} {
			s.asks("/videos/watch/"+v.UUID+below, status)
		}
		for _, below := range []string{"/announces/peertube", "/announces/alice_channel", "/posts/" + session.UUID} {
			s.asks("/videos/watch/"+v.UUID+below, http.StatusNotFound)
		}
		s.asks(fmt.Sprintf("/videos/watch/%d", v.ID), http.StatusNotFound) // numbers can be guessed
	}
	if c := s.collection("/accounts/peertube/outbox"); *c.TotalItems != 0 || c.First != "" {
		t.Errorf("the outbox has %+v", c)
	}
}

// TestStrangePaths finds nothing, and breaks nothing.
func TestStrangePaths(t *testing.T) {
	t.Parallel()
	s := newStand(t, base)
	for _, path := range []string{
		"/accounts/", "/accounts/bob", "/accounts/alice_channel", "/accounts/alice%40tube.example", "/accounts/alice%2Foutbox", "/accounts/alice/outbox/1", "/accounts/alice/x",
		"/accounts/alice/", "/video-channels/alice", "/video-channels/peertube", "/videos/watch/", "/videos/watch/x", "/videos/watch/%00",
		"/videos/watch/00000000-0000-0000-0000-000000000000", "/accounts/" + strings.Repeat("a", 3000), "/accounts/a/b/c/d/e/f/g/h/i",
	} {
		s.asks(path, http.StatusNotFound)
	}
}

// TestActorKeys holds the names in an actor against those that PeerTube sends.
func TestActorKeys(t *testing.T) {
	t.Parallel()
	s := newStand(t, base)
	common := strings.Fields("@context endpoints followers following id inbox name outbox playlists preferredUsername publicKey type url")
	for path, more := range map[string]string{
		"/accounts/peertube": "", "/accounts/alice": "published discoverable indexable",
		"/video-channels/alice_channel": "attributedTo postingRestrictedToMods published discoverable indexable",
	} {
		var doc map[string]json.RawMessage
		if err := json.Unmarshal(s.get(path, "application/activity+json").Body.Bytes(), &doc); err != nil {
			t.Fatal(err)
		}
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
			t.Errorf("%s has %v, which PeerTube has not", path, doc)
		}
	}
}

// TestWithdrawn: what others knew of leaves a tombstone, and what they never heard of nothing.
func TestWithdrawn(t *testing.T) {
	t.Parallel()
	s := newStand(t, base)
	deleted, hidden, unlisted, never := s.live(catalog.Public), s.live(catalog.Public), s.live(catalog.Public), s.live(catalog.Unlisted)
	for _, v := range []catalog.Video{deleted, never} {
		if _, err := s.catalog.DeleteVideo(t.Context(), v.UUID); err != nil {
			t.Fatal(err)
		}
	}
	for uuid, privacy := range map[string]catalog.Privacy{hidden.UUID: catalog.Private, unlisted.UUID: catalog.Unlisted} {
		if _, err := s.catalog.UpdateVideo(t.Context(), uuid, catalog.VideoChange{Privacy: &privacy}); err != nil {
			t.Fatal(err)
		}
	}
	for _, v := range []catalog.Video{deleted, hidden} {
		for _, path := range []string{"/videos/watch/" + v.UUID, "/videos/watch/" + v.UUID + "/posts/1"} {
			if doc := s.asks(path, http.StatusGone); doc["type"] != "Tombstone" || doc["id"] != base+path {
				t.Errorf("%s: %v", path, doc)
			}
		}
	}
	s.object("/videos/watch/" + unlisted.UUID)
	s.asks("/videos/watch/"+never.UUID, http.StatusNotFound)
}

// TestDeparted: an account and a channel that are gone leave tombstones.
func TestDeparted(t *testing.T) {
	t.Parallel()
	s := newStand(t, base)
	u, err := s.catalog.CreateUser(t.Context(), catalog.NewUser{Name: "carol", Role: catalog.RegularUser, Quota: catalog.Unlimited, DailyQuota: catalog.Unlimited})
	if err == nil {
		_, err = s.catalog.DeleteUser(t.Context(), u.ID)
	}
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{"/accounts/carol", "/video-channels/carol_channel", "/accounts/carol/outbox"} {
		if doc := s.asks(path, http.StatusGone); doc["type"] != "Tombstone" || doc["id"] != base+path {
			t.Errorf("%s: %v", path, doc)
		}
	}
	s.asks("/accounts/nobody", http.StatusNotFound)
}

// TestElsewhere leads to a video's own instance, and says nothing of it here.
func TestElsewhere(t *testing.T) {
	t.Parallel()
	s := newStand(t, base)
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
	s.asks("/accounts/bob@tube.example", http.StatusNotFound)
	s.asks("/c/boats@tube.example", http.StatusNotFound)
	if c := s.collection("/accounts/peertube/outbox"); *c.TotalItems != 0 {
		t.Errorf("the outbox has %+v", c)
	}
}
