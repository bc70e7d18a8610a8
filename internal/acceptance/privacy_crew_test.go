//go:build linux

package acceptance

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"slices"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/node"
)

// modelCrew is a user who is repeatedly invited to the owner's crew, joins it and is removed.
type modelCrew struct {
	account  *node.Account
	apiToken *node.Account // read-only
	path     string        // of the membership or invitation; "" without one
	accepted bool
	tokens   map[*modelVideo]string // the last ones for restricted videos, as queries
}

// advanceCrew moves the user to the next state.
func (r *privacyRun) advanceCrew() {
	c := &r.crew
	r.awaitReplication()
	h := r.at(r.cluster.nodes[0])
	switch {
	case c.path == "":
		r.t.Log("invite the crew member")
		c.path = h.inviteCrew("crew")
	case !c.accepted:
		r.t.Log("accept the invitation")
		assert.NoError(r.t, c.account.At(r.cluster.nodes[1]).Call(waitContext(r.t), http.MethodPost, c.path+"/accept", nil, nil))
		c.accepted, c.tokens = true, map[*modelVideo]string{}
	default:
		r.t.Log("remove the crew member")
		h.mustCall(http.MethodDelete, c.path, nil, nil)
		c.path, c.accepted = "", false
		r.readNewKeys(h)
	}
	r.awaitReplication()
	for _, v := range r.videos {
		(&probeClient{privacyRun: r, node: r.cluster.nodes[2], video: v}).checkCrew(2)
	}
}

// readNewKeys updates the model after a removal, which must have replaced every stream key.
func (r *privacyRun) readNewKeys(h *site) {
	for _, v := range r.videos {
		if v.key == "" {
			continue
		}
		var studio struct{ StreamKey string }
		h.mustCall(http.MethodGet, "/api/v1/shoal/studio/"+v.uuid, nil, &studio)
		if studio.StreamKey == v.key {
			r.t.Errorf("LEAK: a former crew member knows the key of %s", v.title)
		}
		v.key = studio.StreamKey
	}
}

// checkCrew checks that the user has more access than any other only while in the crew.
func (c *probeClient) checkCrew(nodeIndex int) {
	v, crew := c.video, &c.crew
	var token struct{ Files struct{ Token string } }
	expect := func(want bool, method, path string) {
		err := crew.account.At(c.node).Call(waitContext(c.t), method, path, nil, &token)
		if refused, ok := errors.AsType[*node.StatusError](err); want && err != nil || !want && (!ok || refused.Status != http.StatusForbidden) {
			c.t.Errorf("node %d: %s for %s (%v), in the crew: %v; got %v", nodeIndex, path, v.title, v.privacy, crew.accepted, err)
		}
	}
	expect(crew.accepted || v.privacy.reaches("login"), http.MethodPost, "/api/v1/videos/"+v.uuid+"/token")
	if v.key != "" {
		expect(crew.accepted, http.MethodGet, "/api/v1/shoal/studio/"+v.uuid)
	}
	c.checkOwnerRoutes(nodeIndex)
	c.checkAPIToken(nodeIndex)
	c.checkControlLink(nodeIndex)
	c.checkPresenterLink(nodeIndex)
	if v.privacy.reaches("login") || v.running == nil && v.recorded == nil {
		return
	}
	holder := *c
	if crew.accepted {
		holder.query = "?videoFileToken=" + token.Files.Token
		crew.tokens[v] = holder.query
		playlist := "main.m3u8"
		if v.recorded != nil {
			playlist = "{uuid}-main.m3u8"
		}
		eventually.True(c.t, "the crew to see "+v.title, func() bool { return len(probeIndex(playlist)(&holder)) > 0 })
		c.observed[probeOutcome{"crew", true}]++
	} else if holder.query = crew.tokens[v]; holder.query != "" {
		delete(crew.tokens, v)
		for _, p := range playbackProbes {
			if len(p.run(&holder)) > 0 {
				c.t.Errorf("LEAK on node %d: %s of %s accepts the token of a former crew member", nodeIndex, p.name, v.title)
			}
		}
		c.observed[probeOutcome{"crew", false}]++
	}
}

// checkOwnerRoutes checks that reports and owners' downloads are closed to everyone but the crew, even
// for a public video.
func (c *probeClient) checkOwnerRoutes(nodeIndex int) {
	uuid := c.video.uuid
	for route, hasMedia := range map[string]bool{
		"event-report?room=" + uuid:     false,
		"event-report.csv?room=" + uuid: false,
		"archive?videos=" + uuid:        false,
		"archive.zip?videos=" + uuid:    true,
		"videos/" + uuid + "/download":  true,
	} {
		path := "/api/v1/shoal/" + route
		asUser := func() (status int, body []byte) {
			resp, err := c.crew.account.At(c.node).Send(c.t.Context(), http.MethodGet, path, nil, nil, 0)
			assert.NoError(c.t, err)
			defer resp.Body.Close()
			body, _ = io.ReadAll(resp.Body) // a replica can still be growing
			return resp.StatusCode, body
		}
		if c.get(path, "") != nil {
			c.t.Errorf("LEAK on node %d: %s needs no login", nodeIndex, path)
		}
		if c.crew.accepted && hasMedia && c.video.recorded != nil {
			eventually.True(c.t, "the crew to get "+path, func() bool {
				_, body := asUser()
				return slices.Contains(c.watermarks(body), c.video.recorded)
			})
		} else if status, _ := asUser(); c.crew.accepted == (status == http.StatusForbidden) {
			c.t.Errorf("node %d: %s, in the crew: %v; got status %d", nodeIndex, path, c.crew.accepted, status)
		}
	}
}

// checkRooms checks that a stream's list of rooms names no stream that is hidden from lists.
func (c *probeClient) checkRooms(nodeIndex int) {
	reply := c.get("/api/v1/shoal/lives/{uuid}", "")
	for _, other := range c.videos {
		if other != c.video && !other.privacy.reaches("browsing") && bytes.Contains(reply, []byte(other.uuid)) {
			c.t.Errorf("LEAK on node %d: %s links to %s (%v)", nodeIndex, c.video.title, other.title, other.privacy)
		}
	}
}

// continueAfterEnd continues a public one-time stream whose replay is private.
func (r *privacyRun) continueAfterEnd() {
	v := r.create(&modelVideo{privacy: privacyPublic, replayPrivacy: privacyPrivate})
	key := v.key
	v.running = r.newBroadcast(v)
	r.connect(v, 0)
	v.running.disconnect(false)
	r.awaitEnd(v)
	var reply struct{ Replay string }
	r.at(r.cluster.nodes[1]).mustCall(http.MethodPost, "/api/v1/shoal/studio/"+v.uuid+"/reopen", nil, &reply)
	v.lastReplay = &modelVideo{uuid: reply.Replay, title: v.title + " - ", privacy: privacyPrivate, recorded: v.recorded, broadcasts: slices.Clone(v.broadcasts)}
	r.videos = append(r.videos, v.lastReplay)
	v.key, v.privacy, v.recorded, v.draining = key, privacyPublic, nil, nil
	r.check(v)
	r.publish(v, 1)
	v.running.disconnect(false)
	r.awaitEnd(v)
}
