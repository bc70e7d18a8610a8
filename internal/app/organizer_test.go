package app_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"shoal/internal/app/apptest"
	"shoal/internal/live/m3u8"
	"shoal/internal/media"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
)

// visit sends an anonymous GET request and does not follow redirects.
func (n *rolloutNode) visit(path string) (*http.Response, string) {
	n.t.Helper()
	req, err := http.NewRequestWithContext(n.t.Context(), http.MethodGet, n.url(path), nil)
	assert.NoError(n.t, err)
	req.Close = true
	res, err := http.DefaultTransport.RoundTrip(req)
	assert.NoError(n.t, err)
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	assert.NoError(n.t, err)
	return res, string(body)
}

func (n *rolloutNode) url(path string) string { return "http://" + n.node.Addr("http").String() + path }

// shows waits until a public URL contains a text, and returns its body.
func (n *rolloutNode) shows(path, text string) (body string) {
	n.t.Helper()
	eventually.NoError(n.t, path+" to contain "+text, func() error {
		if _, body = n.visit(path); !strings.Contains(body, text) {
			return fmt.Errorf("got %.2000q", body)
		}
		return nil
	})
	return body
}

// retry repeats an idempotent request until it has a status, because nodes on a busy machine can
// lose each other for a moment.
func (n *rolloutNode) retry(want, method, path, body string, reply any) {
	n.t.Helper()
	var err error
	eventually.NoError(n.t, method+" "+path, func() error {
		if err != nil {
			assert.LogRetry(n.t, "an idempotent request", err)
		}
		if got := n.call(method, path, body, reply); got != want {
			err = fmt.Errorf("%s %s: got %s, want %s", method, path, got, want)
			return err
		}
		return nil
	})
}

// packets returns the checksums of the packets that ffprobe finds in a track.
func (n *rolloutNode) packets(path, track string) []string {
	n.t.Helper()
	out, err := exec.CommandContext(n.t.Context(), "ffprobe", "-v", "error", "-select_streams", track, "-show_data_hash", "CRC32",
		"-show_entries", "packet=data_hash", "-of", "csv=p=0", n.url(path)).Output()
	assert.NoError(n.t, err)
	return regexp.MustCompile(`CRC32:\w+`).FindAllString(string(out), -1)
}

// TestOrganizer changes a replay and the site on one node, and visits them on another. Only the
// first node stores the recording.
func TestOrganizer(t *testing.T) {
	testenv.Program(t, "ffmpeg")
	t.Parallel()
	jar, _ := cookiejar.New(nil)
	client := &http.Client{Jar: jar}
	t.Cleanup(client.CloseIdleConnections)
	a := startRolloutNode(t, client, "a", nil, "--recordings.copies", "1")
	a.expect("200", "POST", "/api/v1/shoal/session", `{"username":"root","password":"`+apptest.RootPassword+`"}`, nil)
	var created struct{ Video struct{ UUID string } }
	a.expect("200", "POST", "/api/v1/videos/live",
		`{"name":"Concert","channelId":1,"privacy":1,"saveReplay":true,"replaySettings":{"privacy":1},"description":"0:00 Check\n0:05 Choir\n0:08 Band\n0:11 Chairs"}`, &created)
	uuid := created.Video.UUID
	a.expect("200", "POST", "/api/v1/shoal/videos/"+uuid+"/links", `{"name":"Spring Concert"}`, nil)
	var live struct{ StreamKey string }
	a.expect("200", "GET", "/api/v1/videos/live/"+uuid, "", &live)
	args := strings.Fields("-v error -f lavfi -i testsrc2=s=160x90:r=10:d=12 -f lavfi -i anoisesrc=d=12:r=48000:seed=1 " +
		"-c:v libx264 -preset ultrafast -g 20 -c:a aac -b:a 32k -f flv rtmp://" + a.node.Addr("rtmp").String() + "/live/" + live.StreamKey)
	if out, err := testenv.Command(t, "ffmpeg", args...).CombinedOutput(); err != nil {
		t.Fatalf("publish: %v: %s", err, out)
	}
	a.shows("/api/v1/shoal/lives/"+uuid, `"state":"replay"`)
	b := startRolloutNode(t, client, "b", nil, "--recordings.copies", "1")
	b.join(a)

	testTrim(t, a, b, uuid)
	if res, _ := b.visit("/s/Spring-Concert/?start=3"); res.Header.Get("Location") != "/w/"+uuid+"?start=3" {
		t.Errorf("short link: got %s to %q", res.Status, res.Header.Get("Location"))
	}
	b.shows("/services/oembed?url="+b.url("/s/spring-concert"), "/videos/embed/"+uuid)
	testBrand(t, a, b, uuid)

	b.retry("204", "PUT", "/api/v1/videos/"+uuid, `{"privacy":2}`, nil)
	for path, want := range map[string]int{"/": http.StatusOK, "/s/spring-concert": http.StatusNotFound} {
		if res, body := b.visit(path); res.StatusCode != want || strings.Contains(body, uuid) {
			t.Errorf("unlisted, %s: got %s, want %d without the UUID", path, res.Status, want)
		}
	}
}

