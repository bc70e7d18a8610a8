package web_test

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/chromedp/chromedp/kb"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	process "shoal/internal/testkit/node"
)

// card is a selector of a node's card.
func card(id string) string { return `[data-node="` + id + `"]` }

// cardValue is the text that a node's card has under a heading.
func cardValue(id, text string) string {
	return `[...document.querySelectorAll('` + card(id) + ` dl > div')].find((d) => d.firstChild.textContent === ` + quote(text) + `).lastChild.textContent`
}

// texts joins the texts of the elements that match a selector.
func texts(selector string) string {
	return `[...document.querySelectorAll('` + selector + `')].map((e) => e.textContent).join()`
}

// member is a node of a cluster, which browsers reach through its proxy.
type member struct {
	*process.Node
	proxy *proxy
	id    string
}

// startMember starts a node, and joins it to first's cluster unless first is nil.
func startMember(t *testing.T, name, role string, first *member) *member {
	t.Helper()
	m := &member{}
	var address atomic.Value
	address.Store("")
	m.proxy = newProxy(t, func() string { return address.Load().(string) })
	m.Node = startProcess(t, []string{"PATH="}, "--cluster.name", name, "--cluster.site", "harbour", "--cluster.timing", "wifi", "--cluster.url", m.proxy.URL)
	if first != nil {
		m.Join(t.Context(), first.Node, role)
	}
	address.Store(m.URL(""))
	status, err := m.ClusterStatus(t.Context())
	assert.NoError(t, err)
	m.id = status.Node
	return m
}

func nodesMessage(text string) string {
	return `document.querySelector('#nodes-said').textContent === ` + quote(text)
}

