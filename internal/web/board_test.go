package web_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"shoal/internal/app/apptest"
	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/appliance"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
)

func contains(selector, text string) string {
	return `document.querySelector(` + quote(selector) + `).textContent.includes(` + quote(text) + `)`
}

func visible(selector string) string {
	return `document.querySelector(` + quote(selector) + `).checkVisibility()`
}

// clickAndConfirm clicks a button and accepts the confirmation, whose text it returns.
func clickAndConfirm(p *browser.Page, button string) string {
	p.Click(button)
	p.Wait(waitTimeout, `document.querySelector('#confirm-yes')`)
	text := browser.Eval[string](p, `document.querySelector('#confirm-text').textContent`)
	p.Click("#confirm-yes")
	p.Wait(waitTimeout, `!document.querySelector('dialog.confirm')`)
	return text
}

func auditPage(t *testing.T, p *browser.Page, name string) {
	t.Helper()
	saveScreenshot(t, p, name)
	for _, finding := range browser.Eval[[]string](p, audit) {
		t.Errorf("%s: %s", name, finding)
	}
}

// auditBothWidths checks a page on a phone and on a laptop.
func auditBothWidths(t *testing.T, p *browser.Page, name string) {
	t.Helper()
	for _, width := range []int{390, 1366} {
		p.Emulate(browser.Emulation{Width: width, Height: max(900, *height)})
		auditPage(t, p, fmt.Sprint(name, "-", width))
	}
}

