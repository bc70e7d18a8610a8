//go:build linux

package acceptance

import (
	"bytes"
	"encoding/json"
	"errors"
	"net/http"
	"testing"
	"time"

	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/node"
)

// presenterKey returns the secret of a stream's presenter link. It adds a presenter if there is none.
func presenterKey(t *testing.T, a *node.Account, stream string) string {
	path := "/api/v1/shoal/lives/" + stream + "/presenters"
	var list struct{ Presenters []struct{ Password string } }
	assert.NoError(t, a.Call(waitContext(t), http.MethodGet, path, nil, &list))
	if len(list.Presenters) > 0 {
		return list.Presenters[0].Password
	}
	var added struct{ Password string }
	assert.NoError(t, a.Call(waitContext(t), http.MethodPost, path, map[string]any{"name": "Morning show"}, &added))
	return added.Password
}

// openPresenterLink returns what the presenter's page loads, or nil if the link is invalid.
func openPresenterLink(t *testing.T, n *node.Node, key string) (status json.RawMessage) {
	err := n.Anonymous().Call(waitContext(t), http.MethodPost, "/api/v1/shoal/presenter", map[string]any{"key": key}, &status)
	if refusalStatus(err) == http.StatusNotFound {
		return nil
	}
	assert.NoError(t, err)
	return status
}

// refusalStatus returns the HTTP status of a refused call, or 0.
func refusalStatus(err error) int {
	if refused, ok := errors.AsType[*node.StatusError](err); ok {
		return refused.Status
	}
	return 0
}

// checkPresenterLink checks that only the crew can read a presenter link, that it gives no way to the
// media, and that it ends when the crew member who knows it is removed.
func (c *probeClient) checkPresenterLink(nodeIndex int) {
	v, crew := c.video, &c.crew
	if v.key == "" {
		return
	}
	for who, a := range map[string]*node.Account{"a guest": c.node.Anonymous(), "a read-only token": crew.apiToken.At(c.node)} {
		if a.Call(waitContext(c.t), http.MethodGet, "/api/v1/shoal/lives/"+v.uuid+"/presenters", nil, nil) == nil {
			c.t.Errorf("LEAK on node %d: %s can list the presenters of %s", nodeIndex, who, v.title)
		}
	}
	if !crew.accepted {
		if v.presenterKey != "" && openPresenterLink(c.t, c.node, v.presenterKey) != nil {
			c.t.Errorf("LEAK on node %d: a former crew member can still present on %s", nodeIndex, v.title)
		}
		return
	}
	key := presenterKey(c.t, crew.account.At(c.node), v.uuid)
	if key != v.presenterKey {
		v.presenterKey = key
		c.awaitReplication()
	}
	status := openPresenterLink(c.t, c.node, key)
	if !bytes.Contains(status, []byte(v.title)) {
		c.t.Errorf("node %d: the presenter link of %s returns %q", nodeIndex, v.title, status)
	}
	for _, secret := range []string{v.key, v.uuid, "videoFileToken", ".m3u8"} {
		if bytes.Contains(status, []byte(secret)) {
			c.t.Errorf("LEAK on node %d: the presenter link of %s returns %s", nodeIndex, v.title, status)
		}
	}
	holder := *c
	holder.query = "?videoFileToken=" + key
	if !v.privacy.reaches("link") && holder.get("main.m3u8", "") != nil {
		c.t.Errorf("LEAK on node %d: a presenter's password plays %s", nodeIndex, v.title)
	}
}

// TestPrivacyOfPresenterLinks removes a crew member who is on the air with one presenter link, and
// knows another of a stream that has ended.
func TestPrivacyOfPresenterLinks(t *testing.T) {
	parallel(t, 10*time.Second)
	h := newSite(t, node.Options{})
	member, place := h.addCrewMember("crew")
	source := clip(t, "25")
	present := func(title string) (uuid, key string, done chan struct{}) {
		v, _ := h.createLive(title, map[string]any{"privacy": privacyPrivate, "saveReplay": true, "permanentLive": false})
		key = presenterKey(t, member, v.UUID)
		done = make(chan struct{})
		go func() {
			defer close(done)
			p := &encoder.Publisher{URL: h.node.Server() + "/" + key, Source: watermarked(source, 0)}
			_ = p.Run(t.Context()) // the server ends the connection
		}()
		t.Cleanup(func() { <-done })
		h.awaitVideo(v.UUID, "live", onAir)
		return v.UUID, key, done
	}
	ended, endedKey, _ := present("Ended")
	_, _, disconnected := present("Running")
	h.mustCall(http.MethodPost, "/api/v1/shoal/studio/"+ended+"/end", nil, nil)
	h.awaitVideo(ended, "ended", func(v video) bool { return !v.IsLive || !onAir(v) })

	h.mustCall(http.MethodDelete, place, nil, nil)
	select {
	case <-disconnected:
	case <-waitContext(t).Done():
		t.Error("the former member is still on the air")
	}
	err := h.Call(waitContext(t), http.MethodPost, "/api/v1/shoal/studio/"+ended+"/reopen", nil, nil)
	if openPresenterLink(t, h.node, endedKey) != nil {
		t.Errorf("LEAK: continuing a stream (error: %v) restores the former member's presenter link", err)
	}
}
