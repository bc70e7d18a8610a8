//go:build linux

package acceptance

import (
	"errors"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

// TestPrivacy checks, for each privacy level, who can access a stream's pages, API and media.
func TestPrivacy(t *testing.T) {
	parallel(t, 10*time.Second)
	clip(t, "25")
	h := newSite(t, node.Options{})
	h.mustCall(http.MethodPost, "/api/v1/users", map[string]any{
		"username": "guest", "email": "guest@example.org", "password": "a-password-for-guest", "role": 2, "videoQuota": -1, "videoQuotaDaily": -1,
	}, nil)
	guest, err := h.node.LogIn(waitContext(t), "guest", "a-password-for-guest")
	assert.NoError(t, err)
	const secret = "open sesame"
	for _, tt := range []struct {
		name              string
		privacy           int
		anonymous, guests bool // has access without a password
	}{
		{"public", 1, true, true},
		{"unlisted", 2, true, true},
		{"private", 3, false, false},
		{"internal", 4, false, true},
		{"with a password", 5, false, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			h := &site{T: t, node: h.node, Account: h.Account, channel: h.channel}
			more := map[string]any{"privacy": tt.privacy, "permanentLive": true, "saveReplay": false}
			if tt.privacy == 5 {
				more["videoPasswords"] = []string{secret}
			}
			v, in := h.createLive("Live that is "+tt.name, more)
			defer func() { _ = h.Call(t.Context(), http.MethodPost, "/api/v1/shoal/studio/"+v.UUID+"/end", nil, nil) }()
			p, err := startFFmpeg(t, "25", in.address())
			assert.NoError(t, err)
			h.awaitVideo(v.UUID, "on the air", onAir)
			var token struct {
				Files struct {
					Token string `json:"token"`
				} `json:"files"`
			}
			path := "/api/v1/videos/" + v.UUID
			for who, allowed := range map[*node.Account]bool{h.node.Anonymous(): tt.anonymous, guest: tt.guests, h.Account: true} {
				err := who.Call(waitContext(t), http.MethodGet, path, nil, nil)
				if (err == nil) != allowed {
					t.Errorf("access: %v, want allowed = %v", err, allowed)
				}
				var list struct {
					Data []video `json:"data"`
				}
				if err := who.Call(waitContext(t), http.MethodGet, "/api/v1/videos?isLive=true&count=100", nil, &list); err != nil {
					t.Error(err)
				}
				listed := false
				for _, other := range list.Data {
					listed = listed || other.UUID == v.UUID
				}
				if wanted := tt.privacy == 1 || tt.privacy == 4 && allowed; listed && !wanted {
					t.Errorf("the video is listed")
				}
			}
			h.mustCall(http.MethodPost, path+"/token", nil, &token)
			if tt.privacy == 5 {
				h.expectStatus(h.node.Anonymous(), http.StatusForbidden, http.MethodPost, "/api/v1/shoal/lives/"+v.UUID+"/unlock", map[string]any{"password": "wrong"})
				var unlocked struct {
					Token string `json:"token"`
				}
				if err := h.node.Anonymous().Call(waitContext(t), http.MethodPost, "/api/v1/shoal/lives/"+v.UUID+"/unlock", map[string]any{"password": secret}, &unlocked); err != nil {
					t.Error(err)
				}
				token.Files.Token = unlocked.Token
			}
			h.checkMediaAccess(v, tt.anonymous, token.Files.Token)
			if err := p.stop(syscall.SIGINT); err != nil {
				t.Error(err)
			}
		})
	}
}

var address = regexp.MustCompile(`URI="([^"]+)"|(?m)^([^#\n]\S*)$`)

// checkMediaAccess fetches every URL in a stream's playlists, with and without a token.
func (h *site) checkMediaAccess(v video, open bool, token string) {
	h.Helper()
	root := h.node.URL("/static/streaming-playlists/hls/" + v.UUID + "/")
	query := "?videoFileToken=" + url.QueryEscape(token)
	if open {
		query = ""
	}
	h.waitFor("the stream is playable", func() bool {
		status, _, err := h.node.Get(waitContext(h.T), root+"audio.m3u8"+query)
		return err == nil && status == http.StatusOK
	})
	base, err := url.Parse(root)
	assert.NoError(h, err)
	seen := map[string]bool{}
	todo := []string{"master.m3u8" + query}
	for len(todo) > 0 && len(seen) < 40 {
		name := todo[0]
		todo = todo[1:]
		at, err := base.Parse(name)
		assert.NoError(h, err)
		if seen[at.String()] {
			continue
		}
		seen[at.String()] = true
		body := string(h.mustGet(waitContext(h.T), at.String()))
		if bare, _, _ := strings.Cut(at.String(), "?"); !open {
			for _, with := range []string{bare, bare + "?videoFileToken=", bare + "?videoFileToken=" + strings.ToUpper(token)} {
				status, _, err := h.node.Get(waitContext(h.T), with)
				if err != nil || status != http.StatusForbidden {
					h.Errorf("%s without the token: status %d, %v; want 403", with, status, err)
				}
			}
		}
		if strings.Contains(name, ".m3u8") {
			for _, m := range address.FindAllStringSubmatch(body, -1) {
				if strings.Contains(m[0], "m3u8") || !strings.Contains(body, "PRELOAD-HINT:TYPE=PART,"+m[0]) {
					todo = append(todo, m[1]+m[2])
				}
			}
		}
	}
	if len(seen) < 5 {
		h.Errorf("only %d URLs were found from the multivariant playlist", len(seen))
	}
}

