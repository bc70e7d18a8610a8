//go:build linux

package acceptance

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"testing"
	"time"

	"shoal/internal/admin/limits"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/moqclient"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/whepclient"
)

// keepWatching reports one guest of a video to a node until the test ends.
func keepWatching(t *testing.T, n *node.Node, uuid string) {
	t.Helper()
	report := func(ctx context.Context) error {
		view := map[string]any{"currentTime": 1, "sessionId": "firstguest"}
		return n.Anonymous().Call(ctx, http.MethodPost, "/api/v1/videos/"+uuid+"/views", view, nil)
	}
	assert.NoError(t, report(t.Context()))
	var reporting sync.WaitGroup
	t.Cleanup(reporting.Wait)
	reporting.Go(func() {
		for ctx := t.Context(); ctx.Err() == nil; pause(ctx, 3*time.Second) {
			_ = report(ctx) // the next report replaces one that fails
		}
	})
}

func (h *site) awaitFull() {
	h.waitFor("the node is full", func() bool {
		var status struct{ Full bool }
		h.mustCall(http.MethodGet, "/api/v1/shoal/capacity", nil, &status)
		return status.Full
	})
}

// expectCrewAdmitted checks that a full node serves paths to the site's account.
func (h *site) expectCrewAdmitted(paths ...string) {
	h.Helper()
	for _, path := range paths {
		res, err := h.Account.Send(waitContext(h.T), http.MethodGet, path, nil, nil, 0)
		assert.NoError(h, err)
		res.Body.Close()
		if res.StatusCode != http.StatusOK {
			h.Errorf("%s: the crew got status %d", path, res.StatusCode)
		}
	}
}

// expectCrewPlaysRealtime checks that a full node serves WebTransport and WHEP to the site's account.
func (h *site) expectCrewPlaysRealtime(uuid string) {
	h.Helper()
	var status struct {
		Full, Exempt bool
		MoQ          struct{ WebTransportURL string }
	}
	h.waitFor("WebTransport is offered", func() bool {
		h.mustCall(http.MethodGet, "/api/v1/shoal/lives/"+uuid, nil, &status)
		return status.MoQ.WebTransportURL != ""
	})
	if status.Full || !status.Exempt {
		h.Errorf("the crew's status has full = %t and exempt = %t", status.Full, status.Exempt)
	}
	push, err := moqclient.Dial(waitContext(h.T), status.MoQ.WebTransportURL)
	if err != nil {
		h.Fatalf("WebTransport: %v", err)
	}
	push.Close()

	options := whepclient.Options{NoAudio: true, Token: h.Token()}
	session, err := whepclient.Dial(waitContext(h.T), h.node.URL("/whep/"+uuid), options)
	if err != nil {
		h.Fatalf("WHEP: %v", err)
	}
	session.Close()
}

// TestFullHallAdmitsCrew previews a rehearsal in a full hall, as a crew member and as another user.
func TestFullHallAdmitsCrew(t *testing.T) {
	parallel(t, 10*time.Second)
	h := newSite(t, node.Options{})
	member := &site{T: t, Account: h.addRegularUser("crew"), node: h.node}
	onAir, in := h.createLive("Main hall", nil)
	publishDemo(t, in.address())
	rehearsed, in := h.createLive("Side room", map[string]any{"rehearsal": true})
	publishDemo(t, in.address())
	h.awaitSegments(onAir.UUID, 1)
	keepWatching(t, h.node, onAir.UUID)
	h.mustCall(http.MethodPut, "/api/v1/shoal/hall-check/budget", map[string]any{"phones": 1, "bitRate": 1_000_000}, nil)
	h.awaitFull()

	playlist := "/static/streaming-playlists/hls/" + onAir.UUID + "/master.m3u8"
	h.expectStatus(member.Account, http.StatusServiceUnavailable, http.MethodGet, playlist, nil)
	member.mustCall(http.MethodPost, h.inviteCrew("crew")+"/accept", nil, nil)
	var preview struct{ State, LowLatencyURL string }
	h.waitFor("the rehearsal runs", func() bool {
		member.mustCall(http.MethodGet, "/api/v1/shoal/lives/"+rehearsed.UUID+"?preview=true", nil, &preview)
		return preview.State == "live"
	})
	member.expectCrewAdmitted(playlist, preview.LowLatencyURL)
}

