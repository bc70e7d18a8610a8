package web_test

import (
	"testing"

	"shoal/internal/testkit/browser"
)

// TestNotifications has somebody read what has happened, by keys, and choose what they want to be told.
func TestNotifications(t *testing.T) {
	t.Parallel() // it mostly waits
	w := some()
	withTube(w, "")
	w.says("bea", "far.example", "Well sailed", 0)
	w.says("root", "", "Thank you", 1)
	w.says("bea", "far.example", "Welcome", 2)
	w.someNoticed()
	w.moderated.reports[0]["video"], w.moderated.reports[0]["comment"] = nil, map[string]any{"id": 3, "deleted": false, "video": map[string]any{"uuid": replayUUID}}
	s := newStand(t, w)
	p := browser.Shared(t).Open(t, browser.Look{Width: 360, Height: 740, Phone: true})
	logIn(t, p, s, "root", rootPassword)
	bell := func(words string) string {
		return `document.querySelector('#bell').getAttribute('aria-label') === ` + quote(words)
	}
	p.Wait(soon, bell("Notifications: 17 unread"))
	arrives(t, p, s.URL+"/my/notifications", func() { p.Click("#bell") })
	p.Wait(soon, `document.querySelectorAll('#notifications li').length === 17`)
	if said := browser.Eval[string](p, `document.querySelector('.bell-place [role=status]').textContent`); said != "" {
		t.Errorf("who hears the page is told %q, though nothing is new", said)
	}

	const first = `[data-notification="34"]`
	p.Do(`document.querySelector('` + first + ` button').focus()`)
	p.Press("\r")
	p.Wait(soon, bell("Notifications: 16 unread")+` && document.activeElement.id === 'notification-34' && !document.querySelector('`+first+` .badge')`)

	// A comment is shown in its thread, and has been read with that.
	arrives(t, p, s.URL+"/w/"+replayUUID, func() { p.Do(`document.querySelector('a[href$="#comment-1-3"]').click()`) })
	p.Wait(soon, `document.activeElement.id === 'comment-3' && document.querySelector('#comment-2')`)
	p.Wait(soon, bell("Notifications: 15 unread"))

	// So is one that was reported, from the report that the notification leads to.
	p.Goto(s.URL + "/my/notifications")
	p.Wait(soon, `document.querySelector('[data-notification]')`)
	arrives(t, p, s.URL+"/moderation/reports?id=1", func() { p.Do(`document.querySelector('a[href="/moderation/reports?id=1#report-1"]').click()`) })
	p.Wait(soon, `document.querySelectorAll('#reports > li').length === 1 && document.querySelector('#report-1').open`)
	p.Goto(browser.Eval[string](p, `document.querySelector('#report-1 dd a').href`))
	p.Wait(soon, `document.activeElement.id === 'comment-3' && document.querySelectorAll('#comment-1').length === 1`)

	p.Goto(s.URL + "/my/notifications")
	p.Wait(soon, `!document.querySelector('#told').hidden`)
	p.Do(`document.querySelector('#told').open = true; document.querySelector('#told-videos').click()`)
	submit(p, "#told-form")
	p.Wait(soon, outcome("#told-form", "Saved."))
	w.locked(func() {
		if w.wanted["newVideoFromSubscription"] != 0 || w.wanted["newFollow"] != 1 || len(w.wanted) != 14 {
			t.Errorf("chosen: %v", w.wanted)
		}
	})
	p.Click("#read-all")
	p.Wait(soon, bell("Notifications")+` && !document.querySelector('#notifications .badge')`)
}