func testTrim(t *testing.T, a, b *rolloutNode, uuid string) {
	api, dir := "/api/v1/shoal/videos/"+uuid+"/trim", "/static/streaming-playlists/hls/"+uuid+"/"
	mp4, playlist, audio := dir+uuid+"-90-fragmented.mp4", dir+uuid+"-main.m3u8", dir+uuid+"-audio.m4a"
	webVideo := "/static/web-videos/" + uuid + "-90.mp4"
	captions, torrent := "/lazy-static/video-captions/"+uuid+"-en.vtt", "/lazy-static/torrents/"+uuid+"-90-hls.torrent"
	b.retry("204", "PUT", "/api/v1/videos/"+uuid+"/captions/en", "WEBVTT\n\n00:01.000 --> 00:02.000\nsecret\n\n00:07.000 --> 00:08.000\nsong\n", nil)
	text := b.shows(playlist, "#EXT-X-ENDLIST")
	oldFile := dir + regexp.MustCompile(`URI="(.*?)"`).FindStringSubmatch(text)[1]
	_, original := a.visit(mp4)
	frames, sounds := a.packets(mp4, "v"), a.packets(audio, "a")
	var before struct{ PreviewPath string }
	eventually.NoError(a.t, "a thumbnail", func() error {
		if a.call("GET", "/api/v1/videos/"+uuid, "", &before); strings.HasSuffix(before.PreviewPath, "-0.jpg") {
			return fmt.Errorf("got %s", before.PreviewPath)
		}
		return nil
	})
	_, oldThumbnail := a.visit(before.PreviewPath)
	var liveFiles []string
	parts := a.node.RecordingParts()
	video, err := parts.Catalog.Video(t.Context(), uuid)
	assert.NoError(a.t, err)
	rec, err := parts.Store.Open(video.Recordings[0].Session)
	assert.NoError(a.t, err)
	points, _, err := rec.CutPoints()
	assert.NoError(a.t, err)
	for _, p := range []int{0, 1, 2, 5} {
		name := dir + m3u8.SegmentName(media.Main, points[p].Epoch, points[p].Number, 1).String()
		if res, _ := a.visit(name); res.StatusCode != http.StatusOK {
			t.Fatalf("before trimming, %s: %s", name, res.Status)
		}
		liveFiles = append(liveFiles, name)
	}

	b.retry("400", "PUT", api, `{"start":8000,"end":4000}`, nil)
	b.retry("200", "PUT", api, `{"start":5000,"end":11000}`, nil) // keeps 6 to 10 s
	for _, n := range []*rolloutNode{a, b} {
		details := n.shows("/api/v1/videos/"+uuid, `"duration":4,`)
		n.shows("/api/v1/videos/"+uuid+"/chapters", `[{"timecode":0,"title":"Choir"},{"timecode":2,"title":"Band"}]`)
		if vtt := n.shows(captions, "song"); strings.Contains(vtt, "secret") || strings.Contains(vtt, "00:00:07") {
			t.Errorf("captions: %q", vtt)
		}
		size := strconv.Itoa(len(n.shows(mp4, "ftyp")))
		n.shows("/api/v1/videos/"+uuid, `"size":`+size)
		n.shows(torrent, "lengthi"+size+"e")
		size = strconv.Itoa(len(n.shows(webVideo, "ftyp")))
		n.shows("/api/v1/videos/"+uuid, `"size":`+size)
		n.shows("/feeds/videos.xml", `length="`+size+`"`)
		if strings.Contains(details, before.PreviewPath) {
			t.Errorf("the old thumbnail is still listed: %s", details)
		}
		if _, thumbnail := n.visit(before.PreviewPath); thumbnail == oldThumbnail {
			t.Error("the old thumbnail is still served")
		}
		var hashes map[string]map[string]string
		list := n.shows(dir+uuid+"-segments-sha256.json", "fragmented.mp4")
		assert.NoError(n.t, json.Unmarshal([]byte(list), &hashes))
		for file, ranges := range hashes {
			if len(ranges) != 2 {
				t.Errorf("%s has %d hashes, want 2", file, len(ranges))
			}
		}
		for _, path := range append(liveFiles, oldFile, api+"/original.mp4", dir+"classic.m3u8", dir+"dvr-main.m3u8") {
			if res, _ := n.visit(path); res.StatusCode < 400 {
				t.Errorf("%s is still served", path)
			}
		}
	}
	for _, path := range []string{mp4, webVideo, playlist} {
		if got := a.packets(path, "v"); !slices.Equal(got, frames[60:100]) {
			t.Errorf("%s has %d frames, want frames 60 to 99 unchanged", path, len(got))
		}
		_, want := a.visit(path)
		b.shows(path, want)
	}
	kept := a.packets(audio, "a")
	if first := slices.Index(sounds, kept[0]); first < 270 || first+len(kept) > 480 || len(kept) < 180 { // 46.9 a second
		t.Errorf("the audio has %d packets from number %d", len(kept), first)
	}
	b.retry("200", "GET", api+"/original.mp4", "", nil)

	b.retry("200", "PUT", api, `{"start":0,"end":0}`, nil)
	a.shows("/api/v1/videos/"+uuid, `0:00 Check\n0:05 Choir\n0:08 Band\n0:11 Chairs`)
	a.shows(captions, "secret")
	if _, restored := a.visit(mp4); restored != original {
		t.Error("the restored download differs from the original")
	}
}