func TestNodesPage(t *testing.T) {
	t.Parallel() // it mostly waits
	hall := startMember(t, "hall", "", nil)
	s := setUpServer(t, hall.URL(""), hall.RTMP).site(t)
	live := s.root.newStream("Harbour festival", nil)
	stage, attic := startMember(t, "stage", "media", hall), startMember(t, "attic", "media", hall)
	p := s.openAs(s.root, browser.Emulation{Width: 1280, Height: 900})
	p.Goto(s.URL + "/admin/nodes")
	action := func(m *member, name string) string { return card(m.id) + ` [data-action=` + name + `]` }
	// state returns what the API says about a node.
	state := func(m *member) (n reply) {
		for _, n = range s.root.get("/shoal/nodes").list("nodes") {
			if n.text("id") == m.id {
				return n
			}
		}
		t.Fatalf("node %s is not listed", m.id)
		return n
	}

	t.Run("promoted", func(t *testing.T) {
		p.Wait(waitTimeout, `document.querySelectorAll('#nodes .node-card').length === 3`)
		// A node that has just joined may be refused. After 30 s the cluster promotes it by itself,
		// which hides the button.
		eventually(t, func() string {
			p.Do(`document.querySelector('#nodes-said').textContent = ''; document.querySelector('` + action(stage, "promote") + `').click()`)
			p.Click("#confirm-yes")
			p.Wait(waitTimeout, `document.querySelector('#nodes-said').textContent`)
			if browser.Eval[bool](p, nodesMessage("Promoting stage to voter.")) {
				return ""
			}
			return browser.Eval[string](p, `document.querySelector('#nodes-said').textContent`)
		})
		p.Wait(waitTimeout, `document.querySelector('`+action(stage, "promote")+`').hidden && document.querySelector('`+action(attic, "promote")+`').hidden`)
	})

	office := startMember(t, "office", "witness", hall)
	stop := s.publish(live)
	// This machine has no temperature sensor, and its load is unknown. Only old nodes have no name,
	// and a stream is without an ingest node only for moments.
	setLoad := func(cpu float64) {
		s.rewrite("/api/v1/shoal/nodes", func(all object) {
			all["lives"] = append(all["lives"].([]any), object{"uuid": liveUUID, "name": "Regatta", "owner": "", "shadow": "", "followers": []any{}, "viewers": 0, "holders": []any{}})
			for _, n := range all["nodes"].([]any) {
				switch n := n.(object); {
				case n["id"] == stage.id && n["load"] != nil:
					maps.Copy(n["load"].(object), object{"cpu": cpu, "temperature": 61.4, "memoryFree": 2.9e9, "memoryTotal": 4.1e9, "diskFree": 9.1e9, "diskTotal": 62e9, "diskLow": true})
				case n["id"] == office.id && n["load"] != nil:
					n["name"], n["load"].(object)["temperature"] = "", nil
				}
			}
		})
	}
	setLoad(0.87)
	p.Reload()

	t.Run("at a glance", func(t *testing.T) {
		p.Wait(waitTimeout, texts(".node-name")+` === `+quote("hall,attic,Server "+office.id[:8]+",stage"))
		for m, want := range map[*member]string{hall: "Online,Media,Voter,This server", stage: "Online,Media,Voter", attic: "Online,Media,Voter", office: "Online,Witness,Standby"} {
			p.Wait(waitTimeout, texts(card(m.id)+" .badge")+`.replace(',Leader', '') === `+quote(want))
		}
		eventually(t, func() string {
			if badges := browser.Eval[string](p, texts(card(s.root.get("/shoal/nodes").text("leader"))+" .badge")); !strings.Contains(badges, "Leader") {
				return "the leader's badges are " + badges
			}
			return ""
		})
		for text, want := range map[string]string{
			"Load": "87%", "Temperature": "61 °C", "Free memory": "2.9 GB of 4.1 GB", "Free disk space": "9.1 GB of 62.0 GB", "Viewers": "0",
			"Version": state(stage).text("version"), "Site": "harbour", "Address": stage.proxy.URL,
		} {
			p.Wait(waitTimeout, cardValue(stage.id, text)+` === `+quote(want))
		}
		p.Wait(waitTimeout, cardValue(hall.id, "Streams")+` === '1 ingested, 0 forwarded' && /^\d+ (sec|min)$/.test(`+cardValue(stage.id, "Uptime")+`)`)
		p.Wait(waitTimeout, cardValue(office.id, "Temperature")+` === '–'`)
		for m, want := range map[*member]string{hall: "Drain", stage: "Drain,Remove,Stolen…", office: "Promote,Remove,Stolen…"} {
			p.Wait(waitTimeout, texts(card(m.id)+" button:not([hidden])")+` === `+quote(want))
		}
		p.Reveal("#links")
		p.Wait(waitTimeout, `/^stage Online .* [\d.,]+ ms .* [\d.]+ [kM]?bit\/s .* [\d.]+ [kM]?bit\/s$/.test(document.querySelector('#links [data-link="`+stage.id+`"]').innerText.replace(/\s+/g, ' '))`)
		p.Wait(waitTimeout, `/^Ingest server: hall,Backup: (stage|attic),0 viewers,No encoder,No backup server,0 viewers$/.test(`+texts("#where .facts > *")+`)`)
		p.Wait(waitTimeout, `/^hall: 0 viewers,(stage|attic) \(via hall\): 0 viewers/.test(`+texts("#where .holders li")+`)`)
	})
	t.Run("refreshed without losing the focus", func(t *testing.T) {
		p.Do(`document.querySelector('` + action(stage, "drain") + `').focus()`)
		setLoad(0.11)
		p.Wait(waitTimeout, cardValue(stage.id, "Load")+` === '11%'`)
		if !browser.Eval[bool](p, `document.activeElement.matches('`+action(stage, "drain")+`')`) {
			t.Error("the focus is lost")
		}
	})
	t.Run("drain by keyboard and return to service", func(t *testing.T) {
		p.Press(kb.Enter)
		p.Wait(waitTimeout, `document.querySelector('#confirm-heading').textContent === 'Drain stage?'`)
		p.Press(kb.Enter) // Cancel has the focus
		p.Wait(waitTimeout, `!document.querySelector('dialog.confirm') && document.activeElement.matches('[data-action=drain]')`)
		state(stage).expect(object{"draining": false})
		p.Press(kb.Enter)
		p.Press(kb.Tab)
		p.Press(kb.Enter)
		p.Wait(waitTimeout, nodesMessage("Draining stage.")+` && document.activeElement.matches('`+action(stage, "undrain")+`')`)
		p.Wait(waitTimeout, contains(card(stage.id)+" .node-badges", "Draining")+` && `+texts(card(stage.id)+" button:not([hidden])")+` === 'Return to service,Remove,Stolen…'`)
		p.Press(kb.Enter)
		p.Wait(waitTimeout, nodesMessage("stage is back in service.")+` && document.activeElement.matches('`+action(stage, "drain")+`')`)
	})
	t.Run("refused", func(t *testing.T) {
		p.Click(action(office, "promote"))
		p.Click("#confirm-yes")
		p.Wait(waitTimeout, contains("#nodes-said.bad", "4 voters"))
	})
	t.Run("a token", func(t *testing.T) {
		older := s.root.post("/shoal/cluster/tokens", object{"role": "media", "ttl": 3600}).text("id")
		p.Reveal("#token-form")
		p.Do(fill("#token-form", map[string]string{"uses": "65"}))
		submit(p, "#token-form")
		p.Wait(waitTimeout, formResult("#token-form", "The value must be at most 64."))
		p.Do(fill("#token-form", map[string]string{"role": "witness", "ttl": "86400", "uses": "3"}))
		submit(p, "#token-form")
		p.Wait(waitTimeout, formResult("#token-form", "Token created. Copy it now: it will not be shown again.")+` && document.querySelector('[data-token="`+older+`"]')`)
		p.Wait(waitTimeout, `document.querySelector('.token-code').naturalWidth > 0 && document.querySelector('.token-code').getAttribute('aria-label') === 'QR code of the join token'`)
		p.Wait(waitTimeout, `[...document.querySelectorAll('#token-list .facts')].some((f) => f.innerText.startsWith('Witness') && f.innerText.includes('3 uses left'))`)
		for _, f := range browser.Eval[[]string](p, audit) {
			t.Error(f)
		}
		saveScreenshot(t, p, "nodes-token")
		p.Do(`document.addEventListener('copy', () => window.copied = String(document.activeElement.value ?? getSelection()))`)
		p.Do(`Object.defineProperty(navigator, 'clipboard', { value: undefined })`)
		p.Click("#token .copy button")
		p.Wait(waitTimeout, `window.copied?.startsWith('SHOAL1-') && window.copied === document.querySelector('#token code').textContent`)
		p.Click(`[data-token="` + older + `"] button`)
		p.Click("#confirm-yes")
		p.Wait(waitTimeout, `!document.querySelector('[data-token="`+older+`"]') && document.querySelector('#tokens-said').textContent === 'Token revoked.'`)
	})
	t.Run("on a phone", func(t *testing.T) {
		phone := s.openAs(s.root, browser.Emulation{Width: 320, Height: max(640, *height), Phone: true, Dark: true, Language: "fr"})
		phone.Goto(s.URL + "/admin/nodes")
		phone.Wait(waitTimeout, `document.querySelectorAll('#nodes .node-card').length === 4 && document.querySelector('#where .row') && document.querySelector('#links .row') && document.querySelector('#token-list .row')`)
		auditPage(t, phone, "nodes-phone")
		phone.Goto("about:blank")
	})
	t.Run("a viewer moves to another node", func(t *testing.T) {
		viewer := browser.Shared(t).Open(t, browser.Emulation{Width: 480, Height: 400})
		viewer.Goto(stage.proxy.URL + "/w/" + live.uuid)
		viewer.Wait(waitTimeout, playing)
		awaitPlayback(t, viewer, 1)
		// origin is the node that the player last asked for media.
		origin := func() *member {
			for _, url := range slices.Backward(viewer.Requests()) {
				for _, m := range []*member{hall, stage, attic} {
					if strings.HasPrefix(url, m.proxy.URL+mediaPath) {
						return m
					}
				}
			}
			return nil
		}
		first := origin()
		first.proxy.intercept("/", func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) })
		defer first.proxy.restore()
		awaitPlayback(t, viewer, 5) // far more than it has buffered
		if origin() == first {
			t.Error("playback continued without a request to another node")
		}
		viewer.Wait(waitTimeout, playing)
	})
	stop()
	t.Run("unreachable and removed", func(t *testing.T) {
		attic.Kill()
		p.Wait(waitTimeout, texts(card(attic.id)+" .badge")+`.startsWith('Unreachable,Media')`)
		auditPage(t, p, "nodes-unreachable")
		p.Click(action(attic, "remove"))
		p.Click("#confirm-yes")
		p.Wait(waitTimeout, nodesMessage("Removed attic.")+` && document.querySelectorAll('#nodes .node-card').length === 3 && document.activeElement.id === 'nodes-heading'`)
	})
	t.Run("no quorum", func(t *testing.T) {
		eventually(t, func() string {
			for _, m := range []*member{hall, stage, office} {
				if state(m).text("vote") != "voter" {
					return fmt.Sprint("promote: status ", s.root.status(http.MethodPost, "/shoal/nodes/"+m.id+"/promote", nil))
				}
			}
			return ""
		})
		p.Wait(waitTimeout, `document.querySelector('#no-quorum').hidden`)
		defer stage.Kill()
		defer office.Kill()
		stage.Signal(syscall.SIGSTOP)
		office.Signal(syscall.SIGSTOP)
		p.Wait(waitTimeout, `!document.querySelector('#no-quorum').hidden`)
		stage.Signal(syscall.SIGCONT)
		office.Signal(syscall.SIGCONT)
		p.Wait(waitTimeout, `document.querySelector('#no-quorum').hidden`)
	})
	t.Run("alone", func(t *testing.T) {
		alone := sharedSite(t)
		alone.logIn(p, alone.root)
		p.Goto(alone.URL + "/admin/nodes")
		p.Wait(waitTimeout, `!document.querySelector('#add-alone').hidden && !document.querySelector(':is(#connections, #voter, #floating, [data-action=drain]):not([hidden])') && document.querySelectorAll('.node-card').length === 1`)
		p.Reveal("#add-alone")
		if browser.Eval[bool](p, `document.querySelector('#adding').checkVisibility()`) {
			t.Error("a node that cannot be joined offers tokens")
		}
	})
	expectNoPageErrors(t, p, "/promote", "503 (Service Unavailable)")
}
