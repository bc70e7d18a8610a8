package web_test

import (
	"testing"
	"time"

	"shoal/internal/testkit/browser"
)

// TestLosses reads, declines and accepts the dialog that lists what a change destroys.
func TestLosses(t *testing.T) {
	t.Parallel() // it mostly waits
	s := ownSite(t)
	replay := s.newReplay(s.root, "<b>Regatta</b>", 2*time.Second)
	p := s.openAs(s.root, browser.Emulation{Width: 360, Height: 800, Phone: true})

	p.Goto(s.URL + "/my/videos/" + replay)
	p.Wait(waitTimeout, `document.querySelector("#captions-language option")`)
	chooseFiles(p, "#captions-file", `["talk.vtt", "WEBVTT\n\n00:01.000 --> 00:01.900\nWelcome\n"]`)
	p.Do(fill("#captions-form", map[string]string{"language": "en"}))
	submit(p, "#video-form")
	p.Click("#captions li button")
	p.Wait(waitTimeout, contains(".losses [data-loss=captions]", "<b>Regatta</b> (en)"))
	s.root.get("/videos/" + replay + "/captions").expect(object{"total": 1})
	p.Click("#confirm-yes")
	p.Wait(waitTimeout, `!document.querySelector("#captions li")`)

	p.Goto(s.URL + "/admin/storage")
	p.Wait(waitTimeout, `document.querySelectorAll('#kept .row').length === 1 && document.querySelector('#replays-allowed').checked`)
	p.Reveal("#replays-form")
	p.Do(fill("#replays-form", map[string]string{"maxBytes": "0"}))
	submit(p, "#replays-form")
	p.Wait(waitTimeout, contains(".losses", "no new replay is kept"))
	p.Wait(waitTimeout, contains(".losses [data-loss=video]", "deleted: 1<b>Regatta</b>"))
	auditPage(t, p, "losses")
	p.Click("#confirm-no")
	p.Wait(waitTimeout, formResult("#replays-form", "This change was not made."))
	s.root.get("/shoal/settings").expect(object{"replays.maxBytes": -1})

	// A replay that appears while the dialog is open is not covered by it.
	submit(p, "#replays-form")
	p.Wait(waitTimeout, contains(".losses", "deleted: 1"))
	s.newReplay(s.root, "Concert", 2*time.Second)
	p.Click("#confirm-yes")
	p.Wait(waitTimeout, contains(".losses", "deleted: 2"))
	p.Click("#confirm-yes")
	p.Wait(waitTimeout, formResult("#replays-form", "Saved."))
	s.root.get("/shoal/settings").expect(object{"replays.maxBytes": 0})
}
