package web_test

import (
	"archive/zip"
	"bytes"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/internal/app/apptest"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/testenv"
)

// pluginArchive returns a JavaScript expression for a zip file with a manifest and one other file.
func pluginArchive(t *testing.T, manifest, file, content string) string {
	t.Helper()
	var b bytes.Buffer
	z := zip.NewWriter(&b)
	for name, text := range map[string]string{"plugin.json": manifest, file: content} {
		w, err := z.Create("folder/" + name)
		assert.NoError(t, err)
		_, _ = w.Write([]byte(text))
	}
	assert.NoError(t, z.Close())
	return bytesInJS(b.Bytes())
}

func uploadPlugin(p *browser.Page, archive string) {
	p.Do(`{ const d = new DataTransfer(); d.items.add(new File([` + archive + `], 'plugin.zip'));
		document.querySelector('#plugin-file').files = d.files; }`)
	submit(p, "#install-form")
}

// protectedReplay records a video whose password is "secret", and returns its UUID. An upload would
// do, but it is processed at the lowest priority, which can take minutes on a busy machine.
func (n node) protectedReplay(t *testing.T, p *browser.Page) string {
	t.Helper()
	stream := browser.Eval[struct{ UUID, Key string }](p, `(async () => {
		const call = async (path, init) => (await fetch('/api/v1/' + path, init)).json();
		const channelId = (await call('users/me')).videoChannels[0].id;
		const body = JSON.stringify({ name: 'Harbor tour', channelId, privacy: 5, videoPasswords: ['secret'], saveReplay: true });
		const { video } = await call('videos/live', { method: 'POST', body, headers: { 'Content-Type': 'application/json' } });
		return { uuid: video.uuid, key: (await call('videos/live/' + video.uuid)).streamKey };
	})()`)
	sendAtOnce(t, n.Addr("rtmp").String(), stream.Key, 24*time.Second)
	p.Do(`setInterval(async () => { window.recorded = (await (await fetch('/api/v1/shoal/lives/` + stream.UUID + `')).json()).vodUrl; }, 200)`)
	p.Wait(waitTimeout, `window.recorded`)
	return stream.UUID
}

func shows(selector, text string) string {
	return `document.querySelector(` + quote(selector) + `)?.textContent.includes(` + quote(text) + `)`
}

func pressButton(p *browser.Page, within, label string) {
	button := `[...document.querySelectorAll(` + quote(within+" button") + `)].find((b) => b.textContent === ` + quote(label) + `)`
	p.Wait(waitTimeout, button)
	p.Do(`{ const b = ` + button + `; b.focus(); b.click(); }`)
}

func TestAnnotations(t *testing.T) {
	t.Parallel()
	const panel, text = ".plugin-panel", "<b>Lighthouse</b> & pier"
	n := startNode(t)
	p := n.logIn(t, browser.Emulation{Width: 360, Height: max(740, *height), Phone: true})
	uuid := n.protectedReplay(t, p)
	p.Goto(n.URL + "/w/" + uuid)
	p.Wait(waitTimeout, playing)
	if slices.ContainsFunc(p.Requests(), func(url string) bool { return strings.Contains(url, "plugins") }) {
		t.Errorf("requests without any plugin: %q", p.Requests())
	}

	p.Goto(n.URL + "/admin/plugins")
	p.Wait(waitTimeout, visible("#bundled"))
	p.Click("#bundled button")
	p.Wait(waitTimeout, shows("[data-plugin=annotations]", "Enabled")+` && !`+visible("#bundled"))
	p.Click("[data-plugin=annotations] summary")
	p.Do(`document.querySelector('[data-key=seconds]').value = 20`)
	submit(p, "[data-plugin=annotations]")
	p.Wait(waitTimeout, formResult("[data-plugin=annotations] form", "Saved."))
	auditPage(t, p, "plugins-admin-phone")

	p.Goto(n.URL + "/w/" + uuid)
	p.Wait(waitTimeout, playing)
	p.Do(video + `.pause(); ` + video + `.currentTime = 3`)
	p.Wait(waitTimeout, `!`+video+`.seeking`)
	pressButton(p, panel, "Add annotation")
	p.Wait(waitTimeout, `document.activeElement.dataset.name === 'text' && document.querySelector('[data-name=end]').value === '0:23'`)
	p.Press(text)
	p.Do(`document.querySelector('[data-name=end]').value = '2'`)
	pressButton(p, panel, "Save")
	p.Wait(waitTimeout, shows(panel, "The end must be after the start."))
	auditPage(t, p, "annotations-editor-phone")
	p.Do(`document.querySelector('[data-name=end]').value = '0:09'`)
	pressButton(p, panel, "Save")
	p.Wait(waitTimeout, shows(panel, "Saved.")+` && `+shows(".plugin-overlay", text))
	pressButton(p, panel, "Delete")
	p.Wait(waitTimeout, `!`+shows(".plugin-overlay", text))
	pressButton(p, panel, "Undo")
	p.Wait(waitTimeout, shows(".plugin-overlay", text))
	auditPage(t, p, "annotations-phone")
	p.Do(video + `.currentTime = 9`)
	p.Wait(waitTimeout, `!`+shows(".plugin-overlay", text))

	// The data is as private as the video, and a viewer cannot change it.
	v := browser.Shared(t).Open(t, browser.Emulation{Language: "fr", Width: 1000, Height: max(600, *height)})
	v.Goto(n.URL + "/w/" + uuid)
	data := `fetch('/api/v1/shoal/videos/` + uuid + `/plugins`
	if status := browser.Eval[int](v, data+`').then((r) => r.status)`); status != http.StatusUnauthorized {
		t.Errorf("read without the password: status %d", status)
	}
	write := data + `/annotations', { method: 'PUT', body: '[]', headers: { 'Content-Type': 'application/json', 'X-Peertube-Video-Password': 'secret' } })`
	if status := browser.Eval[int](v, write+`.then((r) => r.status)`); status != http.StatusUnauthorized {
		t.Errorf("write by a viewer: status %d", status)
	}
	v.Wait(waitTimeout, `document.querySelector('.gate input')?.checkVisibility()`)
	v.Do(`document.querySelector('.gate input').value = 'secret'`)
	submit(v, ".gate")
	v.Wait(waitTimeout, playing)
	v.Do(video + `.pause(); ` + video + `.currentTime = 15`)
	v.Wait(waitTimeout, `document.querySelector('[aria-label="Aller à 0:03"]') && !`+shows(panel, "Modifier"))
	pressButton(v, panel, "0:03")
	v.Wait(waitTimeout, video+`.currentTime === 3 && `+shows(".plugin-overlay", text))
	auditPage(t, v, "annotations-desktop")
	v.Goto(n.URL + "/videos/embed/" + uuid + "?start=3&autoplay=1&muted=1")
	v.Wait(waitTimeout, playing)
	v.Do(video + `.pause(); ` + video + `.currentTime = 4`)
	v.Wait(waitTimeout, shows(".plugin-overlay", text))
}

