//go:build linux

package acceptance

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"shoal/internal/admin/netconfig/internet"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/dnshost"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

// TestInternetJourney opens a new board from the browser, certifies its hall, has a presenter go on
// the air from outside after the address has changed, and closes the board again.
func TestInternetJourney(t *testing.T) {
	parallelHeavy(t, 130*time.Second) // the hall's proof takes 80 s
	h := newHomeLine(t, usualLifetime)
	h.startUPnP("enable_natpmp=yes")
	stopRewriting := h.router.RewriteSources(t)
	h.startBoard()
	chromium := h.startBrowser(h.router.Inside, homeGateway)
	p := h.openPage(chromium)
	p.press("#line-form button")
	p.awaitText("#line-state", h.router.Addr.String())
	p.checkLayout("internet-new")
	p.enter("#dns-name", dnshost.Domain)
	p.expectRejected("#dns-token", "wrong", "does not accept")
	p.enter("#dns-token", dnshost.Token+"\r")
	p.expectRejected("#open-password", "short", "at least 12")
	p.expectRejected("#open-password", "long but wrong", "Incorrect")
	if h.router.Mappings(t) > 0 || h.outside.Updates.Load() > 0 {
		t.Error("the port or the address was published before the board was opened")
	}
	p.enter("#open-password", node.RootPassword+"\r")
	p.awaitText("#proof-state", "Certificate valid")
	p.awaitText("[data-use=watching]", "Reached from the Internet")
	p.awaitUses("seen", "unseen", "unseen")
	h.awaitMappings(2)
	h.expectPublicOnly()
	if browser.Eval[bool](p.Page, `document.querySelector("#federate").checked`) {
		t.Error("federation is chosen without the owner")
	}

	p.press("#federate")
	p.press("#adopt-form button")
	p.awaitText("#federate-state", "Active")
	p.Wait(waitTimeout, `!document.querySelector("#adopt-form [aria-disabled]")`)
	visitor := h.visitor()
	h.expect(visitor, homePublicOrigin+"/.well-known/webfinger?resource=acct:root@"+dnshost.Domain, http.StatusOK)
	p.awaitText("#port-state", "forwards port 443")
	p.awaitText("#port-state", "forwards UDP port 8189")
	p.press("#hall-toggle")
	p.awaitText("#hall-state", "Certificate valid")
	p.checkLayout("internet-open")
	if updates, txt := h.outside.Updates.Load(), h.outside.Record("_acme-challenge."+homeHallName, "TXT"); updates != 2 || txt != "" {
		t.Errorf("%d updates and TXT record %q, want one update per name and no record", updates, txt)
	}

	stream, in := logInAsRoot(t, h.board).createLive("Concert", map[string]any{"permanentLive": true})
	p.askForEncryption(stream.UUID)
	p.Wait(waitTimeout, `location.origin === "`+homeHallOrigin+`" && document.querySelector(".player[data-phase=waiting]")`)
	p.Goto(homePlainOrigin + "/studio/" + stream.UUID)
	p.press("#source-browser")
	p.awaitText("#browser-setup", "log in again")
	p.press("#browser-speech")
	p.press("#browser-prepare")
	p.Wait(restartPatience, `location.origin === "`+homeHallOrigin+`" && location.pathname === "/login"`)
	next := browser.Eval[string](p.Page, `new URLSearchParams(location.search).get("next")`)
	p.logIn() // leads to the setup page, which this board has skipped
	p.Goto(homeHallOrigin + next)
	p.awaitText("#browser-speech", "")
	p.Wait(waitTimeout, `isSecureContext && !document.querySelector("#browser-setup")`)
	p.Goto(homePlainOrigin + "/admin/network")
	p.awaitText("#network-form", "Reached from the Internet") // although the router has no loopback
	station := h.startStation()
	phone := h.startBrowser(h.outside.Host, h.outside.Host.Addr.String()).Open(t, smallWindow)
	defer h.sendVideo(in.Key)()
	h.expectVideoOutside(phone, stream.UUID)

	link := p.copyOutsideLinks(station)
	p.Goto(homePlainOrigin + "/admin/internet")
	p.awaitText("#proof-link a", homePublicOrigin)
	phone.Goto(browser.Eval[string](p.Page, `document.querySelector("#proof-link a").href`))
	h.expectWHEPOutside(phone, stream.UUID, "udp")
	p.awaitUses("seen", "seen", "unseen") // STUN is of no use while the router hides addresses
	phone.Goto("about:blank")
	stopRewriting()
	phone.Goto(browser.Eval[string](p.Page, `document.querySelector("#proof-link a").href`))
	p.awaitUses("seen", "seen", "seen")
	p.checkLayout("internet-confirmed")
	phone.Goto("about:blank")

	h.changeAddress(p)
	p.awaitUses("unseen", "unseen", "unseen")
	presenter := h.expectPresenterOutside(link)
	p.awaitUses("seen", "seen", "unseen")
	h.expectWHEPOutside(presenter, stream.UUID, "tcp")
	visitor = h.visitor()
	h.expect(visitor, homePublicOrigin+"/healthz", http.StatusOK)

	p.press("#port-toggle")
	p.awaitText("#port-state", "Closed")
	h.awaitMappings(0)
	h.expect(visitor, homePublicOrigin+"/healthz", 0) // on its open connection too
	station.awaitOnAir(station.api, "schedule")
	presenter.Goto("about:blank")
	h.expectInterpreterAt(chromium, homeHallOrigin)

	p.press("#name-form [type=button]")
	p.press("#confirm-yes")
	p.awaitText("#confirm-yes", "Interrupt and apply") // the station is still on the air
	p.press("#confirm-yes")
	p.awaitText("#hall-state", "First save a deSEC name")

	p.Goto("about:blank")
	admin := logInAsRoot(t, h.board)
	admin.mustCall(http.MethodPost, "/api/v1/shoal/cluster/revocation", struct{}{}, nil)
	admin.waitFor("Pebble has accepted a new account key", func() bool {
		return strings.Contains(h.board.Log(), "ACME account key replaced")
	})
}

