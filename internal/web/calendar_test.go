package web_test

import (
	"path"
	"testing"
	"time"

	"shoal/internal/app"
	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/browser"
)

// TestCalendarPanel makes a default stream weekly on a phone, with an unsynchronized clock. It then
// skips, starts and extends a broadcast.
func TestCalendarPanel(t *testing.T) {
	t.Parallel()
	s := startServer(t, app.Options{IsClockCorrect: func() bool { return false }}).site(t)
	me := s.newUser(roleAdmin)
	phone := browser.Emulation{Width: 390, Height: 850, Phone: true}
	p := s.openAs(me, phone)
	click := func(selector string) {
		p.Wait(waitTimeout, visible(selector))
		p.Do(`document.querySelector(` + quote(selector) + `).click()`)
	}
	openForm := func(name string) {
		p.Goto(s.URL + "/studio")
		p.Wait(waitTimeout, visible("#create-form")+` || `+visible("#create-link"))
		p.Do(`document.querySelector('#create-link').click()`)
		p.Do(fill("#create-form", map[string]string{"name": name, "absence": "0"}))
	}
	create := func() (uuid string) {
		submit(p, "#create-form")
		p.Wait(waitTimeout, `document.querySelector('#when-form')`)
		return path.Base(browser.Eval[string](p, "location.pathname"))
	}
	openForm("Sunday service")
	uuid := create()
	settings, api := "/videos/live/"+uuid, "/shoal/lives/"+uuid+"/calendar"
	live := stream{uuid, me.get(settings).text("streamKey")}
	click("#tab-settings")
	p.Click("#when-repeat")

	const editor, status = "#when-form", "#calendar-status"
	monday := time.Now().UTC().AddDate(0, 0, 2)
	for monday.Weekday() != time.Monday {
		monday = monday.AddDate(0, 0, 1)
	}
	date := func(days int) string { return monday.AddDate(0, 0, days).Format(time.DateOnly) }
	submit(p, editor)
	p.Wait(waitTimeout, contains(editor, "Choose at least one day."))
	click(editor + " [name=days]")
	p.Do(fill(editor, map[string]string{"timeZone": "Nowhere"}))
	submit(p, editor)
	p.Wait(waitTimeout, `document.activeElement.name === 'timeZone'`)
	me.get(settings).expect(object{"permanentLive": false})
	p.Do(fill(editor, map[string]string{"timeZone": "UTC"}))
	submit(p, editor)
	p.Wait(waitTimeout, formResult(editor, "Saved.")+` && `+contains("#panel-when .setting-state", "Every Monday"))
	me.get(settings).expect(object{"permanentLive": true})

	p.Wait(waitTimeout, contains(".confirm-clock", "Server’s time")+` && `+contains(".confirm-clock", "power cut"))
	auditPage(t, p, "calendar-clock")
	p.Click(".confirm-clock button")
	p.Wait(waitTimeout, contains(status, "by itself in")+` && !document.querySelector('.confirm-clock')`)

	click("#add-exception")
	p.Do(fill(editor, map[string]string{"repeat": "biweekly", "date": date(1), "except": date(14), "timeZone": "UTC"}))
	submit(p, editor)
	p.Wait(waitTimeout, contains(editor, "must fall on one of the chosen days"))
	p.Do(fill(editor, map[string]string{"date": date(0)}))
	auditPage(t, p, "calendar-editor")
	submit(p, editor)
	p.Wait(waitTimeout, contains("#panel-when .setting-state", "Every other Monday")+` && `+contains("#event", "before the scheduled start"))

	click("#calendar-skip")
	p.Wait(waitTimeout, contains(status, "Skipped"))
	me.get(api).expect(object{"next.start": date(28) + "T10:00:00Z"})
	p.Do(`scrollTo(0, 0)`)
	auditPage(t, p, "calendar-waiting")
	click(status + " [aria-live] button")
	me.await(api, "next.start", date(0)+"T10:00:00Z")

	guest := s.open(phone)
	guest.Goto(s.URL + "/w/" + live.uuid)
	guest.Wait(waitTimeout, contains("main", monday.Format("Jan")))
	auditPage(t, guest, "calendar-guest")
	guest.Goto("about:blank")

	stop := publishTo(t, s.rtmp, live.key, encoder.Publisher{Source: clip.get(t).Loop()})
	p.Goto(s.URL + "/my/monitor")
	p.Wait(waitTimeout, visible(".monitor-start:not([hidden])"))
	auditPage(t, p, "monitor-rehearsal")
	p.Click(".monitor-start:not([hidden]) button")
	p.Wait(waitTimeout, visible(".monitor-room.on-air"))
	p.Goto(s.URL + "/studio/" + uuid)
	p.Wait(waitTimeout, visible("#end"))
	click("#calendar-extend")
	p.Wait(waitTimeout, contains(status, "Ends by itself in 1:1"))
	p.Do(`scrollTo(0, 0)`)
	auditPage(t, p, "calendar-live")
	click("#tab-settings")
	p.Click("#when-manual")
	submit(p, editor)
	p.Wait(waitTimeout, contains(editor, "End it to return to rehearsal."))
	stop()
	p.Wait(waitTimeout, "!("+visible("#end")+")")
	submit(p, editor)
	p.Wait(waitTimeout, `document.querySelector(`+quote(status)+`).hidden`)

	// The form for a new stream asks the same question.
	openForm("Carol service")
	p.Click("#when-date")
	p.Click("#live-automatic")
	p.Do(fill("#create-form", map[string]string{"startAt": date(0) + "T18:00", "endAt": "19:00", "timeZone": "UTC"}))
	auditPage(t, p, "calendar-create")
	me.get("/shoal/lives/" + create() + "/calendar").expect(object{"next.end": date(0) + "T19:00:00Z"})
}
