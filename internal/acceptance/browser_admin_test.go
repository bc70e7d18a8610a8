//go:build linux

//shoal:test studio

package acceptance

import (
	"strings"
	"testing"

	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/testenv"
)

// TestBrowserAdmin opens every Admin page, enters bad values, and turns federation off and on.
func TestBrowserAdmin(t *testing.T) {
	testenv.SoakOnly(t)
	v := newVenueLAN(t)
	origin := v.startNode("first").origin
	p := v.openNetworkSettings(origin)
	p.Goto(origin + "/admin")
	p.Wait(waitTimeout, `location.pathname === "/admin/overview"`)
	p.Goto(origin + "/admin/nodes")
	p.awaitText("#nodes", "10.98.0.2")
	changes := func() string {
		return browser.Eval[string](p.Page, `fetch("/api/v1/shoal/moderation/log").then((r) => r.text())`)
	}
	before := changes()

	// A value without a message is valid, and lets the form reach the next one.
	type input struct{ selector, value, message string }
	for name, inputs := range map[string][]input{
		"instance":       {{"#instance-name", " ", "required"}, {"#brand-color", "teal", "#"}},
		"limits":         {{"#max-lives", "-1", "at least 0"}, {"#max-lives", "1", ""}, {"#max-duration", "9000", "at most 8760"}, {"#dvr", "2000", "at most 1440"}},
		"delivery":       {{"#uplink", "0", "at least"}, {"#cdn-url", "cdn example", "without a path"}},
		"edge":           {{"#origin-url", "tube example", "without a path"}, {"#budget", "0", "at least"}},
		"users":          {{"#user-password", "long enough", ""}, {"#user-name", "root", "already taken"}},
		"signup":         {{"#quota", "1e30", "at most"}},
		"storage":        {{"#max-age", "40000", "at most 36500"}},
		"alerts":         {{"#email-host", "smtp.example", ""}, {"#email-from", "a@mill.example", ""}, {"#email-to", "nobody", "name@example.org"}},
		"webhooks":       {{"#new-webhook [name=name]", "Lights", ""}, {"[name=url]:is(#new-webhook *)", "lights", "http://"}},
		"nodes#floating": {{"#floating-address", "10.98", "IP address"}},
		"plugins":        nil, "federation": nil, "search": nil, "board": nil, "updates": nil,
	} {
		p.Goto("about:blank") // Goto waits for a load, which a change of fragment does not cause
		p.Goto(origin + "/admin/" + name)
		p.awaitText("main h1 ~ :not([role=alert])", "")
		for _, in := range inputs {
			if in.message == "" {
				p.enter(in.selector, in.value)
			} else {
				p.expectRejected(in.selector, in.value, in.message)
			}
		}
		p.checkLayout("admin-" + name)
	}
	if after := changes(); after != before || !strings.Contains(before, "root") {
		t.Errorf("the audit log changed from %s to %s", before, after)
	}

	const found = `fetch("/.well-known/webfinger?resource=acct:old_mill@live.example").then((r) => r.ok)`
	p.Goto(origin + "/admin/network")
	p.press("#federation")
	p.enter("#public-url", "live.example\r")
	p.awaitText("#network-form .outcome", "Saved")
	if browser.Eval[bool](p.Page, found) {
		t.Error("the channel can be found although federation is off")
	}
	p.press("#federation")
	p.press(applyNetwork)
	p.awaitText("#federation-state", "Active")
	if !browser.Eval[bool](p.Page, found) {
		t.Error("the channel cannot be found although federation is on")
	}
	p.Goto(origin + "/admin/federation")
	p.awaitText("#host", "live.example")
	p.checkLayout("admin-federating")
}
