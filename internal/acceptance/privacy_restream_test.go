//go:build linux

package acceptance

import (
	"net/http"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/foreign"
	"shoal/internal/testkit/node"
)

// addCrewMember adds a new user to root_channel's crew, and returns the membership's path too.
func (h *site) addCrewMember(name string) (*node.Account, string) {
	account := h.addRegularUser(name)
	place := h.inviteCrew(name)
	assert.NoError(h.T, account.Call(waitContext(h.T), http.MethodPost, place+"/accept", nil, nil))
	return account, place
}

// TestPrivacyOfRestreams removes a crew member whose target is receiving a private stream.
func TestPrivacyOfRestreams(t *testing.T) {
	parallel(t, 10*time.Second)
	h := newSite(t, node.Options{})
	ownerAddr, memberAddr := foreign.FreeAddress(t), foreign.FreeAddress(t)
	listenWithFFmpeg(t, ownerAddr) // accepts only one connection, which must therefore last
	receiver, _ := listenWithFFmpeg(t, memberAddr)
	r := newRestreamer(h, restreamTarget{URL: "rtmp://" + ownerAddr + "/live/s3cret-key"})
	h.mustCall(http.MethodPut, "/api/v1/videos/"+r.UUID, privacyFields(privacyPrivate), nil)

	// The member is an administrator just long enough to enter a loopback address.
	_, place := h.addCrewMember("crew")
	h.mustCall(http.MethodPut, "/api/v1/users/2", map[string]any{"role": 0}, nil)
	member, err := h.node.LogIn(waitContext(t), "crew", crewPassword)
	assert.NoError(t, err)
	r.site = &site{T: t, Account: member, node: h.node}
	r.save(r.targets[0], restreamTarget{URL: "rtmp://" + memberAddr + "/live/s3cret-key"})
	r.site = h
	h.mustCall(http.MethodPut, "/api/v1/users/2", map[string]any{"role": 2}, nil)
	r.publish(pulseClip(t, "", "", false))
	r.await(0, "running", "")
	r.await(1, "running", "")

	h.mustCall(http.MethodDelete, place, nil, nil)
	h.waitFor("only one target is connected", func() bool {
		n, err := h.node.Metric(t.Context(), "shoal_restream_connections")
		return err == nil && n == 1
	})
	h.awaitEncoderExit(receiver)
	r.await(0, "running", "")

	listenWithFFmpeg(t, memberAddr)
	r.save(r.targets...) // the owner enables it again, without knowing its key
	r.await(1, "running", "")
}