// limitsOn returns a node's limits as the studio on the site's node lists them, each as "kind state refused".
func (h *site) limitsOn(name, uuid string) (id, text string) {
	var reply struct{ Nodes []limits.NodeLimits }
	h.mustCall(http.MethodGet, "/api/v1/shoal/studio/"+uuid+"/limits", nil, &reply)
	for _, n := range reply.Nodes {
		if n.Name != name {
			continue
		}
		id = n.Node
		for _, limit := range n.Limits {
			text += fmt.Sprint(limit.Kind, " ", limit.State, " ", limit.Refused)
		}
	}
	return id, text
}

// TestHallLimitsInCluster lifts a board's limit from another node, and then one without a quorum.
func TestHallLimitsInCluster(t *testing.T) {
	parallel(t, 20*time.Second)
	voter := node.Start(t, node.Options{Lives: []string{"stage"}})
	member := node.Start(t, node.Options{Args: []string{"--cluster.name", "board"}})
	member.Join(waitContext(t), voter, "media")
	server := logInAsRoot(t, voter)
	status, err := voter.ClusterStatus(waitContext(t))
	assert.NoError(t, err)
	server.mustCall(http.MethodPut, "/api/v1/shoal/cluster/voter", map[string]any{"node": status.Node}, nil)
	member.AwaitVoter(waitContext(t))
	board := logInAsRoot(t, member)
	uuid := voter.ID("stage")
	liftPath := "/api/v1/shoal/studio/" + uuid + "/limits/lift"
	isAdmitted := func() bool {
		status, _, err := board.node.Get(t.Context(), member.URL("/static/streaming-playlists/hls/"+uuid+"/master.m3u8"))
		assert.NoError(t, err)
		return status == http.StatusOK
	}
	awaitLimits := func(studio *site, want string) (id string) {
		t.Helper()
		studio.waitFor("the studio lists: "+want, func() bool {
			var got string
			id, got = studio.limitsOn("board", uuid)
			return id != "" && got == want
		})
		return id
	}

	board.expectStatus(board.Account, http.StatusConflict, http.MethodPost, liftPath, map[string]any{"kind": "measured"})
	board.expectStatus(board.Account, http.StatusBadRequest, http.MethodPost, liftPath, map[string]any{"kind": "memory"})
	publishDemo(t, member.Server()+"/"+voter.Key("stage"))
	board.awaitSegments(uuid, 1)
	keepWatching(t, board.node, uuid)
	board.mustCall(http.MethodPut, "/api/v1/shoal/hall-check/budget", map[string]any{"phones": 1, "bitRate": 1_000_000}, nil)
	board.awaitFull()
	if isAdmitted() {
		t.Fatal("the full hall admitted a guest")
	}
	id := awaitLimits(server, "hall active 1")
	server.mustCall(http.MethodPost, liftPath, map[string]any{"node": id, "kind": "hall"}, nil)
	if !isAdmitted() {
		t.Error("a guest is refused after the hall's limit was lifted")
	}

	board.mustCall(http.MethodPut, "/api/v1/shoal/settings/uplink", map[string]any{"bitRate": 100_000}, nil)
	awaitLimits(board, "uplink active 0")
	server.node.Kill()
	board.waitFor("the board has lost its quorum", func() bool {
		var studio struct{ NoQuorum bool }
		board.mustCall(http.MethodGet, "/api/v1/shoal/studio/"+uuid, nil, &studio)
		return studio.NoQuorum
	})
	board.mustCall(http.MethodPost, liftPath, map[string]any{"kind": "uplink"}, nil)
	awaitLimits(board, "uplink lifted 0")
	if !isAdmitted() {
		t.Error("a guest is refused after the budget was lifted without a quorum")
	}
}
