//go:build linux

package acceptance

import (
	"bytes"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/foreign"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/peertube"
)

func (h *site) expectLoginError(login map[string]any, field, value, want string) {
	h.Helper()
	login[field] = value
	if err := h.Call(waitContext(h.T), http.MethodPost, publishingPath, login, nil); !strings.Contains(fmt.Sprint(err), want) {
		h.Errorf("%s %q: got %v, want %s", field, value, err, want)
	}
}

func TestPublishingLogin(t *testing.T) {
	parallel(t, 5*time.Second)
	h, tube := newSite(t, node.Options{}), startStandIn(t, peertube.State{TwoFactor: true})
	h.expectLoginError(tube.login(), "password", "wrong", "remote_login")
	h.expectLoginError(tube.login(), "code", "", "remote_code_needed")
	h.expectLoginError(tube.login(), "code", "1", "remote_wrong_code")
	h.expectLoginError(tube.login(), "kind", "webdav", "remote_unexpected")
	tube.Do(func(s *peertube.State) { s.SingleSignOn = true })
	h.expectLoginError(tube.login(), "code", "", "remote_single_sign_on")
	tube.Do(func(s *peertube.State) { s.SingleSignOn = false })
	p := h.connectDestination(tube.login())

	h.mustCall(http.MethodPost, "/api/v1/users", map[string]any{"username": "member", "password": node.RootPassword, "email": "member@example.org", "role": 2}, nil)
	account, err := h.node.LogIn(waitContext(t), "member", node.RootPassword)
	assert.NoError(t, err)
	member := &site{T: t, node: h.node, Account: account}
	member.expectLoginError(tube.login(), "url", tube.url, "https://")
	member.expectLoginError(tube.login(), "url", strings.TrimPrefix(tube.url, "http://"), "private_address")
	h.expectStatus(account, http.StatusNotFound, http.MethodDelete, p.path, nil)

	replay := h.recordAtOnce(nil, "Keynote")
	tube.Do(func(s *peertube.State) { s.Access = "" })
	p.act("publish", replay)
	p.await(replay, "published")

	// A lost reply to a renewal loses the login.
	tube.fail(peertube.LostReply, func(r *http.Request) bool { return strings.HasSuffix(r.URL.Path, "/token") })
	tube.Do(func(s *peertube.State) { s.Access = "" })
	p.edit(replay, "privacy", 3)
	p.await(replay, "restricting unreachable")
	tube.heal()
	p.await(replay, "restricting login")
	h.waitFor("the alert", func() bool { return h.listsProblem("login_expired") })
	h.connectDestination(tube.login())
	tube.await(t, "Keynote:3")

	h.mustCall(http.MethodDelete, p.path, nil, nil)
	tube.Do(func(s *peertube.State) {
		if s.Refresh != "" {
			t.Error("the tokens were not revoked")
		}
	})
	p = h.connectDestination(tube.login())
	h.expectStatus(h.Account, http.StatusBadRequest, http.MethodPost, p.path+"/videos", map[string]any{"action": "publish", "videos": []string{replay}})
	p.act("publish", replay)
	p.await(replay, "published")
	tube.await(t, "Keynote:3")

	h.node.Stop()
	assert.NoError(t, filepath.WalkDir(h.node.Data, func(name string, _ os.DirEntry, err error) error {
		if data, _ := os.ReadFile(name); bytes.Contains(data, []byte(peertube.Password)) {
			t.Errorf("the password is in %s", name)
		}
		return err
	}))
}