// TestInternetManualForward covers the routers that do not grant port 443, with an update URL.
func TestInternetManualForward(t *testing.T) {
	testenv.SoakOnly(t)
	for _, line := range []string{"public", "unknown"} {
		t.Run(line, func(t *testing.T) {
			h := newHomeLine(t, usualLifetime)
			if line == "public" { // miniupnpd's sample rules; otherwise it is absent
				h.startUPnP("enable_natpmp=yes", "allow 1024-65535 192.168.0.0/24 1024-65535", "deny 0-65535 0.0.0.0/0 0-65535")
			}
			h.startBoard(append([]string{"--webrtc", ":8189"}, localHTTPSFlags...)...)
			url := "https://update.dedyn.io/?myipv4={ip}&hostname=" + dnshost.Domain + "&password=" + dnshost.Token
			h.change(internet.Change{Name: new(dnshost.Domain), UpdateURL: url + "-wrong", Open: new(true), Password: node.RootPassword})
			h.await("the token is rejected", func(s internet.State) bool { return s.Public.Rejected && s.Line.Kind == line })
			h.outside.Throttled.Store(true)
			h.change(internet.Change{Name: new(dnshost.Domain), UpdateURL: url})
			h.await("the update is throttled", func(s internet.State) bool { return strings.Contains(s.Public.AddressError, "429") })
			h.outside.Throttled.Store(false)
			h.await("the proof fails", func(s internet.State) bool { return s.Public.CertificateError != "" && s.Reached == nil })
			h.awaitMappings(map[string]int{"public": 1, "unknown": 0}[line])

			p := h.openPage(h.startBrowser(h.router.Inside, homeGateway))
			p.awaitText("#port-state", "443 to 192.168.0.2, port 8443")
			if line == "unknown" {
				p.awaitText("#port-state", "UDP port 8189 to 192.168.0.2, port 8189")
				h.router.ForwardUDP(t, 8189)
			}
			p.checkLayout("internet-manual")
			h.router.ForwardTCP(t, 443, 8443)
			p.press("#proof-retry button")
			p.awaitText("#proof-state", "Certificate valid")
			phone := h.startBrowser(h.outside.Host, h.outside.Host.Addr.String()).Open(t, smallWindow)
			p.awaitText("#proof-link a", homePublicOrigin)
			phone.Goto(browser.Eval[string](p.Page, `document.querySelector("#proof-link a").href`))
			p.awaitUses("seen", "unseen", "seen")
			phone.Goto("about:blank")
			p.Goto("about:blank")
			h.expectPublicOnly()

			h.change(internet.Change{Open: new(false)})
			h.expect(h.visitor(), homePublicOrigin+"/healthz", 0)
			h.board.Stop()
			h.startBoard(localHTTPSFlags...)
			h.expect(h.visitor(), homePublicOrigin+"/healthz", 0)
			h.expect(h.neighbor(), homeLocalOrigin+"/healthz", http.StatusOK)
			h.change(internet.Change{Open: new(true), Password: node.RootPassword})
			h.await("the stored certificate proves nothing", func(s internet.State) bool { return s.Public.Valid && s.Reached == nil })
			h.expectPublicOnly()
			h.await("a visitor is the proof", func(s internet.State) bool { return s.Reached != nil })
		})
	}
}

