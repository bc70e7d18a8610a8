package web_test

import (
	"strings"
	"testing"

	"shoal/internal/testkit/browser"
)

// TestPhoneTestPage plays the built-in clips and skips the steps that take minutes, which the soak
// suite follows.
func TestPhoneTestPage(t *testing.T) {
	t.Parallel()
	n := startNode(t)
	p := n.logIn(t, browser.Emulation{Width: 390, Height: 844, Phone: true})
	p.Goto(n.URL + "/studio/" + liveUUID)
	p.Wait(waitTimeout, `document.querySelector('#share-phone .qr + code')?.textContent.endsWith('/phone-test')`)
	p.Do(`Object.assign(document.querySelector('#share-phone'), { open: true }).scrollIntoView()`)
	saveScreenshot(t, p, "phone-test-code")

	p.Goto(n.URL + "/phone-test")
	auditPage(t, p, "phone test")
	saveScreenshot(t, p, "phone-test")
	p.Click("#start")
	for _, step := range []string{"do not touch", "Lock the phone"} {
		p.Wait(waitTimeout, `document.querySelector('#step').textContent.includes('`+step+`')`)
		p.Click("#skip")
	}
	p.Wait(waitTimeout, `!document.querySelector('#outcome').hidden`)
	auditPage(t, p, "phone test's result")
	report := browser.Eval[string](p, `document.querySelector('#report').textContent`)
	for _, want := range []string{"video: passed", "language: passed", "screen: skipped", "locked: skipped", "controls: skipped"} {
		if !strings.Contains(report, want) {
			t.Errorf("the report lacks %q:\n%s", want, report)
		}
	}
}
