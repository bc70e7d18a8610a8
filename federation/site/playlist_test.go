package site

import (
	"net/http"
	"strings"
	"testing"

	"shoal/internal/catalog"
	"shoal/internal/catalog/playlists"
	"shoal/internal/testkit/assert"
)

// TestPlaylists walks from an account's playlists to their videos, as a remote instance does.
func TestPlaylists(t *testing.T) {
	t.Parallel()
	s := newFixture(t, base)
	v := s.createStream(catalog.Public)
	lists := playlists.New(s.state, s.state)
	list, err := lists.Create(t.Context(), playlists.Playlist{Account: s.channel.Account.ID, Channel: s.channel.ID, Name: "Boats", Privacy: catalog.Public})
	assert.NoError(t, err)
	_, err = lists.Add(t.Context(), list.ID, v.ID, nil, nil)
	assert.NoError(t, err)
	first := func(path string) string {
		t.Helper()
		items, _ := s.fetchJSON(path, http.StatusOK)["orderedItems"].([]any)
		if len(items) != 1 {
			t.Fatalf("%s: %v", path, items)
		}
		return strings.TrimPrefix(items[0].(string), base)
	}
	path := first("/accounts/alice/playlists?page=1")
	if doc := s.fetchJSON(path, http.StatusOK); doc["type"] != "Playlist" || doc["first"] != base+path+"?page=1" || doc["totalItems"] != 1.0 {
		t.Errorf("%v", doc)
	}
	if doc := s.fetchJSON(first(path+"?page=1"), http.StatusOK); doc["type"] != "PlaylistElement" || doc["url"] != base+"/videos/watch/"+v.UUID || doc["position"] != 1.0 {
		t.Errorf("%v", doc)
	}
	if doc := s.fetchJSON("/w/p/"+catalog.ShortUUID(list.UUID), http.StatusOK); doc["id"] != base+path {
		t.Errorf("at the page URL: %v", doc)
	}
	for _, missing := range []string{path + "/videos", path + "/videos/99", path + "/x", "/video-playlists/00000000-0000-4000-8000-000000000001", "/video-playlists/1"} {
		s.fetchJSON(missing, http.StatusNotFound)
	}
	assert.NoError(t, lists.Delete(t.Context(), list.ID))
	if doc := s.fetchJSON(path, http.StatusGone); doc["type"] != "Tombstone" {
		t.Errorf("%v", doc)
	}
}
