package web_test

import (
	"net/http"
	"testing"

	"shoal/internal/testkit/browser"
)

// TestServerGoneForGood lets a venue's board continue without its public server.
func TestServerGoneForGood(t *testing.T) {
	t.Parallel() // it mostly waits
	board := startProcess(t, []string{"PATH="}, "--cluster.name", "board")
	server := startProcess(t, []string{"PATH="}, "--cluster.name", "server")
	s := setUpServer(t, board.URL(""), board.RTMP).site(t)
	live := s.root.newStream("Concert", nil)
	server.Pair(t.Context(), board)
	boardID := s.root.get("/shoal/nodes").text("self")
	p := s.openAs(s.root, browser.Emulation{Width: 390, Height: max(900, *height)})
	p.Goto(s.URL + "/admin/nodes")
	p.Wait(waitTimeout, texts(".node-card .badge.good")+` === 'Online,Online' && !document.querySelector('#voter').hidden`)
	serverID := browser.Eval[string](p, `[...document.querySelector('#voter-node').options].find(o => o.text === 'server').value`)
	p.Do(fill("#voter-form", map[string]string{"node": serverID}))
	submit(p, "#voter-form")
	p.Wait(waitTimeout, contains(card(serverID), "Leader")+` && `+contains(card(boardID), "Standby"))
	p.Wait(waitTimeout, `document.querySelector('#takeover').hidden`)

	server.Kill()
	p.Wait(waitTimeout, contains("#takeover:not([hidden])", "server is unreachable"))
	p.Do(`scrollTo(0, 0)`)
	auditPage(t, p, "takeover-offer")
	p.Click(card(serverID) + " [data-action=remove]")
	p.Click("#confirm-yes")
	p.Wait(waitTimeout, contains("#nodes-said.bad", "The server is gone for good"))
	p.Do(fill("#voter-form", map[string]string{"node": boardID}))
	submit(p, "#voter-form")
	p.Wait(waitTimeout, contains("#voter-form .outcome.bad", "The server is gone for good"))

	p.Click("#takeover-open")
	p.Wait(waitTimeout, contains("#takeover-dialog", "may become visible again"))
	submit(p, "#takeover-dialog form")
	p.Wait(waitTimeout, contains("#takeover-dialog .outcome.bad", "Tick the box"))
	auditPage(t, p, "takeover-confirm")
	p.Click("#takeover-sure")
	submit(p, "#takeover-dialog form")
	p.Wait(waitTimeout, contains("#nodes-said.good", "Removed server.")+` && `+texts(".node-name")+` === 'board'`)
	p.Wait(waitTimeout, `document.querySelector('#takeover').hidden && document.querySelector('#no-quorum').hidden`)
	auditPage(t, p, "takeover-done")

	if s.root.get("/videos/live/"+live.uuid).text("streamKey") != live.key {
		t.Error("the stream key has changed")
	}
	if got := s.root.status(http.MethodDelete, "/videos/"+live.uuid, nil); got != http.StatusNoContent {
		t.Errorf("deleting a stream got status %d", got)
	}
}
