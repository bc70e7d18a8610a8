//go:build linux

package acceptance

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"math/big"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/foreign"
	"shoal/internal/testkit/node"
)

// certificate writes a self-signed certificate for 127.0.0.1, and returns a client that trusts it.
func certificate(t *testing.T) (cert, key string, client *http.Client) {
	t.Helper()
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	assert.NoError(t, err)
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "test"}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(24 * time.Hour),
		IsCA: true, BasicConstraintsValid: true, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}, KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, private.Public(), private)
	assert.NoError(t, err)
	secret, err := x509.MarshalPKCS8PrivateKey(private)
	assert.NoError(t, err)
	folder := t.TempDir()
	cert, key = filepath.Join(folder, "cert.pem"), filepath.Join(folder, "key.pem")
	for path, block := range map[string]*pem.Block{cert: {Type: "CERTIFICATE", Bytes: der}, key: {Type: "PRIVATE KEY", Bytes: secret}} {
		assert.NoError(t, os.WriteFile(path, pem.EncodeToMemory(block), 0o600))
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
	transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}
	t.Cleanup(transport.CloseIdleConnections)
	return cert, key, &http.Client{Transport: transport}
}

// instance is a site that federates under its own host name.
type instance struct {
	*site
	host string
}

// newInstancePair starts two instances that can reach each other.
func newInstancePair(t *testing.T) (a, b *instance) {
	t.Helper()
	cert, key, client := certificate(t)
	return newInstance(t, cert, key, client), newInstance(t, cert, key, client)
}

// newInstance starts an instance that serves cert and also trusts it as a root.
func newInstance(t *testing.T, cert, key string, client *http.Client) *instance {
	t.Helper()
	at := foreign.FreeAddress(t)
	i := &instance{newSite(t, node.Options{HTTP: client, Replay: true, Args: []string{
		"--https", at, "--tls.cert", cert, "--tls.key", key, "--public-url", "https://" + at,
		"--federation.private", "127.0.0.0/8", "--federation.roots", cert,
	}}), at}
	i.createSigningKey()
	return i
}

// createSigningKey fetches the instance's actor. The key is generated on first use, which on a busy
// machine takes longer than a remote instance waits.
func (i *instance) createSigningKey() {
	i.Helper()
	i.waitFor("the instance has a signing key", func() bool {
		res, err := i.Send(i.Context(), http.MethodGet, "/accounts/peertube", http.Header{"Accept": {activityJSON}}, nil, 0)
		if err != nil {
			return false
		}
		defer res.Body.Close()
		body, _ := io.ReadAll(res.Body)
		return bytes.Contains(body, []byte("publicKeyPem"))
	})
}

// follow is an entry in PeerTube's lists of follows.
type follow struct {
	State    string `json:"state"`
	Follower struct {
		Name string `json:"name"`
		Host string `json:"host"`
	} `json:"follower"`
	Following struct {
		Name string `json:"name"`
		Host string `json:"host"`
	} `json:"following"`
}

func (i *instance) follows(list string) (all []follow) {
	i.Helper()
	var reply struct {
		Data []follow `json:"data"`
	}
	i.mustCall(http.MethodGet, "/api/v1/server/"+list, nil, &reply)
	return reply.Data
}

// awaitRemoteVideo waits until a federated video satisfies a condition, and returns how long that
// took.
func (i *instance) awaitRemoteVideo(uuid, what string, match func(video) bool) (video, time.Duration) {
	i.Helper()
	var v video
	began := time.Now()
	if err := assert.Await(longContext(i.T), what, func() error {
		v = video{}
		if err := i.Call(i.Context(), http.MethodGet, "/api/v1/videos/"+uuid, nil, &v); err != nil {
			return err
		}
		if !match(v) {
			return errors.New("not yet")
		}
		return nil
	}); err != nil {
		i.Fatalf("%v: %+v\n%s", err, v, i.node.Log())
	}
	return v, time.Since(began)
}

// awaitVideoGone waits until a video no longer exists.
func (i *instance) awaitVideoGone(uuid string) {
	i.Helper()
	if err := assert.Await(longContext(i.T), "a video is gone", func() error {
		var refusal *node.StatusError
		if err := i.Call(i.Context(), http.MethodGet, "/api/v1/videos/"+uuid, nil, &video{}); !errors.As(err, &refusal) || refusal.Status != http.StatusNotFound {
			return errors.New("the video still exists")
		}
		return nil
	}); err != nil {
		i.Errorf("%v\n%s", err, i.node.Log())
	}
}

// checkRemoteViewer watches a local stream on a remote instance. Both must count one viewer.
func (i *instance) checkRemoteViewer(remote *instance, uuid string) {
	i.Helper()
	remote.mustCall(http.MethodPost, "/api/v1/videos/"+uuid+"/views", map[string]any{"currentTime": 1, "sessionId": "somebody"}, nil)
	for _, at := range []*instance{remote, i} {
		at.awaitRemoteVideo(uuid, "a remote viewer is counted", func(v video) bool { return v.Viewers == 1 })
	}
}