// TestInternetSecondPort starts a board whose line was opened by a release that mapped only port 443.
func TestInternetSecondPort(t *testing.T) {
	testenv.SoakOnly(t)
	h := newHomeLine(t, usualLifetime)
	h.startUPnP("enable_natpmp=yes")
	h.startBoard(localHTTPSFlags...)
	h.board.Stop()
	settings := fmt.Sprintf(`{"account":{"name":%q,"token":%q},"access":"open"}`, dnshost.Domain, dnshost.Token)
	assert.NoError(t, os.WriteFile(filepath.Join(h.board.Data, "internet.json"), []byte(settings), 0o600))
	h.startBoard(append([]string{"--webrtc", ":8189"}, localHTTPSFlags...)...)
	p := h.openPage(h.startBrowser(h.router.Inside, homeGateway))
	p.awaitText("#proof-state", "Certificate valid")
	p.awaitUses("seen", "unseen", "off")
	h.awaitMappings(1)
	p.checkLayout("internet-second-port")
	stream := h.fillLine()
	if offer := h.offerOutside(stream); offer.Mesh != nil || offer.Line != "" {
		t.Errorf("viewers are asked to share while STUN is unreachable: %+v", offer)
	}
	p.press("#udp-open")
	p.awaitText("#port-state", "forwards UDP port 8189")
	h.awaitMappings(2)
	h.eventually("viewers are asked to share", func() error {
		if offer := h.offerOutside(stream); offer.Mesh == nil || !offer.Mesh.Ask {
			return fmt.Errorf("the offer is %+v", offer)
		}
		return nil
	})
}

// TestInternetRouterRestart uses UPnP alone, and opens the public link in a browser outside.
func TestInternetRouterRestart(t *testing.T) {
	testenv.SoakOnly(t)
	h := newHomeLine(t, usualLifetime)
	stop := h.startUPnP("enable_natpmp=no")
	h.startBoard(localHTTPSFlags...)
	h.open(false)
	h.await("the board is open", func(s internet.State) bool { return s.Public.Valid && s.Port == "mapped" })
	stop()
	h.router.ForgetMappings(t)
	h.expect(h.visitor(), homePublicOrigin, 0)
	h.startUPnP("enable_natpmp=no")
	h.awaitMappings(1)
	p := h.startBrowser(h.outside.Host, h.outside.Host.Addr.String()).Open(t, smallWindow)
	p.Goto(homePublicOrigin + "/about")
	p.Wait(waitTimeout, `isSecureContext && document.querySelector("#main")`)
	h.board.Stop()
	h.awaitMappings(0)
}

// TestInternetBehindCarrierNAT certifies the hall, whose router has rebinding protection.
func TestInternetBehindCarrierNAT(t *testing.T) {
	testenv.SoakOnly(t)
	h := newHomeLine(t, usualLifetime)
	h.useRouter(h.network.NestedRouter(t, "board"), "--stop-dns-rebind")
	h.startUPnP("enable_natpmp=no")
	h.startBoard(localHTTPSFlags...)
	h.change(internet.Change{Name: new(dnshost.Domain), Token: dnshost.Token, Hall: new(true)})
	chromium := h.startBrowser(h.router.Inside, homeGateway)
	p := h.openPage(chromium)
	p.press("#line-form button")
	p.awaitText("#alternatives", "PeerTube")
	p.awaitText("#hall-state", "Certificate valid")
	p.awaitText("#hall-state", "add a DNS entry")
	p.checkLayout("internet-carrier")
	h.expectInterpreterAt(chromium, homeLocalOrigin)
	stream, _ := logInAsRoot(t, h.board).createLive("Concert", nil)
	p.askForEncryption(stream.UUID)
	p.awaitText("#encrypt", "not available")
	p.Goto(homePlainOrigin + "/studio/" + stream.UUID)
	p.press("#source-browser")
	p.awaitText("#browser-setup", "Guests do not see this warning")
	p.Goto(homePlainOrigin + "/admin/internet")

	h.useRouter(h.router, "--stop-dns-rebind", "--address=/"+homeHallName+"/192.168.0.2")
	p.press("#hall-retry")
	h.await("the router's entry works", func(s internet.State) bool { return s.Hall.Valid && !s.HallBlocked })
	p.Goto("https://" + homeHallName + ":8443/about")
	if poster := browser.Eval[string](p.Page, `fetch("/api/v1/shoal/node").then((r) => r.json()).then((n) => n.shareOrigin)`); poster != homePlainOrigin {
		t.Errorf("the poster leads to %s, want %s", poster, homePlainOrigin)
	}
	h.board.Stop()
	h.network.Isolate(h.outside.Host)
	h.startBoard(localHTTPSFlags...)
	h.await("the stored certificate is served offline", func(s internet.State) bool { return s.Hall.Valid })
	h.expectInterpreterAt(chromium, homeHallOrigin)
}

