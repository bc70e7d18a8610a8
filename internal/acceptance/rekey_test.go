//go:build linux

package acceptance

import (
	"net/http"
	"testing"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
	"shoal/internal/testkit/tube"
)

// TestRevokeKeepsFollowers replaces the signing key of an instance that a model of PeerTube follows.
func TestRevokeKeepsFollowers(t *testing.T) {
	testenv.SoakOnly(t)
	s := newPeerTubePair(t)
	s.createSigningKey()
	follower, us := s.remote.Instance.Instance.ID, s.base+"/accounts/peertube"
	follow := s.remote.Follow(follower, us, "1")
	s.postActivity(follower, follow, http.StatusNoContent)
	s.awaitActivity("the follow is accepted", "Accept", follow.ID, func(tube.ReceivedActivity) bool { return true })
	announce := func(name string) {
		v, _ := s.createLive(name, nil)
		s.awaitActivity("the channel has announced "+name, "Announce", s.base+"/videos/watch/"+v.UUID, func(a tube.ReceivedActivity) bool { return a.Actor != us })
	}
	announce("Before")
	var created struct{ Token string }
	assert.NoError(t, s.Call(waitContext(t), http.MethodPost, "/api/v1/shoal/api-tokens", map[string]any{"name": "Script"}, &created))
	script := s.WithToken(created.Token)
	assert.NoError(t, script.Call(waitContext(t), http.MethodGet, "/api/v1/users/me", nil, nil))
	_, err := s.node.Shoal(waitContext(t), "cluster", "revoke")
	assert.NoError(t, err)
	if script.Call(waitContext(t), http.MethodGet, "/api/v1/users/me", nil, nil) == nil {
		t.Error("an API token has outlasted the revocation")
	}
	s.Account = s.node.Root(waitContext(t))
	announce("After")
	_, err = s.node.AwaitLog(waitContext(t), "deleted the old signing key")
	assert.NoError(t, err)
	if faults := s.remote.Faults(); len(faults) > 0 {
		t.Errorf("the follower rejected activities: %q", faults)
	}
}
