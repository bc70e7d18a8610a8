package web_test

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"shoal/internal/app/apptest"
	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/testenv"
)

// waitTimeout bounds browser operations that should be quick, with a margin for a busy machine.
const waitTimeout = time.Minute

// audit finds accessibility problems: unnamed controls, low contrast, overflow on narrow screens,
// small touch targets and misordered headings.
const audit = `(() => {
	const found = [];
	const visible = (e) => e.checkVisibility({ opacityProperty: true, visibilityProperty: true }) && !e.closest('[aria-hidden=true]');
	const say = (e) => e.outerHTML.slice(0, 120);
	const name = (e) => (e.getAttribute('aria-label') || (e.labels ? [...e.labels].map((l) => l.textContent).join('') : '') || (e.matches('input, select, textarea') ? '' : e.textContent)).trim();

	for (const e of document.querySelectorAll('a, button, input, select, textarea, summary, [role=img], [role=region], dialog')) {
		if (!visible(e)) continue;
		if (!name(e) && !e.getAttribute('aria-labelledby')) found.push('no name: ' + say(e));
		if (e.matches('a, button, input, select, textarea, summary') && !e.disabled && e.tabIndex < 0) found.push('not reached by keys: ' + say(e));
		let box = e.getBoundingClientRect();
		const target = e.closest('.check, .option-card') ?? e; // the label beside it belongs to the target
		if (e.matches('button, select, textarea, summary, input')) box = target.getBoundingClientRect();
		if (e.matches('button, select, textarea, summary, input') && Math.min(box.width, box.height) < 34) found.push('too small: ' + say(e));
	}
	const ids = [...document.querySelectorAll('[id]')].map((e) => e.id);
	for (const id of ids) if (ids.indexOf(id) !== ids.lastIndexOf(id)) found.push('twice: ' + id);
	for (const e of document.querySelectorAll('[aria-labelledby], [aria-controls], [aria-describedby], label[for]')) {
		for (const a of ['aria-labelledby', 'aria-controls', 'aria-describedby', 'for']) {
			if (e.getAttribute(a)?.split(' ').some((id) => id && !ids.includes(id))) found.push('names nothing: ' + say(e));
		}
	}
	let level = 0;
	for (const h of document.querySelectorAll('h1, h2, h3, h4')) {
		if (!visible(h)) continue;
		const now = Number(h.tagName[1]);
		if (now > level + 1 && !h.closest('.panel')) found.push('heading jumps: ' + say(h));
		level = now;
	}
	if (!document.title) found.push('no title');
	if ([...document.querySelectorAll('h1')].filter(visible).length > 1) found.push('more than one h1');
	const wide = document.documentElement.scrollWidth - innerWidth;
	if (wide > 0) found.push('sticks out by ' + wide + ' pixels');

	// Contrast (WCAG 2.2, 1.4.3): of each text to the first ground that is not transparent.
	const parse = (c) => {
		const n = c.match(/[\d.]+/g).map(Number);
		return c.startsWith('color(srgb') ? [n[0] * 255, n[1] * 255, n[2] * 255, n[3] ?? 1] : [n[0], n[1], n[2], n[3] ?? 1];
	};
	const light = (c) => {
		const [r, g, b] = c.slice(0, 3).map((v) => ((v /= 255) <= 0.04045 ? v / 12.92 : ((v + 0.055) / 1.055) ** 2.4));
		return 0.2126 * r + 0.7152 * g + 0.0722 * b;
	};
	const over = (a, b) => [0, 1, 2].map((i) => a[i] * a[3] + b[i] * (1 - a[3])).concat(1);
	const ground = (e) => {
		const layers = [];
		for (let n = e; n; n = n.parentElement) {
			const c = parse(getComputedStyle(n).backgroundColor);
			if (c[3] > 0) layers.push(c);
			if (c[3] === 1) break;
		}
		return layers.reverse().reduce((below, layer) => over(layer, below), [255, 255, 255, 1]);
	};
	const walker = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
	for (let n; (n = walker.nextNode()); ) {
		const e = n.parentElement;
		if (/^[a-z_]+(\.[a-zA-Z_]+)+$/.test(n.data.trim()) && e.dataset.t === n.data) found.push('no words: ' + n.data);
		if (!n.data.trim() || !visible(e) || e.matches('option, svg *, noscript, script') || e.closest('.unseen, .skip')) continue;
		const back = ground(e);
		const [a, b] = [light(over(parse(getComputedStyle(e).color), back)), light(back)];
		const ratio = (Math.max(a, b) + 0.05) / (Math.min(a, b) + 0.05);
		if (ratio < 4.5) found.push('contrast ' + ratio.toFixed(2) + ': ' + n.data.trim());
	}
	return found;
})()`

