package rest

import (
	"bytes"
	"fmt"
	"image"
	"image/jpeg"
	"image/png"
	"strings"
	"testing"

	"shoal/internal/catalog"
	"shoal/internal/testkit/assert"
)

// uploadImage uploads an avatar or banner as PeerTube's clients do.
func (s *fixture) uploadImage(as, path, field string, picture []byte) response {
	s.t.Helper()
	body, kind := form(s.t, nil, map[string][]byte{field: picture})
	return s.do(as, "POST", "/api/v1"+path, body, kind)
}

func TestAvatarsAndBanners(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	s.freezeClock()
	v := s.createStream("alice")
	s.begin(v)
	s.do("alice", "POST", "/api/v1/videos/"+v.UUID+"/comment-threads", map[string]any{"text": "Hello"}).want(200)
	var b bytes.Buffer
	assert.NoError(t, png.Encode(&b, image.NewGray(image.Rect(0, 0, 40, 30))))
	picture := b.Bytes()

	for _, tc := range []struct {
		as, path, field string
		status          int
		shown           map[string]string // where the image appears
	}{
		{"alice", "/users/me/avatar", "avatarfile", 200, map[string]string{
			"/users/me": "account.avatars", "/accounts/alice": "avatars", "/videos": "data.0.account.avatars", "/videos/" + v.UUID: "account.avatars",
			"/videos/" + v.UUID + "/comment-threads": "data.0.account.avatars", "/video-channels/alice_channel": "ownerAccount.avatars",
		}},
		{"alice", "/video-channels/alice_channel/avatar", "avatarfile", 200, map[string]string{
			"/video-channels/alice_channel": "avatars", "/videos": "data.0.channel.avatars", "/videos/" + v.UUID: "channel.avatars", "/users/me": "videoChannels.0.avatars",
		}},
		{"mod", "/video-channels/alice_channel/banner", "bannerfile", 200, map[string]string{"/video-channels/alice_channel": "banners", "/videos/" + v.UUID: "channel.banners"}},
		{"root", "/config/instance-avatar", "avatarfile", 204, map[string]string{"/config": "instance.avatars", "/config/about": "instance.avatars"}},
		{"root", "/config/instance-banner", "bannerfile", 204, map[string]string{"/config": "instance.banners"}},
	} {
		s.uploadImage(tc.as, tc.path+"/pick", tc.field, picture).want(tc.status)
		for where, at := range tc.shown {
			first := s.do("alice", "GET", "/api/v1"+where, nil).want(200).at(at + ".0")
			file, ok := first.(map[string]any)
			if !ok {
				t.Errorf("%s: %s has none in %s", tc.path, where, at)
				continue
			}
			got := s.do("", "GET", file["path"].(string), nil).want(200)
			c, err := jpeg.DecodeConfig(got.Body)
			if err != nil || float64(c.Width) != file["width"] || float64(c.Height) != file["height"] || !strings.Contains(got.Header().Get("Cache-Control"), "immutable") ||
				file["fileUrl"] != "http://"+s.host+file["path"].(string) || got.Header().Get("Access-Control-Allow-Origin") != "*" {
				t.Errorf("%s: %v, %+v, %v, %v", tc.path, file, c, err, got.Header())
			}
		}
		s.do(tc.as, "DELETE", "/api/v1"+tc.path, nil).want(204)
		for where, at := range tc.shown {
			if first := s.do("alice", "GET", "/api/v1"+where, nil).want(200).at(at + ".0"); first != nil {
				t.Errorf("%s is gone; %s has %v", tc.path, where, first)
			}
		}
	}
	s.uploadImage("bob", "/video-channels/alice_channel/avatar/pick", "avatarfile", picture).want(403)
	s.uploadImage("mod", "/config/instance-avatar/pick", "avatarfile", picture).want(403)
	s.uploadImage("", "/users/me/avatar/pick", "avatarfile", picture).want(401)
	s.uploadImage("bob", "/users/me/avatar/pick", "bannerfile", picture).wantInvalid("avatarfile")
	s.uploadImage("bob", "/users/me/avatar/pick", "avatarfile", []byte("GIF89a")).wantInvalid("avatarfile")
	bomb := bytes.Clone(picture)
	copy(bomb[16:], []byte{0, 0, 0xff, 0xff, 0, 0, 0xff, 0xff}) // the dimensions; this also breaks the checksum
	s.uploadImage("bob", "/users/me/avatar/pick", "avatarfile", bomb).wantInvalid("avatarfile")
	for range avatarBurst - 2 {
		s.api.avatarLimiter.allow(s.users["bob"].ID, s.api.server.Now())
	}
	s.uploadImage("bob", "/users/me/avatar/pick", "avatarfile", picture).want(429)
	for _, name := range []string{"", "x", strings.Repeat("a", 26) + "-48.jpg", "account-1-00000000", "channel-99-00000000", "channel-99999999999999999999-00000000"} {
		s.do("", "GET", "/lazy-static/avatars/"+name, nil).want(404)
	}
}

// TestRemoteAvatars checks that remote images are proxied by the node.
func TestRemoteAvatars(t *testing.T) {
	t.Parallel()
	a := &fakeRemote{}
	s := newFixture(t, func(o *Options) { o.Elsewhere, o.Assets = a, a })
	v := s.addRemoteVideo("1", func(v *catalog.Video) { v.Channel.Account.Avatar = "https://cdn.example/alice.png" })
	of := s.do("", "GET", "/api/v1/videos/"+v.UUID, nil).want(200)
	for at, want := range map[string]string{"channel.avatars": "https://tube.example/boats.webp", "account.avatars": "https://cdn.example/alice.png"} {
		path, _ := of.at(at + ".0.path").(string)
		got := s.do("", "GET", path, nil).want(200)
		if got.Body.String() != "picture at "+want || got.Header().Get("Content-Type") != "image/webp" || !strings.Contains(got.Header().Get("Cache-Control"), "immutable") {
			t.Errorf("%s: %s %v", path, got.Body, got.Header())
		}
		old := path[:len(path)-8] + "00000000"
		if got := s.do("", "GET", old, nil).want(200); strings.Contains(got.Header().Get("Cache-Control"), "immutable") {
			t.Errorf("%s: %v", old, got.Header())
		}
	}
	s.do("", "GET", fmt.Sprint(of.at("channel.banners.0.path")), nil).want(404)
	if got := s.do("", "GET", "/api/v1/shoal/lives/"+v.UUID, nil).want(200).at("channel.avatar"); got != of.at("channel.avatars.0.path") {
		t.Errorf("the page shows %v", got)
	}
}
