package app_test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"slices"
	"testing"
	"time"

	"shoal/internal/app/apptest"
	"shoal/internal/testkit/assert"
)

// loggedInAs returns a client of the same node that has its own login.
func (n *rolloutNode) loggedInAs(username, password string) *rolloutNode {
	jar, _ := cookiejar.New(nil)
	client := &http.Client{Jar: jar, Transport: &http.Transport{DisableKeepAlives: true}}
	other := &rolloutNode{t: n.t, client: client, cfg: n.cfg, node: n.node}
	other.expect("200", "POST", "/api/v1/shoal/session", fmt.Sprintf(`{"username":%q,"password":%q}`, username, password), nil)
	return other
}

// notifiedAbout lists the videos for which the user has a notification of a kind.
func (n *rolloutNode) notifiedAbout(kind int) (videos []string) {
	var list struct {
		Data []struct {
			Type  int
			Video struct{ UUID string }
		}
	}
	n.expect("200", "GET", fmt.Sprint("/api/v1/users/me/notifications?typeOneOf=", kind), "", &list)
	for _, notification := range list.Data {
		if notification.Type == kind {
			videos = append(videos, notification.Video.UUID)
		}
	}
	return videos
}

type secretLinks struct{ captions, interpreter, control, presenter string }

func (n *rolloutNode) readLinks(uuid string) secretLinks {
	var captions, control struct{ Value struct{ Key string } }
	var setting struct {
		Value struct{ Languages []struct{ Key string } }
	}
	n.expect("200", "GET", "/api/v1/shoal/lives/"+uuid+"/captions", "", &captions)
	n.expect("200", "GET", "/api/v1/shoal/lives/"+uuid+"/languages", "", &setting)
	n.expect("200", "GET", "/api/v1/shoal/lives/"+uuid+"/control", "", &control)
	var list struct{ Presenters []struct{ Password string } }
	n.expect("200", "GET", "/api/v1/shoal/lives/"+uuid+"/presenters", "", &list)
	return secretLinks{
		control:     control.Value.Key,
		captions:    captions.Value.Key,
		interpreter: setting.Value.Languages[0].Key,
		presenter:   list.Presenters[0].Password,
	}
}

func (n *rolloutNode) createRoomWithLinks(channel int) string {
	var created struct{ Video struct{ UUID string } }
	n.expect("200", "POST", "/api/v1/videos/live", fmt.Sprintf(`{"name":"Room","channelId":%d,"privacy":1}`, channel), &created)
	path := "/api/v1/shoal/lives/" + created.Video.UUID
	n.retry("200", "PUT", path+"/captions", `{"language":"en"}`, nil)
	n.retry("200", "PUT", path+"/languages", `{"languages":[{"code":"fr"}]}`, nil)
	n.retry("200", "PUT", path+"/control", `{}`, nil)
	n.retry("200", "POST", path+"/presenters", `{"name":"Morning show"}`, nil)
	return created.Video.UUID
}

func (n *rolloutNode) checkLinks(what string, l secretLinks, want string) {
	n.t.Helper()
	got := n.call("GET", "/closedcaption?cid="+l.captions, "", nil)[:3] + " " +
		n.call("GET", "/api/v1/shoal/control/"+l.control, "", nil)[:3] + " " +
		n.call("POST", "/api/v1/shoal/interpreter", fmt.Sprintf(`{"key":%q}`, l.interpreter), nil)[:3] + " " +
		n.call("POST", "/api/v1/shoal/presenter", fmt.Sprintf(`{"key":%q}`, l.presenter), nil)[:3]
	if got != want {
		n.t.Errorf("%s: got statuses %s, want %s", what, got, want)
	}
}

func TestRemovedCrewLoseLinks(t *testing.T) {
	t.Parallel()
	const crew, linksReplaced = "/api/v1/video-channels/root_channel/collaborators", 104
	owner := startRolloutNode(t, http.DefaultClient, "hall", nil).loggedInAs("root", apptest.RootPassword)
	var other struct{ VideoChannel struct{ ID int } }
	owner.expect("200", "POST", "/api/v1/video-channels", `{"name":"other","displayName":"Other"}`, &other)
	otherLinks := owner.readLinks(owner.createRoomWithLinks(other.VideoChannel.ID))

	for _, how := range []string{"removed", "left", "deleted", "blocked", "moved", "uninvited"} {
		room := owner.createRoomWithLinks(1)
		before := owner.readLinks(room)
		var created struct{ User struct{ ID int } }
		owner.expect("200", "POST", "/api/v1/users", fmt.Sprintf(`{"username":%q,"password":"crew password"}`, how), &created)
		var invited struct{ Collaborator struct{ ID int } }
		owner.expect("200", "POST", crew+"/invite", fmt.Sprintf(`{"accountHandle":%q}`, how), &invited)
		place := fmt.Sprint(crew, "/", invited.Collaborator.ID)
		if how == "uninvited" {
			owner.expect("204", "DELETE", place, "", nil)
			owner.checkLinks("links after a withdrawn invitation", before, "200 200 200 200")
			continue
		}
		member := owner.loggedInAs(how, "crew password")
		member.expect("204", "POST", place+"/accept", "", nil)
		switch how {
		case "removed":
			owner.expect("204", "DELETE", place, "", nil)
		case "left":
			leave := func() { member.expect("204", "DELETE", place, "", nil) }
			if got := member.putSlowly("/api/v1/shoal/lives/"+room+"/control", leave); got != http.StatusForbidden {
				t.Errorf("a request for the control link that outlasts the membership: got status %d", got)
			}
		case "blocked":
			owner.expect("204", "POST", fmt.Sprint("/api/v1/users/", created.User.ID, "/block"), `{}`, nil)
		case "moved":
			owner.expect("204", "PUT", "/api/v1/videos/"+room, fmt.Sprintf(`{"channelId":%d}`, other.VideoChannel.ID), nil)
		case "deleted":
			owner.expect("204", "DELETE", fmt.Sprint("/api/v1/users/", created.User.ID), "", nil)
		}
		owner.checkLinks(how+": old links", before, "403 403 404 404")
		owner.checkLinks(how+": new links", owner.readLinks(room), "200 200 200 200")
		if !slices.Contains(owner.notifiedAbout(linksReplaced), room) {
			t.Errorf("%s: the owner was not notified", how)
		}
	}
	owner.checkLinks("another channel's links", otherLinks, "200 200 200 200")
}

// putSlowly sends an empty object, and calls meanwhile when the node has begun to wait for it.
func (n *rolloutNode) putSlowly(path string, meanwhile func()) (status int) {
	body, sender := io.Pipe()
	defer sender.Close()
	req, err := http.NewRequestWithContext(n.t.Context(), "PUT", n.url(path), body)
	assert.NoError(n.t, err)
	req.Header = http.Header{"Origin": {n.url("")}, "Content-Type": {"application/json"}, "Expect": {"100-continue"}}
	client := &http.Client{Jar: n.client.Jar, Transport: &http.Transport{DisableKeepAlives: true, ExpectContinueTimeout: time.Minute}}
	done := make(chan error, 1)
	go func() {
		resp, err := client.Do(req)
		if err == nil {
			status = resp.StatusCode
			err = resp.Body.Close()
		}
		done <- err
	}()
	_, err = io.WriteString(sender, "{")
	assert.NoError(n.t, err)
	meanwhile()
	_, err = io.WriteString(sender, "}")
	assert.NoError(n.t, err)
	assert.NoError(n.t, sender.Close())
	assert.NoError(n.t, <-done)
	return status
}
