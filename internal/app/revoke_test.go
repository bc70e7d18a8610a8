package app_test

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"testing"

	"shoal/internal/app/apptest"
	"shoal/internal/network/control"
	"shoal/internal/testkit/assert"
	"shoal/relay/volunteer/link"
)

// replaceSecrets runs a revocation to its end, and returns the names in its checklist.
func (n *rolloutNode) replaceSecrets(req control.RevokeRequest) (checklist []string) {
	client := control.Dial(n.cfg.Data)
	result, err := client.Revoke(n.t.Context(), req)
	assert.NoError(n.t, err)
	eventually.NoError(n.t, "the revocation is complete", func() error {
		status, err := client.Status(n.t.Context(), false)
		if status.Error != "" {
			return errors.New(status.Error)
		}
		return err
	})
	for _, item := range result.Checklist {
		checklist = append(checklist, item.Name)
	}
	return checklist
}

// inviteRelay returns the digest of the key that the new relay trusts.
func (n *rolloutNode) inviteRelay() string {
	var reply struct{ Invitation string }
	n.expect("201", "POST", "/api/v1/shoal/relays", `{"name":"Library"}`, &reply)
	invitation, err := link.ParseInvitation(reply.Invitation)
	assert.NoError(n.t, err)
	return invitation.Cluster
}

func TestRevocationReplacesIssuedSecrets(t *testing.T) {
	t.Parallel()
	owner := startRolloutNode(t, http.DefaultClient, "hall", nil).loggedInAs("root", apptest.RootPassword)
	room := owner.createRoomWithLinks(1)
	stolenLinks := owner.readLinks(room)
	relayKey := owner.inviteRelay()
	for _, tt := range []struct {
		keepKeys         bool
		oldLinks         string
		listed, unlisted []string
	}{
		{true, "200 200 200 200", []string{"presenters", "languages", "captions", "control"}, []string{"newLinks"}},
		{false, "403 403 404 404", []string{"newLinks", "invitations", "apiTokens", "dns"}, []string{"presenters", "control"}},
	} {
		what := fmt.Sprint("keepKeys=", tt.keepKeys)
		checklist := owner.replaceSecrets(control.RevokeRequest{KeepStreamKeys: tt.keepKeys})
		for _, name := range slices.Concat(tt.listed, tt.unlisted) {
			if slices.Contains(checklist, name) != slices.Contains(tt.listed, name) {
				t.Errorf("%s: the checklist %q is wrong about %s", what, checklist, name)
			}
		}
		owner = owner.loggedInAs("root", apptest.RootPassword)
		owner.checkLinks(what+": old links", stolenLinks, tt.oldLinks)
		owner.checkLinks(what+": current links", owner.readLinks(room), "200 200 200 200")

		var status struct{ Relays []struct{ Name string } }
		owner.expect("200", "GET", "/api/v1/shoal/relays", "", &status)
		if len(status.Relays) > 0 {
			t.Errorf("%s: relays are still invited: %v", what, status.Relays)
		}
		stolenKey := relayKey
		relayKey = owner.inviteRelay()
		if relayKey == stolenKey {
			t.Errorf("%s: a new relay trusts the stolen key", what)
		}
	}
}
