package web_test

import (
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	process "shoal/internal/testkit/node"
)

// TestAddAndRevokeNode lets a venue's board add a server, and add it again after a restore. The server
// later revokes the stolen board.
func TestAddAndRevokeNode(t *testing.T) {
	t.Parallel() // it mostly waits
	board := startProcess(t, []string{"PATH="}, "--cluster.name", "board", "--cluster.timing", "wifi")
	server := startProcess(t, []string{"PATH="}, "--cluster.name", "server", "--cluster.timing", "wifi")
	s := setUpServer(t, board.URL(""), board.RTMP).site(t)
	live := s.root.newStream("Concert", object{"privacy": 3})
	oldLink := s.root.get("/shoal/lives/" + live.uuid).text("classicUrl")
	emulation := browser.Emulation{Width: 390, Height: max(900, *height)}

	setup := s.open(emulation)
	logInAt(setup, server.URL(""), "root")
	setup.Goto(server.URL("/setup"))
	setup.Wait(waitTimeout, `document.querySelector('#purpose-join')`)
	setup.Click("#purposes-other summary")
	setup.Click("#purpose-join")
	setup.Wait(waitTimeout, `document.querySelector('#join-code code') && `+contains("#setup-join", "no automatic failover"))
	code := browser.Eval[string](setup, `document.querySelector('#join-code code').textContent`)
	setup.Do(fill("#join-form", map[string]string{"token": "SHOAL1-cut-off"}))
	submit(setup, "#join-form")
	setup.Wait(waitTimeout, `document.querySelector('#join-token[aria-invalid]')`)
	auditPage(t, setup, "join")

	p := s.openAs(s.root, emulation)
	p.Goto(s.URL + "/admin/nodes#add=" + code)
	p.Wait(waitTimeout, contains("dialog.confirm", code))
	p.Click("#confirm-yes")
	p.Wait(waitTimeout, contains("#pair-form .outcome.bad", "enter the server’s address")) // loopback has no mDNS
	p.Do(fill("#pair-form", map[string]string{"address": server.Cluster}))
	submit(p, "#pair-form")
	setup.Wait(waitTimeout, `document.querySelector('#join-done')`)
	setup.Goto("about:blank")
	p.Wait(waitTimeout, texts(".node-card .badge.good")+` === 'Online,Online' && !document.querySelector('#two-nodes').hidden`)
	auditPage(t, p, "join-added")
	boardID := s.root.get("/shoal/nodes").text("self")
	p.Wait(waitTimeout, cardValue(boardID, "Address")+` === '127.0.0.1'`)

	// The vote moves to the server and back.
	for _, name := range []string{"server", "board"} {
		id := browser.Eval[string](p, `[...document.querySelector('#voter-node').options].find(o => o.text === '`+name+`').value`)
		p.Do(fill("#voter-form", map[string]string{"node": id}))
		submit(p, "#voter-form")
		p.Wait(waitTimeout, contains(card(id), "Leader")+` && `+contains("#nodes", "Standby")+` && document.querySelector('#two-nodes').hidden`)
	}
	server.AwaitVoter(t.Context())
	auditPage(t, p, "voter")

	board = restoreNode(t, board)
	rejoin(t, setup, server, p, board)
	boardID = newSession(t, board.URL(""), "root", password).get("/shoal/nodes").text("self")
	server.AwaitVoter(t.Context())

	oldSession := newSession(t, server.URL(""), "root", password)
	oldSession.await("/shoal/lives/"+live.uuid, "name", "Concert")
	logInAt(p, server.URL(""), "root")
	board.Kill()
	p.Goto(server.URL("/admin/nodes"))
	p.Wait(waitTimeout, `document.querySelector('`+card(boardID)+`')`)
	p.Click(card(boardID) + " [data-action=revoke]")
	auditPage(t, p, "revoke")
	submit(p, "#revoke form")
	p.Wait(waitTimeout, `location.pathname === '/login'`)
	logInAt(p, server.URL(""), "root")
	p.Goto(server.URL("/admin/nodes"))
	p.Wait(waitTimeout, contains("#revocation", "secrets were replaced")+` && `+contains("#revocation", "Removed: board. Remaining: server."))
	p.Wait(waitTimeout, texts(".node-name")+` === 'server'`)
	p.Click("#revocation a")
	p.Wait(waitTimeout, contains("#theft", "new stream keys")+` && `+contains("#theft-password", "password"))
	p.Click("#theft-password summary")
	p.Wait(waitTimeout, contains("#theft-password a", "Change password")+` && !document.querySelector('#theft-password .danger')`)
	auditBothWidths(t, p, "revoked")

	if got := oldSession.status(http.MethodGet, "/users/me", nil); got != http.StatusUnauthorized {
		t.Errorf("an old session got status %d", got)
	}
	root := newSession(t, server.URL(""), "root", password)
	if root.get("/videos/live/"+live.uuid).text("streamKey") == live.key {
		t.Error("the stream key was not replaced")
	}
	if status, _, err := server.Get(t.Context(), server.URL(oldLink)); status != http.StatusForbidden || !strings.Contains(oldLink, "Token=") {
		t.Errorf("the old media link %s got status %d, error %v", oldLink, status, err)
	}
	p.Click("#theft > .form-actions button")
	p.Wait(waitTimeout, `document.querySelector('#theft').hidden`)
}

// restoreNode replaces the board with a new one that has its backup and its addresses.
func restoreNode(t *testing.T, old *process.Node) *process.Node {
	file := filepath.Join(t.TempDir(), "backup")
	_, err := old.Shoal(t.Context(), "backup", file)
	assert.NoError(t, err)
	old.Kill()
	fresh := process.NeverStarted(t)
	_, err = fresh.Shoal(t.Context(), "restore", file)
	assert.NoError(t, err)
	args := []string{"--cluster.name", "board", "--cluster.timing", "wifi", "--http", old.HTTP, "--cluster.listen", old.Cluster}
	return process.Start(t, process.Options{Data: fresh.Data, Args: args, Env: []string{"PATH="}})
}

// rejoin follows the alert of a node that its restored cluster rejects.
func rejoin(t *testing.T, p *browser.Page, rejected *process.Node, approver *browser.Page, restored *process.Node) {
	logInAt(p, rejected.URL(""), "root")
	p.Goto(rejected.URL("/admin/overview"))
	p.Wait(waitTimeout, visible("[data-problem=node_rejected] a"))
	auditBothWidths(t, p, "rejected")
	p.Click("[data-problem=node_rejected] a")
	p.Wait(waitTimeout, `document.querySelector('#join-code code') && `+contains("h1", "Join the site again"))
	auditBothWidths(t, p, "rejoin")
	code := browser.Eval[string](p, `document.querySelector('#join-code code').textContent`)
	port := browser.Eval[string](p, `document.querySelector('#join-code').textContent.match(/port (\d+)/)[1]`)

	logInAt(approver, restored.URL(""), "root")
	approver.Goto(restored.URL("/admin/nodes"))
	approver.Reveal("#pair-form")
	approver.Do(fill("#pair-form", map[string]string{"code": code, "address": "127.0.0.1:" + port}))
	submit(approver, "#pair-form")
	p.Wait(waitTimeout, `document.querySelector('#join-done')`)
	auditBothWidths(t, p, "rejoined")
	p.Goto("about:blank")
	approver.Wait(waitTimeout, texts(".node-card .badge.good")+` === 'Online,Online'`)
}
