//go:build linux

//shoal:test studio

package acceptance

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	testnet "shoal/internal/testkit/net"
	"shoal/internal/testkit/node"
)

// restartPatience allows for a node's restart.
const restartPatience = 3 * time.Minute

var laptopWindow = browser.Emulation{Width: 1366, Height: 768}

// adminTab is an administrator's browser tab.
type adminTab struct {
	*browser.Page
	t *testing.T
}

// awaitText waits until an element shows a text. It opens the panel that the element is in.
func (p adminTab) awaitText(selector, text string) {
	p.t.Helper()
	p.Wait(restartPatience, fmt.Sprintf(`[...document.querySelectorAll(%q)].some((e) =>
		(e.checkVisibility() || e.closest(".setting") && !e.closest("[hidden]")) && e.textContent.includes(%q))`, selector, text))
	if browser.Eval[bool](p.Page, fmt.Sprintf(`!!document.querySelector(%q)?.matches(".setting :not([hidden], [hidden] *)")`, selector)) {
		p.Reveal(selector)
	}
	p.Wait(restartPatience, fmt.Sprintf(`[...document.querySelectorAll(%q)].some((e) => e.checkVisibility() && e.textContent.includes(%q))`, selector, text))
}

func (p adminTab) press(selector string) {
	p.t.Helper()
	p.awaitText(selector, "")
	p.Click(selector)
}

func (p adminTab) enter(selector, text string) {
	p.t.Helper()
	p.press(selector)
	p.Do(fmt.Sprintf(`document.querySelector(%q).select()`, selector))
	p.Press(text)
}

// expectRejected submits a value and waits for a message beside its field.
func (p adminTab) expectRejected(selector, value, message string) {
	p.t.Helper()
	p.enter(selector, value)
	p.Do(fmt.Sprintf(`document.querySelector(%q).form.requestSubmit()`, selector))
	p.awaitText(".form-row:has("+selector+"[aria-invalid]) .outcome", message)
}

func (p adminTab) choose(selector, value string) {
	p.t.Helper()
	p.awaitText(selector, "")
	p.Do(fmt.Sprintf(`Object.assign(document.querySelector(%q), { value: %q }).dispatchEvent(new Event("change", { bubbles: true }))`, selector, value))
}

func (p adminTab) logIn() {
	p.t.Helper()
	p.Wait(restartPatience, `document.readyState === "complete" && document.querySelector("#username")`)
	p.enter("#username", "root")
	p.enter("#password", node.RootPassword+"\r")
	p.Wait(restartPatience, `location.pathname !== "/login"`)
}

// checkLayout checks the page at a phone's and a laptop's width, and takes screenshots in both color schemes.
func (p adminTab) checkLayout(name string) {
	p.t.Helper()
	for _, look := range []browser.Emulation{{Width: 390, Height: 844}, laptopWindow} {
		p.Emulate(look)
		if browser.Eval[bool](p.Page, `document.documentElement.scrollWidth > document.documentElement.clientWidth`) {
			p.t.Errorf("%s scrolls sideways at %d px", name, look.Width)
		}
		if *keep == "" {
			continue
		}
		look.Height = browser.Eval[int](p.Page, `document.querySelector("dialog[open]") ? innerHeight : document.documentElement.scrollHeight`)
		for _, scheme := range []string{"dark", "light"} {
			look.Dark = scheme == "dark"
			p.Emulate(look)
			keepScreenshot(p.t, fmt.Sprintf("browser-only-%s-%d-%s.png", name, look.Width, scheme), p.Page)
		}
	}
	p.Emulate(laptopWindow)
}

// venueLAN is a network with an organizer's browser, on which new nodes can be started.
type venueLAN struct {
	*testnet.LAN
	t        *testing.T
	client   *testnet.Host
	chromium *browser.Browser
}

func newVenueLAN(t *testing.T) venueLAN {
	parallelHeavy(t, time.Minute)
	lan := testnet.NewLAN(t)
	client := lan.Host("client")
	// The organizer accepts the certificate warning. The domain leads to the first node.
	return venueLAN{lan, t, client, browser.StartInNamespace(t, client.Namespace(), browser.WithoutMDNS, "no-proxy-server", "ignore-certificate-errors",
		"host-resolver-rules=MAP live.example.org 10.98.0.2",
		"use-fake-ui-for-media-stream", "use-fake-device-for-media-stream=fps=5", "mute-audio")}
}

