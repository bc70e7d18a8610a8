//go:build linux

package acceptance

import (
	"errors"
	"fmt"
	"net/http"
	"strings"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/node"
)

// newFeatures uses the features that the last release lacks, during a rolling upgrade from it.
type newFeatures struct {
	*rollingUpgrade
	root     *site
	streamer *node.Account
	replay   string // UUID of a replay of root
	stream   string // UUID of an idle stream of streamer
}

// prepareNewFeatures creates what the checks need while all nodes run the last release. The replay
// is recorded on the node that is upgraded first, because requests about it are forwarded there.
func prepareNewFeatures(u *rollingUpgrade, first int) *newFeatures {
	h := logInAsRoot(u.t, u.nodes[first])
	replay, in := h.createLive("Talk", map[string]any{"absenceTimeout": 600})
	in.URL = h.node.Server()
	h.sendClips(replay, in, h.tinyClip(""))
	h.mustCall(http.MethodPost, "/api/v1/shoal/studio/"+replay.UUID+"/end", nil, nil)
	h.awaitVideo(replay.UUID, "a replay", isReplay)

	h.mustCall(http.MethodPost, "/api/v1/users", map[string]any{
		"username": fixtureUser,
		"email":    fixtureUser + "@example.org",
		"password": fixturePassword,
		"role":     2,
	}, nil)
	streamer, err := h.node.LogIn(waitContext(u.t), fixtureUser, fixturePassword)
	assert.NoError(u.t, err)
	var me struct{ VideoChannels []struct{ ID int64 } }
	assert.NoError(u.t, streamer.Call(waitContext(u.t), http.MethodGet, "/api/v1/users/me", nil, &me))
	asStreamer := &site{T: u.t, Account: streamer, node: h.node, channel: me.VideoChannels[0].ID}
	stream, _ := asStreamer.createLive("Room", map[string]any{"permanentLive": true})

	return &newFeatures{
		rollingUpgrade: u,
		root:           h,
		streamer:       streamer,
		replay:         replay.UUID,
		stream:         stream.UUID,
	}
}

func (f *newFeatures) siteAt(i int) *site {
	return &site{T: f.t, Account: f.root.At(f.nodes[i]), node: f.nodes[i], channel: f.root.channel}
}

// checkMixed uses the features through an upgraded node, while an old one remains.
func (f *newFeatures) checkMixed(upgraded, old int) {
	f.checkReads(upgraded)
	f.expectRefusal("a review", f.review(upgraded), "not_yet")

	// The old node could not enforce a moderator's restriction, so the owner can still undo it.
	f.restrictStream(upgraded)
	assert.NoError(f.t, f.publishStream(old))
	f.awaitGuestAccess(true)
}

// checkUpgraded checks that the features work on the first node that was upgraded, without another
// restart, and that the last node honors them.
func (f *newFeatures) checkUpgraded() {
	first, last := f.done[0], f.done[len(f.done)-1]
	f.checkReads(last)
	assert.NoError(f.t, f.review(first)) // the replay is public already, so this changes nothing

	f.restrictStream(first)
	f.expectRefusal("undoing a moderator's restriction", f.publishStream(last), "hidden_by_moderator")
}

// checkReads checks what works on an upgraded node, with or without the new tables.
func (f *newFeatures) checkReads(i int) {
	h := f.siteAt(i)
	for _, route := range []string{
		"/api/v1/users/me/videos",
		"/api/v1/shoal/event-report",
		"/api/v1/shoal/lives",
		"/api/v1/shoal/lives/" + f.replay + "/timeline",
		"/api/v1/shoal/lives/" + f.stream + "/talks",
		"/api/v1/shoal/problems",
		"/api/v1/shoal/reviews",
	} {
		h.mustCall(http.MethodGet, route, nil, nil)
	}
}

func (f *newFeatures) expectRefusal(what string, err error, code string) {
	f.t.Helper()
	refusal, ok := errors.AsType[*node.StatusError](err)
	if !ok || !strings.Contains(refusal.Body, `"`+code+`"`) {
		f.t.Errorf("%s: got %v, want the error %s", what, err, code)
	}
}

// review reviews the replay through node i.
func (f *newFeatures) review(i int) error {
	review := map[string]any{"version": "1", "publish": true}
	return f.root.At(f.nodes[i]).Call(waitContext(f.t), http.MethodPost, "/api/v1/shoal/videos/"+f.replay+"/review", review, nil)
}

// restrictStream makes the stream private through node i, as a moderator.
func (f *newFeatures) restrictStream(i int) {
	f.siteAt(i).mustCall(http.MethodPut, "/api/v1/videos/"+f.stream, map[string]any{"privacy": 3}, nil)
	f.awaitGuestAccess(false)
}

// awaitGuestAccess waits until every node shows the stream to guests, or until none does.
func (f *newFeatures) awaitGuestAccess(want bool) {
	f.t.Helper()
	f.await(waitContext(f.t), "every node has the stream's privacy", func() error {
		for i, n := range f.nodes {
			err := n.Anonymous().Call(waitContext(f.t), http.MethodGet, "/api/v1/videos/"+f.stream, nil, nil)
			if want && err != nil || !want && !hasStatus(err, http.StatusUnauthorized) {
				return fmt.Errorf("n%d answers a guest with the error %v", i, err)
			}
		}
		return nil
	})
}

// publishStream makes the stream public through node i, as its owner.
func (f *newFeatures) publishStream(i int) error {
	return f.streamer.At(f.nodes[i]).Call(waitContext(f.t), http.MethodPut, "/api/v1/videos/"+f.stream, map[string]any{"privacy": 1}, nil)
}
