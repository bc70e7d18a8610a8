//go:build linux

package acceptance

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/node"
)

const takeoverPath = "/api/v1/shoal/cluster/takeover"

// expectRefusal checks that a request fails with the given error code.
func (h *site) expectRefusal(code, method, path string, body any) {
	h.Helper()
	err := h.Call(waitContext(h.T), method, path, body, nil)
	if err == nil || !strings.Contains(err.Error(), code) {
		h.Errorf("%s %s: %v; want the code %s", method, path, err, code)
	}
}

// takeOverFrom waits until the node offers to replace the lost voter, accepts, and waits until the
// node has restarted alone.
func (h *site) takeOverFrom(lost string) {
	h.Helper()
	h.awaitUnreachableVoter(lost)
	h.mustCall(http.MethodPost, takeoverPath, map[string]any{"node": lost}, nil)
	h.waitFor("the node has restarted alone", h.isAloneWithQuorum)
}

func (h *site) awaitUnreachableVoter(id string) {
	h.Helper()
	h.waitFor("the voter is unreachable", func() bool {
		var voter struct{ Unreachable string }
		h.mustCall(http.MethodGet, "/api/v1/shoal/cluster/voter", nil, &voter)
		return voter.Unreachable == id
	})
}

func (h *site) isAloneWithQuorum() bool {
	var cluster struct {
		Quorum bool
		Nodes  []struct{ ID string }
	}
	err := h.Call(h.Context(), http.MethodGet, "/api/v1/shoal/nodes", nil, &cluster)
	return err == nil && cluster.Quorum && len(cluster.Nodes) == 1
}

func (h *site) awaitAuditEntry(action string) {
	h.Helper()
	h.waitFor("the audit log has "+action, func() bool {
		var log any
		h.mustCall(http.MethodGet, "/api/v1/shoal/moderation/log", nil, &log)
		return strings.Contains(fmt.Sprint(log), action)
	})
}

// recordOnBoard broadcasts a few segments and ends the stream.
func (u *uplink) recordOnBoard(hall *site, uuid, key string) {
	stop, _ := u.encode(key)
	hall.awaitSegments(uuid, 2)
	hall.mustCall(http.MethodPost, "/api/v1/shoal/studio/"+uuid+"/end", nil, nil)
	stop()
}

func TestServerGoneForGood(t *testing.T) {
	parallel(t, 50*time.Second)
	u := newPairedVenue(t)
	hall := logInAsRoot(t, u.board)
	boardID, serverID := u.status(0).Node, u.status(1).Node
	hall.expectRefusal("takeover_unavailable", http.MethodPost, takeoverPath, map[string]any{"node": serverID})
	earlier, in := hall.createLive("Earlier concert", nil)
	u.recordOnBoard(hall, earlier.UUID, in.Key)
	hall.awaitVideo(earlier.UUID, "a replay", isReplay)
	planned, plannedIngest := hall.createLive("Planned concert", nil)

	u.server.Kill()
	hall.awaitUnreachableVoter(serverID)
	hall.expectRefusal("voter_unreachable", http.MethodDelete, "/api/v1/shoal/nodes/"+serverID, nil)
	hall.expectRefusal("voter_unreachable", http.MethodPost, "/api/v1/shoal/nodes/"+boardID+"/promote", nil)
	hall.expectRefusal("voter_unreachable", http.MethodPut, "/api/v1/shoal/cluster/voter", map[string]any{"node": boardID})
	hall.expectRefusal("takeover_unavailable", http.MethodPost, takeoverPath, map[string]any{"node": boardID})
	offlineLogin := logInAsRoot(t, u.board)
	offline, in := hall.createLive("Concert without the server", nil)
	hall.mustCall(http.MethodPost, "/api/v1/shoal/videos/"+offline.UUID+"/links", map[string]any{"name": "concert"}, nil)
	u.recordOnBoard(hall, offline.UUID, in.Key)

	hall.takeOverFrom(serverID)
	for _, v := range []video{earlier, offline} {
		replay, _ := offlineLogin.awaitVideo(v.UUID, "a replay", isReplay)
		hall.mustGet(waitContext(t), replay.StreamingPlaylists[0].Files[0].Download)
	}
	hall.checkShortLink("concert", offline.UUID)
	hall.awaitAuditEntry("takeOver")
	u.encode(plannedIngest.Key)
	hall.awaitNewSegment(planned.UUID)
	// A stream that is only queued has a provisional ID.
	if id := hall.video(offline.UUID).ID; id != planned.ID+1 {
		t.Errorf("the stream created offline has the ID %d, want %d", id, planned.ID+1)
	}

	// The old server starts after all, and changes its own copy of the site.
	u.server = u.start(1, node.Options{Data: u.server.Data, Args: []string{"--http", ":8080"}})
	logInAsRoot(t, u.server).mustCall(http.MethodDelete, "/api/v1/videos/"+earlier.UUID, nil, nil)
	hall = u.rebootBoard()
	hall.waitFor("the board is alone", hall.isAloneWithQuorum)
	hall.sleep(5 * time.Second)
	if !hall.isAloneWithQuorum() || !isReplay(hall.video(earlier.UUID)) {
		t.Errorf("the old server has come back: %+v", u.status(0))
	}

	u.server.Kill()
	u.server = u.start(1, node.Options{Args: []string{"--http", ":8080"}})
	u.nodes[1] = u.server
	u.server.Pair(waitContext(t), u.board)
	if s := u.status(1); s.ChosenVoter != s.Node {
		t.Errorf("a new server is not the voter: %+v", s)
	}
	logInAsRoot(t, u.server).checkShortLink("concert", offline.UUID)
}

// Without a chosen voter, a standby queues nothing, but the takeover must still reach the audit log.
func TestStandbyTakesOver(t *testing.T) {
	parallel(t, 15*time.Second)
	voter, standby := node.Start(t, node.Options{}), node.Start(t, node.Options{})
	standby.Join(waitContext(t), voter, "media")
	status, err := voter.ClusterStatus(waitContext(t))
	assert.NoError(t, err)
	admin := logInAsRoot(t, standby)
	voter.Kill()
	admin.takeOverFrom(status.Node)
	admin.awaitAuditEntry("takeOver")
}

// An organizer who stops renting the server removes it without moving the vote first.
func TestRemovePublicServer(t *testing.T) {
	parallel(t, 15*time.Second)
	u := newPairedVenue(t)
	hall := logInAsRoot(t, u.board)
	server := "/api/v1/shoal/nodes/" + u.status(1).Node
	hall.mustCall(http.MethodPost, server+"/drain", nil, nil)
	hall.mustCall(http.MethodDelete, server, nil, nil)
	u.server.Kill()
	hall.waitFor("the board is alone", hall.isAloneWithQuorum)
	v, _ := hall.createLive("Concert", nil)
	hall.mustCall(http.MethodDelete, "/api/v1/videos/"+v.UUID, nil, nil)
	if chosen := u.status(0).ChosenVoter; chosen != "" {
		t.Errorf("node %s is still the chosen voter", chosen)
	}
}