// TestInternetStoredBoard starts a board with expired certificates at another address, first offline.
func TestInternetStoredBoard(t *testing.T) {
	testenv.SoakOnly(t)
	const lifetime = 150 * time.Second // the hall's certificate alone takes 80 s
	h := newHomeLine(t, lifetime)
	h.router.StartMiniUPnPd(t, "enable_upnp=no", "enable_natpmp=yes")
	h.startBoard(localHTTPSFlags...)
	h.open(true)
	bothValid := func(s internet.State) bool { return s.Public.Valid && s.Hall.Valid }
	h.await("both names are certified", bothValid)
	h.board.Stop()
	time.Sleep(lifetime)

	h.useRouter(h.network.Router(t, "venue"))
	h.startUPnP("enable_natpmp=yes")
	h.network.Isolate(h.outside.Host)
	h.startBoard(localHTTPSFlags...)
	h.await("both have expired", func(s internet.State) bool { return s.Public.Expires != nil && !s.Public.Valid && !s.Hall.Valid })
	chromium := h.startBrowser(h.router.Inside, homeGateway)
	h.expectInterpreterAt(chromium, homeLocalOrigin)
	h.expect(h.neighbor(), homeLocalOrigin+"/interpret", http.StatusOK)
	p := h.openPage(chromium)
	p.Goto(homePlainOrigin + "/admin/overview")
	p.press("[data-problem=certificate_failed] a")
	p.awaitText("#proof-state", "Certificate expired")
	p.checkLayout("internet-expired")

	h.network.Heal()
	h.await("both are renewed", bothValid)
	if got := h.outside.Record(dnshost.Domain, "A"); got != h.router.Addr.String() {
		t.Errorf("the name points to %s, want %s", got, h.router.Addr)
	}
	h.expectPublicOnly()
}

// TestInternetServerCertificate uses a public server's certificate on a board, beside the local
// authority.
func TestInternetServerCertificate(t *testing.T) {
	testenv.SoakOnly(t)
	h := newHomeLine(t, usualLifetime)
	host := h.network.Host(t, "server")
	host.UseCUBIC(t)
	h.outside.SetAddress(dnshost.Domain, host.Addr.String())
	flags := []string{"--https", ":443", "--tls.acme", "--tls.hosts", dnshost.Domain, "--public-url", homePublicOrigin}
	o := h.nodeOptions(host, append(flags, "--http", ":80", "--cluster.listen", host.Addr.String()+":4433"))
	var server *node.Node
	host.DoWithResolver(t, h.outside.Host.Addr.String(), func() { server = node.Start(t, o) })
	awaitBody(t, server, "/api/v1/shoal/trusted-origin", homePublicOrigin)
	h.startBoard()
	h.board.Join(waitContext(t), server, "media")
	h.board.Stop()
	h.startBoard(flags...)
	awaitBody(t, h.board, "/api/v1/shoal/trusted-origin", homePublicOrigin)
	chromium := h.startBrowser(h.router.Inside, homeGateway)
	h.expectInterpreterAt(chromium, "https://192.168.0.2") // the domain still leads to the server

	h.board.Stop()
	h.network.Isolate(h.router.Host)
	h.useRouter(h.router, "--address=/"+dnshost.Domain+"/192.168.0.2", "--local=/"+dnshost.Domain+"/")
	h.startBoard(flags...)
	awaitBody(t, h.board, "/api/v1/shoal/trusted-origin", homePublicOrigin)
	h.expectInterpreterAt(chromium, homePublicOrigin)
	h.expect(h.neighbor(), "https://192.168.0.2/interpret", http.StatusOK)
}
