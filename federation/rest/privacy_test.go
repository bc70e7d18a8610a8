package rest

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"time"

	"shoal/federation/links"
	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/media"
	"shoal/internal/testkit/assert"
)

// TestPrivacy requests videos of every privacy level as every kind of user, on every route.
func TestPrivacy(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	hashes, err := s.auth.HashAll(t.Context(), []string{"open sesame"})
	assert.NoError(t, err)
	type callers struct{ visitor, otherUser, owner, moderator int }
	for _, tc := range []struct {
		privacy catalog.Privacy
		byUUID  callers
		byID    callers
		listed  string // callers who see it in lists
		token   bool   // whether its media needs a token
	}{
		{catalog.Public, callers{200, 200, 200, 200}, callers{200, 200, 200, 200}, "visitor stranger owner moderator", false},
		{catalog.Unlisted, callers{200, 200, 200, 200}, callers{401, 403, 200, 200}, "", false},
		{catalog.Private, callers{401, 403, 200, 200}, callers{401, 403, 200, 200}, "", true},
		{catalog.Internal, callers{401, 200, 200, 200}, callers{401, 200, 200, 200}, "stranger owner moderator", true},
		{catalog.PasswordProtected, callers{401, 403, 200, 200}, callers{401, 403, 200, 200}, "", true},
	} {
		name := fmt.Sprintf("Concert of privacy %d", tc.privacy)
		v := s.createStream("alice", func(n *catalog.NewLive) {
			n.Name, n.Privacy, n.Description = name, tc.privacy, "a secret"
			if tc.privacy == catalog.PasswordProtected {
				n.PasswordHashes = hashes
			}
		})
		s.begin(v)
		for _, by := range []struct {
			caller, as string
			uuid, id   int
		}{
			{"visitor", "", tc.byUUID.visitor, tc.byID.visitor},
			{"stranger", "bob", tc.byUUID.otherUser, tc.byID.otherUser},
			{"owner", "alice", tc.byUUID.owner, tc.byID.owner},
			{"moderator", "mod", tc.byUUID.moderator, tc.byID.moderator},
		} {
			for ref, status := range map[string]int{v.UUID: by.uuid, catalog.ShortUUID(v.UUID): by.uuid, fmt.Sprint(v.ID): by.id} {
				for _, path := range []string{"/api/v1/videos/%s", "/api/v1/videos/%s/description", "/api/v1/videos/%s/chapters", "/api/v1/videos/live/%s", "/api/v1/shoal/lives/%s"} {
					a := s.do(by.as, "GET", fmt.Sprintf(path, ref), nil).want(status)
					if status != 200 && (strings.Contains(a.Body.String(), name) || strings.Contains(a.Body.String(), "secret")) {
						t.Errorf("%s as %s reveals %s", a.call, by.caller, a.Body)
					}
				}
				s.do(by.as, "POST", "/api/v1/videos/"+ref+"/token", map[string]any{}).want(status)
				if status == 200 {
					status = 204
				}
				s.do(by.as, "POST", "/api/v1/videos/"+ref+"/views", map[string]any{"currentTime": 1}).want(status)
			}
			if by.uuid == 200 {
				live := s.do(by.as, "GET", "/api/v1/shoal/lives/"+v.UUID, nil)
				if got := strings.Contains(live.at("lowLatencyUrl").(string), "?videoFileToken="); got != tc.token {
					t.Errorf("privacy %d: the playlist is %v", tc.privacy, live.at("lowLatencyUrl"))
				}
				if cache := live.Header().Get("Cache-Control"); tc.token && cache != "private, no-store" {
					t.Errorf("privacy %d: Cache-Control is %s", tc.privacy, cache)
				}
			}
			if by.as == "bob" || by.as == "" {
				if a := s.do(by.as, "GET", "/api/v1/videos/live/"+v.UUID, nil); a.Code == 200 && a.at("streamKey") != nil {
					t.Errorf("%s gets the stream key", by.caller)
				}
			}
			listed := strings.Contains(tc.listed, by.caller)
			for _, path := range []string{
				"/api/v1/videos?isLive=true", "/api/v1/search/videos?search=concert", "/api/v1/video-channels/alice_channel/videos",
				"/api/v1/accounts/alice/videos?sort=-createdAt",
			} {
				if a := s.do(by.as, "GET", path, nil).want(200); strings.Contains(a.Body.String(), v.UUID) != listed {
					t.Errorf("%s as %s: privacy %d is listed: %v; want %v", a.call, by.caller, tc.privacy, !listed, listed)
				}
			}
			shown := s.do(by.as, "GET", "/api/v1/shoal/lives", nil).want(200)
			if want := listed || by.caller == "owner"; strings.Contains(shown.Body.String(), v.UUID) != want {
				t.Errorf("%s as %s: privacy %d is listed: %v; want %v", shown.call, by.caller, tc.privacy, !want, want)
			}
		}
	}
	for as, total := range map[string]int{"": 1, "bob": 2, "alice": 2, "mod": 2} {
		s.do(as, "GET", "/api/v1/videos", nil).want(200).wantFields("total", total)
	}
	s.do("mod", "GET", "/api/v1/videos?include=1&privacyOneOf=1&privacyOneOf=2&privacyOneOf=3&privacyOneOf=4&privacyOneOf=5", nil).want(200).wantFields("total", 5)
	s.do("bob", "GET", "/api/v1/videos?privacyOneOf=3", nil).wantProblem(http.StatusUnauthorized, "")
	s.do("alice", "GET", "/api/v1/users/me/videos", nil).want(200).wantFields("total", 5, "data.0.privacy.id", 5)
	s.do("bob", "GET", "/api/v1/users/me/videos", nil).want(200).wantFields("total", 0)
}

