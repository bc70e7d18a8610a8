package web_test

import (
	"fmt"
	"testing"
	"time"

	"shoal/internal/testkit/browser"
)

// TestReport reports a replay at the current position and mutes its owner.
func TestReport(t *testing.T) {
	t.Parallel() // it mostly waits
	s := sharedSite(t)
	owner, viewer := s.newUser(roleUser), s.newUser(roleUser)
	replay := s.newReplay(owner, "Regatta", 8*time.Second)
	p := s.open(browser.Emulation{Width: 360, Height: 740, Phone: true})
	p.Goto(s.URL + "/w/" + otherUUID)
	// Registration is closed, so a visitor is offered nothing that needs an account.
	p.Wait(waitTimeout, `document.querySelector('#share-button') && !document.querySelector('#actions > [hidden], #report-button, #save-button') && document.querySelector('#comments-place').hidden`)
	s.logIn(p, viewer)
	p.Goto(s.URL + "/w/" + replay)
	p.Wait(waitTimeout, video+`.currentTime > 0`)
	p.Do(video + `.pause(); ` + video + `.currentTime = 3.5`)
	p.Click("#report-button")
	p.Wait(waitTimeout, `document.querySelector('#report[open]')`)
	saveScreenshot(t, p, "report")
	for _, f := range browser.Eval[[]string](p, audit) {
		t.Error(f)
	}
	submit(p, "#report-form")
	p.Wait(waitTimeout, formResult("#report-form", "This field is required."))
	p.Do(`document.querySelector('#report-rights').click(); document.querySelector('#report-here').click()`)
	p.Do(fill("#report-form", map[string]string{"reason": "The music is ours"}))
	submit(p, "#report-form")
	p.Wait(waitTimeout, formResult("#report-form", "Report sent. You can track it under My account > My reports."))
	p.Click("#report-mute")
	p.Wait(waitTimeout, `document.querySelector('#report-form').textContent.includes('Account muted.')`)
	viewer.get("/users/me/abuses").expect(object{
		"total": 1, "data.0.predefinedReasons": []string{"rights"}, "data.0.reason": "The music is ours", "data.0.video.uuid": replay, "data.0.video.startAt": 3,
	})
	viewer.get("/users/me/blocklist/accounts").expect(object{"total": 1, "data.0.blockedAccount.name": owner.name})
	p.Do(`document.querySelector('#report .close').click()`)
	p.Wait(waitTimeout, `!document.querySelector('#report')`)
}

// TestModerators works through the moderation queues as a moderator who is not an administrator.
func TestModerators(t *testing.T) {
	t.Parallel() // it mostly waits
	c := newCommunity(t)
	s := c.site(t)
	mod := newSession(t, s.base, "mod", password)
	p := s.openAs(mod, browser.Emulation{})
	press := func(in, text string) {
		t.Helper()
		p.Do(`[...document.querySelectorAll('` + in + ` button')].find((b) => b.textContent === ` + quote(text) + `).click()`)
	}
	p.Goto(s.URL + "/moderation/reports")
	p.Wait(waitTimeout, `document.querySelectorAll('#reports > li').length === 2 && document.querySelector('.tabs .admin-only').hidden && !document.querySelector('.tabs [data-section=moderation]').hidden`)
	p.Do(`for (const d of document.querySelectorAll('#reports details')) d.open = true`)
	first, second := fmt.Sprintf(`[data-report="%d"]`, c.videoReport), fmt.Sprintf(`[data-report="%d"]`, c.accountReport)
	p.Do(fill(first+" form", map[string]string{"note": "He is right"}))
	submit(p, first+" form")
	p.Wait(waitTimeout, formResult(first+" form", "Saved."))
	p.Do(fill(first+" .more form", map[string]string{"message": "Thank you"}))
	submit(p, first+" .more form")
	p.Wait(waitTimeout, contains(first+" .more .rows", "Thank you"))
	press(second, "Forward to "+c.remoteHost)
	p.Wait(waitTimeout, `document.querySelector('`+second+` dl').textContent.includes('Forwarded')`)
	p.Do(fill(first+" .more form", map[string]string{"message": "One more thing"}))
	press(second, "Block and remove content")
	p.Click("#confirm-yes")
	p.Wait(waitTimeout, `document.querySelectorAll('#reports > li').length === 1 && document.querySelector('#reports-said').textContent === 'Accepted: alice'`)
	if !browser.Eval[bool](p, `document.querySelector('`+first+` .more [name=message]').value === 'One more thing' && document.activeElement.matches('`+first+` summary')`) {
		t.Error("the other report lost its draft or the focus")
	}
	press(first, "Reject")
	p.Wait(waitTimeout, `!document.querySelector('#reports-none').hidden`)
	awaitNavigation(t, p, s.URL+"/moderation/reports?all=on", func() { p.Do(`document.querySelector('#reports-all').click()`) })
	p.Wait(waitTimeout, `document.querySelectorAll('#reports > li').length === 3`)

	p.Goto(s.URL + "/moderation/blocks")
	p.Wait(waitTimeout, `document.querySelectorAll('#servers li').length === 1 && document.querySelectorAll('#waiting li').length === 1 && document.querySelector('#hosts-form').hidden`)
	p.Do(fill("#block-form", map[string]string{"name": "eve@tube.example", "reason": "Spam"}))
	submit(p, "#block-form")
	p.Wait(waitTimeout, `document.querySelectorAll('#accounts li').length === 3`) // with the one whose content was removed
	press("#servers", "Unblock")
	p.Wait(waitTimeout, `!document.querySelector('#servers-none').hidden && document.activeElement.id === 'servers-heading'`)
	press("#waiting", "Approve")
	p.Wait(waitTimeout, `!document.querySelector('#waiting-none').hidden`)

	p.Goto(s.URL + "/moderation/registrations")
	p.Wait(waitTimeout, `document.querySelector('[data-name=carol]') && document.querySelector('#rules-link').hidden`)
	press("[data-name=carol]", "Accept")
	p.Wait(waitTimeout, `document.querySelector('[data-name=carol] .badge').textContent === 'Accepted'`)
	mod.post("/users/me/blocklist/accounts", object{"accountName": "ada"})
	for n := range 100 { // one page of the API
		mod.post("/users/me/blocklist/servers", object{"host": fmt.Sprintf("i%d.example", n)})
	}
	p.Goto(s.URL + "/my/mutes")
	p.Wait(waitTimeout, `document.querySelectorAll('#accounts li').length === 1`)
	p.Do(fill("#mute-form", map[string]string{"name": "tube.example"}))
	submit(p, "#mute-form")
	p.Wait(waitTimeout, `document.querySelectorAll('#servers li').length === 101`)

	s.publish(stream{liveUUID, festivalKey})
	s.addViewers(liveUUID, 12)
	p.Goto(s.URL + "/studio/" + liveUUID)
	p.Wait(waitTimeout, `document.querySelector('#viewers').textContent === '12 viewers' && document.querySelector('#tab-settings').checkVisibility() && !document.querySelector('#tab-source').checkVisibility() && !document.querySelector('#encoder').checkVisibility()`)
}

