package rest

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"testing"

	"shoal/federation/activitypub"
	"shoal/internal/catalog"
	"shoal/internal/testkit/assert"
)

// fakeFinder looks up remote videos and channels.
type fakeFinder struct {
	fixture *fixture
	lookups []string
}

func (f *fakeFinder) FindVideo(_ context.Context, address string) (string, error) {
	f.lookups = append(f.lookups, address)
	if address != "https://tube.example/w/found" {
		return "", errors.New("nobody answers")
	}
	return f.fixture.addRemoteVideo("1", func(v *catalog.Video) { v.IsLive, v.State, v.Remote.Playlist = true, catalog.WaitingForLive, "" }).UUID, nil
}

func (f *fakeFinder) FindChannel(_ context.Context, text string) (*activitypub.Actor, error) {
	f.lookups = append(f.lookups, text)
	if text == "new@tube.example" {
		return &activitypub.Actor{Type: activitypub.TypeGroup, ID: "https://tube.example/video-channels/new", PreferredUsername: "new", Name: "Opens soon"}, nil
	}
	if text != "boats@tube.example" && text != "https://tube.example/c/boats" {
		return nil, errors.New("nobody answers")
	}
	v := f.fixture.addRemoteVideo("1", func(*catalog.Video) {})
	return &activitypub.Actor{Type: activitypub.TypeGroup, ID: v.Channel.URL, PreferredUsername: "boats"}, nil
}

// total returns a list's total.
func (s *fixture) total(who, path string) int {
	s.t.Helper()
	return int(s.do(who, "GET", path, nil).want(200).at("total").(float64))
}

// TestSearchRemote checks that an authenticated search imports remote content, which everyone can
// then find.
func TestSearchRemote(t *testing.T) {
	t.Parallel()
	f := &fakeFinder{}
	s := newFixture(t, func(o *Options) { o.Finder = f })
	s.freezeClock()
	f.fixture = s
	const video, channel = "/api/v1/search/videos?search=https://tube.example/w/", "/api/v1/search/video-channels?search="
	if n := s.total("", video+"found") + s.total("", channel+"boats@tube.example"); n != 0 || len(f.lookups) > 0 {
		t.Errorf("a visitor found %d, lookups %q", n, f.lookups)
	}
	if n := s.total("alice", video+"gone"); n != 0 {
		t.Errorf("a nonexistent video has %d results", n)
	}
	if got := s.do("alice", "GET", video+"found", nil).want(200); got.at("total") != 1.0 || got.at("data.0.name") != "Theirs 1" {
		t.Errorf("%s", got.Body)
	}
	if n := s.total("", "/api/v1/search/videos?search=https://tube.example/videos/watch/1"); n != 1 {
		t.Errorf("an imported video has %d results by ID", n)
	}
	before := len(f.lookups)
	for _, text := range []string{"boats@tube.example", "@boats@TUBE.example", "https://tube.example/c/boats"} {
		if got := s.do("alice", "GET", channel+text, nil).want(200); got.at("total") != 1.0 || got.at("data.0.host") != "tube.example" {
			t.Errorf("%s: %s", text, got.Body)
		}
	}
	if len(f.lookups) != before {
		t.Errorf("imported content was looked up again: %q", f.lookups[before:])
	}
	s.do("alice", "GET", channel+"new@tube.example", nil).want(200).wantFields("total", 1, "data.0.displayName", "Opens soon", "data.0.ownerAccount", nil, "data.0.isLocal", false)
	if n := s.total("alice", channel+"nobody@tube.example"); n != 0 {
		t.Errorf("a nonexistent channel has %d results", n)
	}
	for range lookupBurst {
		s.do("alice", "GET", video+"gone", nil)
	}
	s.do("alice", "GET", video+"gone", nil).wantProblem(http.StatusTooManyRequests, "")
	if n := s.total("bob", video+"found"); n != 1 {
		t.Errorf("another user finds %d", n)
	}
}

// TestSearchLocal searches by words, by URL and with PeerTube's filters.
func TestSearchLocal(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	v := s.createStream("alice")
	s.begin(v)
	const path = "/api/v1/search/videos?search="
	for query, want := range map[string]int{
		v.Name[:3]: 1, "nothing": 0, "http://live.example:8080/w/" + catalog.ShortUUID(v.UUID): 1, "http://live.example:8080/w/x": 0,
		"&uuids=" + v.UUID: 1, "&startDate=2001-01-01T00:00:00Z": 1, "&endDate=2001-01-01T00:00:00Z": 0, "&durationMin=60": 0, "&searchTarget=local&sort=-match": 1,
	} {
		if n := s.total("", path+query); n != want {
			t.Errorf("%s: %d; want %d", query, n, want)
		}
	}
	if n := s.total("", "/api/v1/search/video-channels?search=alice_channel@live.example:8080"); n != 1 {
		t.Errorf("a local channel has %d results by its full handle", n)
	}
}

// TestSearchByNumericID checks that page URLs with guessed IDs find only listed videos.
func TestSearchByNumericID(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	hidden := s.createStream("bob", func(n *catalog.NewLive) { n.Privacy = catalog.Unlisted })
	ch, err := s.catalog.Channel(t.Context(), "bob_channel")
	assert.NoError(t, err)
	upload, err := s.catalog.CreateUpload(t.Context(), catalog.NewUpload{ChannelID: ch.ID, Name: "Not yet", Node: "n1"})
	assert.NoError(t, err)
	for _, v := range []catalog.Video{hidden, upload} {
		for _, who := range []string{"", "alice"} {
			for _, path := range []string{fmt.Sprint("/api/v1/search/videos?search=http://live.example:8080/w/", v.ID), "/api/v1/search/videos?uuids=" + v.UUID} {
				if n := s.total(who, path); n != 0 {
					t.Errorf("%q finds %s by %s", who, v.Name, path)
				}
			}
		}
	}
}
