package app_test

import (
	"strings"
	"testing"
	"time"

	"shoal/internal/app/apptest"
	"shoal/internal/testkit/browser"
)

func TestLoginPageLeadsToHTTPS(t *testing.T) {
	t.Parallel()
	n, _ := startOldMill(t, apptest.Config(t, "--https", "127.0.0.1:0", "--tls.local-ca", "--tls.hosts", "hall.local"))
	// A browser treats a loopback address as encrypted, so the node needs a name.
	chromium := browser.Start(t, "host-resolver-rules=MAP hall.local 127.0.0.1", "no-proxy-server", "ignore-certificate-errors")
	p := phonePage{chromium.Open(t, browser.Emulation{Width: 390, Height: 1200}), t}
	p.Goto(strings.Replace(n.URL, "127.0.0.1", "hall.local", 1) + "/login?next=/my/videos")
	p.waitForText("#login-secure a", "Log in over HTTPS")
	p.checkLayout("login")
	p.Click("#login-secure a")
	p.Wait(time.Minute, `location.protocol === "https:"`)
	p.logIn(apptest.RootPassword)
	p.Wait(time.Minute, `location.protocol === "https:" && location.pathname === "/my/videos"`)
}