// awaitNavigation runs do and waits until the page at url has loaded and made a request.
func awaitNavigation(t *testing.T, p *browser.Page, url string, do func()) {
	t.Helper()
	from := len(p.Requests())
	do()
	isAPI := func(request string) bool { return strings.Contains(request, "/api/") }
	hasNavigated := func() bool {
		requests := p.Requests()[from:]
		i := slices.Index(requests, url)
		return i >= 0 && slices.ContainsFunc(requests[i:], isAPI)
	}
	if !poller.Wait(hasNavigated) {
		t.Fatalf("no navigation to %s; requests: %q; page errors: %q", url, p.Requests()[from:], p.Errors())
	}
}

// fill puts values into the fields of a form, as if they had been typed.
func fill(form string, values map[string]string) string {
	return `for (const [name, value] of Object.entries(` + quote(values) + `)) {
		const field = document.querySelector(` + quote(form) + ` + ' [name="' + name + '"]');
		field.value = value;
		field.dispatchEvent(new Event('input', { bubbles: true }));
		field.dispatchEvent(new Event('change', { bubbles: true }));
	}`
}

// submit presses a form's button.
func submit(p *browser.Page, form string) {
	p.Do(`document.querySelector(` + quote(form+" button[type=submit]") + `).click()`)
}

// formResult is true once a submitted form shows the given text.
func formResult(form, text string) string {
	return `document.querySelector(` + quote(form+" .outcome") + `).textContent === ` + quote(text)
}

type pageCase struct{ name, path, ready string }

func publicPages(c *community) []pageCase {
	return []pageCase{
		{"home", "/", `document.querySelector('#upcoming .card') && document.querySelector('#replays .card')`},
		{"live", "/w/" + liveUUID, `document.querySelector('.player[data-phase=playing].pictured') && document.querySelector('#description a')`},
		{"waiting", "/w/" + otherUUID, `document.querySelector('.player[data-phase=waiting]')`},
		{"ended", "/w/" + c.ended, `document.querySelector('.player[data-phase=ended]')`},
		{"embed", "/videos/embed/" + liveUUID, `document.querySelector('.begin:not([hidden])')`},
		{"channel", "/c/root_channel", `document.querySelectorAll('#videos .card').length === 2`},
		{"account", "/a/root", `document.querySelectorAll('#owner-channels a').length === 1`},
		{"playlist", "/w/p/" + c.playlist, `document.querySelectorAll('#videos .row').length === 3`},
		{"about", "/about", `!document.querySelector('#version').hidden && !document.querySelector('#terms').hidden`},
		{"login", "/login", `document.querySelector('.reveal')`},
		{"welcome", "/welcome", `document.activeElement.id === 'password'`},
		{"register", "/register", `!document.querySelector('#register-closed').hidden`},
		{"notfound", "/no/such/page", `document.querySelector('#language').value`},
	}
}