func TestPublishingFollowsVideo(t *testing.T) {
	parallel(t, 15*time.Second)
	tube := startStandIn(t, peertube.State{QuotaUsed: true, Corrupt: true, AutoBlock: true, Busy: true})
	p := newSite(t, node.Options{}).connectDestination(tube.login())
	replay := p.recordAtOnce(nil, "Keynote")
	p.edit(replay, "description", "0:00 Opening\n0:04 "+strings.Repeat("long ", 20))
	p.addWelcomeCaption(replay, "en-US")
	p.mustCall(http.MethodPut, p.path, map[string]any{"channelId": 2}, nil)
	p.publishChannel()
	p.await(replay, "waiting quota")
	tube.Do(func(s *peertube.State) { s.QuotaUsed = false })
	p.await(replay, "refused refused")
	tube.Do(func(s *peertube.State) { s.Corrupt = false })
	p.act("publish", replay)
	p.await(replay, "updating processing")
	tube.Do(func(s *peertube.State) { s.Busy, s.Videos[0].State = false, peertube.TranscodingFailed })
	p.await(replay, "updating processing_failed")
	p.act("publish", replay)
	p.await(replay, "updating moderation")
	tube.await(t, "Keynote:3", "Keynote:1")
	tube.Do(func(s *peertube.State) {
		v := s.Videos[1]
		s.AutoBlock, v.Blocked = false, false
		if !strings.Contains(v.Captions["en"], "Welcome") || len(v.Chapters) != 2 || v.Thumbnail == "" || v.ChannelID != 2 || v.OriginallyPublishedAt.IsZero() {
			t.Errorf("incomplete: %+v, %v, %v", v.Fields, v.Captions, v.Chapters)
		}
	})
	p.await(replay, "published")
	tube.await(t, "Keynote:1")

	p.mustCall(http.MethodPut, "/api/v1/shoal/videos/"+replay+"/trim", map[string]any{"start": 1500}, nil)
	p.await(replay, "outdated trimmed_private")
	tube.await(t, "Keynote:3")
	p.act("replace", replay)
	p.await(replay, "published")
	tube.checkBytes(p.site, replay)
	tube.Do(func(s *peertube.State) {
		if text := s.Videos[0].Captions["en"]; !strings.Contains(text, "Welcome") || strings.Contains(text, "00:03.000") {
			t.Errorf("the captions are not trimmed:\n%s", text)
		}
		s.Videos = nil
	})
	p.edit(replay, "name", "Renamed")
	p.await(replay, "removed") // its owner has deleted it there

	// The video is deleted while it is unknown whether the upload has finished.
	finished := false
	tube.fail(peertube.LostReply, func(r *http.Request) bool {
		finished = finished || peertube.IsLastChunk(r)
		return finished
	})
	p.act("publish", replay)
	tube.await(t, "Renamed:3")
	tube.fail(peertube.ProxyDown, everyRequest)
	p.mustCall(http.MethodDelete, "/api/v1/videos/"+replay, nil, nil)
	p.await(replay, "removing unexpected_reply")
	tube.heal()
	p.await(replay, "absent")
	tube.await(t)
}

func TestPublishingAudio(t *testing.T) {
	parallel(t, 5*time.Second)
	tube := startStandIn(t, peertube.State{})
	p := newSite(t, node.Options{}).connectDestination(tube.login())
	replays := []string{p.recordAudio("AAC show", "aac"), p.recordAudio("MP3 show", "libmp3lame")}
	p.publishChannel()
	for _, replay := range replays {
		p.await(replay, "published")
	}
	tube.checkBytes(p.site, replays...)
}

// TestPublishingWithoutRecording loses recordings to a failing disk and to a storage limit.
func TestPublishingWithoutRecording(t *testing.T) {
	parallel(t, 65*time.Second) // mostly idle, until the limits are checked
	tube := startStandIn(t, peertube.State{})
	p := newSite(t, node.Options{}).connectDestination(tube.login())
	p.publishChannel()
	sent := p.recordAtOnce(nil, "Sent")
	p.await(sent, "published")
	files, _ := filepath.Glob(filepath.Join(p.node.Data, "recordings", "*", "main-*.mp4"))
	for _, name := range files {
		assert.NoError(t, os.Truncate(name, 100_000))
	}
	p.expectStatus(p.Account, http.StatusConflict, http.MethodPost, p.path+"/videos", map[string]any{"action": "replace", "videos": []string{sent}})

	tube.Do(func(s *peertube.State) { s.QuotaUsed = true })
	missed := p.recordAtOnce(nil, "Missed")
	p.await(missed, "waiting quota")
	var settings map[string]any
	p.mustCall(http.MethodGet, "/api/v1/shoal/settings", nil, &settings)
	settings["replays"].(map[string]any)["maxBytes"] = 1_500_000
	p.mustCall(http.MethodPut, "/api/v1/shoal/settings", settings, nil)
	p.recordAtOnce(nil, "Newest")
	p.await(missed, "missed missed")
	if name := p.destination(missed).Videos[0].Name; name != "Missed" {
		t.Errorf("the row is named %q", name)
	}
	p.expectStatus(p.Account, http.StatusBadRequest, http.MethodPost, p.path+"/videos", map[string]any{"action": "publish", "videos": []string{missed}})

	tab := p.openPage(browser.Start(t))
	row := fmt.Sprintf(`[data-uuid="%s"]`, missed)
	tab.awaitText(row, "Not sent")
	tab.checkLayout("publishing-missed")
	tab.press(row + " .dismiss")
	p.await(missed, "absent")
	p.await(sent, "published freed")
	tube.await(t, "Sent:1")

	tab.press(".disconnect")
	tab.press("#remove-copies")
	tab.checkLayout("publishing-disconnect")
	tab.press("#confirm-yes")
	tube.await(t)
}