// TestIdle checks that an idle node writes nothing to disk.
//
//shoal:test idle
func TestIdle(t *testing.T) {
	length := testenv.Scale(20*time.Second, 10*time.Minute)
	parallel(t, length+5*time.Second)
	h := newSite(t, node.Options{Lives: []string{"stage"}})
	// Without this backup, the node would make its first one during the test.
	err := h.Call(t.Context(), http.MethodPost, "/api/v1/shoal/backups", nil, nil)
	assert.NoError(t, err)
	before, since := diskWrites(t, h.node)
	for range 10 { // let the startup writes finish
		h.sleep(3 * time.Second)
		was := before
		if before, since = diskWrites(t, h.node); before == was {
			break
		}
	}
	h.sleep(length)
	after, last := diskWrites(t, h.node)
	if after != before || !last.Equal(since) {
		t.Errorf("in %v the node wrote %d bytes; the latest modification time advanced by %v", length, after-before, last.Sub(since))
	}
	t.Logf("%s bytes in %v", strconv.FormatInt(after-before, 10), length)
}

// diskWrites returns the bytes that a node has written since it started, and its files' latest
// modification time.
func diskWrites(t *testing.T, n *node.Node) (bytes int64, newest time.Time) {
	t.Helper()
	bytes, err := n.Written()
	assert.NoError(t, err)
	err = filepath.WalkDir(n.Data, func(path string, d os.DirEntry, err error) error {
		if err != nil {
			return err
		}
		i, err := d.Info()
		if err == nil && i.ModTime().After(newest) {
			newest = i.ModTime()
		}
		return err
	})
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		t.Fatal(err)
	}
	return bytes, newest
}

// TestPrivateReplay checks access to the playlists, files and download of a private replay.
func TestPrivateReplay(t *testing.T) {
	parallel(t, 10*time.Second)
	clip(t, "25")
	h := newSite(t, node.Options{})
	v, in := h.createLive("For the family", map[string]any{"privacy": 3, "replaySettings": map[string]any{"privacy": 3}})
	h.awaitEncoderExit(h.startPrivateEncoder(v, in, 5))
	replay, _ := h.awaitVideo(v.UUID, "a replay", isReplay)
	var token struct {
		Files struct {
			Token string `json:"token"`
		} `json:"files"`
	}
	h.mustCall(http.MethodPost, "/api/v1/videos/"+v.UUID+"/token", nil, &token)
	query := "?videoFileToken=" + url.QueryEscape(token.Files.Token)
	master := replay.StreamingPlaylists[0].PlaylistURL
	base, err := url.Parse(master)
	assert.NoError(t, err)
	file := replay.StreamingPlaylists[0].Files[0]
	todo, seen := []string{master + query, file.URL + query, file.Download + query}, map[string]bool{}
	for len(todo) > 0 {
		name := todo[0]
		todo = todo[1:]
		at, err := base.Parse(name)
		assert.NoError(t, err)
		if seen[at.String()] {
			continue
		}
		seen[at.String()] = true
		body := string(h.mustGet(waitContext(t), at.String()))
		bare, _, _ := strings.Cut(at.String(), "?")
		for _, with := range []string{bare, bare + "?videoFileToken=x"} {
			if status, _, err := h.node.Get(waitContext(t), with); err != nil || status != http.StatusForbidden {
				t.Errorf("%s without the token: status %d, %v; want 403", with, status, err)
			}
		}
		if strings.Contains(name, ".m3u8") {
			for _, m := range address.FindAllStringSubmatch(body, -1) {
				todo = append(todo, m[1]+m[2])
			}
		}
	}
	if len(seen) < 6 {
		t.Errorf("only %d URLs were found", len(seen))
	}
	if status, _, err := h.node.Get(waitContext(t), h.node.URL("/api/v1/videos/"+v.UUID)); err != nil || status == http.StatusOK {
		t.Errorf("an anonymous client can read the video: status %d, %v", status, err)
	}
}

// startPrivateEncoder is like startEncoder for a stream that requires a token.
func (h *site) startPrivateEncoder(v video, in ingestEndpoint, seconds int) *program {
	h.Helper()
	p, err := startFFmpeg(h.T, "25", in.address(), "-t", strconv.Itoa(seconds))
	assert.NoError(h, err)
	h.awaitVideo(v.UUID, "on the air", onAir)
	return p
}