func TestVideoPassword(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	s.freezeClock()
	a := s.do("alice", "POST", "/api/v1/videos/live", map[string]any{
		"name": "For friends", "channelId": s.channel("alice"), "privacy": 5, "videoPasswords": []string{"open sesame", "let me in"},
	}).want(200)
	uuid := a.at("video.uuid").(string)
	path := "/api/v1/videos/" + uuid
	s.do("", "GET", path, nil).wantProblem(http.StatusUnauthorized, api.CodePasswordRequired)
	s.do("bob", "GET", path, nil).wantProblem(http.StatusForbidden, api.CodePasswordRequired)
	s.do("", "GET", path, nil, header("X-PeerTube-Video-Password", "closed")).wantProblem(http.StatusForbidden, "incorrect_video_password")
	right := header("x-peertube-video-password", "let me in")
	if got := s.do("", "GET", path, nil, right).want(200); got.Header().Get("Cache-Control") != "private, no-store" {
		t.Errorf("headers %v", got.Header())
	}

	byHeader := s.do("", "POST", path+"/token", nil, right).want(200).at("files.token").(string)
	byBody := s.do("", "POST", path+"/token", map[string]any{"password": "open sesame"}).want(200).at("files.token").(string)
	unlocked := s.do("", "POST", "/api/v1/shoal/lives/"+uuid+"/unlock", map[string]any{"password": "open sesame"}).want(200).at("token").(string)
	loggedIn := s.do("bob", "POST", "/api/v1/shoal/lives/"+uuid+"/unlock", map[string]any{"password": "open sesame"}).want(200).at("token").(string)
	for _, token := range []string{byHeader, byBody, unlocked, loggedIn} {
		live := s.do("", "GET", "/api/v1/shoal/lives/"+uuid+"?videoFileToken="+token, nil).want(200)
		if !strings.Contains(live.at("classicUrl").(string), "videoFileToken=") {
			t.Errorf("the playlist is %v", live.at("classicUrl"))
		}
	}
	s.do("", "GET", path+"?videoFileToken=void", nil).wantProblem(http.StatusForbidden, "invalid_media_token")
	s.do("", "POST", "/api/v1/shoal/lives/"+uuid+"/unlock", map[string]any{"password": "closed"}).wantProblem(http.StatusForbidden, "incorrect_video_password")

	// Changing the password revokes the old one's tokens.
	s.do("alice", "PUT", path, map[string]any{"videoPasswords": []string{"other"}}).want(204)
	s.do("", "GET", path+"?videoFileToken="+unlocked, nil).wantProblem(http.StatusForbidden, "invalid_media_token")
	s.do("", "GET", path, nil, right).wantProblem(http.StatusForbidden, "incorrect_video_password")
	s.do("", "GET", path, nil, header("x-peertube-video-password", "other")).want(200)

	for n := 0; ; n++ {
		a := s.do("", "POST", "/api/v1/shoal/lives/"+uuid+"/unlock", map[string]any{"password": "guess"})
		if a.Code == http.StatusForbidden && n < 70 {
			continue
		}
		a.wantProblem(http.StatusTooManyRequests, api.CodeTooManyRequests)
		break
	}

	s.do("alice", "PUT", path, map[string]any{"privacy": 1}).want(204)
	s.do("", "GET", path, nil).want(200)
	s.do("", "POST", "/api/v1/shoal/lives/"+uuid+"/unlock", map[string]any{"password": "whatever"}).want(200)
	s.do("alice", "PUT", path, map[string]any{"privacy": 5}).wantInvalid("videoPasswords")
}