// checkSubscription subscribes a user to a remote channel and unfollows its instance. The channel's
// videos must stay, and new ones must arrive, until the user unsubscribes.
func (i *instance) checkSubscription(to *instance, before video) {
	i.Helper()
	const subscriptions = "/api/v1/users/me/subscriptions"
	channel := before.Channel.Name + "@" + to.host
	i.mustCall(http.MethodPost, subscriptions, map[string]any{"uri": channel}, nil)
	i.mustCall(http.MethodDelete, "/api/v1/server/following/"+to.host, nil, nil)
	if err := assert.Await(longContext(i.T), "only the channel is followed", func() error {
		if all := to.follows("followers"); len(all) != 1 || all[0].State != "accepted" || all[0].Following.Name != before.Channel.Name {
			return fmt.Errorf("the followers are %+v", all)
		}
		return nil
	}); err != nil {
		i.Fatalf("%v\n%s\n%s", err, i.node.Log(), to.node.Log())
	}
	if all := i.follows("following"); len(all) > 0 {
		i.Errorf("a user's subscription is publicly listed: %+v", all)
	}
	i.awaitRemoteVideo(before.UUID, "the channel's video is kept", func(video) bool { return true })
	live, in := to.createLive("A live for subscribers", nil)
	p := to.startEncoder(live, in, "25", 0)
	var list struct {
		Data []video `json:"data"`
	}
	if err := assert.Await(longContext(i.T), "the stream is listed under subscriptions", func() error {
		i.mustCall(http.MethodGet, subscriptions+"/videos?isLive=true", nil, &list)
		if len(list.Data) != 1 || list.Data[0].UUID != live.UUID {
			return errors.New("not yet")
		}
		return nil
	}); err != nil {
		i.Errorf("%v: %+v\n%s", err, list.Data, i.node.Log())
	}
	var me struct {
		Account struct {
			ID int `json:"id"`
		} `json:"account"`
	}
	i.mustCall(http.MethodGet, "/api/v1/users/me", nil, &me)
	var token struct {
		FeedToken string `json:"feedToken"`
	}
	i.mustCall(http.MethodGet, "/api/v1/users/me/scoped-tokens", nil, &token)
	feed := i.mustGet(waitContext(i.T), i.node.URL(fmt.Sprintf("/feeds/subscriptions.xml?accountId=%d&token=%s", me.Account.ID, token.FeedToken)))
	if !strings.Contains(string(feed), live.Name) {
		i.Errorf("the stream is missing from the feed: %s", feed)
	}
	to.awaitSegments(live.UUID, 1)
	to.stopEncoder(p)
	i.awaitRemoteVideo(live.UUID, "the replay has arrived", isReplay)
	i.mustCall(http.MethodDelete, subscriptions+"/"+channel, nil, nil)
	i.awaitVideoGone(live.UUID)
}

// addToPlaylist adds a video to a public playlist. The returned function waits until a remote
// instance has the playlist.
func (h *site) addToPlaylist(name string, v video) (wait func(remote *instance)) {
	var of struct {
		ID      int `json:"id"`
		Channel struct {
			ID int `json:"id"`
		} `json:"channel"`
	}
	h.mustCall(http.MethodGet, "/api/v1/videos/"+v.UUID, nil, &of)
	var created struct {
		List struct {
			UUID string `json:"uuid"`
		} `json:"videoPlaylist"`
	}
	h.mustCall(http.MethodPost, "/api/v1/video-playlists", map[string]any{"displayName": name, "privacy": 1, "videoChannelId": of.Channel.ID}, &created)
	at := "/api/v1/video-playlists/" + created.List.UUID
	h.mustCall(http.MethodPost, at+"/videos", map[string]any{"videoId": of.ID}, nil)
	return func(remote *instance) {
		remote.Helper()
		var in struct {
			Data []struct {
				Video video `json:"video"`
			} `json:"data"`
		}
		if err := assert.Await(longContext(h.T), "the playlist has reached the remote instance", func() error {
			if err := remote.Call(waitContext(h.T), http.MethodGet, at+"/videos", nil, &in); err != nil {
				return err
			}
			if len(in.Data) != 1 || in.Data[0].Video.UUID != v.UUID {
				return fmt.Errorf("got %+v", in.Data)
			}
			return nil
		}); err != nil {
			remote.Errorf("%v\n%s\n%s", err, h.node.Log(), remote.node.Log())
		}
	}
}