func testBrand(t *testing.T, a, b *rolloutNode, uuid string) {
	plain, _ := b.visit("/about")
	catalog := a.node.RecordingParts().Catalog
	settings, err := catalog.Settings(t.Context())
	assert.NoError(a.t, err)
	settings.Name = `Kim's <b>$1 Hall`
	eventually.NoError(a.t, "the new name", func() error { return catalog.UpdateSettings(t.Context(), settings) })
	const appearance = "/api/v1/shoal/settings/appearance"
	a.retry("400", "PUT", appearance, `{"color":"red;}"}`, nil)
	a.retry("200", "PUT", appearance, `{"color":"#FD0","frontVideo":"`+uuid+`"}`, nil)
	for _, n := range []*rolloutNode{a, b} {
		n.shows("/about", `<a href="/streams"`) // the name alone already brings a stylesheet
		n.shows("/about", "/brand/color-")
	}
	for _, path := range []string{"/streams", "/login", "/w/" + uuid, "/videos/embed/" + uuid, "/c/root_channel", "/nowhere"} {
		_, page := b.visit(path)
		page = regexp.MustCompile(`<p[^>]*login.first.*`).ReplaceAllString(page, "") // for the administrator
		if !strings.Contains(page, "Kim&#39;s &lt;b&gt;$1 Hall</title>") || regexp.MustCompile(`Shoal|brand-sign|data:image/svg|Low-latency|at the edge`).MatchString(page) {
			t.Errorf("%s is not branded:\n%s", path, page)
		}
		for _, file := range regexp.MustCompile(`/brand/[^"]+`).FindAllString(page, -1) {
			if res, _ := a.visit(file); res.StatusCode != http.StatusOK {
				t.Errorf("%s: %s", file, res.Status)
			}
		}
	}
	branded, _ := b.visit("/about")
	if csp := branded.Header.Get("Content-Security-Policy"); branded.Header.Get("ETag") == plain.Header.Get("ETag") || strings.Contains(csp, "unsafe") {
		t.Errorf("headers: %v", branded.Header)
	}
	if res, _ := b.visit("/"); res.Header.Get("Location") != "/w/"+uuid {
		t.Errorf("front page: %s", res.Status)
	}
}