// open logs in as root in a tab with cookies of its own.
func (v venueLAN) open(origin, path string) adminTab {
	p := adminTab{v.chromium.Open(v.t, laptopWindow), v.t}
	p.Goto(origin + path)
	p.logIn()
	return p
}

// lanNode is a new node at its usual ports.
type lanNode struct {
	*node.Node
	host   *testnet.Host
	origin string
}

func (v venueLAN) startNode(name string, flags ...string) lanNode {
	return v.startWith(name, node.Options{Args: flags})
}

func (v venueLAN) startWith(name string, o node.Options) lanNode {
	return v.startOn(v.Host(name), name, o)
}

func (v venueLAN) startOn(host *testnet.Host, name string, o node.Options) lanNode {
	n := lanNode{host: host, origin: "http://" + host.Addr.String() + ":8080"}
	o.HTTP = host.HTTP()
	o.Args = append(o.Args, "--cluster.name", name, "--http", ":8080", "--rtmp", ":1935", "--cluster.listen", ":4433")
	if err := host.Do(func() { n.Node = node.Start(v.t, o) }); err != nil || n.Node == nil {
		v.t.Fatalf("start %s: %v", name, err)
	}
	return n
}

// startNew starts a node without a password, and returns the one that it prints.
func (v venueLAN) startNew(name string) (origin, password string) {
	n := v.startWith(name, node.Options{Env: []string{"SHOAL_ROOT_PASSWORD="}})
	ctx, cancel := context.WithTimeout(v.t.Context(), waitTimeout)
	defer cancel()
	line, err := n.AwaitLog(ctx, "  password  ")
	assert.NoError(v.t, err)
	return n.origin, strings.Fields(line)[1]
}

// startUnconfigured starts a new node and logs in.
func (v venueLAN) startUnconfigured(name string) (origin string, p adminTab) {
	origin, password := v.startNew(name)
	p = adminTab{v.chromium.Open(v.t, laptopWindow), v.t}
	p.Goto(origin + "/login")
	p.awaitText("#login-first", "")
	p.checkLayout("first-login")
	p.enter("#username", "root")
	p.enter("#password", password+"\r")
	return origin, p
}

// TestBrowserOnly sets up three new nodes on a LAN without editing a file or running a command.
func TestBrowserOnly(t *testing.T) {
	v := newVenueLAN(t)
	first, p := v.startUnconfigured("first")
	p.enter("#instance-name", "Old Mill")
	p.expectRejected("#new-password", "short", "at least 8")
	p.enter("#new-password", node.RootPassword)
	p.checkLayout("setup")
	p.press("#setup-form [type=submit]")
	watch := goLiveAtVenue(p)

	if watch != first+"/s/spring-concert" {
		t.Fatalf("the QR code leads to %s, want plain HTTP at %s", watch, first)
	}
	guest := browser.StartInNamespace(t, v.client.Namespace(), "no-proxy-server").Open(t, smallWindow)
	guest.Goto(watch)
	guest.Wait(restartPatience, `document.querySelector("video")?.currentTime > 0`)
	guest.Goto("about:blank")
	p.press("#end")
	p.press("#confirm-yes")
	p.awaitText("#summary", "")
	printPoster(p, first, watch)

	_, second := v.startUnconfigured("second")
	second.press("#purposes-other summary")
	second.press("#purpose-join")
	second.awaitText("#join-instances a", "Old Mill")
	second.checkLayout("join")
	p.Goto(browser.Eval[string](second.Page, `document.querySelector("#join-instances a").href`))
	p.awaitText("#confirm-heading", "Add this server?")
	p.checkLayout("join-approve")
	p.press("#confirm-yes")
	second.awaitText("#join-done", "")
	second.checkLayout("joined")
	p.awaitText("#two-nodes", "no automatic failover")
	p.awaitText("#nodes", "10.98.0.3")
	p.checkLayout("two-nodes")

	turnOnSRTAndFederation(p, first)

	p.Goto(first + "/admin/backup")
	p.awaitText("#backup-recordings:checked", "")
	p.press("#backup-form [type=submit]")
	p.awaitText("#backup-form", "The download has started.")
	p.checkLayout("backup")
	backup := browser.Eval[string](p.Page, `fetch("/api/v1/shoal/backup").then((r) => r.blob()).then((blob) =>
		new Promise((done) => Object.assign(new FileReader(), { onload: (e) => done(e.target.result.split(",")[1]) }).readAsDataURL(blob)))`)
	third, p := v.startUnconfigured("third")
	restoreOnSetupPage(p, backup)
	p.Goto(third + "/admin/access")
	p.press("#review-actions button")
	p.awaitText("#access-said", "Everything is confirmed.")
	guest.Goto(strings.Replace(watch, first, third, 1))
	guest.Wait(restartPatience, `document.querySelector("#name").textContent === "Spring concert" && document.querySelector("video").currentTime > 0`)
}