func rootPages(c *community) []pageCase {
	return []pageCase{
		{"setup", "/setup", `!document.querySelector('#setup-again').hidden`},
		{"studio", "/studio", `document.querySelectorAll('#lives .row').length === 3`},
		{"new-stream", "/studio?radio", visible("#create-form")},
		{"desk", "/studio/" + liveUUID, `document.querySelector('.player[data-phase=playing]') && document.querySelector('.finding[data-code=keyframe_distance]') && document.querySelector('.finding[data-code=b_frames]') && document.querySelector('#code .qr') && document.querySelector('.chart-line').getAttribute('d')`},
		{"desk-waiting", "/studio/" + otherUUID, `document.querySelector('#code .qr') && !document.querySelector('#declared').hidden && document.querySelector('#source-capture')`},
		{"upload", "/my/upload", `document.querySelector('#upload-privacy').value`},
		{"library", "/my/library", `document.querySelector('#library-total').textContent`},
		{"event-report", "/my/event-report", visible("#report-none")},
		{"my-videos", "/my/videos", `document.querySelectorAll('#videos .row').length === 4`},
		{"my-video", "/my/videos/" + c.replay, `document.querySelector('#video-name').value && document.querySelector('#trim-video').poster && document.querySelector('#trim-editor .setting-state').textContent`},
		{"crew", "/my/crew", `!document.querySelector('#members-none').hidden`},
		{"hall-check", "/my/hall-check", `document.querySelector("#instruction").textContent`},
		{"monitor", "/my/monitor", `document.querySelector('.monitor-room')`},
		{"playlists", "/my/playlists", `document.querySelector('#playlists .row')`},
		{"my-playlist", "/w/p/" + c.playlist, `!document.querySelector('#change').hidden`},
		{"my-account", "/my/account", `document.querySelector('#channels details')`},
		{"notifications", "/my/notifications", `document.querySelectorAll('#notifications li').length >= ` + strconv.Itoa(len(notificationTypes)) + ` && !document.querySelector('#told').hidden`},
		{"users", "/admin/users", `document.querySelectorAll('#users details').length >= 4`},
		{"limits", "/admin/limits", `document.querySelector('#max-lives').value === '20'`},
		{"storage", "/admin/storage", `document.querySelector('#kept .row')`},
		{"nodes", "/admin/nodes", `document.querySelector('#nodes .node-card')`}, // TestNodesPage has a cluster
		{"internet", "/admin/internet", visible("#reach") + ` && document.querySelector('#protocol-srt') && document.querySelector('#capacity-figures dd') && document.querySelectorAll('#followers .row').length === 3 && document.querySelector('#following .row')`},
		{"reports", "/moderation/reports", `document.querySelectorAll('#reports > li').length === 2`},
		{"blocks", "/moderation/blocks", `document.querySelectorAll('#servers li, #accounts li, #waiting li').length === 3`},
		{"registrations", "/moderation/registrations", `document.querySelector('#registrations li')`},
		{"overview", "/admin/overview", `document.querySelector('.system-servers li') && document.querySelector('#streams li')`},
		{"automation", "/admin/automation", visible("#content") + ` && document.querySelector('#email-state').textContent`},
		{"access", "/admin/access", `document.querySelector('#grants summary')`},
		{"log", "/moderation/log", `document.querySelectorAll('#log li').length >= 2`},
		{"my-reports", "/my/reports", `document.querySelectorAll('#reports > li').length === 1`},
		{"mutes", "/my/mutes", `document.querySelector('#accounts li')`},
		{"subscriptions", "/my/subscriptions", `document.querySelectorAll('#channels .row').length === 2 && document.querySelector('#news .card')`},
		{"instance", "/admin/instance", `document.querySelector('#instance-name').value`},
	}
}

func TestPages(t *testing.T) {
	t.Parallel() // it mostly waits
	community := sharedCommunity.get(t)
	emulations := []struct {
		name      string
		emulation browser.Emulation
	}{
		{"desk-dark-en", browser.Emulation{Width: 1280, Height: 860, Dark: true, Animated: testenv.Soak(), Language: "en-GB"}},
		{"phone-light-fr", browser.Emulation{Width: 320, Height: 640, Phone: true, Language: "fr-CA"}},
		{"desk-light-fr", browser.Emulation{Width: 1280, Height: 860, Language: "fr-FR"}},
		{"phone-dark-en", browser.Emulation{Width: 360, Height: 800, Phone: true, Dark: true}},
		{"phone-light-de", browser.Emulation{Width: 320, Height: 640, Phone: true, Language: "de-AT"}},
		{"phone-light-es", browser.Emulation{Width: 320, Height: 640, Phone: true, Language: "es"}},
		{"phone-light-it", browser.Emulation{Width: 320, Height: 640, Phone: true, Language: "it"}},
		{"phone-light-pt", browser.Emulation{Width: 320, Height: 640, Phone: true, Language: "pt-BR"}},
	}
	if !testenv.Soak() {
		emulations = emulations[:2] // both screens, themes and languages
	}
	for _, l := range emulations {
		t.Run(l.name, func(t *testing.T) {
			t.Parallel()
			l.emulation.Height = max(l.emulation.Height, *height)
			s := community.site(t)
			// Only a new appliance can be claimed.
			s.intercept("/api/v1/shoal/appliance/claim", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusNoContent) })
			// The node would look its public host up in the real DNS.
			s.intercept("/api/v1/shoal/network/check", func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte(`{"result":"dns"}`)) })
			// A newer node may log actions that this UI has no text for.
			s.rewrite("/api/v1/shoal/moderation/log", func(log object) { log["data"].([]any)[0].(object)["deed"] = "aNewCall" })
			// Uploads are processed at the lowest priority, so a real failure could take minutes.
			s.rewrite("/api/v1/users/me/notifications", func(list object) {
				failure := object{"video": object{"uuid": community.replay, "name": "Regatta", "state": object{"id": 7}}}
				list["data"] = append(list["data"].([]any), object{"id": 0, "type": 8, "createdAt": time.Now(), "videoImport": failure})
			})
			p := s.open(l.emulation)
			walk := func(pages []pageCase) {
				for _, c := range pages {
					p.Goto(s.URL + c.path)
					p.Wait(waitTimeout, c.ready)
					// The trim editor needs a real recording, which TestOrganizerPages has.
					p.Do(`for (const d of document.querySelectorAll('main details:not(#trim-editor)')) d.open = true`)
					saveScreenshot(t, p, c.name+"-"+l.name)
					for _, f := range browser.Eval[[]string](p, audit) {
						t.Errorf("%s: %s", c.name, f)
					}
					// A group has only one open panel at a time.
					for _, id := range browser.Eval[[]string](p, `[...document.querySelectorAll('.setting[id]:not([open], #trim-editor)')].map((e) => e.id)`) {
						for _, f := range browser.Eval[[]string](p, `document.getElementById(`+quote(id)+`).open = true, `+audit) {
							t.Errorf("%s, %s: %s", c.name, id, f)
						}
					}
					// The studio shows one tab and one source at a time.
					for _, id := range browser.Eval[[]string](p, `[...document.querySelectorAll('#sources input, .dock-tabs > :not([hidden])')].map((e) => e.id).sort()`) {
						p.Do(`document.getElementById('tab-source').click(); document.getElementById(` + quote(id) + `).click()`)
						for _, f := range browser.Eval[[]string](p, audit) {
							t.Errorf("%s, %s: %s", c.name, id, f)
						}
					}
					lang := browser.Eval[string](p, `document.documentElement.lang`)
					if lang != strings.Split(l.name, "-")[2] {
						t.Errorf("%s has language %s", c.name, lang)
					}
				}
			}
			walk(publicPages(community))
			s.logIn(p, s.root)
			walk(rootPages(community))
			p.Click("#user-menu")
			saveScreenshot(t, p, "menu-"+l.name)
			for _, f := range browser.Eval[[]string](p, audit) {
				t.Errorf("menu: %s", f)
			}
			for _, r := range p.Requests() {
				if !strings.HasPrefix(r, s.URL+"/") && !strings.HasPrefix(r, "blob:"+s.URL+"/") && !strings.HasPrefix(r, "data:") {
					t.Errorf("external request: %s", r)
				}
			}
			expectNoPageErrors(t, p, "404 (Not Found) "+s.URL+"/no/such/page")
		})
	}
}

