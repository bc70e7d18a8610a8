package web_test

import (
	"strings"
	"testing"

	"shoal/internal/testkit/browser"
)

// expectOnePage prints the page on A4 and on US Letter.
func expectOnePage(t *testing.T, p *browser.Page) {
	t.Helper()
	for _, inches := range [][2]float64{{8.27, 11.69}, {8.5, 11}} {
		if pages := p.PrintedPages(inches[0], inches[1]); pages != 1 {
			t.Errorf("printed %d pages of %v inches", pages, inches)
		}
	}
}

// TestPhoneTestPage checks the poster's advice and the hall check's code, and runs the phone test. It
// skips the steps that take minutes, which the soak suite follows.
func TestPhoneTestPage(t *testing.T) {
	t.Parallel()
	s := sharedSite(t)
	owner := s.newUser(roleUser)
	live := owner.newStream("Harbour festival", nil)
	p := s.openAs(owner, browser.Emulation{Width: 390, Height: 844, Phone: true})
	p.Goto(s.URL + "/poster/" + live.uuid)
	p.Wait(waitTimeout, `document.querySelector('#poster-offline').checkVisibility() && `+contains("#poster-offline", "Nearby devices"))
	saveScreenshot(t, p, "poster")
	expectOnePage(t, p)
	p.Click("#wifi summary")
	p.Click("#wifi-name")
	p.Press("Harbour guests\tlighthouse")
	p.Wait(waitTimeout, contains("#poster-wifi-password", "lighthouse"))
	expectOnePage(t, p)
	p.Do(`document.querySelector('#poster-name').textContent = 'Harbour festival '.repeat(5)`)
	expectOnePage(t, p)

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
