//go:build linux

//shoal:test studio

package acceptance

import (
	"fmt"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

const tracksAPI = "/api/v1/shoal/tracks"

type libraryPage struct {
	Total int
	IDs   []int64
	Data  []struct {
		Artist, Title, Album, ISRC string
		Duration                   float64
	}
}

func (h *site) searchLibrary(query string) (page libraryPage) {
	h.Helper()
	h.mustCall(http.MethodGet, tracksAPI+"?"+query, nil, &page)
	return page
}

// uploadTrack uploads a private audio file, and waits until it is ready.
func (h *site) uploadTrack(name string, file []byte, asMP3 bool) video {
	h.Helper()
	about := fmt.Sprintf(`{"name": %q, "channelId": %d, "privacy": 3, "nameFromTags": true, "storeAsMp3": %v}`, name, h.channel, asMP3)
	res, _, err := h.sendFile(http.MethodPost, "/api/v1/videos/upload-resumable",
		http.Header{"Content-Type": {"application/json"}, "X-Upload-Content-Length": {fmt.Sprint(len(file))}}, strings.NewReader(about), int64(len(about)))
	assert.NoError(h.T, err)
	_, reply := h.uploadRange(res.Header.Get("Location"), file, 0, len(file))
	return h.awaitProcessed(h.createdVideo(reply).UUID, published)
}

func (h *site) newMusicPlaylist() string {
	var created struct{ VideoPlaylist struct{ UUID string } }
	h.mustCall(http.MethodPost, "/api/v1/video-playlists", map[string]any{"displayName": "Music", "privacy": 3}, &created)
	return created.VideoPlaylist.UUID
}

func TestLibraryAPI(t *testing.T) {
	parallel(t, 5*time.Second)
	h := newSite(t, node.Options{})
	song := h.uploadTrack("file", encodeFile(t, "song.mp3", nil,
		"-f lavfi -i sine=d=1 -ac 2 -metadata artist=Trio -metadata title=Song -metadata album=Tides -metadata TSRC=ZZXXX2600001"), true)
	page, playlist := h.searchLibrary("allIds=true"), h.newMusicPlaylist()
	if got := fmt.Sprint(page.Data); !strings.HasPrefix(got, "[{Trio Song Tides ZZXXX2600001 1") {
		t.Fatalf("library = %s", got)
	}
	selection := map[string]any{"ids": page.IDs}
	h.mustCall(http.MethodPost, tracksAPI+"/playlists/"+playlist+"/add", selection, nil)
	h.mustCall(http.MethodPost, tracksAPI+"/tags", map[string]any{"ids": page.IDs, "artist": "Duo", "album": ""}, nil)
	h.expectStatus(h.Account, http.StatusBadRequest, http.MethodPost, tracksAPI+"/tags", map[string]any{"ids": page.IDs, "isrc": "12"})
	h.expectStatus(h.Account, http.StatusBadRequest, http.MethodPost, tracksAPI+"/tags", map[string]any{"ids": page.IDs, "title": " "})

	const password = "another long password"
	h.mustCall(http.MethodPost, "/api/v1/users", map[string]any{"username": "bob", "password": password, "email": "bob@example.org", "role": 2}, nil)
	account, err := h.node.LogIn(waitContext(t), "bob", password)
	assert.NoError(t, err)
	bob := &site{T: t, node: h.node, Account: account}
	for _, path := range []string{"/tags", "/playlists/" + playlist + "/remove", "/playlists/" + bob.newMusicPlaylist() + "/add"} {
		h.expectStatus(account, http.StatusNotFound, http.MethodPost, tracksAPI+path, selection)
	}
	h.expectStatus(h.node.Anonymous(), http.StatusUnauthorized, http.MethodGet, tracksAPI, nil)
	if got := bob.searchLibrary(""); got.Total != 0 {
		t.Errorf("another user's library = %+v", got)
	}
	if got := fmt.Sprint(h.searchLibrary("playlist=" + playlist).Data); !strings.HasPrefix(got, "[{Duo Song  ZZXXX2600001") || h.video(song.UUID).Name != "Duo - Song" {
		t.Errorf("playlist = %s", got)
	}
	for query, want := range map[string]int{"": 1, "&exceptTracks=true": 0} {
		var mine struct{ Total int }
		if h.mustCall(http.MethodGet, "/api/v1/users/me/videos?isLive=false"+query, nil, &mine); mine.Total != want {
			t.Errorf("my videos with %q: %d, want %d", query, mine.Total, want)
		}
	}
}

// TestLibraryFormats stores audio files of 8 s in both codecs, and has ffmpeg decode the results.
func TestLibraryFormats(t *testing.T) {
	testenv.SoakOnly(t)
	parallel(t, time.Minute)
	h := newSite(t, node.Options{})
	part := func(options string) []byte {
		return encodeFile(t, "part.mp3", nil, "-f lavfi -i sine -id3v2_version 0 -write_xing 0 "+options)
	}
	files := map[string][]byte{
		"two rates":        slices.Concat(part("-t 2 -ac 2"), part("-t 6 -ac 2 -ar 48000")),
		"stereo then mono": slices.Concat(part("-t 2 -ac 2"), part("-t 6")),
	}
	for _, format := range []string{"aiff", "wma", "mp2", "aac"} {
		files[format] = encodeFile(t, "track."+format, nil, "-f lavfi -i sine=d=8")
	}
	for name, file := range files {
		for _, asMP3 := range []bool{true, false} {
			name := fmt.Sprint(name, " ", asMP3)
			v := h.uploadTrack(name, file, asMP3)
			h.mustCall(http.MethodPut, "/api/v1/videos/"+v.UUID, map[string]any{"privacy": 1}, nil)
			stored := h.mustGet(waitContext(t), h.node.URL("/static/streaming-playlists/hls/"+v.UUID+"/"+v.UUID+"-audio.mp3"))
			decoded := float64(len(encodeFile(t, "out.s8", stored, "-xerror -i FROM -ac 1 -ar 8000 -f s8"))) / 8000
			listed := h.searchLibrary("search=" + url.QueryEscape(name)).Data
			if len(listed) != 1 || math.Abs(listed[0].Duration-8) > 0.2 || math.Abs(decoded-8) > 0.2 || (stored[0] == 0xff) != asMP3 {
				t.Errorf("%s: listed as %v, starts with %q and decodes to %.2f s", name, listed, stored[:8], decoded)
			}
		}
	}
	var notifications struct{ Total int }
	if h.mustCall(http.MethodGet, "/api/v1/users/me/notifications", nil, &notifications); notifications.Total != 1 {
		t.Errorf("%d notifications, want 1", notifications.Total)
	}
}