func TestHomePage(t *testing.T) {
	t.Parallel() // it mostly waits
	s := ownSite(t)
	stop := s.publish(stream{liveUUID, festivalKey})
	p := s.open(browser.Emulation{})
	p.Goto(s.URL)
	p.Wait(waitTimeout, `document.querySelectorAll('#live .card').length === 1 && document.querySelectorAll('#upcoming .card').length === 1`)

	t.Run("updates automatically", func(t *testing.T) {
		p.Do(`document.querySelector('#live .card').focus()`)
		s.addViewers(liveUUID, 13)
		p.Wait(waitTimeout, `document.activeElement.matches('#live .card') && document.activeElement.textContent.includes('13 viewers')`)
		stopOther := s.publish(stream{otherUUID, councilKey})
		p.Wait(waitTimeout, `document.querySelectorAll('#live .card').length === 2`)
		stop()
		stopOther()
		p.Wait(waitTimeout, `document.querySelector('#live').hidden && !document.querySelector('#none').hidden && document.querySelectorAll('#later .card').length === 2`)
	})
	t.Run("another language", func(t *testing.T) {
		p.Do(`{ const s = document.querySelector('#language'); s.value = 'fr'; s.dispatchEvent(new Event('change')); }`)
		p.Wait(waitTimeout, `document.documentElement.lang === 'fr' && document.querySelector('h1').textContent === 'Bienvenue'`)
		p.Wait(waitTimeout, `document.querySelector('#later .badge').textContent === 'Terminé'`)
		p.Reload()
		p.Wait(waitTimeout, `document.documentElement.lang === 'fr' && document.querySelector('#to-search').getAttribute('aria-label') !== 'Search'`)
		stored := browser.Eval[string](p, `JSON.stringify([Object.keys(localStorage), document.cookie, Object.keys(sessionStorage)])`)
		if stored != `[["shoal.language"],"",[]]` {
			t.Errorf("browser storage = %s", stored)
		}
	})
	t.Run("a machine translation is loaded on demand and marked", func(t *testing.T) {
		const loaded = `performance.getEntriesByType('resource').some((r) => r.name.includes('/assets/de-'))`
		const notice = `document.querySelector('#translation-notice').textContent`
		choose := func(code string) {
			p.Do(`{ const s = document.querySelector('#language'); s.value = '` + code + `'; s.dispatchEvent(new Event('change')); }`)
		}
		p.Wait(waitTimeout, `!`+loaded+` && !`+notice)
		choose("de")
		p.Wait(waitTimeout, loaded+` && document.documentElement.lang === 'de' && /maschinell/i.test(`+notice+`)`)
		choose("fr")
		p.Wait(waitTimeout, `document.documentElement.lang === 'fr' && !`+notice)
	})
	t.Run("no declared streams", func(t *testing.T) {
		n := apptest.Start(t, apptest.Config(t))
		bare := setUpServer(t, n.URL, "").site(t)
		p := bare.open(browser.Emulation{Width: 360, Height: 640, Phone: true})
		p.Goto(bare.URL)
		p.Wait(waitTimeout, `document.querySelector('#none-text').textContent.includes('automatically')`)
		saveScreenshot(t, p, "home-empty")
	})
	t.Run("node outage", func(t *testing.T) {
		p.Do(`window.trueFetch = fetch; window.fetch = () => Promise.reject(new Error('away'))`)
		p.Wait(waitTimeout, `!document.querySelector('#offline').hidden`)
		p.Do(`window.fetch = trueFetch`)
		p.Wait(waitTimeout, `document.querySelector('#offline').hidden`)
	})
}

