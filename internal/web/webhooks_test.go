package web_test

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
)

func TestWebhooksPage(t *testing.T) {
	t.Parallel()
	var (
		mu       sync.Mutex
		verifier *standardwebhooks.Webhook
		events   []string
	)
	receiver := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		body, _ := io.ReadAll(r.Body)
		var event struct{ Type string }
		if verifier == nil || verifier.Verify(body, r.Header) != nil || json.Unmarshal(body, &event) != nil {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		t.Logf("received %s", body)
		events = append(events, event.Type)
	}))
	defer receiver.Close()
	n := startNode(t)
	p := n.logIn(t, browser.Emulation{Width: 360, Height: max(740, *height), Phone: true})
	p.Goto(n.URL + "/admin/webhooks")
	p.Wait(waitTimeout, `document.querySelector('#new-webhook form')?.checkVisibility()`)
	p.Do(fill("#new-webhook", map[string]string{"name": "Stage <lights>", "url": "lights.example/hook"}))
	submit(p, "#new-webhook")
	p.Wait(waitTimeout, contains("#new-webhook .outcome", "starts with http://"))
	p.Do(fill("#new-webhook", map[string]string{"url": receiver.URL + "/url-token"}))
	submit(p, "#new-webhook")
	p.Wait(waitTimeout, shows(".webhook-secret code", "whsec_"))
	secret := browser.Eval[string](p, `document.querySelector('.webhook-secret code').textContent`)
	latest := func(state, detail string) {
		t.Helper()
		p.Wait(waitTimeout, shows(".webhook-latest", state)+` && `+shows(".webhook-latest", detail))
	}

	p.Click("[data-webhook] .test")
	latest("Failed", "HTTP 401")
	v, err := standardwebhooks.NewWebhook(secret)
	assert.NoError(t, err)
	mu.Lock()
	verifier = v
	mu.Unlock()
	p.Click("[data-webhook] .test")
	latest("Delivered", "Test")

	clip, err := encoder.Demo()
	assert.NoError(t, err)
	stop := n.publish(t, nodeKey, encoder.Publisher{Source: clip.Loop()})
	latest("Delivered", "Stream started")
	stop()
	latest("Delivered", "Stream ended")
	p.Do(`fetch('/api/v1/abuses', { method: 'POST', headers: { 'Content-Type': 'application/json' },
		body: JSON.stringify({ reason: 'Too loud', video: { id: 1 } }) })`)
	latest("Delivered", "New report")
	p.Click("[data-webhook] summary")
	auditPage(t, p, "webhooks-phone")

	for _, path := range []string{"webhooks", "moderation/log"} {
		listed := browser.Eval[string](p, `fetch('/api/v1/shoal/`+path+`').then((r) => r.text())`)
		if !strings.Contains(listed, "Stage <lights>") || strings.Contains(listed, "url-token") || strings.Contains(listed, secret) {
			t.Errorf("%s: %s", path, listed)
		}
	}
	mu.Lock()
	defer mu.Unlock()
	if got, want := strings.Join(events, " "), "webhook.test stream.started stream.ended report.created"; got != want {
		t.Errorf("received %q, want %q", got, want)
	}
}
