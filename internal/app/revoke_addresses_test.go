package app_test

import (
	"errors"
	"fmt"
	"net/http"
	"sync"
	"testing"

	"shoal/internal/app/apptest"
	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
)

// newAdmin creates an administrator, and returns their client and the user's path.
func (n *rolloutNode) newAdmin(name string) (*rolloutNode, string) {
	var created struct{ User struct{ ID int } }
	n.retry("200", "POST", "/api/v1/users", fmt.Sprintf(`{"username":%q,"password":"admin password","role":0}`, name), &created)
	return n.loggedInAs(name, "admin password"), fmt.Sprint("/api/v1/users/", created.User.ID)
}

func (n *rolloutNode) newChannel(name string) int {
	var created struct{ VideoChannel struct{ ID int } }
	n.expect("200", "POST", "/api/v1/video-channels", fmt.Sprintf(`{"name":%q,"displayName":"Other"}`, name), &created)
	return created.VideoChannel.ID
}

func (n *rolloutNode) addToCrew(channel, name string, member *rolloutNode) {
	crew := "/api/v1/video-channels/" + channel + "/collaborators/"
	var invited struct{ Collaborator struct{ ID int } }
	n.expect("200", "POST", crew+"invite", fmt.Sprintf(`{"accountHandle":%q}`, name), &invited)
	member.expect("204", "POST", fmt.Sprint(crew, invited.Collaborator.ID, "/accept"), "", nil)
}

// addTarget sets a restream target that leads to the node itself, as only an administrator may.
func (n *rolloutNode) addTarget(room string) {
	body := fmt.Sprintf(`{"targets":[{"url":"rtmp://%s/live","key":"copy"}]}`, n.node.Addr("rtmp"))
	n.expect("200", "PUT", shoalAPI+"/lives/"+room+"/restream", body, nil)
}

func (n *rolloutNode) isTargetPaused(room string) bool {
	var setting struct {
		Value struct{ Targets []struct{ Paused bool } }
	}
	n.expect("200", "GET", shoalAPI+"/lives/"+room+"/restream", "", &setting)
	return setting.Value.Targets[0].Paused
}

//shoal:test e2e
func TestFormerAdminLosesAddresses(t *testing.T) {
	t.Parallel()
	owner := startRolloutNode(t, http.DefaultClient, "hall", nil).loggedInAs("root", apptest.RootPassword)
	ownRoom := owner.createRoomWithLinks(1)
	owner.addTarget(ownRoom)
	crewChannel := owner.newChannel("other")
	for _, tt := range []struct {
		name, method, suffix, body string
		losesOutside, losesInCrew  bool
	}{
		{name: "unchanged", method: "PUT", body: `{"role":0}`},
		{name: "demoted", method: "PUT", body: `{"role":1}`, losesOutside: true},
		{name: "blocked", method: "POST", suffix: "/block", body: `{}`, losesOutside: true, losesInCrew: true},
		{name: "deleted", method: "DELETE", losesOutside: true, losesInCrew: true},
	} {
		admin, user := owner.newAdmin(tt.name)
		owner.addToCrew("other", tt.name, admin)
		outside, inCrew := owner.createRoomWithLinks(1), owner.createRoomWithLinks(crewChannel)
		admin.addTarget(outside)
		admin.addTarget(inCrew)
		pull := shoalAPI + "/lives/" + outside + "/pull"
		admin.expect("200", "PUT", pull, fmt.Sprintf(`{"url":%q}`, admin.url("/missing.m3u8")), nil)

		owner.expect("204", tt.method, user+tt.suffix, tt.body, nil)
		check := func(what string, got, want bool) {
			if got != want {
				t.Errorf("%s: %s is off: got %v, want %v", tt.name, what, got, want)
			}
		}
		var source struct{ Value struct{ Suspended bool } }
		owner.expect("200", "GET", pull, "", &source)
		check("the source", source.Value.Suspended, tt.losesOutside)
		check("the target", owner.isTargetPaused(outside), tt.losesOutside)
		check("the target in the crew's channel", owner.isTargetPaused(inCrew), tt.losesInCrew)
		check("the owner's target", owner.isTargetPaused(ownRoom), false)
	}

	admin, user := owner.newAdmin("late")
	theirRoom := owner.createRoomWithLinks(crewChannel)
	admin.addTarget(theirRoom)
	owner.broadcastOnce(theirRoom)
	owner.broadcastOnce(ownRoom)
	owner.expect("204", "DELETE", user, "", nil)
	owner.expect("409 cannot_reopen", "POST", shoalAPI+"/studio/"+theirRoom+"/reopen", "", nil)
	owner.expect("200", "POST", shoalAPI+"/studio/"+ownRoom+"/reopen", "", nil)
}

