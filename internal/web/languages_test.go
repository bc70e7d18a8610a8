package web_test

import (
	"testing"

	"shoal/internal/testkit/browser"
)

// TestLanguagePages adds a language, follows its links and removes it. The acceptance tests cover
// the audio.
func TestLanguagePages(t *testing.T) {
	t.Parallel()
	n := startNode(t)
	p := n.logIn(t, browser.Emulation{Width: 390, Height: 844})
	openPanel := func() {
		p.Goto(n.URL + "/studio/" + liveUUID)
		p.Wait(waitTimeout, `document.querySelector('#panel-languages')`)
		p.Click("#tab-languages")
		p.Click("#panel-languages > summary")
		p.Wait(waitTimeout, `document.querySelector('#languages-code [value=fr]')`)
	}
	openPanel()
	p.Wait(waitTimeout, `['#languages-code', '#panel-captions select'].every((menu) => {
		const options = [...document.querySelector(menu).options];
		return new Set(options.map((o) => o.text)).size === options.length && options.every((o) => o.text !== o.value);
	})`)
	p.Do(`document.querySelector('#languages-code').value = 'fr', document.querySelector('#languages-name').value = '<b>Cabine</b>'`)
	submit(p, "#panel-languages form")
	p.Wait(waitTimeout, `document.querySelector('[data-code=fr] strong')?.textContent === '<b>Cabine</b>'`)
	auditPage(t, p, "studio with a language")
	link := n.URL + "/interpret#" + browser.Eval[string](p,
		`fetch('/api/v1/shoal/lives/`+liveUUID+`/languages').then((r) => r.json()).then(({ value }) => value.languages[0].key)`)

	p.Goto(link)
	p.Wait(waitTimeout, `document.querySelector('#heading').textContent === '<b>Cabine</b>'`)
	auditPage(t, p, "interpreter")

	p.Goto(n.URL + "/hall/" + liveUUID)
	p.Wait(waitTimeout, `document.querySelector('#channels').textContent === 'Room sound<b>Cabine</b>'`)
	p.Click("#channels [value=fr]")
	p.Wait(waitTimeout, `document.querySelector('[value=fr][aria-pressed=true]') && document.querySelector('#status').textContent.includes('not started')`)
	auditPage(t, p, "hall")

	openPanel()
	p.Wait(waitTimeout, `document.querySelector('[data-code=fr]')`)
	p.Do(`document.querySelector('[data-code=fr] [name=remove]').click()`)
	p.Wait(waitTimeout, `document.querySelector('dialog[open] .danger')`)
	p.Click("dialog[open] .danger")
	p.Wait(waitTimeout, `!document.querySelector('[data-code=fr]')`)
	p.Goto(link)
	p.Wait(waitTimeout, `document.querySelector('#problem').textContent.includes('no longer valid')`)
}