func TestBrokenPlugins(t *testing.T) {
	testenv.SoakOnly(t)
	t.Parallel()
	n := startNode(t)
	testBrokenPlugins(t, n, n.logIn(t, browser.Emulation{Width: 400, Height: max(400, *height)}))
}

func TestBrokenPluginsInFirefox(t *testing.T) {
	testenv.SoakOnly(t)
	n := startNode(t)
	p := browser.Firefox(t, "media.autoplay.default=0")
	p.Goto(n.URL + "/login")
	p.Do(`fetch('/api/v1/shoal/session', { method: 'POST', headers: { 'Content-Type': 'application/json' },
		body: JSON.stringify({ username: 'root', password: ` + quote(apptest.RootPassword) + ` }) })`)
	testBrokenPlugins(t, n, p)
}

// testBrokenPlugins runs all broken plugins on one page. Its owner is told the cause of each failure.
func testBrokenPlugins(t *testing.T, n node, p *browser.Page) {
	other := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		t.Errorf("a plugin reached another server: %s", r.URL)
	}))
	defer other.Close()
	// Sleeping blocks the worker as spinning does, without the cost in CPU time.
	const sleep = `Atomics.wait(new Int32Array(new WebAssembly.Memory({ initial: 1, maximum: 1, shared: true }).buffer), 0, 0)`
	report := `(s, text) => s.panel.set({ title: 'Result', widgets: [{ type: 'text', text }] })`
	plugins := []struct{ name, source, want string }{
		{"syntax", `export default function ( {`, "could not be loaded: SyntaxError"},
		{"no-export", `export const x = 1`, "default export must be a function"},
		{"throws", `export default (s) => s.player.on('timeupdate', () => { throw new Error('<i>oops') })`, "<i>oops"},
		{"flood", `export default () => { for (;;) postMessage('{}') }`, "too many messages"},
		{"bad-widget", `export default (s) => s.panel.set({ title: 'x', widgets: [{ type: 'script' }] })`, `unknown widget type "script"`},
		{"isolated", fmt.Sprintf(`export default async (s) => {
			s.player.on('timeupdate', () => s.player.seek(0));
			const attempts = [() => s.data.save(1), () => indexedDB.open('x'), () => new RTCPeerConnection(), () => document.cookie];
			for (const url of [%q, %q]) attempts.push(
				() => fetch(url, { mode: 'no-cors' }), () => import(url), () => importScripts(url),
				() => new Promise((ok, no) => Object.assign(new WebSocket(url.replace('http', 'ws')), { onopen: ok, onerror: no })));
			const results = await Promise.allSettled(attempts.map(async (f) => f()));
			(%s)(s, 'origin ' + origin + ', allowed ' + results.filter((r) => r.status === 'fulfilled').length);
		}`, other.URL, n.URL+"/healthz", report), "origin null, allowed 0"},
		{"loop", `export default () => { for (;;) { ` + testenv.Scale(sleep, "") + ` } }`, "stopped responding"},
	}
	uuid := n.protectedReplay(t, p)
	p.Goto(n.URL + "/admin/plugins")
	p.Wait(waitTimeout, visible("#bundled"))
	for _, plugin := range plugins {
		uploadPlugin(p, pluginArchive(t, `{"name": "`+plugin.name+`", "version": "1", "api": 1, "module": "a.js"}`, "a.js", plugin.source))
		p.Wait(waitTimeout, `document.querySelector('[data-plugin=`+plugin.name+`]') && `+formResult("#install-form", "Installed."))
	}
	p.Wait(waitTimeout, shows("[data-plugin=syntax] .plugin-problem", "SyntaxError"))

	p.Goto(n.URL + "/w/" + uuid)
	p.Wait(waitTimeout, playing)
	p.Do(video + `.loop = true`)
	for _, plugin := range plugins {
		p.Wait(waitTimeout, shows("[data-plugin="+plugin.name+"]", plugin.want))
	}
	p.Do(video + `.currentTime = 1`)
	p.Wait(waitTimeout, playing+` && document.querySelectorAll('iframe').length === 1 && `+video+`.currentTime > 3`)
	saveScreenshot(t, p, "plugins-broken")
}

