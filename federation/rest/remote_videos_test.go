package rest

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"shoal/federation/links"
	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/live/audience"
	"shoal/internal/testkit/assert"
)

// fakeRemote serves remote assets and records views and refreshes.
type fakeRemote struct{ refreshed, watched []string }

func (a *fakeRemote) Watch(s audience.Heartbeat) {
	a.watched = append(a.watched, s.Video+" "+s.Session)
}
func (a *fakeRemote) Look(v *catalog.Video) { a.refreshed = append(a.refreshed, v.Name) }
func (a *fakeRemote) Caption(_ context.Context, url string) ([]byte, error) {
	if url == "" {
		return nil, errors.New("none")
	}
	return []byte("captions at " + url), nil
}

func (a *fakeRemote) Picture(_ context.Context, url string) ([]byte, string, error) {
	if strings.HasSuffix(url, "/none.jpg") {
		return nil, "", errors.New("gone")
	}
	return []byte("picture at " + url), "image/webp", nil
}

func (s *fixture) addRemoteVideo(n string, change func(*catalog.Video)) catalog.Video {
	s.t.Helper()
	const at = "https://tube.example"
	v := catalog.Video{
		UUID: "5b0f3c1e-0000-4000-8000-00000000000" + n, Name: "Theirs " + n, Comments: 1, Download: true, State: catalog.Published, Duration: time.Minute, Views: 7,
		Published: time.Date(2025, 1, 1, 0, 0, 0, 0, time.UTC), Updated: time.Date(2025, 1, 1, 0, 0, 0, 0, time.UTC),
		Channel: catalog.Channel{
			Name: "boats@tube.example", DisplayName: "Boats", URL: at + "/video-channels/boats", Avatar: at + "/boats.webp", Banner: at + "/none.jpg",
			Account: catalog.Account{Name: "alice@tube.example", DisplayName: "Alice of the tube", URL: at + "/accounts/alice"},
		},
		Remote: &catalog.Remote{
			URL: at + "/videos/watch/" + n, Host: "tube.example", Page: at + "/w/" + n, Playlist: at + "/hls/" + n + ".m3u8",
			Thumbnail: at + "/small.jpg", Preview: at + "/large.jpg", Fetched: time.Now(),
		},
	}
	change(&v)
	if left, err := s.catalog.PutElsewhere(s.t.Context(), []catalog.Video{v}); err != nil || len(left) > 0 {
		s.t.Fatal(left, err)
	}
	got, err := s.catalog.Video(s.t.Context(), v.UUID)
	assert.NoError(s.t, err)
	return got
}

