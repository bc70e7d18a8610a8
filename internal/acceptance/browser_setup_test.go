package acceptance

import (
	"os"
	"path/filepath"
	"testing"

	"shoal/internal/testkit/browser"
)

// TestBrowserPurposes sets up a radio station, a relay for it, and a node that joins it with a token.
func TestBrowserPurposes(t *testing.T) {
	v := newVenueLAN(t)
	first := v.startNode("first")
	p := v.open(first.origin, "/setup")
	p.press("#purpose-radio")
	p.enter("#instance-name", "Radio Mill")
	p.rejects("#channel-name", "Not Valid", "")
	p.rejects("#channel-name", "root", "")
	p.keep("setup-radio-invalid")
	p.enter("#channel-name", "radio_mill\r")
	p.Wait(restartPatience, `location.pathname === "/studio" && document.querySelector("#live-radio input").checked`)
	p.Goto(first.origin + "/admin/network")
	p.sees("#protocol-icecast-state", "Listening")

	p.Goto(first.origin + "/admin/nodes")
	p.rejects("#pair-code", "1234", "16 letters")
	p.rejects("#token-uses", "65", "64")
	p.enter("#token-uses", "1\r")
	p.enter("#relays-name", "Ada\r")
	secret := func(selector string) string {
		p.sees(selector, "SHOAL")
		return browser.Eval[string](p.Page, `document.querySelector("`+selector+`").textContent`)
	}
	token, invitation := secret("#token code"), secret("#relays-invitation code")
	p.keep("nodes-invitations")

	relay := v.open(v.startNode("relay").origin, "/setup")
	relay.press("#purpose-relay")
	relay.rejects("#relay-invitation", "SHOALRELAY1-", "")
	relay.keep("setup-relay-invalid")
	relay.enter("#relay-invitation", invitation)
	relay.press("#relay-start")
	relay.sees("#state", "Connected to")
	relay.sees("#figures", "0 bytes")
	relay.keep("relay")
	relay.Goto("about:blank")

	secondNode := v.startNode("second")
	second := v.open(secondNode.origin, "/setup")
	second.press("#purpose-join")
	second.rejects("#join-token", token[:len(token)/2], "whole token")
	second.enter("#join-token", token)
	second.rejects("#join-address", "http://[", "name or IP address")
	second.rejects("#join-address", "10.98.0.2:9", "did not respond")
	second.keep("join-invalid")
	second.enter("#join-address", "\b\r")
	second.sees("#join-done", "")
	second.press("#setup-join a.button")
	second.logIn()
	second.sees("#two-nodes", "")
	second.Goto("about:blank")

	showStuckRevocation(p, secondNode)
}

// showStuckRevocation replaces the secrets while another node cannot store its new credentials.
func showStuckRevocation(p adminTab, other lanNode) {
	obstacle := filepath.Join(other.Data, "cluster", "next.json")
	if err := os.Mkdir(obstacle, 0o700); err != nil {
		p.t.Fatal(err)
	}
	p.Reload()
	p.sees("#links", "Round-trip")
	p.press("#rotate")
	p.sees("#revoke-keys", "")
	p.keep("revoke")
	p.press("dialog[open] [type=submit]")
	p.Wait(restartPatience, `!document.querySelector("dialog[open]")`)
	p.sees("#revocation .notice", "give node second new credentials")
	p.keep("revoke-stuck")
	if err := os.Remove(obstacle); err != nil {
		p.t.Fatal(err)
	}
	p.logIn()
	p.sees("#revocation-heading", "were replaced")
	p.keep("revoked")
}
