package rest

import (
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"testing"

	"shoal/internal/catalog"
	"shoal/internal/catalog/playlists"
	"shoal/internal/testkit/assert"
)

// playlist returns the UUID of a visible playlist of root's.
func (s *fixture) playlist() string {
	s.t.Helper()
	root := s.users["root"].Account.ID
	all, _, err := s.api.Playlists.List(s.t.Context(), playlists.Filter{Account: root, Hidden: true, Search: "Boats", Count: 1})
	if err == nil && len(all) == 0 {
		all = make([]playlists.Playlist, 1)
		all[0], err = s.api.Playlists.Create(s.t.Context(), playlists.Playlist{Account: root, Name: "Boats", Privacy: catalog.Unlisted})
	}
	assert.NoError(s.t, err)
	return all[0].UUID
}

func TestPlaylists(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	s.freezeClock()
	public, hidden := s.createStream("alice"), s.createStream("alice")
	s.begin(public)
	s.begin(hidden)
	remote := s.addRemoteVideo("1", func(*catalog.Video) {})
	const at = "/api/v1/video-playlists"

	me := s.do("bob", "GET", "/api/v1/users/me", nil).want(200)
	me.wantFields("specialPlaylists.0.type", 2, "specialPlaylists.1", nil)
	later := me.at("specialPlaylists.0.id")
	watchLater := fmt.Sprint(at, "/", later)
	for _, v := range []catalog.Video{public, hidden, remote} {
		s.do("bob", "POST", watchLater+"/videos", map[string]any{"videoId": v.ID}).want(200)
	}
	s.do("bob", "POST", watchLater+"/videos", map[string]any{"videoId": 99999}).wantProblem(http.StatusNotFound, "")
	unlisted := s.createStream("alice", func(n *catalog.NewLive) { n.Privacy = catalog.Unlisted })
	s.do("bob", "POST", watchLater+"/videos", map[string]any{"videoId": unlisted.ID}).wantProblem(http.StatusNotFound, "") // which can be guessed
	for _, ref := range []string{unlisted.UUID, catalog.ShortUUID(unlisted.UUID)} {
		element := s.do("bob", "POST", watchLater+"/videos", map[string]any{"videoId": ref}).want(200).at("videoPlaylistElement.id")
		s.do("bob", "DELETE", fmt.Sprint(watchLater, "/videos/", element), nil).want(204)
	}
	s.do("alice", "POST", fmt.Sprint(at, "/", s.do("alice", "GET", "/api/v1/users/me", nil).at("specialPlaylists.0.id"), "/videos"), map[string]any{"videoId": unlisted.ID}).want(200)
	private := catalog.Private
	_, err := s.catalog.UpdateVideo(t.Context(), hidden.UUID, catalog.VideoChange{Privacy: &private})
	assert.NoError(t, err)
	s.do("bob", "GET", watchLater+"/videos", nil).want(200).
		wantFields("total", 3, "data.0.video.uuid", public.UUID, "data.0.type", 0, "data.1.type", 2, "data.1.video", nil, "data.2.video.uuid", remote.UUID, "data.2.position", 3)
	s.do("bob", "POST", watchLater+"/videos/reorder", map[string]any{"startPosition": 3, "insertAfterPosition": 0}).want(204)
	top := s.do("bob", "GET", watchLater+"/videos?count=1", nil).want(200)
	top.wantFields("total", 3, "data.0.video.uuid", remote.UUID)
	first := top.at("data.0.id")
	s.do("bob", "PUT", fmt.Sprint(watchLater, "/videos/", first), map[string]any{"startTimestamp": 5}).want(204)
	exist := fmt.Sprintf("/api/v1/users/me/video-playlists/videos-exist?videoIds=%d&videoIds=%d", remote.ID, public.ID)
	s.do("bob", "GET", exist, nil).want(200).wantFields(fmt.Sprint(remote.ID, ".0.playlistId"), later, fmt.Sprint(remote.ID, ".0.startTimestamp"), 5, fmt.Sprint(public.ID, ".1"), nil)
	s.do("alice", "GET", exist, nil).want(200).wantFields(fmt.Sprint(remote.ID, ".0"), nil)
	s.do("bob", "DELETE", fmt.Sprint(watchLater, "/videos/", first), nil).want(204)
	s.do("bob", "DELETE", fmt.Sprint(watchLater, "/videos/", first), nil).wantProblem(http.StatusNotFound, "")
	for as, status := range map[string]int{"": 404, "alice": 404, "root": 404, "bob": 200} {
		s.do(as, "GET", watchLater, nil).want(status)
	}
	s.do("bob", "DELETE", watchLater, nil).wantProblem(http.StatusForbidden, "")

	channel := s.do("", "GET", "/api/v1/video-channels/alice_channel", nil).want(200).at("id")
	s.do("alice", "POST", at, map[string]any{"displayName": "Boats", "privacy": 1}).wantProblem(http.StatusBadRequest, "")
	s.do("bob", "POST", at, map[string]any{"displayName": "Boats", "privacy": 1, "videoChannelId": channel}).wantProblem(http.StatusBadRequest, "")
	body, kind := form(t, [][2]string{{"displayName", "Boats"}, {"privacy", "1"}, {"videoChannelId", fmt.Sprint(channel)}}, map[string][]byte{"thumbnailfile": []byte("dropped")})
	uuid := fmt.Sprint(s.do("alice", "POST", at, body, kind).want(200).at("videoPlaylist.uuid"))
	s.do("alice", "POST", at+"/"+uuid+"/videos", map[string]any{"videoId": public.ID, "startTimestamp": 1, "stopTimestamp": 9}).want(200)
	s.do("bob", "POST", at+"/"+uuid+"/videos", map[string]any{"videoId": public.ID}).wantProblem(http.StatusForbidden, "")
	s.do("", "GET", at+"/"+catalog.ShortUUID(uuid), nil).want(200).wantFields("displayName", "Boats", "videosLength", 1, "videoChannel.name", "alice_channel", "ownerAccount.name", "alice",
		"privacy.id", 1, "type.id", 1, "isLocal", true, "thumbnailPath", s.do("", "GET", "/api/v1/videos/"+public.UUID, nil).at("thumbnailPath"))
	for path, total := range map[string]int{
		at: 1, "/api/v1/accounts/alice/video-playlists": 1, "/api/v1/video-channels/alice_channel/video-playlists": 1, "/api/v1/accounts/bob/video-playlists": 0, at + "?search=boa": 1, "/api/v1/search/video-playlists?search=boats&sort=-match": 1, at + "?search=x": 0,
	} {
		s.do("", "GET", path, nil).want(200).wantFields("total", total)
	}
	s.do("alice", "GET", "/api/v1/accounts/alice/video-playlists", nil).want(200).wantFields("total", 2)
	s.do("alice", "GET", "/api/v1/accounts/alice/video-playlists?playlistType=1", nil).want(200).wantFields("total", 1)
	s.do("alice", "PUT", at+"/"+uuid, map[string]any{"displayName": "Ships", "privacy": 2, "description": "Large ones."}).want(204)
	ships := s.do("", "GET", at+"/"+uuid, nil).want(200)
	ships.wantFields("displayName", "Ships", "description", "Large ones.")
	number := fmt.Sprint(at, "/", ships.at("id"))
	s.do("", "GET", number, nil).wantProblem(http.StatusNotFound, "")
	s.do("", "GET", at, nil).want(200).wantFields("total", 0)
	s.do("alice", "DELETE", number, nil).want(204)
	for range createBurst {
		s.api.createLimiter.allow(s.users["alice"].ID, s.api.server.Now())
	}
	for path, body := range map[string]any{
		at: map[string]any{"displayName": "More"}, "/api/v1/videos/live": map[string]any{"name": "More", "channelId": channel},
		"/api/v1/video-channels": map[string]any{"name": "more", "displayName": "More"},
	} {
		s.do("alice", "POST", path, body).want(http.StatusTooManyRequests)
	}
	s.do("alice", "PUT", "/api/v1/videos/"+public.UUID+"/captions/en", strings.NewReader("WEBVTT\n")).want(http.StatusTooManyRequests)
	s.do("", "GET", at+"/"+uuid, nil).wantProblem(http.StatusNotFound, "")
}

// TestPlaylistReadError fails each database read of a request in turn. A public video must never be
// listed as private instead.
func TestPlaylistReadError(t *testing.T) {
	t.Parallel()
	s := newFixture(t, func(o *Options) { o.Log = slog.New(slog.DiscardHandler) })
	video := s.createStream("alice")
	s.begin(video)
	path := "/api/v1/video-playlists/" + s.playlist() + "/videos"
	s.do("root", "POST", path, map[string]any{"videoId": video.ID}).want(200)
	for n := int64(1); ; n++ {
		s.createStream("bob") // a write empties the catalog's cache
		failAt := s.state.reads.Load() + n
		s.state.failAt.Store(failAt)
		reply := s.do("", "GET", path, nil)
		s.state.failAt.Store(0)
		if reply.Code != http.StatusInternalServerError {
			reply.want(200).wantFields("data.0.video.uuid", video.UUID)
		}
		if s.state.reads.Load() < failAt {
			break
		}
	}
}
