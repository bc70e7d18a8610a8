package web_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
)

// TestRemoveOnlyCopy drains a server whose replay another server copies over a slow line.
func TestRemoveOnlyCopy(t *testing.T) {
	t.Parallel() // it mostly waits
	hall := startProcess(t, []string{"PATH="}, "--cluster.name", "hall")
	first := setUpServer(t, hall.URL(""), hall.RTMP).site(t)
	first.newReplay(first.root, "Opening night", 50*time.Second)
	hallID := first.root.get("/shoal/nodes").text("self")
	office := startProcess(t, []string{"PATH="}, "--cluster.name", "office", "--recordings.copy-rate", "16384")
	office.Join(t.Context(), hall, "media")
	s := setUpServer(t, office.URL(""), office.RTMP).site(t)
	s.root.put("/shoal/cluster/voter", object{"node": s.root.get("/shoal/nodes").text("self")})

	p := s.openAs(s.root, browser.Emulation{Width: 390, Height: max(900, *height), Phone: true})
	p.Goto(s.URL + "/admin/nodes")
	p.Click(card(hallID) + " [data-action=drain]")
	p.Click("#confirm-yes")
	remaining := card(hallID) + " .only-copies"
	p.Wait(waitTimeout, contains(remaining, "1 video (")+" && "+contains(remaining, "Opening night"))
	p.Wait(waitTimeout, `document.querySelector('`+remaining+` progress').position > 0`)
	p.Do(`document.querySelector('` + card(hallID) + `').scrollIntoView()`)
	auditPage(t, p, "drain-progress")

	if got := s.root.status(http.MethodDelete, "/shoal/nodes/"+hallID, nil); got != http.StatusConflict {
		t.Fatalf("removing the server through the API got status %d", got)
	}
	_, err := office.Shoal(t.Context(), "cluster", "remove", "hall")
	if err == nil || !strings.Contains(err.Error(), "Opening night") {
		t.Fatalf("removing the server in a shell: %v", err)
	}
	p.Click(card(hallID) + " [data-action=remove]")
	p.Wait(waitTimeout, contains("dialog.confirm", "Opening night")+" && "+contains("#confirm-yes", "lose the videos"))
	auditPage(t, p, "drain-remove")
	p.Click("#confirm-no")

	p.Wait(waitTimeout, contains(card(s.root.get("/shoal/nodes").text("self")), "Leader"))
	hall.Kill()
	p.Wait(waitTimeout, contains(card(hallID), "Unreachable")+` && !document.querySelector('`+remaining+` progress')`)
	p.Click(card(hallID) + " [data-action=revoke]")
	p.Wait(waitTimeout, contains("#revoke", "Opening night"))
	p.Click("#revoke .close")
	p.Click(card(hallID) + " [data-action=remove]")
	p.Wait(waitTimeout, contains("dialog.confirm", "Opening night"))
	p.Click("#confirm-yes")
	p.Wait(waitTimeout, nodesMessage("Removed hall."))
	status, err := office.ClusterStatus(t.Context())
	assert.NoError(t, err)
	if len(status.Nodes) != 1 {
		t.Errorf("%d servers remain", len(status.Nodes))
	}
}
