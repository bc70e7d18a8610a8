//go:build linux

//shoal:test studio

package acceptance

import (
	"os"
	"path/filepath"
	"testing"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/testenv"
)

// TestBrowserPurposes sets up a radio station, a relay for it, and a node that joins it with a token.
func TestBrowserPurposes(t *testing.T) {
	testenv.SoakOnly(t)
	v := newVenueLAN(t)
	first := v.startNode("first")
	p := v.open(first.origin, "/setup")
	p.press("#purpose-radio")
	p.expectRejected("#instance-name", " ", "required")
	p.checkLayout("setup-radio-invalid")
	p.enter("#instance-name", "Radio Mill\r")
	p.Wait(restartPatience, `location.pathname === "/station/on-air"`)
	p.Goto(first.origin + "/admin/network")
	p.awaitText("#protocol-icecast-state", "Listening")

	p.Goto(first.origin + "/admin/nodes")
	p.expectRejected("#pair-code", "1234", "16 letters")
	p.expectRejected("#token-uses", "65", "64")
	p.enter("#token-uses", "1\r")
	secret := func(selector string) string {
		p.awaitText(selector, "SHOAL")
		return browser.Eval[string](p.Page, `document.querySelector("`+selector+`").textContent`)
	}
	token := secret("#token code")
	p.Goto(first.origin + "/admin/internet")
	p.enter("#relays-name", "Ada\r")
	invitation := secret("#relays-invitation code")
	p.checkLayout("nodes-invitations")

	relay := v.open(v.startNode("relay").origin, "/setup")
	relay.press("#purposes-other summary")
	relay.press("#purpose-relay")
	relay.expectRejected("#relay-invitation", "SHOALRELAY1-", "")
	relay.checkLayout("setup-relay-invalid")
	relay.enter("#relay-invitation", invitation)
	relay.press("#relay-start")
	relay.awaitText("#state", "Connected to")
	relay.awaitText("#figures", "0 bytes")
	relay.checkLayout("relay")
	relay.Goto("about:blank")

	secondNode := v.startNode("second")
	second := v.open(secondNode.origin, "/setup")
	second.press("#purposes-other summary")
	second.press("#purpose-join")
	second.expectRejected("#join-token", token[:len(token)/2], "whole token")
	second.enter("#join-token", token)
	second.expectRejected("#join-address", "http://[", "name or IP address")
	second.expectRejected("#join-address", "10.98.0.99", "did not respond")
	second.checkLayout("join-invalid")
	second.enter("#join-address", "\b\r")
	second.awaitText("#join-done", "")
	second.press("#setup-join a.button")
	second.logIn()
	second.awaitText("#two-nodes", "")
	second.Goto("about:blank")

	p.Goto(first.origin + "/admin/nodes")
	showStuckRevocation(p, secondNode)
}

// showStuckRevocation replaces the secrets while another node cannot store its new credentials.
func showStuckRevocation(p adminTab, other lanNode) {
	obstacle := filepath.Join(other.Data, "cluster", "next.json")
	assert.NoError(p.t, os.Mkdir(obstacle, 0o700))
	p.awaitText("#links", "Round-trip")
	p.press("#rotate")
	p.awaitText("#revoke-keys", "")
	p.checkLayout("revoke")
	p.press("dialog[open] [type=submit]")
	p.Wait(restartPatience, `!document.querySelector("dialog[open]")`)
	p.awaitText("#revocation .notice", "give node second new credentials")
	p.checkLayout("revoke-stuck")
	assert.NoError(p.t, os.Remove(obstacle))
	p.logIn()
	p.awaitText("#revocation-heading", "were replaced")
	p.checkLayout("revoked")
}