// broadcastOnce turns a one-time stream into a replay that can still be continued.
func (n *rolloutNode) broadcastOnce(room string) {
	var studio struct{ StreamKey string }
	n.expect("200", "GET", shoalAPI+"/studio/"+room, "", &studio)
	n.expect("204", "PUT", "/api/v1/videos/live/"+room, `{"saveReplay":true,"replaySettings":{"privacy":1}}`, nil)
	clip, err := encoder.Demo()
	assert.NoError(n.t, err)
	p := encoder.Publisher{URL: "rtmp://" + n.node.Addr("rtmp").String() + "/live/" + studio.StreamKey, Source: clip.Loop()}
	var publishing sync.WaitGroup
	n.t.Cleanup(publishing.Wait)
	publishing.Go(func() { _ = p.Run(n.t.Context()) })
	eventually.NoError(n.t, "a segment", func() error { return n.curl("#EXTINF", "/static/streaming-playlists/hls/"+room+"/main.m3u8") })
	n.expect("204", "POST", shoalAPI+"/control/"+n.readLinks(room).control+"/end", "", nil)
	eventually.NoError(n.t, "the replay", func() error { return n.curl(`"isLive":false`, "/api/v1/videos/"+room) })
}

// TestMoveWithoutQuorum moves videos on a board whose public server is unreachable. A move that must
// revoke the crew's access is refused and changes nothing, but the video can still become private.
//
//shoal:test e2e
func TestMoveWithoutQuorum(t *testing.T) {
	t.Parallel()
	cloud := startRolloutNode(t, http.DefaultClient, "cloud", nil)
	hall := startRolloutNode(t, http.DefaultClient, "hall", nil)
	hall.join(cloud)
	owner := hall.loggedInAs("root", apptest.RootPassword)
	var server struct{ Node string }
	cloud.loggedInAs("root", apptest.RootPassword).expect("200", "GET", shoalAPI+"/status", "", &server)
	owner.retry("204", "PUT", shoalAPI+"/cluster/voter", fmt.Sprintf(`{"node":%q}`, server.Node), nil)
	member, user := owner.newAdmin("member")
	owner.addToCrew("root_channel", "member", member)
	room, replay := owner.createRoomWithLinks(1), owner.createRoomWithLinks(1)
	member.addTarget(room)
	owner.expect("204", "PUT", user, `{"role":2}`, nil)
	owner.broadcastOnce(replay)
	oldLinks := owner.readLinks(room)
	move := fmt.Sprintf(`{"channelId":%d,"privacy":3}`, owner.newChannel("other"))

	var plain struct{ Video struct{ UUID string } }
	owner.expect("200", "POST", "/api/v1/videos/live", `{"name":"No links","channelId":1,"privacy":1}`, &plain)
	crewless := owner.createRoomWithLinks(owner.newChannel("crewless"))

	cloud.stop()
	eventually.NoError(hall.t, "the outage", func() error {
		var session struct{ NoQuorum bool }
		owner.expect("200", "GET", shoalAPI+"/session", "", &session)
		if !session.NoQuorum {
			return errors.New("the board has quorum")
		}
		return nil
	})
	owner.expect("503 unavailable", "DELETE", user, "", nil)
	videos := []string{room, replay, plain.Video.UUID} // the crew knows at least the key of each
	for _, video := range videos {
		owner.expect("503 unavailable", "PUT", "/api/v1/videos/"+video, move, nil)
	}
	if owner.isTargetPaused(room) {
		t.Error("a refused change has turned off the member's target")
	}
	for _, video := range videos {
		owner.expect("204", "PUT", "/api/v1/videos/"+video, `{"privacy":3}`, nil)
		assert.NoError(hall.t, hall.curl("status=401", "/api/v1/videos/"+video))
	}
	owner.checkLinks("links after the refusals", oldLinks, "200 200 200 200")
	if !owner.isTargetPaused(room) {
		t.Error("the private stream is still restreamed")
	}
	owner.expect("204", "PUT", "/api/v1/videos/"+crewless, move, nil)
}
