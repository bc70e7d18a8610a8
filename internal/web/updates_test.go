package web_test

import (
	"context"
	"encoding/base64"
	"net/http"
	"net/http/httptest"
	"testing"

	"shoal/internal/app"
	"shoal/internal/app/apptest"
	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/updatetest"
)

// uploadBundle uploads the bytes of a JavaScript expression.
func uploadBundle(p *browser.Page, content string) {
	p.Do(`{ const d = new DataTransfer(); d.items.add(new File([` + content + `], 'update.raucb'));
		document.querySelector('#bundle-file').files = d.files; }`)
	submit(p, "#bundle-form")
}

func bytesInJS(b []byte) string {
	return `Uint8Array.from(atob('` + base64.StdEncoding.EncodeToString(b) + `'), c => c.charCodeAt(0))`
}

func TestUpdatesPage(t *testing.T) {
	t.Parallel()
	signer := updatetest.NewSigner(t)
	board, second, third := signer.NewBoard("pi", "1.0"), signer.Bundle("pi", "2.0<b>", 20_000), signer.Bundle("pi", "3.0", 20_000)
	written := make(chan struct{})
	board.Intercept = func(ctx context.Context, _ string) error {
		select {
		case <-written:
		case <-ctx.Done():
		}
		return nil
	}
	board.Boot()
	published := t.TempDir()
	signer.Publish(published, "3.0", "- **Break** starts at once, even with <b>markup</b>.\n- A [restore](docs/storage.md) keeps published copies.", third)
	releases := httptest.NewServer(http.FileServer(http.Dir(published)))
	defer releases.Close()
	cfg := apptest.Config(t, "--appliance.helper", board.Socket, "--appliance.update-url", releases.URL+"/shoal-{board}.raucb",
		"--lives", "[{name: node, key: "+nodeKey+"}]")
	options := app.Options{Version: "1.0", UpdateKeyring: signer.Keyring()}
	n := node{apptest.StartWithOptions(t, cfg, options)}
	cfg.HTTP = n.Addr("http").String()
	p := n.logIn(t, browser.Emulation{Width: 1280, Height: max(900, *height)})
	p.Goto(n.URL + "/admin/updates")
	p.Wait(waitTimeout, visible("#bundle-form")+` && `+visible(`.tabs a[href="/admin/updates"]`))

	// With the owner's consent, the board finds the release.
	p.Wait(waitTimeout, visible("#mode-install")+` && document.querySelector('#mode-off').checked && !`+visible("#release"))
	auditPage(t, p, "updates-consent-desk-en")
	p.Click("#mode-install")
	submit(p, "#check-form")
	p.Wait(waitTimeout, contains("#release-heading", "Version 3.0 is available")+` && `+contains("#check .setting-state", "install at night"))
	p.Click("#release-changes summary")
	p.Wait(waitTimeout, contains("#changelog", "Break starts at once, even with <b>markup</b>"))
	p.Goto(n.URL + "/admin")
	p.Wait(waitTimeout, contains("[data-problem=update_available]", "Shoal 3.0 is available"))
	p.Click("[data-problem=update_available] a")
	p.Wait(waitTimeout, visible("#release")+` && `+visible("#bundle-form"))

	// The server refuses the first file long before the browser has sent it.
	uploadBundle(p, `new Uint8Array(20e6)`)
	p.Wait(waitTimeout, contains("#bundle-form .outcome", "not an update bundle"))
	uploadBundle(p, bytesInJS(second[:10_000]))
	p.Wait(waitTimeout, contains("#bundle-form .outcome", "incomplete or damaged"))
	uploadBundle(p, bytesInJS(second))
	p.Wait(waitTimeout, contains("#bundles", "Version 2.0<b> for pi")+` && `+contains("#transfer-status", "ready to install"))
	auditPage(t, p, "updates-ready-desk-en")

	p.Do(`document.querySelector('.install').focus()`)
	p.Press("\r")
	p.Wait(waitTimeout, `document.activeElement.id === 'confirm-no'`)
	p.Press("\t\r")
	p.Wait(waitTimeout, `document.querySelector('#nodes progress').value === 46 && document.activeElement.id === 'heading'`)
	auditPage(t, p, "updates-installing-desk-en")

	// A stream that starts during the installation delays the reboot.
	clip, err := encoder.Demo()
	assert.NoError(t, err)
	stopEncoder := n.publish(t, nodeKey, encoder.Publisher{Source: clip.Loop()})
	p.Wait(waitTimeout, `fetch('/api/v1/shoal/appliance/updates').then(r => r.json()).then(u => u.streaming)`)
	close(written)
	p.Wait(waitTimeout, contains("#status", "Waiting for the stream to end"))
	clickAndConfirm(p, "#force")
	board.AwaitReboot()
	stopEncoder()
	n.Stop()
	p.Wait(waitTimeout, contains("#status", "reconnects automatically"))
	board.Boot()
	n = node{apptest.StartWithOptions(t, cfg, options)}
	p.Wait(waitTimeout, contains("#status", "The update is complete")+` && `+contains("#nodes dd", "2.0<b>"))

	// The next version is downloaded, and does not boot.
	p = n.logIn(t, browser.Emulation{Width: 360, Height: max(740, *height), Language: "fr"})
	p.Goto(n.URL + "/admin/updates")
	p.Wait(waitTimeout, visible("#download")+` && `+contains("#download-url", "/shoal-pi.raucb"))
	p.Click("#download")
	p.Wait(waitTimeout, contains("#bundles", "Version 3.0 pour pi"))
	auditPage(t, p, "updates-ready-phone-fr")
	clickAndConfirm(p, ".install")
	board.AwaitReboot()
	n.Stop()
	board.BootWithoutHelper()
	board.BootWithoutHelper()
	board.Boot()
	apptest.StartWithOptions(t, cfg, options)
	p.Wait(waitTimeout, contains("#status", "a échoué")+` && `+contains("#nodes .notice", "n’a pas démarré"))
	auditPage(t, p, "updates-rolled-back-phone-fr")

	// A server that is not an appliance is referred to APT.
	n = node{apptest.StartWithOptions(t, apptest.Config(t, "--appliance.update-url", cfg.Appliance.UpdateURL), options)}
	p = n.logIn(t, browser.Emulation{Width: 390, Height: max(1100, *height)})
	p.Goto(n.URL + "/admin/updates")
	p.Wait(waitTimeout, visible("#mode-notify")+` && !`+visible("#mode-install")+` && `+visible(`.tabs a[href="/admin/updates"]`))
	p.Click("#mode-notify")
	submit(p, "#check-form")
	p.Wait(waitTimeout, visible("#release-command")+` && `+contains("#release-command", "apt install shoal"))
	p.Click("#release-changes summary")
	auditPage(t, p, "updates-package-phone-en")
	p.Click("#mode-off")
	submit(p, "#check-form")
	p.Wait(waitTimeout, `!`+visible("#release"))
}
