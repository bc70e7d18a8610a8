package web_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp/kb"

	"shoal/internal/testkit/browser"
)

// card is a selector of a node's card.
func card(id string) string { return `[data-node="` + id + `"]` }

// figure is what a node's card says under a heading.
func figure(p *browser.Page, id, words string) string {
	return browser.Eval[string](p, `[...document.querySelectorAll('`+card(id)+` dl > div')].find((d) => d.firstChild.textContent === `+quote(words)+`)?.lastChild.textContent ?? ''`)
}

// buttons are those that a node's card offers.
func buttons(p *browser.Page, id string) string {
	return browser.Eval[string](p, `[...document.querySelectorAll('`+card(id)+` button')].filter((b) => !b.hidden).map((b) => b.textContent).join()`)
}

func nodesSay(words string) string {
	return `document.querySelector('#nodes-said').textContent === ` + quote(words)
}

func TestNodesPage(t *testing.T) {
	t.Parallel() // it mostly waits
	w := some()
	s := newStand(t, w)
	p := browser.Shared(t).Open(t, browser.Look{Width: 1280, Height: 900})
	logIn(t, p, s, "root", rootPassword)
	p.Goto(s.URL + "/admin/nodes")
	p.Wait(soon, `document.querySelectorAll('#nodes .node-card').length === 4`)

	t.Run("at a glance", func(t *testing.T) {
		if got := browser.Eval[string](p, `[...document.querySelectorAll('.node-name')].map((h) => h.textContent).join()`); got != "hall,attic,Node 2da074b2,stage" {
			t.Errorf("the nodes are %s", got)
		}
		for id, want := range map[string]string{
			hallID: "Online,Media,Voter,This node", stageID: "Online,Media,Voter,Leader", officeID: "Online,Witness,Standby", atticID: "Unreachable,Media,Voter,Draining",
		} {
			if got := browser.Eval[string](p, `[...document.querySelectorAll('`+card(id)+` .badge')].map((b) => b.textContent).join()`); got != want {
				t.Errorf("%s is %s; want %s", id, got, want)
			}
		}
		for words, want := range map[string]string{
			"Load": "87%", "Temperature": "61 °C", "Free memory": "2.9 GB of 4.1 GB", "Free disk space": "9.1 GB of 62.0 GB", "Viewers": "34", "Streams": "1 ingested, 2 relayed",
			"Version": "0.2.0", "Site": "harbour", "Address": "https://stage.harbour.example",
		} {
			if got := figure(p, stageID, words); got != want {
				t.Errorf("%s: %q; want %q", words, got, want)
			}
		}
		since := time.Since(started)
		near := func(d time.Duration) string { return fmt.Sprintf("%d min", int((since + d).Minutes())) }
		if got := figure(p, stageID, "Uptime"); got != near(-30*time.Second) && got != near(0) && got != near(30*time.Second) {
			t.Errorf("running for %q, it was started %v ago", got, since)
		}
		if got := figure(p, officeID, "Temperature"); got != "–" {
			t.Errorf("without a sensor: %q", got)
		}
		for id, want := range map[string]string{hallID: "Drain", stageID: "Drain,Remove", officeID: "Promote,Remove", atticID: "Return to service,Remove"} {
			if got := buttons(p, id); got != want {
				t.Errorf("%s offers %q; want %q", id, got, want)
			}
		}
		if got := browser.Eval[string](p, `document.querySelector('#links [data-link="`+stageID+`"]').innerText.replace(/\s+/g, ' ')`); !strings.Contains(got, "stage Online") || !strings.Contains(got, "1.2 ms") || !strings.Contains(got, "3.3 Mbit/s") || !strings.Contains(got, "15 kbit/s") {
			t.Errorf("the link: %s", got)
		}
		if got := browser.Eval[string](p, `[...document.querySelectorAll('#where .facts')].map((f) => [...f.children].map((c) => c.textContent).join()).join('|')`); got != "Ingest node: hall,Backup: stage,46 viewers|No encoder,No backup node,0 viewers" {
			t.Errorf("the lives: %s", got)
		}
		if got := browser.Eval[string](p, `[...document.querySelectorAll('#where .holders li')].map((h) => h.textContent).join('|')`); got != "hall: 12 viewers|attic (via stage): 0 viewers|stage (via hall): 34 viewers" {
			t.Errorf("who relays what: %s", got)
		}
	})
	t.Run("refreshed without losing the focus", func(t *testing.T) {
		p.Do(`document.querySelector('` + card(stageID) + ` [data-action=drain]').focus()`)
		w.locked(func() { w.cluster.nodes[0].Load.CPU, w.cluster.noQuorum = 0.11, true })
		p.Wait(soon, `document.querySelector('`+card(stageID)+` dd').textContent === '11%' && !document.querySelector('#no-quorum').hidden`)
		w.locked(func() { w.cluster.noQuorum = false })
		p.Wait(soon, `document.querySelector('#no-quorum').hidden`)
		if !browser.Eval[bool](p, `document.activeElement.matches('`+card(stageID)+` [data-action=drain]')`) {
			t.Error("the focus is lost")
		}
	})
	t.Run("drained by keys, and used again", func(t *testing.T) {
		p.Press(kb.Enter)
		p.Wait(soon, `document.querySelector('#confirm-heading').textContent === 'Drain stage?'`)
		p.Press(kb.Enter) // Cancel has the focus
		p.Wait(soon, `!document.querySelector('dialog.confirm') && document.activeElement.matches('[data-action=drain]')`)
		w.locked(func() {
			if w.cluster.nodes[0].Draining {
				t.Error("it was drained without a yes")
			}
		})
		p.Press(kb.Enter)
		p.Press(kb.Tab)
		p.Press(kb.Enter)
		p.Wait(soon, nodesSay("Draining stage.")+` && document.activeElement.matches('`+card(stageID)+` [data-action=undrain]')`)
		p.Press(kb.Enter)
		p.Wait(soon, nodesSay("stage is back in service.")+` && document.activeElement.matches('`+card(stageID)+` [data-action=drain]')`)
	})
	t.Run("promoted", func(t *testing.T) {
		p.Click(card(officeID) + ` [data-action=promote]`)
		p.Click("#confirm-yes")
		p.Wait(soon, nodesSay("Promoting Node 2da074b2 to voter.")+` && document.querySelector('`+card(officeID)+` [data-action=promote]').hidden`)
	})
	t.Run("refused", func(t *testing.T) {
		w.locked(func() { w.cluster.refuse = "It is the last one." })
		p.Click(card(atticID) + ` [data-action=remove]`)
		p.Click("#confirm-yes")
		p.Wait(soon, nodesSay("Request failed: It is the last one."))
		w.locked(func() { w.cluster.refuse = "" })
	})
	t.Run("removed", func(t *testing.T) {
		p.Click(card(atticID) + ` [data-action=remove]`)
		p.Click("#confirm-yes")
		p.Wait(soon, nodesSay("Removed attic.")+` && document.querySelectorAll('#nodes .node-card').length === 3 && document.activeElement.id === 'nodes-heading'`)
	})
	t.Run("a token", func(t *testing.T) {
		p.Do(fill("#token-form", map[string]string{"uses": "65"}))
		submit(p, "#token-form")
		p.Wait(soon, outcome("#token-form", "The value must be at most 64."))
		p.Do(fill("#token-form", map[string]string{"role": "witness", "ttl": "86400", "uses": "3"}))
		submit(p, "#token-form")
		p.Wait(soon, outcome("#token-form", "Token created. Copy it now: it will not be shown again.")+` && document.querySelectorAll('#token-list .row').length === 2`)
		p.Wait(soon, `document.querySelector('.token-code').naturalWidth === 40 && document.querySelector('.token-code').getAttribute('aria-label') === 'QR code of the join token'`)
		if got := browser.Eval[string](p, `document.querySelector('[data-token=NNSWC5DB] .facts').innerText`); !strings.HasPrefix(got, "Witness") || !strings.Contains(got, "3 uses left") {
			t.Errorf("the token is %q", got)
		}
		for _, f := range browser.Eval[[]string](p, audit) {
			t.Error(f)
		}
		look(t, p, "nodes-token")
		p.Do(`document.addEventListener('copy', () => window.copied = String(document.activeElement.value ?? getSelection()))`)
		p.Do(`Object.defineProperty(navigator, 'clipboard', { value: undefined })`)
		p.Click("#token .copy button")
		p.Wait(soon, `window.copied?.startsWith('SHOAL1-') && window.copied === document.querySelector('#token code').textContent`)
		p.Click("[data-token=MFRGGZDF] button")
		p.Click("#confirm-yes")
		p.Wait(soon, `document.querySelectorAll('#token-list .row').length === 1 && document.querySelector('#tokens-said').textContent === 'Token revoked.'`)
	})
	t.Run("alone", func(t *testing.T) {
		w.locked(func() {
			w.cluster = cluster{alone: true, nodes: []*clusterNode{{ID: hallID, Role: "media", Vote: "voter", Leader: true, Alive: true, Version: "0.2.0"}}, tokens: []clusterToken{}}
		})
		p.Reload()
		p.Wait(soon, `!document.querySelector('#add-alone').hidden && !document.querySelector('#links-none').hidden && document.querySelectorAll('.node-card').length === 1`)
		if browser.Eval[bool](p, `document.querySelector('#token-form').checkVisibility()`) {
			t.Error("a node that takes no others makes tokens")
		}
	})
	if c := p.Complaints(); len(c) != 1 || !strings.Contains(c[0], "409") {
		t.Errorf("the browser complains: %q", c)
	}
}