// TestConcurrentVideoPasswords checks that one user setting many passwords does not block logins.
func TestConcurrentVideoPasswords(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	v, token := s.createStream("alice"), s.token("alice")
	ctx, cancel := context.WithCancel(t.Context())
	var all sync.WaitGroup
	defer all.Wait()
	defer cancel()
	put := func(ctx context.Context, privacy int) int {
		body := fmt.Sprintf(`{"privacy": %d, "videoPasswords": ["open sesame"%s]}`, privacy, strings.Repeat(`, "let me in"`, 19))
		r := httptest.NewRequestWithContext(ctx, "PUT", "/api/v1/videos/"+v.UUID, strings.NewReader(body))
		r.Header.Set("Authorization", "Bearer "+token)
		r.Header.Set("Content-Type", api.TypeJSON)
		w := httptest.NewRecorder()
		s.api.ServeHTTP(w, r)
		return w.Code
	}
	for range 50 {
		all.Go(func() {
			if code := put(ctx, 5); code == http.StatusTooManyRequests {
				t.Error("the password hashing queue is full")
			}
		})
	}
	for range 5 {
		_, err := s.auth.LogIn(t.Context(), "bob", password, netip.MustParseAddr("192.0.2.8"))
		assert.NoError(t, err)
	}
	cancel()
	all.Wait()

	done, err := s.api.passwordHashSlots.Acquire(t.Context(), s.users["alice"].ID)
	assert.NoError(t, err)
	defer done()
	if code := put(t.Context(), 1); code != http.StatusNoContent {
		t.Errorf("passwords of a public video, which has none: %d", code)
	}
}

