//go:build linux

//shoal:test playback

package acceptance

import (
	"errors"
	"net/http"
	"testing"
	"time"

	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/whepclient"
)

func probeWHEP(c *probeClient) (found []*modelBroadcast) {
	client, err := whepclient.Dial(c.t.Context(), c.node.URL("/whep/"+c.video.uuid+c.query), whepclient.Options{NoAudio: true})
	if e, ok := errors.AsType[*whepclient.StatusError](err); ok && (e.Status == http.StatusForbidden || e.Status == http.StatusNotFound) {
		return nil
	}
	assert.NoError(c.t, err)
	defer client.Close()
	// A stream that has lost its encoder accepts the session but may send nothing.
	for deadline := time.Now().Add(3 * time.Second); len(found) == 0 && !client.Closed() && time.Now().Before(deadline); {
		time.Sleep(5 * time.Millisecond)
		found = c.watermarks(client.Video.H264())
	}
	return found
}

// TestWHEPMadePrivate checks that sessions sharing one stream keep their own access rights.
func TestWHEPMadePrivate(t *testing.T) {
	parallel(t, 3*time.Second)
	h := newSite(t, whepOptions())
	v, in := h.createLive("Rehearsal", nil)
	runPublisher(t, &encoder.Publisher{URL: in.address(), Source: clip(t, "25 small").Loop()})
	h.awaitPlayable(v.UUID)
	watch := func(token string) *whepclient.Client {
		c, err := whepclient.Dial(waitContext(t), h.node.URL("/whep/"+v.UUID), whepclient.Options{NoAudio: true, Token: token})
		assert.NoError(t, err)
		t.Cleanup(c.Close)
		h.waitFor("video arrives", func() bool { return c.Video.Bytes.Load() > 0 })
		return c
	}
	anonymous := watch("")
	h.mustCall(http.MethodPut, "/api/v1/videos/"+v.UUID, map[string]any{"privacy": 3}, nil)
	var token struct{ Files struct{ Token string } }
	h.mustCall(http.MethodPost, "/api/v1/videos/"+v.UUID+"/token", nil, &token)
	owner := watch(token.Files.Token)
	h.waitFor("the anonymous viewer is disconnected", anonymous.Closed)
	received := owner.Video.Bytes.Load()
	h.waitFor("the owner keeps watching", func() bool { return owner.Video.Bytes.Load() > received })
}
