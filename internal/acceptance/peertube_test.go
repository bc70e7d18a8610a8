//go:build linux

package acceptance

import (
	"bytes"
	"crypto/sha1"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
)

type videoDetails struct {
	video
	Description string
	Tags        []string
}

func (h *site) videoDetails(uuid string) (v videoDetails) {
	h.Helper()
	h.mustCall(http.MethodGet, "/api/v1/videos/"+uuid+"/", nil, &v) // with the slash that yt-dlp sends
	return v
}

func (h *site) createPlaylist(name string, privacy int, videos ...video) (shortUUID string) {
	h.Helper()
	var reply struct {
		VideoPlaylist struct{ UUID, ShortUUID string }
	}
	h.mustCall(http.MethodPost, "/api/v1/video-playlists",
		map[string]any{"displayName": name, "privacy": privacy, "videoChannelId": h.channel}, &reply)
	for _, v := range videos {
		h.mustCall(http.MethodPost, "/api/v1/video-playlists/"+reply.VideoPlaylist.UUID+"/videos", map[string]any{"videoId": v.ID}, nil)
	}
	return reply.VideoPlaylist.ShortUUID
}

// searchPlaylists returns the number of videos in each playlist found.
func (h *site) searchPlaylists(text string) string {
	h.Helper()
	var reply struct{ Data []struct{ VideosLength int } }
	h.mustCall(http.MethodGet, "/api/v1/search/video-playlists?search="+url.QueryEscape(text), nil, &reply)
	var lengths []int
	for _, p := range reply.Data {
		lengths = append(lengths, p.VideosLength)
	}
	return fmt.Sprint(lengths)
}

// wantInboxesClose checks that inboxes close the connection, even on errors, and other routes do not.
func wantInboxesClose(t *testing.T, client *http.Client, origin string) {
	t.Helper()
	for _, route := range append(strings.Fields(inboxRoutes), "/api/v1/users/token") {
		res, err := client.Post(origin+route, activityJSON, strings.NewReader("{}"))
		assert.NoError(t, err)
		_ = res.Body.Close()
		if want := path.Base(route) == "inbox"; res.Close != want || res.Header.Get("Content-Type") != "application/problem+json" {
			t.Errorf("%s: %s, close = %v, want %v and an error from the node", route, res.Status, res.Close, want)
		}
	}
}

func TestRemotePlaylistsAndStats(t *testing.T) {
	parallel(t, 10*time.Second)
	a, b := newInstancePair(t)
	anonymous := &site{T: t, node: b.node, Account: b.node.Anonymous()}
	description := strings.Repeat("é", 10_000)
	var videos []video
	for n := range 12 { // more than a page, and more than a channel lookup imports
		v, _ := a.createLive(fmt.Sprint("Concert ", n), map[string]any{"description": description})
		videos = append(videos, v)
	}
	pages := "https://" + a.host + "/w/p/"
	season, unlisted := a.createPlaylist("Season", 1, videos...), a.createPlaylist("Drafts", 2, videos[0])
	if got := anonymous.searchPlaylists(pages+season) + b.searchPlaylists(pages+unlisted) + a.searchPlaylists(pages+unlisted); got != "[][][]" {
		t.Errorf("anonymous search and searches for an unlisted playlist: %s", got)
	}
	// A search gives up on a slow instance, and the user repeats it.
	b.waitFor("the playlist is found by URL", func() bool { return b.searchPlaylists(pages+season+"?playlistPosition=2") != "[]" })
	b.waitFor("all videos are imported", func() bool { return anonymous.searchPlaylists(pages+season) == "[12]" })
	if got := b.videoDetails(videos[0].UUID).Description; got != description {
		t.Errorf("remote description has %d bytes, want %d", len(got), len(description))
	}

	p := browser.Shared(t).Open(t, browser.Emulation{Width: 360, Height: 740})
	p.Goto(b.node.URL("/search?search=" + url.QueryEscape(pages+season)))
	p.Wait(waitTimeout, `document.querySelector("#playlists a")?.textContent === "Season (12)"`)
	keepScreenshot(t, "playlist-search.png", p)
	for _, tab := range []string{"/c/root_channel@%s/videos", "/a/root@%s/videos", "/a/root@%s/video-channels"} {
		p.Goto(b.node.URL(fmt.Sprintf(tab, a.host)))
		p.Wait(waitTimeout, `document.querySelector("#owner-playlists a")?.textContent === "Season (12)"`)
	}

	a.mustCall(http.MethodDelete, "/api/v1/video-playlists/"+season, nil, nil)
	b.waitFor("the deleted playlist is not found", func() bool { return b.searchPlaylists(pages+season) == "[]" })

	encore, _ := a.createLive("Encore", nil)
	a.createPlaylist("Highlights", 1, videos[0], encore)
	b.mustCall(http.MethodPost, "/api/v1/server/following", map[string]any{"hosts": []string{a.host}}, nil)
	b.waitFor("the playlist is backfilled", func() bool { return b.searchPlaylists("") == "[2]" })

	for _, v := range videos[:2] {
		a.mustCall(http.MethodPost, "/api/v1/abuses", map[string]any{"reason": "Too loud", "video": map[string]any{"id": v.ID}}, nil)
	}
	a.mustCall(http.MethodPut, "/api/v1/abuses/1", map[string]any{"state": 3}, nil)
	var stats struct {
		TotalAbuses, TotalAbusesProcessed int
		Follows                           int     `json:"totalActivityPubFollowMessagesSuccesses"`
		Processed                         int     `json:"totalActivityPubMessagesProcessed"`
		PerSecond                         float64 `json:"activityPubMessagesProcessedPerSecond"`
	}
	a.waitFor("the Follow is counted", func() bool {
		a.mustCall(http.MethodGet, "/api/v1/server/stats", nil, &stats)
		return stats.Follows > 0
	})
	if stats.TotalAbuses != 2 || stats.TotalAbusesProcessed != 1 || stats.Processed == 0 || stats.PerSecond == 0 {
		t.Errorf("stats: %+v", stats)
	}
	wantInboxesClose(t, http.DefaultClient, a.node.URL(""))
}