// TestThumbnailPrivacy requests the thumbnails of every privacy level as every kind of user.
func TestThumbnailPrivacy(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	hashes, err := s.auth.HashAll(t.Context(), []string{"open sesame"})
	assert.NoError(t, err)
	for privacy, seen := range map[catalog.Privacy]string{
		catalog.Public:            "visitor bob alice mod",
		catalog.Unlisted:          "visitor bob alice mod",
		catalog.Private:           "alice mod",
		catalog.Internal:          "bob alice mod",
		catalog.PasswordProtected: "alice mod",
	} {
		v := s.createStream("alice", func(n *catalog.NewLive) {
			n.Privacy = privacy
			if privacy == catalog.PasswordProtected {
				n.PasswordHashes = hashes
			}
		})
		token, _, err := s.auth.MediaToken(t.Context(), &v, 0)
		assert.NoError(t, err)
		wantCache := func(a response) {
			t.Helper()
			want := "private, no-cache"
			if privacy == catalog.Public || privacy == catalog.Unlisted {
				want = "public, max-age=60"
			}
			if got := a.Header().Get("Cache-Control"); got != want {
				t.Errorf("privacy %d: Cache-Control is %s; want %s", privacy, got, want)
			}
		}
		for _, preview := range []bool{false, true} {
			path := links.Thumbnail(&v, preview)
			for _, as := range []string{"visitor", "bob", "alice", "mod"} {
				caller := strings.TrimPrefix(as, "visitor")
				if strings.Contains(seen, as) {
					a := s.do(caller, "GET", path, nil).want(200)
					wantCache(a)
					s.do(caller, "GET", path, nil, header("If-None-Match", a.Header().Get("Etag"))).want(http.StatusNotModified)
				} else {
					for _, query := range []string{"", "?videoFileToken=void"} {
						s.do(caller, "GET", path+query, nil, header("If-None-Match", "*")).wantProblem(http.StatusNotFound, "")
					}
				}
				wantCache(s.do(caller, "GET", path+"?videoFileToken="+token, nil).want(200))
			}
			if strings.Contains(seen, "alice") { // browsers send the cookie with image requests
				s.do("", "GET", path, nil, header("Cookie", "shoal_access="+s.token("alice"))).want(200)
			}
		}
	}
}

// thumbnailURLs returns the URLs that a visitor gets with the given query or headers.
func (s *fixture) thumbnailURLs(uuid, query string, options ...option) []string {
	s.t.Helper()
	video := s.do("", "GET", "/api/v1/videos/"+uuid+query, nil, options...).want(200)
	live := s.do("", "GET", "/api/v1/shoal/lives/"+uuid+query, nil, options...).want(200)
	return []string{video.at("thumbnailPath").(string), video.at("previewPath").(string), live.at("poster").(string)}
}

// TestTokensDoNotRenew checks that a request with a media token gets the same token back, including
// in thumbnail URLs.
func TestTokensDoNotRenew(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	hashes, err := s.auth.HashAll(t.Context(), []string{"open sesame"})
	assert.NoError(t, err)
	v := s.createStream("alice", func(n *catalog.NewLive) { n.Privacy, n.PasswordHashes = catalog.PasswordProtected, hashes })
	private := s.createStream("alice", func(n *catalog.NewLive) { n.Privacy = catalog.Private })
	for _, v := range []catalog.Video{v, private} {
		token, expires, err := s.auth.MediaToken(t.Context(), &v, time.Hour) // shorter than a new token's lifetime
		assert.NoError(t, err)
		query := "?videoFileToken=" + token
		want := expires.Format(time.RFC3339)
		s.do("", "POST", "/api/v1/videos/"+v.UUID+"/token"+query, map[string]any{}).want(200).wantFields("files.token", token, "files.expires", want)
		s.do("bob", "POST", "/api/v1/videos/"+v.UUID+"/token"+query, map[string]any{}).want(200).wantFields("files.token", token, "files.expires", want)
		s.do("", "GET", "/api/v1/shoal/lives/"+v.UUID+query, nil).want(200).wantFields("lowLatencyUrl", links.Media+v.UUID+"/master.m3u8"+query)
		if v.Privacy != catalog.PasswordProtected {
			s.do("", "POST", "/api/v1/shoal/lives/"+v.UUID+"/unlock"+query, map[string]any{"password": "any"}).want(200).wantFields("token", token, "expires", want)
		}
		for _, link := range s.thumbnailURLs(v.UUID, query) {
			if !strings.HasSuffix(link, query) {
				t.Errorf("thumbnail URL = %s", link)
			}
			s.do("", "GET", link, nil).want(200)
		}
		// A user who needs no token gets a new one, and thumbnail URLs without it.
		if got := s.do("alice", "POST", "/api/v1/videos/"+v.UUID+"/token"+query, map[string]any{}).want(200).at("files.token"); got == token {
			t.Error("the owner got the request's token back")
		}
		s.do("alice", "GET", "/api/v1/videos/"+v.UUID+query, nil).want(200).wantFields("previewPath", links.Thumbnail(&v, true))
	}
	for _, link := range s.thumbnailURLs(v.UUID, "", header(api.HeaderVideoPassword, "open sesame")) {
		s.do("", "GET", link, nil).want(200)
	}
}