func TestBoardPage(t *testing.T) {
	t.Parallel()
	h := appliance.Start(t)
	n := node{apptest.Start(t, apptest.Config(t, "--appliance.helper", h.Socket, "--lives", "[{name: node, key: "+nodeKey+"}]"))}
	p := n.logIn(t, browser.Emulation{Width: 1280, Height: max(900, *height)})
	open := func(p *browser.Page) {
		p.Goto(n.URL + "/admin/board#network")
		p.Wait(waitTimeout, visible("#network-form"))
	}
	// The page refreshes when the language changes, which is sooner than its timer.
	refresh := func() { p.Do(`document.dispatchEvent(new Event('shoal:language'))`) }

	t.Run("sensors and log", func(t *testing.T) {
		open(p)
		for selector, text := range map[string]string{
			"#health": "61\u00a0°C", "#system": "shoal-pi 1.2.0", "#clock": "Not synchronized", "#interfaces": "192.0.2.10/24",
		} {
			p.Wait(waitTimeout, contains(selector, text))
		}
		p.Wait(waitTimeout, contains("#health", "12.8 MB")+` && !`+visible("#undervoltage")+` && !document.querySelector('#clock-notice')`)
		auditPage(t, p, "board-desk-en")
		h.Write("sys/class/hwmon/hwmon0/in0_lcrit_alarm", "1")
		refresh()
		p.Wait(waitTimeout, visible("#undervoltage")+` && `+contains("#health", "Throttled"))
		log := browser.Eval[string](p, `fetch(document.querySelector('#logs').href).then(async r => r.headers.get('Content-Disposition') + await r.text())`)
		if !strings.HasPrefix(log, `attachment; filename="shoal-`) || !strings.HasSuffix(log, appliance.Journal) {
			t.Errorf("downloaded %q", log)
		}
	})

	t.Run("network", func(t *testing.T) {
		const form, password = "#network-form", `pass "word" é`
		apply := func(values map[string]string) {
			p.Do(fill(form, values))
			clickAndConfirm(p, form+" button[type=submit]")
		}
		passwordStored := func() bool {
			state, err := os.ReadFile(filepath.Join(h.Root, "data/system/provision.json"))
			assert.NoError(t, err)
			return strings.Contains(string(state), strconv.Quote(password))
		}
		apply(map[string]string{
			"name": "Studio ", "wifiName": "Café <b>", "wifiPassword": password, "wifiCountry": "fr",
			"addressMode": "static", "address": "192.0.2.20", "gateway": "192.0.2.1", "dns": "192.0.2.1, 192.0.2.2",
		})
		p.Wait(waitTimeout, contains(form+" .outcome", "prefix length")+` && document.activeElement.name === 'address'`)
		apply(map[string]string{"address": "192.0.2.20/24"})
		p.Wait(waitTimeout, contains(form+" .outcome", "studio.local"))

		open(p)
		got := browser.Eval[string](p, `[...new FormData(document.querySelector('#network-form')).values()].join('|')`)
		if want := "studio|Café <b>||FR|auto||on||static|192.0.2.20/24|192.0.2.1|192.0.2.1, 192.0.2.2"; got != want {
			t.Errorf("form holds %q, want %q", got, want)
		}
		if reply := browser.Eval[string](p, `fetch('/api/v1/shoal/appliance/board/network').then(r => r.text())`); strings.Contains(reply, "pass ") {
			t.Errorf("reply contains the password: %s", reply)
		}
		apply(map[string]string{"name": "stage"})
		p.Wait(waitTimeout, contains(form+" .outcome", "stage.local"))
		if !passwordStored() {
			t.Error("an empty password field did not keep the password")
		}
		p.Do(fill(form, map[string]string{"wifiName": "Another"}))
		submit(p, form)
		p.Wait(waitTimeout, `document.querySelector('[name=wifiPassword][aria-invalid]')`)
		p.Click("#wifi-open")
		apply(map[string]string{"name": "hall"})
		p.Wait(waitTimeout, contains(form+" .outcome", "hall.local"))
		if passwordStored() {
			t.Error("an open network kept the password")
		}
	})

	t.Run("clock", func(t *testing.T) {
		const ahead = 40 * 24 * time.Hour
		p.AddInitScript(`{ const now = Date.now; Date.now = () => now() + ` + browser.Milliseconds(ahead) + ` }`)
		p.Goto(n.URL + "/setup")
		p.Wait(waitTimeout, visible("#clock-notice"))
		auditPage(t, p, "clock-notice-desk-en")
		before := time.Now().Add(ahead - time.Second)
		clickAndConfirm(p, "#clock-notice button")
		p.Wait(waitTimeout, formResult("#clock-notice", "The clock is set."))
		saved, err := os.Stat(filepath.Join(h.Root, "data/system/clock"))
		if err != nil || saved.ModTime().Before(before) || len(h.Commands("date --utc --set=@"+strconv.FormatInt(saved.ModTime().Unix(), 10))) != 1 {
			t.Errorf("ran %q and saved %v (error %v), want the browser's time", h.Commands("date"), saved, err)
		}
		h.Synchronized.Store(true)
		open(p)
		p.Reveal("#clock")
		p.Wait(waitTimeout, contains("#clock", "Synchronized")+` && !`+visible("#clock-actions")+` && !document.querySelector('#clock-notice')`)
		h.Synchronized.Store(false)
	})

	t.Run("the panel that was opened last stays open", func(t *testing.T) {
		p.Do(`for (const id of ['board-system', 'maintenance']) document.getElementById(id).open = true`)
		p.Wait(waitTimeout, `[...document.querySelectorAll('.setting[open]')].map((e) => e.id).join() === 'maintenance'`)
	})

	t.Run("power", func(t *testing.T) {
		p.Click("#shutdown")
		p.Click("#confirm-no")
		if text := clickAndConfirm(p, "#reboot"); strings.Contains(text, "stream") {
			t.Errorf("an idle board warns: %s", text)
		}
		p.Wait(waitTimeout, contains("#power-result", "Rebooting"))
		h.Write("proc/uptime", "20.00 40.00")
		refresh()
		p.Wait(waitTimeout, contains("#power-result", "has restarted"))
		if got := h.Commands("systemctl --no-block poweroff"); len(got) > 0 {
			t.Errorf("a canceled shutdown ran %q", got)
		}

		demo, err := encoder.Demo()
		assert.NoError(t, err)
		n.publish(t, nodeKey, encoder.Publisher{Source: demo.Loop()})
		p.Reveal("#streams")
		p.Wait(waitTimeout, visible("#streams"))
		if text := clickAndConfirm(p, "#shutdown"); !strings.Contains(text, "1 live stream is running") {
			t.Errorf("no warning about the stream: %s", text)
		}
		p.Wait(waitTimeout, contains("#power-result", "Shutting down"))
		if len(h.Commands("systemctl --no-block reboot")) != 1 || len(h.Commands("systemctl --no-block poweroff")) != 1 {
			t.Errorf("ran %q, want one reboot and one shutdown", h.Commands("systemctl"))
		}
	})

	t.Run("phone in French", func(t *testing.T) {
		p := n.logIn(t, browser.Emulation{Width: 320, Height: max(640, *height), Phone: true, Dark: true, Language: "fr"})
		// An in-process node cannot join a cluster. TestBoardInCluster covers the forwarding.
		p.AddInitScript(`{ const real = fetch; window.fetch = (url, init) => url.endsWith('/shoal/nodes')
			? real(url, init).then((r) => r.json()).then(({ nodes: [own], ...rest }) =>
				Response.json({ ...rest, nodes: [{ ...own, name: 'hall' }, { ...own, id: 'b', name: 'stage' }] }))
			: real(url, init) }`)
		open(p)
		p.Wait(waitTimeout, contains("#board-nodes [aria-current]", "hall")+` && `+contains(`#board-nodes [href$="?node=b#network"]`, "stage"))
		p.Wait(waitTimeout, contains("#health", "Trop basse"))
		auditPage(t, p, "board-phone-fr")
		for _, c := range p.Errors() {
			t.Errorf("browser error: %s", c)
		}
	})

	t.Run("helper down", func(t *testing.T) {
		h.Stop()
		p.Reload()
		p.Wait(waitTimeout, visible("#helper-error")+` && `+contains("#system", "Shoal version")+` && !`+visible("#maintenance"))
	})
}

func TestPagesWithoutAppliance(t *testing.T) {
	t.Parallel()
	s := sharedSite(t)
	p := s.openAs(s.root, browser.Emulation{})
	p.Goto(s.URL + "/admin/board")
	p.Wait(waitTimeout, contains("#health", "Temperature"))
	if got := browser.Eval[int](p, `[...document.querySelectorAll('#board :is(a, button, input, .notice)')].filter(e => !e.closest('[hidden]')).length`); got > 0 {
		t.Errorf("%d controls or notices are visible, want only sensors", got)
	}
	auditPage(t, p, "board-plain")

	p.Goto(s.URL + "/admin/updates")
	p.Wait(waitTimeout, visible("#none")+` && !`+visible("#check")+` && !`+visible("#bundle-form")+` && !`+visible(`.tabs a[href="/admin/updates"]`))
}
