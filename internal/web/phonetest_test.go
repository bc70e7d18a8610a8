package web_test

import (
	"strings"
	"testing"

	"shoal/internal/testkit/browser"
)

// TestPhoneTestPage checks the poster's advice and the hall check's code, and runs the phone test. It
// skips the steps that take minutes, which the soak suite follows.
func TestPhoneTestPage(t *testing.T) {
	t.Parallel()
	s := sharedSite(t)
	owner := s.newUser(roleUser)
	live := owner.newStream("Harbour festival", nil)
	p := s.openAs(owner, browser.Emulation{Width: 390, Height: 844, Phone: true})
	p.Goto(s.URL + "/poster/" + live.uuid)
	p.Wait(waitTimeout, `document.querySelector('#poster-offline').checkVisibility()`)
	saveScreenshot(t, p, "poster")

	p.Goto(s.URL + "/my/hall-check?stream=" + live.uuid)
	p.Wait(waitTimeout, `document.querySelector('#code .qr + code')?.textContent.endsWith('/phone-test')`)
	p.Wait(waitTimeout, contains("#source-result", "No source")+" && "+contains("#line-result", "no public server"))
	auditPage(t, p, "phone-test-code")

	p.Goto(s.URL + "/phone-test")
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