// TestConfiguredStreams checks that streams from the configuration file are listed before they
// start.
func TestConfiguredStreams(t *testing.T) {
	t.Parallel()
	const uuid = "7b1f3a52-9c1d-4e0a-8f5e-2f6a1c0d9e11"
	s := newFixture(t, func(o *Options) {
		o.Declared = []media.LiveID{uuid, "00000000-0000-4000-8000-000000000001"}
		o.Encoders = []Encoder{{Live: uuid, Key: "a-stage-key"}}
		o.Hosts = func() []string { return []string{"192.0.2.77", "2001:db8::7"} }
	})
	err := s.catalog.Provision(t.Context(), "n1", []catalog.Declared{{UUID: uuid, Name: "stage", Title: "The stage", Key: "a-stage-key"}})
	assert.NoError(t, err)
	running := s.createStream("alice")
	s.begin(running)
	s.do("", "GET", "/api/v1/shoal/lives", nil).want(200).wantFields(
		"lives.0.uuid", running.UUID, "lives.0.state", "live", "lives.1.uuid", uuid, "lives.1.alias", "stage", "lives.1.state", "waiting", "lives.1.startedAt", nil, "lives.2", nil)
	s.do("", "GET", "/api/v1/shoal/lives/stage", nil).want(200).wantFields("uuid", uuid, "name", "The stage", "state", "waiting",
		"lowLatencyUrl", "/static/streaming-playlists/hls/"+uuid+"/master.m3u8")
	s.do("", "GET", "/api/v1/videos/stage", nil).want(200).wantFields("uuid", uuid, "shoal.alias", "stage")
	s.do("root", "GET", "/api/v1/videos/live/stage", nil).want(200).wantFields("shoal.declared", true, "streamKey", "a-stage-key",
		"shoal.rtmpUrls.1", "rtmp://192.0.2.77:1935/live", "shoal.rtmpUrls.2", "rtmp://[2001:db8::7]:1935/live")

	node := s.do("", "GET", "/api/v1/shoal/node", nil).want(200)
	node.wantFields("version", "1.2.3", "rtmpPort", 1935, "setUp", false, "hosts", nil, "language", "en")
	node.wantFields("encoder.0.live", uuid, "encoder.0.key", "")
	s.do("alice", "GET", "/api/v1/shoal/node", nil).want(200).wantFields("encoder.0.key", "")
	s.do("root", "GET", "/api/v1/shoal/node", nil).want(200).wantFields("encoder.0.key", "a-stage-key")
	if node.Header().Get("Access-Control-Allow-Origin") != "" {
		t.Error("pages of other sites may read the node's keys")
	}
	for host, want := range map[string]any{"localhost:8080": "192.0.2.77", "127.0.0.1": "192.0.2.77", "[::1]:80": "192.0.2.77", "live.example": nil} {
		s.host, s.from = host, "127.0.0.1:4000"
		s.do("", "GET", "/api/v1/shoal/node", nil).want(200).wantFields("hosts.0", want)
		s.from = "192.0.2.7:4000"
		s.do("", "GET", "/api/v1/shoal/node", nil).want(200).wantFields("hosts.0", nil)
	}
}
