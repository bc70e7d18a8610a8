//go:build linux

package acceptance

import (
	"bytes"
	"encoding/json"
	"net/http"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/node"
)

// readOnlyToken returns an account that uses a new read-only API token of the same user.
func (r *privacyRun) readOnlyToken(a *node.Account) *node.Account {
	var created struct{ Token string }
	request := map[string]any{"name": "Dashboard", "readOnly": true}
	assert.NoError(r.t, a.Call(waitContext(r.t), http.MethodPost, "/api/v1/shoal/api-tokens", request, &created))
	return a.WithToken(created.Token)
}

// checkAPIToken checks that the crew member's read-only token sees what its user may, except the key.
func (c *probeClient) checkAPIToken(nodeIndex int) {
	v := c.video
	routes := map[string]bool{"/api/v1/videos/": c.crew.accepted || v.privacy.reaches("login")}
	if v.key != "" {
		routes["/api/v1/shoal/studio/"] = c.crew.accepted
	}
	for route, want := range routes {
		var reply json.RawMessage
		err := c.crew.apiToken.At(c.node).Call(waitContext(c.t), http.MethodGet, route+v.uuid, nil, &reply)
		if allowed := err == nil; allowed != want {
			c.t.Errorf("node %d: %s for %s (%v) with an API token: got %v, want access: %v", nodeIndex, route, v.title, v.privacy, err, want)
		}
		if v.key != "" && bytes.Contains(reply, []byte(v.key)) {
			c.t.Errorf("LEAK on node %d: %s gives a read-only token the key of %s", nodeIndex, route, v.title)
		}
	}
}

// checkControlLink checks that a control link gives no way to the media, and ends when the crew
// member who knows it is removed.
func (c *probeClient) checkControlLink(nodeIndex int) {
	v, crew := c.video, &c.crew
	if v.key == "" {
		return
	}
	if !crew.accepted {
		if v.controlKey != "" && c.get("/api/v1/shoal/control/"+v.controlKey, "") != nil {
			c.t.Errorf("LEAK on node %d: a former crew member still controls %s", nodeIndex, v.title)
		}
		return
	}
	var link struct{ Value struct{ Key string } }
	assert.NoError(c.t,
		crew.account.At(c.node).Call(waitContext(c.t), http.MethodPut, "/api/v1/shoal/lives/"+v.uuid+"/control", struct{}{}, &link))
	v.controlKey = link.Value.Key
	status := c.get("/api/v1/shoal/control/"+v.controlKey, "")
	if !bytes.Contains(status, []byte(v.title)) {
		c.t.Errorf("node %d: the control link of %s returns %q", nodeIndex, v.title, status)
	}
	for _, secret := range []string{v.key, "videoFileToken", ".m3u8"} {
		if bytes.Contains(status, []byte(secret)) {
			c.t.Errorf("LEAK on node %d: the control link of %s returns %s", nodeIndex, v.title, status)
		}
	}
}
