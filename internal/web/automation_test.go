package web_test

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"shoal/internal/testkit/browser"
)

func TestAutomationPages(t *testing.T) {
	t.Parallel()
	n := startNode(t)
	p := n.logIn(t, browser.Emulation{Width: 390, Height: 844})
	textOf := func(selector string) string { return `document.querySelector(` + quote(selector) + `)?.textContent` }
	awaitText := func(selector, text string) {
		t.Helper()
		p.Wait(waitTimeout, textOf(selector)+`?.includes(`+quote(text)+`)`)
	}
	expectStatus := func(url, token string, want int) {
		t.Helper()
		options := `{credentials: 'omit', headers: {Authorization: ` + quote("Bearer "+token) + `}}`
		if got := browser.Eval[int](p, `fetch(`+quote(url)+`, `+options+`).then((r) => r.status)`); got != want {
			t.Errorf("%s: got status %d, want %d", url, got, want)
		}
	}

	p.Goto(n.URL + "/studio/" + liveUUID)
	p.Wait(waitTimeout, `document.querySelector('#panel-control form:not([hidden])')`)
	p.Click("#tab-settings")
	p.Click("#panel-control > summary")
	submit(p, "#panel-control form")
	awaitText("#panel-control code", "•••")
	p.Click("#panel-control [aria-expanded]")
	auditPage(t, p, "control-link")
	link := browser.Eval[string](p, textOf("#panel-control code"))
	expectStatus(link, "", http.StatusOK)
	p.Click("#panel-control [name=renew]")
	submit(p, "#panel-control form")
	awaitText("#panel-control code", "•••")
	expectStatus(link, "", http.StatusForbidden)

	p.Goto(n.URL + "/my/account#tokens")
	p.Wait(waitTimeout, visible("#token-form"))
	p.Do(fill("#token-form", map[string]string{"name": "<b>Lobby screen</b>"}))
	submit(p, "#token-form")
	awaitText("#token-new", "shoal_ro_")
	awaitText("#api-tokens", "<b>Lobby screen</b> Read-onlyNever used")
	auditPage(t, p, "api-tokens")
	token := browser.Eval[string](p, textOf("#token-new code"))
	expectStatus("/api/v1/users/me", token, http.StatusOK)
	p.Goto(n.URL + "/admin/automation#tokens")
	awaitText("#api-tokens", "Last used")
	clickAndConfirm(p, "#api-tokens button")
	p.Wait(waitTimeout, `!document.querySelector('#api-tokens li')`)
	expectStatus("/api/v1/users/me", token, http.StatusUnauthorized)

	mux := http.NewServeMux()
	mux.HandleFunc("GET /ping", func(http.ResponseWriter, *http.Request) {})
	monitor := httptest.NewServer(mux)
	defer monitor.Close()
	const form = "#heartbeat-form"
	p.Goto(n.URL + "/admin/alerts#heartbeat-form")
	awaitText(form, "The heartbeat is off.")
	for _, step := range []struct{ url, want string }{
		{"ping", "Enter a URL"},
		{monitor.URL + "/typo", "failed: HTTP 404"},
		{monitor.URL + "/ping", "received the last heartbeat"},
	} {
		p.Do(fill(form, map[string]string{"url": step.url}))
		submit(p, form)
		awaitText(form, step.want)
	}
	auditPage(t, p, "heartbeat")
	p.Click(form + " .danger")
	awaitText(form, "The heartbeat is off.")
}