func TestAnnouncedFiles(t *testing.T) {
	parallel(t, 5*time.Second)
	cert, key, client := certificate(t)
	h := newInstance(t, cert, key, client)
	clip := encodeSample(t, "clip.mp4", "-t 2 -c:v libx264 -preset ultrafast -pix_fmt yuv420p -c:a aac")
	_, reply := h.uploadRange(h.beginUpload("A clip", len(clip)), clip, 0, len(clip))
	uuid := h.createdVideo(reply).UUID
	if files := h.videoDetails(uuid).WebVideos; len(files) != 1 {
		t.Errorf("files right after the upload: %+v, want one", files)
	}
	h.awaitProcessed(uuid, published)
	v := h.videoDetails(uuid)
	fragmented := v.StreamingPlaylists[0].Files[0]
	h.checkAnnouncedSizes(uuid, len(h.mustGet(waitContext(t), fragmented.URL)))
	h.checkTorrent(uuid, fragmented)
	h.checkTorrent(uuid, v.WebVideos[0])
}

// checkTorrent checks a file's torrent at each privacy of its video.
func (h *site) checkTorrent(uuid string, file videoFile) {
	t := h.T
	update := func(privacy int, download bool) {
		h.mustCall(http.MethodPut, "/api/v1/videos/"+uuid, map[string]any{"privacy": privacy, "downloadEnabled": download}, nil)
	}
	update(1, true)
	mp4 := h.mustGet(waitContext(t), file.URL)

	wantTorrent := func(query string, private bool) {
		t.Helper()
		got, sum := h.mustGet(waitContext(t), file.Torrent+query), sha1.Sum(mp4)
		if !bytes.Contains(got, sum[:]) || !bytes.HasSuffix(got, []byte(file.URL+query+"ee")) ||
			bytes.Contains(got, []byte("7:privatei1e")) != private {
			t.Errorf("torrent %q, want hash %q, private = %v", got, sum, private)
		}
	}
	wantForbidden := func(target string) {
		t.Helper()
		if status, _, err := h.node.Get(waitContext(t), target); status != http.StatusForbidden {
			t.Errorf("%s: status %d, %v; want 403", target, status, err)
		}
	}
	wantTorrent("", false)
	update(1, false)
	wantTorrent("", true)
	wantForbidden(file.TorrentDownload)
	update(2, true)
	wantTorrent("", true)
	update(3, true)
	wantForbidden(file.Torrent)
	wantTorrent(h.fileTokenQuery(uuid), true)
}

func (h *site) fileTokenQuery(uuid string) string {
	var reply struct{ Files struct{ Token string } }
	h.mustCall(http.MethodPost, "/api/v1/videos/"+uuid+"/token", map[string]any{}, &reply)
	return "?videoFileToken=" + reply.Files.Token
}

// checkAnnouncedSizes compares a video's ActivityPub object with the size of its MP4 file, and with
// the files in its playlists, which a PeerTube mirror downloads.
func (h *site) checkAnnouncedSizes(uuid string, size int) {
	res, err := h.Send(waitContext(h.T), http.MethodGet, "/videos/watch/"+uuid, http.Header{"Accept": {activityJSON}}, nil, 0)
	assert.NoError(h.T, err)
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	assert.NoError(h.T, err)
	type link struct {
		MediaType, Href string
		Height, Size    int
		Tag             []link
	}
	var object struct{ URL []link }
	assert.NoError(h.T, json.Unmarshal(body, &object))
	playlist := object.URL[slices.IndexFunc(object.URL, func(l link) bool { return l.MediaType == "application/x-mpegURL" })]
	var sizes []int
	for _, tag := range playlist.Tag {
		if tag.MediaType == "video/mp4" {
			sizes = append(sizes, tag.Size)
			h.Logf("%dp: %d bytes announced, %d served", tag.Height, tag.Size, len(h.mustGet(waitContext(h.T), tag.Href)))
		}
	}
	dir, master := path.Split(playlist.Href)
	mirrored, seen := 0, map[string]bool{}
	for queue := []string{master}; len(queue) > 0; queue = queue[1:] {
		for line := range strings.FieldsSeq(string(h.mustGet(waitContext(h.T), dir+queue[0]))) {
			if strings.HasSuffix(line, ".m3u8") {
				queue = append(queue, line)
			} else if strings.HasSuffix(line, ".mp4") && !seen[line] {
				seen[line] = true
				mirrored += len(h.mustGet(waitContext(h.T), dir+line))
			}
		}
	}
	if len(sizes) != 2 || sizes[0] != size || mirrored < size || mirrored > (sizes[0]+sizes[1])*105/100 {
		h.Errorf("announced sizes %v; the file has %d bytes and a mirror downloads %d", sizes, size, mirrored)
	}
}

// probeTorrent counts a torrent as access to the recording that it describes.
func probeTorrent(prefix string) probeFunc {
	return func(c *probeClient) []*modelBroadcast {
		torrent := c.get(prefix+"{uuid}-180-hls.torrent", "")
		if torrent == nil {
			return nil
		}
		if !bytes.Contains(torrent, []byte(c.origin+"/static/")) {
			c.t.Errorf("torrent has no web seed on %s: %q", c.origin, torrent)
		}
		if c.video.recorded == nil {
			return c.video.broadcasts
		}
		return []*modelBroadcast{c.video.recorded}
	}
}
