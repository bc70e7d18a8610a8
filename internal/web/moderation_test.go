package web_test

import (
	"fmt"
	"testing"

	"shoal/internal/testkit/browser"
)

// TestReport has a viewer report a replay, at the moment that is shown, and mute who made it.
func TestReport(t *testing.T) {
	t.Parallel() // it mostly waits
	w := some()
	s := newStand(t, w)
	p := browser.Shared(t).Open(t, browser.Look{Width: 360, Height: 740, Phone: true})
	p.Goto(s.URL + "/w/" + endedUUID)
	p.Wait(soon, `document.querySelector('#report-button')`)
	arrives(t, p, s.URL+"/login?next=%2Fw%2F"+endedUUID, func() { p.Click("#report-button") }) // nobody does so without a name
	logIn(t, p, s, "root", rootPassword)
	p.Goto(s.URL + "/w/" + replayUUID)
	p.Wait(soon, `document.querySelector('#name').textContent`)
	p.Click("#report-button")
	p.Wait(soon, `document.querySelector('#report[open]')`)
	look(t, p, "report")
	for _, f := range browser.Eval[[]string](p, audit) {
		t.Error(f)
	}
	submit(p, "#report-form")
	p.Wait(soon, outcome("#report-form", "This field is required."))
	p.Do(`document.querySelector('#report-rights').click(); document.querySelector('#report-here').click()`)
	p.Do(fill("#report-form", map[string]string{"reason": "The music is ours"}))
	submit(p, "#report-form")
	p.Wait(soon, outcome("#report-form", "Report sent. You can track it under My account > My reports."))
	p.Click("#report-mute")
	p.Wait(soon, `document.querySelector('#report-form').textContent.includes('Account muted.')`)
	w.locked(func() {
		got := quote(w.moderated.said)
		if want := `[{"predefinedReasons":["rights"],"reason":"The music is ours","video":{"id":4,"startAt":0}}]`; got != want {
			t.Errorf("sent %s; want %s", got, want)
		}
		if n := len(w.moderated.blocks["users/me/accounts"]); n != 2 {
			t.Errorf("%d accounts are muted", n)
		}
	})
	p.Do(`document.querySelector('#report .close').click()`)
	p.Wait(soon, `!document.querySelector('#report')`)
}

