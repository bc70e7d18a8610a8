package app_test

import (
	"fmt"
	"net/http"
	"testing"

	"shoal/internal/app/apptest"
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
}