func TestSharing(t *testing.T) {
	t.Parallel()
	s := sharedSite(t)
	p := s.open(browser.Emulation{Width: 360, Height: 740, Phone: true})
	p.Goto(s.URL + "/w/festival")
	p.Wait(waitTimeout, `document.querySelector('#name').textContent === 'Harbour festival' && document.title.startsWith('Harbour festival')`)
	p.Click("#share-button")
	p.Wait(waitTimeout, `document.querySelector('#share[open] .qr')`)
	saveScreenshot(t, p, "share")
	if got := browser.Eval[string](p, `document.querySelector('#share-code code').textContent`); !strings.Contains(got, "//"+s.lanHost()+":") || !strings.HasSuffix(got, "/w/"+liveUUID) {
		t.Errorf("shared address %q", got)
	}
	for _, f := range browser.Eval[[]string](p, audit) {
		t.Error(f)
	}
	p.Do(`document.addEventListener('copy', () => window.copied = document.activeElement.value)`)
	p.Do(`Object.defineProperty(navigator, 'clipboard', { value: undefined })`) // as on a page without https
	p.Click("#share .copy button")
	p.Wait(waitTimeout, `window.copied === document.querySelector('#share code').textContent && `+contains("#share .copy [role=status]", "Copied"))
	p.Click("#share-close")
	p.Wait(waitTimeout, `!document.querySelector('#share').open`)
}

// TestCrossOrigin checks what a page on another origin can read or embed.
func TestCrossOrigin(t *testing.T) {
	t.Parallel()
	s := sharedSite(t)
	live := s.newUser(roleUser).newStream("Harbour festival", nil)
	s.publish(live)
	otherOrigin := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/html")
		_, _ = w.Write([]byte("<!doctype html><title>another origin</title>"))
	}))
	t.Cleanup(otherOrigin.Close)
	p := browser.Shared(t).Open(t, browser.Emulation{})
	p.Goto(otherOrigin.URL)
	answer := browser.Eval[string](p, `fetch(`+quote(s.URL+"/api/v1/shoal/node")+`).then(() => 'read', () => 'refused')`)
	if answer != "refused" {
		t.Errorf("cross-origin access to a response with stream keys: %s, want refused", answer)
	}
	framed := func(path string) string {
		return `new Promise(r => { const f = document.createElement('iframe'); f.src = ` + quote(s.URL+path) + `; f.onload = () => r(f); document.body.append(f); })`
	}
	p.Do(framed("/w/" + live.uuid))
	if !poller.Wait(func() bool { return strings.Contains(strings.Join(p.Errors(), "\n"), "frame-ancestors") }) {
		t.Fatalf("the watch page can be framed: %q", p.Errors())
	}
	if n := s.count(mediaPath); n != 0 {
		t.Errorf("the watch page plays in a cross-origin frame: %d requests", n)
	}
	p.Do(framed("/videos/embed/" + live.uuid + "?autoplay=1&muted=1&start=3"))
	if !poller.Wait(func() bool { return s.count(mediaPath) >= 3 }) {
		t.Fatalf("the embedded player does not play: %d requests", s.count(mediaPath))
	}
}

// quote returns a value as a JavaScript expression.
func quote(v any) string {
	b, _ := json.Marshal(v) // cannot fail for strings
	return string(b)
}
