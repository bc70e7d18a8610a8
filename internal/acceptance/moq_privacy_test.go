//go:build linux

//shoal:test playback

package acceptance

import (
	"encoding/json"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/moqclient"
	"shoal/internal/testkit/node"
)

func listenerAddress(t testing.TB, n *node.Node, name string) string {
	var all map[string]string
	text, err := os.ReadFile(filepath.Join(n.Data, "addresses.json"))
	assert.NoError(t, errors.Join(err, json.Unmarshal(text, &all)))
	return all[name]
}

// videoOf returns a function that subscribes once the catalog is there, and returns the video so far.
func videoOf(c *moqclient.Client) func() []byte {
	var track string
	return func() []byte {
		if track == "" {
			for track = range c.Tracks("video") {
				c.Subscribe(track)
			}
		}
		return slices.Concat(c.Frames(track)...)
	}
}

func probeMoQ(scheme, listener string) probeFunc {
	return func(c *probeClient) (found []*modelBroadcast) {
		client, err := moqclient.Dial(c.t.Context(), scheme+"://"+listenerAddress(c.t, c.node, listener)+"/moq/"+c.video.uuid+c.query)
		if e, ok := errors.AsType[*moqclient.StatusError](err); ok && (e.Status == http.StatusForbidden || e.Status == http.StatusNotFound) {
			return nil
		}
		assert.NoError(c.t, err)
		defer client.Close()
		// A stream that has lost its encoder accepts the session but may send nothing.
		video := videoOf(client)
		for deadline := time.Now().Add(3 * time.Second); len(found) == 0 && client.CloseReason() == "" && time.Now().Before(deadline); {
			time.Sleep(5 * time.Millisecond)
			found = c.watermarks(video())
		}
		return found
	}
}

// TestMoQMadePrivate watches on a node that is not the encoder's.
func TestMoQMadePrivate(t *testing.T) {
	parallel(t, 8*time.Second)
	c := &cluster{t: t, nodes: []*node.Node{
		node.Start(t, node.Options{Args: []string{"--cluster.name", "n0"}}),
		node.Start(t, node.Options{Args: withMoQ("--cluster.name", "n1")}),
		node.Start(t, node.Options{Args: []string{"--cluster.name", "n2"}}),
	}}
	c.joinAll()
	h, edge := logInAsRoot(t, c.nodes[0]), c.nodes[1]
	v, in := h.createLive("Rehearsal", nil)
	runPublisher(t, &encoder.Publisher{URL: in.address(), Source: clip(t, "25 small").Loop()})
	h.awaitPlayable(v.UUID)
	watch := func(query string) (clients []*moqclient.Client) {
		for scheme, listener := range map[string]string{"https": "webtransport", "ws": "http"} {
			var client *moqclient.Client
			h.waitFor("the other node accepts a session", func() bool {
				client, _ = moqclient.Dial(waitContext(t), scheme+"://"+listenerAddress(t, edge, listener)+"/moq/"+v.UUID+query)
				return client != nil
			})
			t.Cleanup(client.Close)
			video := videoOf(client)
			h.waitFor("video arrives", func() bool { return len(video()) > 0 })
			clients = append(clients, client)
		}
		return clients
	}
	anonymous := watch("")
	awaitPushViewers(h, v.UUID, 1, 1)
	h.mustCall(http.MethodPut, "/api/v1/videos/"+v.UUID, map[string]any{"privacy": 3}, nil)
	h.waitFor("anonymous viewers are disconnected", func() bool { return anonymous[0].CloseReason() != "" && anonymous[1].CloseReason() != "" })
	var token struct{ Files struct{ Token string } }
	h.mustCall(http.MethodPost, "/api/v1/videos/"+v.UUID+"/token", nil, &token)
	owner := watch("?videoFileToken=" + token.Files.Token)
	h.mustCall(http.MethodPost, "/api/v1/shoal/studio/"+v.UUID+"/end", nil, nil)
	h.waitFor("sessions end with the broadcast", func() bool { return owner[0].CloseReason() != "" && owner[1].CloseReason() != "" })
}