func TestThemes(t *testing.T) {
	t.Parallel()
	const hidden = `getComputedStyle(document.body).display === 'none'`
	n := startNode(t)
	p := n.logIn(t, browser.Emulation{Width: 1280, Height: max(800, *height)})
	p.Goto(n.URL + "/admin/plugins")
	p.Wait(waitTimeout, visible("#bundled"))
	manifest := `{"name": "blank", "version": "1", "api": 1, "theme": "a.css", "settings": [{"key": "ink", "type": "color", "default": "#010203"}]}`
	css := `body { display: none !important; color: var(--setting-ink) }`
	for archive, want := range map[string]string{
		`'text'`:                                 "The file is not a zip or tar.gz archive.",
		`new Uint8Array(5e6)`:                    "The archive is larger than 4 MiB.",
		pluginArchive(t, manifest, "b.css", css): `plugin.json names "a.css", but the archive has no such file.`,
	} {
		uploadPlugin(p, archive)
		p.Wait(waitTimeout, contains("#install-form .outcome", want))
	}
	uploadPlugin(p, pluginArchive(t, manifest, "a.css", css))
	p.Wait(waitTimeout, shows("[data-plugin=blank]", "Theme")+` && `+formResult("#install-form", "Installed."))
	p.Wait(waitTimeout, `document.activeElement.matches('[data-plugin=blank] h2')`)
	p.Goto(n.URL + "/about")
	p.Wait(waitTimeout, hidden+` && getComputedStyle(document.body).color === 'rgb(1, 2, 3)'`)

	p.Goto(n.URL + "/login")
	p.Wait(waitTimeout, `!(`+hidden+`)`)
	p.Goto(n.URL + "/admin/plugins")
	p.Wait(waitTimeout, `document.querySelector('[data-plugin=blank]')?.checkVisibility()`)
	p.Click("[data-plugin=blank] .toggle")
	p.Wait(waitTimeout, shows("[data-plugin=blank] .badge", "Disabled"))
	auditPage(t, p, "plugins-admin-desktop")
	p.Goto(n.URL + "/about")
	p.Wait(waitTimeout, `!(`+hidden+`)`)
	p.Goto(n.URL + "/admin/plugins")
	p.Wait(waitTimeout, `document.querySelector('[data-plugin=blank]')?.checkVisibility()`)
	clickAndConfirm(p, "[data-plugin=blank] .danger")
	p.Wait(waitTimeout, `!document.querySelector('[data-plugin]')`)
}

// TestManualPlugin runs the example in docs/plugins.md.
func TestManualPlugin(t *testing.T) {
	testenv.SoakOnly(t)
	manual, err := os.ReadFile(testenv.Path("docs/plugins.md"))
	assert.NoError(t, err)
	block := func(language string) string {
		_, rest, _ := strings.Cut(string(manual), "```"+language+"\n")
		code, _, _ := strings.Cut(rest, "```")
		return code
	}
	n := startNode(t)
	p := n.logIn(t, browser.Emulation{})
	uuid := n.protectedReplay(t, p)
	p.Goto(n.URL + "/admin/plugins")
	p.Wait(waitTimeout, visible("#bundled"))
	uploadPlugin(p, pluginArchive(t, block("json"), "main.js", block("js")))
	p.Wait(waitTimeout, formResult("#install-form", "Installed."))
	p.Goto(n.URL + "/w/" + uuid)
	p.Wait(waitTimeout, shows(".plugin-overlay", "Welcome!")+` && document.querySelector('[data-name=text]')`)
	p.Do(video + `.loop = true; document.querySelector('[data-name=text]').value = 'Hello'`)
	pressButton(p, ".plugin-panel", "Save")
	p.Wait(waitTimeout, shows(".plugin-panel", "Saved.")+` && `+shows(".plugin-overlay", "Hello"))
}