func TestRemoteVideos(t *testing.T) {
	t.Parallel()
	a := &fakeRemote{}
	s := newFixture(t, func(o *Options) { o.Elsewhere, o.Assets, o.Views, o.Nodes = a, a, a, fakeNodes{} })
	s.begin(s.createStream("alice"))
	v := s.addRemoteVideo("1", func(*catalog.Video) {})
	live := s.addRemoteVideo("2", func(v *catalog.Video) { v.IsLive, v.Duration = true, 0 })
	waiting := s.addRemoteVideo("3", func(v *catalog.Video) {
		v.IsLive, v.State, v.Remote.Playlist, v.Remote.Permanent, v.Remote.Preview = true, catalog.WaitingForLive, "", true, "https://tube.example/none.jpg"
	})

	for query, want := range map[string]int{
		"": 3, "?isLocal=true": 1, "?isLocal=false": 2, "?host=tube.example": 2, "?host=TUBE.example&isLive=true": 1, "?host=live.example:8080": 1, "?host=other.example": 0,
		"?search=theirs": 2, "?isLocal=true&search=theirs": 0,
	} {
		for _, path := range []string{"/api/v1/videos", "/api/v1/search/videos"} {
			if got := s.do("", "GET", path+query, nil).want(200).at("total"); got != float64(want) {
				t.Errorf("%s%s: %v; want %d", path, query, got, want)
			}
		}
	}
	for path, want := range map[string]float64{
		"/api/v1/video-channels/boats@tube.example/videos": 2, "/api/v1/accounts/alice@tube.example/videos": 2, "/api/v1/accounts/alice@tube.example/video-channels": 1,
		"/api/v1/accounts/alice@live.example:8080/videos": 1, "/api/v1/video-channels": 4, "/api/v1/search/video-channels": 5, "/api/v1/search/video-channels?search=boats": 1, "/api/v1/accounts": 4,
	} {
		if got := s.do("", "GET", path, nil).want(200).at("total"); got != want {
			t.Errorf("%s: %v; want %v", path, got, want)
		}
	}

	compareShape(t, "video-live", s.do("", "GET", "/api/v1/videos/"+live.UUID, nil).want(200).object())
	compareShape(t, "videos", s.do("", "GET", "/api/v1/videos?isLocal=false", nil).want(200).object())
	got := s.do("", "GET", "/api/v1/videos/"+v.UUID, nil).want(200)
	for path, want := range map[string]any{
		"isLocal": false, "url": v.Remote.URL, "privacy.id": 1.0, "views": 7.0, "channel.name": "boats", "channel.host": "tube.example", "channel.isLocal": false,
		"channel.url": "https://tube.example/video-channels/boats", "account.name": "alice", "account.host": "tube.example", "account.url": "https://tube.example/accounts/alice",
		"streamingPlaylists.0.playlistUrl": v.Remote.Playlist,
	} {
		if is := got.at(path); is != want {
			t.Errorf("%s is %v; want %v", path, is, want)
		}
	}
	if n := s.do("", "GET", "/api/v1/videos/"+live.UUID, nil).want(200).at("viewers"); n != 42.0 {
		t.Errorf("%v viewers", n)
	}
	s.do("", "POST", "/api/v1/videos/"+live.UUID+"/views", map[string]any{"currentTime": 1, "sessionId": "somebody"}).want(204)
	if len(a.watched) != 1 || a.watched[0] != live.UUID+" somebody" {
		t.Errorf("watched: %v", a.watched)
	}
	if list := s.do("", "GET", "/api/v1/videos/"+waiting.UUID, nil).want(200).at("streamingPlaylists"); len(list.([]any)) != 0 {
		t.Errorf("a waiting stream has %v", list)
	}
	if p := s.do("", "GET", "/api/v1/videos/live/"+waiting.UUID, nil).want(200).at("permanentLive"); p != true {
		t.Errorf("permanent: %v", p)
	}
	if len(a.refreshed) != 4 {
		t.Errorf("refreshed %q", a.refreshed)
	}

	for uuid, want := range map[string][3]any{
		v.UUID: {"replay", v.Remote.Playlist, ""}, live.UUID: {"live", "", live.Remote.Playlist}, waiting.UUID: {"waiting", "", ""},
	} {
		got := s.do("", "GET", "/api/v1/shoal/lives/"+uuid, nil).want(200)
		if is := [3]any{got.at("state"), got.at("vodUrl"), got.at("classicUrl")}; is != want || got.at("host") != "tube.example" || got.at("channel.name") != "boats@tube.example" {
			t.Errorf("%v; want %v", is, want)
		}
	}

	s.api.Carried = func(uuid string) string { return map[string]string{live.UUID: "/carried.m3u8"}[uuid] }
	s.do("", "GET", "/api/v1/shoal/lives/"+live.UUID, nil).want(200).wantFields("classicUrl", "/carried.m3u8")
	s.do("", "GET", "/api/v1/shoal/lives/"+v.UUID, nil).want(200).wantFields("vodUrl", v.Remote.Playlist)

	small, large := s.do("", "GET", links.Thumbnail(&v, false), nil).want(200), s.do("", "GET", links.Thumbnail(&v, true), nil).want(200)
	if small.Body.String() != "picture at "+v.Remote.Thumbnail || large.Body.String() != "picture at "+v.Remote.Preview || small.Header().Get("Content-Type") != "image/webp" ||
		!strings.Contains(small.Header().Get("Cache-Control"), "immutable") {
		t.Errorf("%s, %s, %v", small.Body, large.Body, small.Header())
	}
	if none := s.do("", "GET", links.Thumbnail(&waiting, true), nil).want(200); none.Header().Get("Content-Type") != "image/jpeg" || strings.Contains(none.Header().Get("Cache-Control"), "immutable") {
		t.Errorf("without a thumbnail: %v", none.Header())
	}
}

// TestRemoteFiles covers a remote video with captions and no playlist.
func TestRemoteFiles(t *testing.T) {
	t.Parallel()
	s := newFixture(t, func(o *Options) { o.Assets = &fakeRemote{} })
	const file, french = "https://media.example/1.mp4", "https://media.example/fr.vtt"
	v := s.addRemoteVideo("1", func(v *catalog.Video) {
		v.Remote.Playlist, v.Remote.File = "", catalog.RemoteFile{URL: file, MediaType: "video/mp4", Height: 720}
		v.Remote.Captions = []catalog.RemoteCaption{{Language: "fr", URL: french}}
	})
	s.do("", "GET", "/api/v1/videos/"+v.UUID, nil).want(200).wantFields("files.0.fileUrl", file, "files.0.resolution.label", "720p")
	s.do("", "GET", "/api/v1/shoal/lives/"+v.UUID, nil).want(200).wantFields("fileUrl", file, "vodUrl", "")
	s.do("", "GET", "/api/v1/videos/"+v.UUID+"/captions", nil).want(200).wantFields("total", 1, "data.0.captionPath", links.Caption(&v, "fr"))
	if got := s.do("", "GET", links.Caption(&v, "fr"), nil).want(200).Body.String(); got != "captions at "+french {
		t.Error(got)
	}
	s.do("", "GET", links.Caption(&v, "en"), nil).want(404)
}

// TestRemoteVideosAreReadOnly checks that even an admin cannot change them.
func TestRemoteVideosAreReadOnly(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	v := s.addRemoteVideo("1", func(v *catalog.Video) { v.IsLive = true })
	for i := range s.api.server.Operations() {
		op := &s.api.server.Operations()[i]
		if op.Access != api.Owner || op.Subject == playlistSubject { // the fixture has no remote playlists
			continue
		}
		path := strings.Replace(op.Path, "{id}", v.UUID, 1)
		if op.Subject == api.ChannelSubject {
			path = strings.Replace(op.Path, "{id}", v.Channel.Name, 1)
		}
		if got := s.do("root", op.Method, path, nil); got.Code != 403 {
			t.Errorf("%s %s: %d", op.Method, path, got.Code)
		}
	}
	s.do("", "POST", "/api/v1/videos/"+v.UUID+"/views", map[string]any{"currentTime": 1}).want(204)
	if now, err := s.catalog.Video(t.Context(), v.UUID); err != nil || now.Views != v.Views || now.Name != v.Name {
		t.Errorf("%+v, %v", now, err)
	}
}
