package web_test

import (
	"encoding/pem"
	"image"
	"image/jpeg"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"shoal/federation/activitypub"
	"shoal/federation/actors/actorstest"
	"shoal/internal/testkit/assert"
)

// publicHost is the name under which a node federates. Nothing resolves it: remote instances send
// their activities to the node's own address.
const publicHost = "tv.harbour.example"

// federationFlags let a node federate with the instances that tests start on loopback.
func federationFlags(t testing.TB) []string {
	t.Helper()
	s := httptest.NewTLSServer(nil) // all such servers have the same certificate
	defer s.Close()
	roots := filepath.Join(t.TempDir(), "roots.pem")
	assert.NoError(t, os.WriteFile(roots, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw}), 0o600))
	return []string{"--public-url", "https://" + publicHost, "--federation.private", "127.0.0.1/32", "--federation.roots", roots}
}

// remoteInstance is a simulated PeerTube instance with the account alice and the channel venue.
type remoteInstance struct {
	*actorstest.Instance
	site *site
}

func (s *site) newRemoteInstance() remoteInstance {
	r := remoteInstance{actorstest.New(s.t), s}
	r.Handle("/thumbnail.jpg", func(w http.ResponseWriter, _ *http.Request) {
		_ = jpeg.Encode(w, image.NewGray(image.Rect(0, 0, 280, 157)), nil) // fails only if the node is gone
	})
	return r
}

// actor is the ID of the instance's own actor.
func (r remoteInstance) actor() string { return r.Instance.Instance.ID }

// send delivers an activity to the node.
func (r remoteInstance) send(a *activitypub.Activity) {
	t := r.site.t
	t.Helper()
	req := actorstest.Signed(t, "https://"+publicHost+"/inbox", a.Actor, a, actorstest.Key(), time.Now())
	req.Host, req.URL.Scheme, req.URL.Host = publicHost, "http", strings.TrimPrefix(r.site.base, "http://")
	res, err := http.DefaultTransport.RoundTrip(req)
	assert.NoError(t, err)
	defer res.Body.Close()
	if res.StatusCode != http.StatusNoContent {
		t.Fatalf("deliver %s: status %d", a.Type, res.StatusCode)
	}
}

// follow makes an actor follow a path on the node, such as "/accounts/peertube".
func (r remoteInstance) follow(actor, path string) {
	r.site.t.Helper()
	r.send(r.Follow(actor, "https://"+publicHost+path, "1"))
}

// followRequest waits until the node asks to follow the instance.
func (r remoteInstance) followRequest() (follow *activitypub.Activity) {
	r.site.t.Helper()
	eventually(r.site.t, func() string {
		for _, body := range r.Received() {
			if a, err := activitypub.DecodeActivity(body); err == nil && a.Type == activitypub.TypeFollow {
				follow = a
				return ""
			}
		}
		return "the node has not sent a Follow"
	})
	return follow
}

// requestFollow makes the node ask to follow the instance, and returns its request.
func (r remoteInstance) requestFollow() *activitypub.Activity {
	r.site.t.Helper()
	r.site.root.post("/server/following", object{"hosts": []string{r.Host()}})
	return r.followRequest()
}

// announce publishes a video, or a running stream if live is set, and returns its UUID.
func (r remoteInstance) announce(name, playlist string, live bool) string {
	r.site.t.Helper()
	now := time.Now()
	facts := activitypub.VideoFacts{
		UUID: uuid.NewString(), Account: "alice", Channel: "venue", Name: name, Comments: activitypub.CommentsOn,
		Published: now, Updated: now, Seconds: 60, HLS: &activitypub.HLSFacts{Playlist: playlist},
		Pictures: []activitypub.Image{{URL: r.URL + "/thumbnail.jpg", Width: 850, Height: 480}},
	}
	if live {
		facts.Seconds, facts.Live = 0, &activitypub.LiveFacts{Phase: activitypub.Running}
	}
	v, err := r.Video(facts)
	assert.NoError(r.site.t, err)
	r.ServeObject(v.ID, v)
	r.send(r.Announce(r.actor(), v.UUID, "1"))
	return v.UUID
}