func TestPublishingReusesLive(t *testing.T) {
	parallel(t, 8*time.Second)
	tube := startStandIn(t, peertube.State{})
	p := newSite(t, node.Options{}).connectDestination(tube.login())
	first, _ := p.createLive("First", nil)
	p.switchLive(first.UUID, true)
	p.await(first.UUID, "preparing live_disabled")
	tube.fail(peertube.LostReply, func(r *http.Request) bool { return r.Method == http.MethodPost })
	tube.Do(func(s *peertube.State) { s.RTMP = p.node.Server() })
	link := p.await(first.UUID, "waiting")
	tube.await(t, "First:1")
	tube.heal()

	tube.Do(func(s *peertube.State) { s.Videos[0].OnAir = true })
	p.edit(first.UUID, "privacy", 2)
	_, err := p.node.AwaitLog(waitContext(t), "publishing waits", "refused")
	assert.NoError(t, err)
	tube.Do(func(s *peertube.State) { s.Videos[0].OnAir = false })
	tube.await(t, "First:3")

	second, _ := p.createLive("Second", nil)
	p.switchLive(second.UUID, true)
	if got := p.await(second.UUID, "waiting"); got != link {
		t.Errorf("the second stream is at %s, want %s", got, link)
	}
	p.switchLive(second.UUID, false)
	p.switchLive(first.UUID, true)
	if p.await(first.UUID, "waiting") == link {
		t.Error("an unlisted stream has a link that was public")
	}
	tube.await(t, "First:2")
}

// firstPlaylist returns the UUIDs of the videos in the playlist of root's channel.
func (h *site) firstPlaylist() (videos []string) {
	var playlists struct{ Data []struct{ UUID string } }
	h.mustCall(http.MethodGet, "/api/v1/video-channels/root_channel/video-playlists", nil, &playlists)
	var elements struct {
		Data []struct{ Video struct{ UUID string } }
	}
	h.mustCall(http.MethodGet, "/api/v1/video-playlists/"+playlists.Data[0].UUID+"/videos", nil, &elements)
	for _, e := range elements.Data {
		videos = append(videos, e.Video.UUID)
	}
	return videos
}

