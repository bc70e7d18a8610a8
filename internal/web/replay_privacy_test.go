package web_test

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/browser/paint"
)

func TestReplayPrivacy(t *testing.T) {
	t.Parallel()
	const (
		sameAsStream = `document.querySelector('#live-replay').selectedOptions[0].text === 'Same as the stream'`
		warning      = `document.querySelector('#replay-warning').checkVisibility()`
		state        = `document.querySelector('#state').dataset.state`
	)
	n := startNode(t)
	phone := browser.Emulation{Width: 360, Height: max(740, *height), Phone: true}
	p := n.logIn(t, phone)
	p.Goto(n.URL + "/studio")
	save := func(values map[string]string) {
		t.Helper()
		p.Click("#tab-settings")
		p.Do(fill("#settings-form", values))
		submit(p, "#settings-form")
		p.Wait(waitTimeout, formResult("#settings-form", "Saved."))
	}

	// A private stream gets a private replay by default.
	p.Wait(waitTimeout, sameAsStream)
	p.Click("#create-link")
	p.Do(fill("#create-form", map[string]string{"name": "Rehearsal"}))
	p.Click(`#live-privacy [value="3"]`)
	p.Click("#create-more summary")
	p.Click("#live-rehearsal")
	p.Do(fill("#create-form", map[string]string{"absence": "0"}))
	submit(p, "#create-form")
	p.Wait(waitTimeout, state+` === 'waiting' && `+sameAsStream+` && !`+warning)
	uuid := browser.Eval[string](p, `location.pathname.split('/')[2]`)
	studio := `fetch('/api/v1/shoal/studio/` + uuid + `').then((r) => r.json())`
	wantPrivateReplay := func() {
		t.Helper()
		if got := browser.Eval[int](p, studio+`.then((s) => s.replayPrivacy)`); got != private {
			t.Fatalf("replay privacy = %d, want %d", got, private)
		}
	}
	wantPrivateReplay()

	// Saving the form does not undo a restriction that was made elsewhere.
	save(map[string]string{"replayPrivacy": "1"})
	p.Do(`fetch('/api/v1/videos/live/` + uuid + `', {
		method: 'PUT', headers: { 'Content-Type': 'application/json' }, body: '{"replayFollowsStream":true}',
	})`)
	save(map[string]string{})
	wantPrivateReplay()

	// A more public replay is flagged in the list and on the stream's page.
	save(map[string]string{"replayPrivacy": "1"})
	p.Goto(n.URL + "/studio")
	p.Wait(waitTimeout, formResult(`[data-uuid="`+uuid+`"]`, "The replay will be more public than this stream."))
	saveScreenshot(t, p, "replay-warning-list")
	p.Goto(n.URL + "/studio/" + uuid)
	p.Wait(waitTimeout, warning+` && document.querySelector('#replay-warning p').textContent.endsWith('Stream: Private. Replay: Public.')`)
	saveScreenshot(t, p, "replay-warning")
	for _, finding := range browser.Eval[[]string](p, audit) {
		t.Error(finding)
	}

	// The warning's button works during the broadcast, and the replay ends up private.
	key := browser.Eval[string](p, studio+`.then((s) => s.streamKey)`)
	stop := n.publish(t, key, encoder.Publisher{Source: paint.Clip(t, 4*time.Second, 10, 10).Loop()})
	p.Wait(waitTimeout, state+` === 'live' && `+playing)
	p.Click("#replay-warning button")
	p.Wait(waitTimeout, sameAsStream+` && !`+warning)
	awaitPlayback(t, p, 2)

	// The studio asks before the running stream becomes more public.
	setPrivacy := func(privacy string) {
		t.Helper()
		p.Click("#tab-settings")
		p.Do(fill("#basics-form", map[string]string{"privacy": privacy}))
		submit(p, "#basics-form")
	}
	wantReplays := func(n int) {
		t.Helper()
		p.Wait(waitTimeout, formResult("#basics-form", "Saved."))
		p.Wait(waitTimeout, fmt.Sprintf(`fetch('/api/v1/users/me/videos?isLive=false').then((r) => r.json())
			.then((list) => list.total === %d && list.data.every((v) => v.privacy.id === %d))`, n, private))
	}
	setPrivacy("4")
	p.Wait(waitTimeout, visible("#earlier-dialog"))
	auditBothWidths(t, p, "earlier-part")
	p.Emulate(phone)
	p.Click("#earlier-dialog .close")
	p.Wait(waitTimeout, `!document.querySelector('#basics-form [aria-disabled=true]')`)
	wantPrivateReplay()
	setPrivacy("4")
	p.Click("#earlier-closed")
	wantReplays(1)
	setPrivacy("2")
	p.Click("#earlier-open")
	wantReplays(1)
	setPrivacy("3") // a restriction needs no question
	wantReplays(1)
	stop()
	p.Wait(waitTimeout, state+` === 'replay'`)
	if got := get(t, n.URL+"/api/v1/videos/"+uuid).StatusCode; got != http.StatusUnauthorized {
		t.Errorf("anonymous request for the replay: status %d, want 401", got)
	}
}