// goLiveAtVenue creates a stream, goes live from the browser, and returns the QR code's URL.
func goLiveAtVenue(p adminTab) string {
	p.enter("#live-name", "Spring concert")
	p.press(`#live-privacy [value="1"]`)
	p.press("#create-more summary")
	p.press("#live-rehearsal")
	p.press("#create-form [type=submit]")
	p.press("#source-browser")
	p.awaitText("#browser-setup", "Guests do not see this warning")
	p.checkLayout("prepare")
	p.press("#browser-speech")
	p.press("#browser-prepare")
	p.awaitText("#browser-devices", "")
	p.awaitText("#browser-speech:checked", "") // the answer has survived the move to HTTPS
	p.press("#browser-start")
	p.awaitText("#browser-status", "You are live")
	p.press("[aria-controls=pane-share]")
	p.awaitText("#code code", "")
	p.checkLayout("live")
	return browser.Eval[string](p.Page, `document.querySelector("#code code").textContent`)
}

func printPoster(p adminTab, origin, watch string) {
	p.Goto(origin + browser.Eval[string](p.Page, `document.querySelector("#share-poster").pathname`))
	p.awaitText("#poster-url", watch)
	p.press("#wifi summary")
	p.enter("#wifi-name", "Mill guests")
	p.enter("#wifi-password", "flour and water")
	p.awaitText("#poster-wifi:has(.qr)", "flour and water")
	if text := browser.Eval[string](p.Page, `document.querySelector(".poster-sheet").innerText`); strings.Count(text, "Old Mill") != 1 {
		p.t.Errorf("the poster should name the site once:\n%s", text)
	}
	p.checkLayout("poster")
}

func turnOnSRTAndFederation(p adminTab, origin string) {
	p.Goto(origin + "/admin/network")
	p.awaitText("#protocol-webrtc-state", "Listening")
	p.press("#protocol-srt")
	p.enter("#public-url", "live.example/watch\r")
	p.awaitText("#public-url + .outcome", "without a path")
	p.enter("#public-url", "live.example")
	p.enter("#protocol-srt-port", "8189\r")
	p.awaitText(".protocol:has(#protocol-srt) .outcome", "already in use")
	p.checkLayout("network-invalid")
	p.enter("#protocol-srt-port", "8890\r")
	p.awaitText("#protocol-srt-state", "Listening")
	p.awaitText("#federation-state", "Active")
	p.Wait(restartPatience, `document.querySelector("#network-progress").hidden`)
	p.awaitText("#public-url-state", "Not reachable") // the LAN has no DNS
	p.awaitText("#internet-nodes", "second")
	p.checkLayout("network")
	if !browser.Eval[bool](p.Page, `fetch("/.well-known/webfinger?resource=acct:old_mill@live.example").then((r) => r.ok)`) {
		p.t.Error("the channel cannot be found from the fediverse")
	}
}

// restoreOnSetupPage restores a backup, given in Base64, after trying half of it.
func restoreOnSetupPage(p adminTab, backup string) {
	p.press("#purposes-other summary")
	p.press("#purpose-restore")
	p.awaitText("#restore-file", "")
	p.Do(fmt.Sprintf(`window.backup = Uint8Array.from(atob(%q), (c) => c.charCodeAt(0)), 0`, backup))
	send := func(bytes string) {
		p.Do(`{
			const files = new DataTransfer();
			files.items.add(new File([` + bytes + `], "shoal.backup"));
			document.querySelector("#restore-file").files = files.files;
		}`)
		p.press("#restore-send")
	}
	send("backup.slice(0, backup.length / 2)")
	p.awaitText(".file-picker:has(#restore-file) + .outcome", "damaged or incomplete")
	p.checkLayout("restore")
	send("backup")
	p.logIn()
	p.awaitText("#federation-state", "has federated as https://live.example")
	p.checkLayout("restored")
	p.press("#network-restored button")
	p.Wait(waitTimeout, `document.querySelector("#public-url").value === "https://live.example" && document.querySelector("#protocol-srt").checked`)
}