func TestPublishingToShoal(t *testing.T) {
	parallel(t, 20*time.Second)
	there := newSite(t, node.Options{})
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: there.node.HTTP})
	proxy.ModifyResponse = func(r *http.Response) error {
		if peertube.IsLastChunk(r.Request) {
			return errors.New("the last reply of every upload is lost")
		}
		return nil
	}
	front := httptest.NewServer(proxy)
	t.Cleanup(front.Close)
	login := map[string]any{"kind": "peertube", "url": front.URL, "username": "root", "password": node.RootPassword}
	p := newSite(t, node.Options{}).connectDestination(login)
	talks := p.recordTalks(2)
	talk := talks[0]
	p.act("publish", talks[1])
	second := path.Base(p.await(talks[1], "published"))
	p.addWelcomeCaption(talk, "en")
	p.publishChannel()
	copied := path.Base(p.await(talk, "published"))
	if got, want := there.decodeTalks([]talkReplay{{UUID: copied}}), p.decodeTalks([]talkReplay{{UUID: talk}}); got.Video != want.Video {
		t.Errorf("the copy has %d frames, want %d", got.Video, want.Video)
	}
	there.savedCaptions(copied)
	awaitBody(t, there.node, "/api/v1/videos/"+copied, "The speaker")
	if got := there.firstPlaylist(); !slices.Equal(got, []string{copied, second}) {
		t.Errorf("the playlist has %q, want the talks in their order", got)
	}
	p.edit(talks[1], "privacy", 2)
	p.await(talks[1], "published")
	if got := there.firstPlaylist(); !slices.Equal(got, []string{copied}) {
		t.Errorf("the playlist has %q, want only the public talk", got)
	}

	audio := p.recordAudio("Interview", "aac")
	audioCopy := path.Base(p.await(audio, "published"))
	p.mustCall(http.MethodDelete, p.path, nil, nil)
	p.expectStatus(p.Account, http.StatusNotFound, http.MethodDelete, p.path, nil)
	p.mustCall(http.MethodDelete, "/api/v1/videos/"+audio, nil, nil)
	p.edit(talk, "name", "Renamed")
	p.connectDestination(login).publishChannel()
	if again := path.Base(p.await(talk, "published")); again != copied || there.video(copied).Name != "Renamed" {
		t.Errorf("after connecting again, the copy is %s, want %s with the new name", again, copied)
	}
	p.await(audio, "absent")
	there.expectStatus(there.Account, http.StatusNotFound, http.MethodGet, "/api/v1/videos/"+audioCopy, nil) // deleted while disconnected

	p.edit(talk, "privacy", 4)
	there.awaitVideo(copied, "private", func(v video) bool { return v.Privacy.ID == 3 })
	p.mustCall(http.MethodDelete, "/api/v1/videos/"+talk, nil, nil)
	p.await(talk, "absent")
	there.expectStatus(there.Account, http.StatusNotFound, http.MethodGet, "/api/v1/videos/"+copied, nil)

	stream, in := p.createLive("Concert", nil)
	p.switchLive(stream.UUID, true)
	p.startEncoder(stream, in, "25 small", 0)
	live := path.Base(p.await(stream.UUID, "running"))
	there.awaitPlayable(live)
	p.edit(stream.UUID, "privacy", 3)
	awaitBody(t, p.node, "/metrics", "shoal_restream_connections 0")
	there.awaitVideo(live, "private", func(v video) bool { return v.Name == "Concert" && v.Privacy.ID == 3 })
}

func TestPublishingToWebDAV(t *testing.T) {
	parallel(t, 5*time.Second)
	address, dir := foreign.FreeAddress(t), t.TempDir()
	foreign.NginxWebDAV(t, address, dir, "user", peertube.Password)
	login := func() map[string]any {
		return map[string]any{"kind": "webdav", "url": "http://" + address + "/Our talks", "username": "user", "password": peertube.Password}
	}
	h := newSite(t, node.Options{})
	h.expectLoginError(login(), "password", "wrong", "remote_login")
	p := h.connectDestination(login())
	replay := p.recordAtOnce(nil, "../Été: 100% #1?")
	p.addWelcomeCaption(replay, "fr")
	p.act("publish", replay)
	p.await(replay, "published")
	files, _ := filepath.Glob(dir + "/Our talks/*/Été 100 1.*")
	if len(files) != 4 {
		t.Fatalf("got %q, want captions, a thumbnail, the video and its description", files)
	}
	if data, err := os.ReadFile(files[2]); !bytes.Equal(data, p.downloadOf(replay)) {
		t.Errorf("%s differs from the download: %v", files[2], err)
	}
	p.mustCall(http.MethodPut, "/api/v1/shoal/videos/"+replay+"/trim", map[string]any{"start": 1500}, nil)
	p.await(replay, "published")
	files, _ = filepath.Glob(dir + "/Our talks/*/*.mp4")
	if len(files) != 1 {
		t.Fatalf("after the trim: %q, want one video", files)
	}
	if data, err := os.ReadFile(files[0]); !bytes.Equal(data, p.downloadOf(replay)) {
		t.Errorf("%s differs from the trimmed download: %v", files[0], err)
	}
	p.edit(replay, "privacy", 2)
	p.await(replay, "absent")
	if left, _ := filepath.Glob(dir + "/*/*"); len(left) > 0 {
		t.Errorf("after the restriction: %q", left)
	}
}