// TestFederation makes one instance follow another. The follower must see streams being created,
// starting, ending and becoming replays, and play them from their origin. They must disappear when
// they are deleted or unfollowed.
func TestFederation(t *testing.T) {
	parallel(t, 30*time.Second)
	clip(t, "25")
	a, b := newInstancePair(t)
	before, _ := a.createLive("Made before anybody followed", nil)
	b.mustCall(http.MethodPost, "/api/v1/server/following", map[string]any{"hosts": []string{a.host}}, nil)
	if err := assert.Await(longContext(t), "the follow is accepted", func() error {
		if all := b.follows("following"); len(all) != 1 || all[0].State != "accepted" || all[0].Following.Host != a.host {
			return errors.New("not yet")
		}
		return nil
	}); err != nil {
		t.Fatalf("%v: %+v\n%s\n%s", err, b.follows("following"), a.node.Log(), b.node.Log())
	}
	if all := a.follows("followers"); len(all) != 1 || all[0].Follower.Host != b.host || all[0].Follower.Name != "peertube" {
		t.Errorf("followers: %+v", all)
	}
	b.awaitRemoteVideo(before.UUID, "the earlier video is fetched", func(v video) bool { return v.Name == before.Name && v.IsLive && v.State.ID == waiting })

	lists := a.addToPlaylist("Boats", before)
	v, in := a.createLive("A live for others", nil)
	_, took := b.awaitRemoteVideo(v.UUID, "the new stream has arrived", func(v video) bool { return v.IsLive && v.State.ID == waiting })
	t.Logf("the new stream reached the follower after %v", took.Round(time.Millisecond))
	// b fetches a video for each Announce, and a late fetch would find the stream running before it is
	// announced. Activities arrive in order, so an edit shows that those fetches are over.
	a.mustCall(http.MethodPut, "/api/v1/videos/"+v.UUID, map[string]any{"description": "Doors open"}, nil)
	b.waitFor("the edit has arrived", func() bool { return b.videoDetails(v.UUID).Description == "Doors open" })
	start := time.Now().Add(time.Hour).Truncate(time.Second)
	a.mustCall(http.MethodPut, "/api/v1/videos/live/"+before.UUID, map[string]any{"schedules": []any{map[string]any{"startAt": start}}}, nil)
	b.waitFor("the start time has arrived", func() bool {
		var l struct{ ScheduledAt time.Time }
		b.mustCall(http.MethodGet, "/api/v1/shoal/lives/"+before.UUID, nil, &l)
		return l.ScheduledAt.Equal(start)
	})
	p := a.startEncoder(v, in, "25", 0)
	remote, took := b.awaitRemoteVideo(v.UUID, "the stream is live", onAir)
	t.Logf("the stream's start reached the follower after %v", took.Round(time.Millisecond))
	at := remote.StreamingPlaylists[0].PlaylistURL
	if u, err := url.Parse(at); err != nil || u.Host != a.host || !strings.HasSuffix(u.Path, "/classic.m3u8") {
		t.Errorf("playlist URL = %s, want one at the origin", at)
	}
	if n := a.classicSegments(v.UUID); n < 4 {
		t.Errorf("the stream was announced with %d segments, want 4", n)
	}
	if text := string(b.mustGet(waitContext(t), at)); !strings.Contains(text, "#EXT-X-STREAM-INF") {
		t.Errorf("the playlist: %s", text)
	}
	if img := b.mustGet(waitContext(t), b.node.URL(remote.ThumbnailPath)); !strings.HasPrefix(http.DetectContentType(img), "image/") {
		t.Errorf("the thumbnail (%d bytes) is not an image", len(img))
	}
	a.checkRemoteViewer(b, v.UUID)
	a.awaitSegments(v.UUID, 2)
	a.stopEncoder(p)
	replay, took := b.awaitRemoteVideo(v.UUID, "the replay has arrived", isReplay)
	t.Logf("the replay reached the follower %v after the encoder stopped", took.Round(time.Millisecond))
	if want := a.video(v.UUID).Duration; replay.Duration != want || want < 4 {
		t.Errorf("the replay lasts %d s on the follower and %d s at its origin", replay.Duration, want)
	}
	a.mustCall(http.MethodPut, "/api/v1/videos/"+v.UUID, map[string]any{"name": "Another name"}, nil)
	b.awaitRemoteVideo(v.UUID, "the new name is known", func(v video) bool { return v.Name == "Another name" })
	a.mustCall(http.MethodPost, "/api/v1/video-channels/root_channel/avatar/pick", node.Files{"avatarfile": b.mustGet(waitContext(t), b.node.URL(remote.PreviewPath))}, nil)
	seen, took := b.awaitRemoteVideo(before.UUID, "the channel's avatar has arrived", func(v video) bool { return len(v.Channel.Avatars) > 0 })
	t.Logf("the new avatar reached the follower after %v", took.Round(time.Millisecond))
	if img := b.mustGet(waitContext(t), b.node.URL(seen.Channel.Avatars[0].Path)); http.DetectContentType(img) != "image/jpeg" {
		t.Errorf("the avatar (%d bytes) is not a JPEG", len(img))
	}
	lists(b)
	a.mustCall(http.MethodDelete, "/api/v1/videos/"+v.UUID, nil, nil)
	b.awaitVideoGone(v.UUID)

	b.checkSubscription(a, before)
	b.awaitVideoGone(before.UUID)
	if err := assert.Await(longContext(t), "no follower remains", func() error {
		if len(a.follows("followers")) > 0 {
			return errors.New("a follower remains")
		}
		return nil
	}); err != nil {
		t.Errorf("%v\n%s", err, a.node.Log())
	}
}
