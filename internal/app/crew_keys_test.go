package app_test

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"shoal/internal/app/apptest"
	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
)

// publishBriefly connects an encoder, and stops it after a moment.
func publishBriefly(t *testing.T, address, key string) error {
	clip, err := encoder.Demo()
	assert.NoError(t, err)
	source := encoder.Apply(clip.Only(encoder.Audio).Loop(), encoder.Until(200*time.Millisecond))
	return (&encoder.Publisher{URL: "rtmp://" + address + "/live/" + key, Source: source}).Run(t.Context())
}

// TestInvitedMemberLosesKeys invites a person by link, and removes them during a broadcast.
func TestInvitedMemberLosesKeys(t *testing.T) {
	t.Parallel()
	const links = shoalAPI + "/video-channels/root_channel/crew-links"
	n := startRolloutNode(t, http.DefaultClient, "hall", nil)
	owner, rtmp := n.loggedInAs("root", apptest.RootPassword), n.node.Addr("rtmp").String()
	var link struct{ Token string }
	owner.retry("200", "POST", links, "", &link)
	n.expect("204", "POST", links+"/register", fmt.Sprintf(`{"token":%q,"username":"helper","password":"crew password"}`, link.Token), nil)
	member := n.loggedInAs("helper", "crew password")

	var me struct {
		ID       int
		Channels []struct{ ID int }
		Crews    []struct{ ID int }
	}
	member.expect("200", "GET", shoalAPI+"/session", "", &me)
	ownStream := fmt.Sprintf(`{"name":"Mine","channelId":%d,"privacy":1}`, me.Channels[0].ID)
	member.expect("403 crew_account", "POST", "/api/v1/videos/live", ownStream, nil)

	keyOf := func(room string) string {
		var studio struct{ StreamKey string }
		owner.expect("200", "GET", shoalAPI+"/studio/"+room, "", &studio)
		return studio.StreamKey
	}
	running, idle := member.createRoomWithLinks(1), member.createRoomWithLinks(1)
	idleKey := keyOf(idle)
	runningEncoder := probe{use: stayOnAir(t, rtmp, keyOf(running))}
	assert.NoError(t, runningEncoder.use())

	owner.expect("204", "DELETE", fmt.Sprint("/api/v1/video-channels/root_channel/collaborators/", me.Crews[0].ID), "", nil)
	if publishBriefly(t, rtmp, idleKey) == nil {
		t.Error("the former member's key still works")
	}
	assert.NoError(t, publishBriefly(t, rtmp, keyOf(idle)))
	eventually.True(t, "the running encoder's reservation", func() bool {
		reserved, err := n.node.Grants().Catalog.ReservedFormerKeys(t.Context())
		return err == nil && len(reserved) == 1 && reserved[0].Stream == running
	})
	assert.NoError(t, runningEncoder.use())
	owner.expect("200", "POST", shoalAPI+"/studio/"+running+"/key", "", nil)
	assert.NoError(t, runningEncoder.await(t.Context(), false))

	member.expect("403 crew_account", "POST", "/api/v1/videos/live", ownStream, nil)
	owner.expect("204", "PUT", fmt.Sprint("/api/v1/users/", me.ID), `{"videoQuota":-1}`, nil)
	member.expect("200", "POST", "/api/v1/videos/live", ownStream, nil)
}