// TestRegister enables registration and registers a user.
func TestRegister(t *testing.T) {
	t.Parallel() // it mostly waits
	s := ownSite(t)
	admin := s.openAs(s.root, browser.Emulation{})
	set := func(how string) {
		t.Helper()
		admin.Goto(s.URL + "/admin/signup")
		admin.Wait(waitTimeout, `document.querySelector('#rules-most').value === '100'`)
		admin.Do(fill("#rules-form", map[string]string{"registration": how}))
		submit(admin, "#rules-form")
		admin.Wait(waitTimeout, formResult("#rules-form", "Saved."))
	}
	p := s.open(browser.Emulation{Width: 360, Height: 740, Phone: true})
	p.Goto(s.URL + "/register")
	p.Wait(waitTimeout, `!document.querySelector('#register-closed').hidden && document.querySelector('#register-form').hidden`)
	set("approval")
	p.Goto(s.URL + "/login")
	p.Wait(waitTimeout, `!document.querySelector('#login-register').hidden`)
	p.Goto(s.URL + "/register")
	p.Wait(waitTimeout, `!document.querySelector('#register-why').hidden`)
	saveScreenshot(t, p, "register")
	for _, f := range browser.Eval[[]string](p, audit) {
		t.Error(f)
	}
	p.Do(fill("#register-form", map[string]string{"username": "root", "password": "a good password", "reason": "I film boats"}))
	submit(p, "#register-form")
	p.Wait(waitTimeout, formResult("#register-form", "This username is already taken."))
	p.Do(fill("#register-form", map[string]string{"username": "dave"}))
	submit(p, "#register-form")
	p.Wait(waitTimeout, `!document.querySelector('#register-asked').hidden`)
	set("open")
	p.Goto(s.URL + "/w/" + otherUUID)
	p.Wait(waitTimeout, `document.querySelector('#save-button') && document.querySelector('#subscribe')?.textContent === 'Subscribe' && document.querySelector('.comments a[href^="/login"]')`)
	awaitNavigation(t, p, s.URL+"/login?next=%2Fw%2F"+otherUUID, func() { p.Click("#report-button") })
	p.Goto(s.URL + "/register")
	p.Wait(waitTimeout, `!document.querySelector('#register-form').hidden && document.querySelector('#register-why').hidden`)
	p.Do(fill("#register-form", map[string]string{"username": "erin", "password": "a good password"}))
	awaitNavigation(t, p, s.URL+"/studio", func() { submit(p, "#register-form") })
}