// TestModerators has a moderator, who is no admin, go through what there is to judge.
func TestModerators(t *testing.T) {
	t.Parallel() // it mostly waits
	w := some()
	w.users = append(w.users, &user{id: 3, name: "mod", display: "Moderator", password: rootPassword, role: 1, quota: -1, daily: -1, channels: []*channel{}})
	s := newStand(t, w)
	p := browser.Shared(t).Open(t, browser.Look{})
	logIn(t, p, s, "mod", rootPassword)
	press := func(in, words string) {
		t.Helper()
		p.Do(`[...document.querySelectorAll('` + in + ` button')].find((b) => b.textContent === ` + quote(words) + `).click()`)
	}
	p.Goto(s.URL + "/moderation/reports")
	p.Wait(soon, `document.querySelectorAll('#reports > li').length === 2 && document.querySelector('.tabs .admin-only').hidden && !document.querySelector('.tabs .moderator-only').hidden`)
	p.Do(`for (const d of document.querySelectorAll('#reports details')) d.open = true`)
	const first, second = `[data-report="1"]`, `[data-report="2"]`
	p.Do(fill(first+" form", map[string]string{"note": "He is right"}))
	submit(p, first+" form")
	p.Wait(soon, outcome(first+" form", "Saved."))
	p.Do(fill(first+" .more form", map[string]string{"message": "Thank you"}))
	submit(p, first+" .more form")
	p.Wait(soon, `document.querySelector('`+first+` .more .row').textContent.includes('Thank you')`)
	press(second, "Forward to boats-and-more-boats.example")
	p.Wait(soon, `document.querySelector('`+second+` dl').textContent.includes('Forwarded')`)
	p.Do(fill(first+" .more form", map[string]string{"message": "One more thing"}))
	press(second, "Block and remove content")
	p.Click("#confirm-yes")
	p.Wait(soon, `document.querySelectorAll('#reports > li').length === 1 && document.querySelector('#reports-said').textContent === 'Accepted: Very cheap boats'`)
	if !browser.Eval[bool](p, `document.querySelector('`+first+` .more [name=message]').value === 'One more thing' && document.activeElement.matches('`+first+` summary')`) {
		t.Error("what was typed on the other report is gone, or the focus is lost")
	}
	press(first, "Reject")
	p.Wait(soon, `!document.querySelector('#reports-none').hidden`)
	arrives(t, p, s.URL+"/moderation/reports?all=on", func() { p.Do(`document.querySelector('#reports-all').click()`) })
	p.Wait(soon, `document.querySelectorAll('#reports > li').length === 2`)

	p.Goto(s.URL + "/moderation/blocks")
	p.Wait(soon, `document.querySelectorAll('#servers li').length === 1 && document.querySelectorAll('#waiting li').length === 1 && document.querySelector('#hosts-form').hidden`)
	p.Do(fill("#block-form", map[string]string{"name": "eve@tube.example", "reason": "Spam"}))
	submit(p, "#block-form")
	p.Wait(soon, `document.querySelectorAll('#accounts li').length === 2`)
	press("#servers", "Unblock")
	p.Wait(soon, `!document.querySelector('#servers-none').hidden && document.activeElement.id === 'servers-heading'`)
	press("#waiting", "Approve")
	p.Wait(soon, `!document.querySelector('#waiting-none').hidden`)

	p.Goto(s.URL + "/moderation/registrations")
	p.Wait(soon, `document.querySelector('[data-name=carol]') && document.querySelector('#rules-form').hidden`)
	press("[data-name=carol]", "Accept")
	p.Wait(soon, `document.querySelector('[data-name=carol] .badge').textContent === 'Accepted'`)
	w.locked(func() {
		for n := range 120 {
			w.moderated.blocks["users/me/servers"] = append(w.moderated.blocks["users/me/servers"], block(fmt.Sprintf("i%d.example", n), ""))
		}
	})
	p.Goto(s.URL + "/my/mutes")
	p.Wait(soon, `document.querySelectorAll('#accounts li').length === 1`)
	p.Do(fill("#mute-form", map[string]string{"name": "tube.example"}))
	submit(p, "#mute-form")
	p.Wait(soon, `document.querySelectorAll('#servers li').length === 121`)

	p.Goto(s.URL + "/studio/" + liveUUID)
	p.Wait(soon, `document.querySelector('#viewers').textContent === '12 viewers' && document.querySelector('#settings').checkVisibility() && !document.querySelector('#encoder').checkVisibility()`)
}

// TestRegister has an admin open the registration, and somebody come in.
func TestRegister(t *testing.T) {
	t.Parallel() // it mostly waits
	w := some()
	s := newStand(t, w)
	b := browser.Shared(t)
	admin := b.Open(t, browser.Look{})
	logIn(t, admin, s, "root", rootPassword)
	set := func(how string) {
		t.Helper()
		admin.Goto(s.URL + "/moderation/registrations")
		admin.Wait(soon, `document.querySelector('#rules-most').value === '100'`)
		admin.Do(fill("#rules-form", map[string]string{"registration": how}))
		submit(admin, "#rules-form")
		admin.Wait(soon, outcome("#rules-form", "Saved."))
	}
	p := b.Open(t, browser.Look{Width: 360, Height: 740, Phone: true})
	p.Goto(s.URL + "/register")
	p.Wait(soon, `!document.querySelector('#register-closed').hidden && document.querySelector('#register-form').hidden`)
	set("approval")
	p.Goto(s.URL + "/login")
	p.Wait(soon, `!document.querySelector('#login-register').hidden`)
	p.Goto(s.URL + "/register")
	p.Wait(soon, `!document.querySelector('#register-why').hidden`)
	look(t, p, "register")
	for _, f := range browser.Eval[[]string](p, audit) {
		t.Error(f)
	}
	p.Do(fill("#register-form", map[string]string{"username": "root", "password": "a good password", "reason": "I film boats"}))
	submit(p, "#register-form")
	p.Wait(soon, outcome("#register-form", "This username is already taken."))
	p.Do(fill("#register-form", map[string]string{"username": "dave"}))
	submit(p, "#register-form")
	p.Wait(soon, `!document.querySelector('#register-asked').hidden`)
	set("open")
	p.Goto(s.URL + "/register")
	p.Wait(soon, `!document.querySelector('#register-form').hidden && document.querySelector('#register-why').hidden`)
	p.Do(fill("#register-form", map[string]string{"username": "erin", "password": "a good password"}))
	arrives(t, p, s.URL+"/studio", func() { submit(p, "#register-form") })
}
