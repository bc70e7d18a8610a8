package web_test

import (
	"net/http"
	"testing"
	"time"

	"shoal/internal/testkit/browser"
)

func TestMyVideo(t *testing.T) {
	t.Parallel() // it mostly waits
	s := sharedSite(t)
	owner := s.newUser(roleUser)
	replay := s.newReplay(owner, "Regatta, the final race", 2*time.Second)
	owner.newStream("Town council", nil)
	path := "/videos/" + replay
	p := s.openAs(owner, browser.Emulation{})
	p.Goto(s.URL + "/my" + path)
	download := owner.get("/shoal/lives/" + replay).text("downloadUrl")
	p.Wait(waitTimeout, `document.querySelector('#video-name').value === 'Regatta, the final race' && document.querySelector('#download').pathname === `+quote(download))

	t.Run("edit", func(t *testing.T) {
		p.Do(fill("#video-form", map[string]string{"name": "Regatta", "description": "Now with\n\nwind.", "tags": "sailing, sea, sailing ,", "privacy": "5"}))
		submit(p, "#video-form")
		p.Wait(waitTimeout, formResult("#video-form", "This field is required.")+` && document.activeElement.id === 'video-passwords'`)
		p.Do(fill("#video-form", map[string]string{"passwords": "ahoy"}))
		p.Do(`document.querySelector('#video-download').click()`)
		submit(p, "#video-form")
		p.Wait(waitTimeout, formResult("#video-form", "Saved.")+` && document.querySelector('h1').textContent === 'Regatta'`)
		owner.get(path).expect(object{
			"name": "Regatta", "description": "Now with\n\nwind.", "tags": []string{"sailing", "sea"}, "downloadEnabled": false, "privacy.id": protected,
		})
		p.Do(fill("#video-form", map[string]string{"name": "Regatta 2026"}))
		submit(p, "#video-form")
		p.Wait(waitTimeout, formResult("#video-form", "Saved.")+` && document.querySelector('h1').textContent === 'Regatta 2026'`)
		if !s.unlocks(replay, "ahoy") {
			t.Error("the password was not kept")
		}
		p.Do(fill("#video-form", map[string]string{"tags": "a,b"}))
		submit(p, "#video-form")
		p.Wait(waitTimeout, formResult("#video-form", "Use up to five tags of 2 to 30 characters."))
	})
	t.Run("poster", func(t *testing.T) {
		p.Wait(waitTimeout, visible("#thumbnail"))
		p.Do(fill("#video-form", map[string]string{"tags": "sailing"}))
		p.Reveal("#poster-form")
		// An image drawn in the page stands in for a file.
		chooseFile := func(file string) {
			p.Do(`new Promise((done) => ` + file + `).then((blob) => {
				const files = new DataTransfer();
				files.items.add(new File([blob], 'holiday', { type: blob.type }));
				document.querySelector('#poster-file').files = files.files;
			})`)
			submit(p, "#video-form")
		}
		chooseFile(`done(new Blob(['no picture'], { type: 'image/png' }))`)
		p.Wait(waitTimeout, formResult("#poster-form", "Unsupported image format. Choose a JPEG or PNG file."))
		before := browser.Eval[string](p, `document.querySelector('#poster img')?.src ?? ''`)
		chooseFile(`{ const c = document.createElement('canvas'); c.width = 2400; c.height = 1350; c.getContext('2d').fillRect(0, 0, 99, 99); c.toBlob(done, 'image/png'); }`)
		p.Wait(waitTimeout, formResult("#video-form", "Saved.")+` && (img => img.src !== `+quote(before)+` && img.naturalWidth > 0)(document.querySelector('#poster img'))`)
		if kind := browser.Eval[string](p, `fetch(document.querySelector('#poster img').src).then((r) => r.headers.get('Content-Type'))`); kind != "image/jpeg" {
			t.Errorf("the thumbnail is a %q", kind)
		}
	})
	t.Run("delete", func(t *testing.T) {
		p.Click("#delete")
		p.Wait(waitTimeout, `document.querySelector('#confirm-text').textContent.includes('Regatta, the final race')`)
		p.Click("#confirm-no")
		owner.get(path)
		p.Wait(waitTimeout, `!document.querySelector('dialog.confirm')`)
		p.Click("#delete")
		awaitNavigation(t, p, s.URL+"/my/videos", func() { p.Click("#confirm-yes") })
		p.Wait(waitTimeout, `document.querySelectorAll('#videos .row').length === 1`)
		if got := owner.status(http.MethodGet, path, nil); got != http.StatusNotFound {
			t.Errorf("the deleted video has status %d", got)
		}
	})
}

func TestMyAccount(t *testing.T) {
	t.Parallel() // it mostly waits
	s := sharedSite(t)
	me := s.newUser(roleUser)
	p := s.openAs(me, browser.Emulation{})
	p.Goto(s.URL + "/my/account")
	p.Wait(waitTimeout, `document.querySelector('#account-display').value === `+quote(me.name)+` && document.querySelectorAll('#channels li').length === 1`)

	p.Do(fill("#profile-form", map[string]string{"displayName": "The harbour", "description": "Ahoy"}))
	submit(p, "#profile-form")
	p.Wait(waitTimeout, formResult("#profile-form", "Saved.")+` && document.querySelector('.user-name').textContent === 'The harbour'`)

	p.Do(fill("#password-form", map[string]string{"current": "something else", "new": "a new password"}))
	submit(p, "#password-form")
	p.Wait(waitTimeout, formResult("#password-form", "Current password is incorrect."))
	p.Do(fill("#password-form", map[string]string{"current": password}))
	submit(p, "#password-form")
	p.Wait(waitTimeout, formResult("#password-form", "Password changed."))

	p.Do(`document.querySelector('#channel-add').open = true`)
	handle := me.name + "_ete"
	p.Do(fill("#channel-form", map[string]string{"displayName": me.name + " Été"}))
	p.Wait(waitTimeout, `document.querySelector('#channel-name').value === `+quote(handle))
	submit(p, "#channel-form")
	p.Wait(waitTimeout, formResult("#channel-form", "Channel created.")+` && document.querySelectorAll('#channels li').length === 2`)
	p.Do(fill("#channel-form", map[string]string{"displayName": me.name + " été"}))
	submit(p, "#channel-form")
	p.Wait(waitTimeout, formResult("#channel-form", "This username or handle is already taken."))

	channel := "[data-channel=" + handle + "]"
	p.Do(`document.querySelector('` + channel + ` details').open = true`)
	p.Do(fill(channel+" form", map[string]string{"description": "Light."}))
	submit(p, channel+" form")
	p.Wait(waitTimeout, formResult(channel+" form", "Saved."))
	me = newSession(t, s.base, me.name, "a new password")
	me.get("/shoal/session").expect(object{"account.displayName": "The harbour", "account.description": "Ahoy"})
	me.get("/video-channels/" + handle).expect(object{"description": "Light."})
	p.Click(channel + " .button.danger")
	p.Click("#confirm-yes")
	p.Wait(waitTimeout, `document.querySelectorAll('#channels li').length === 1`)
}

func TestUsers(t *testing.T) {
	t.Parallel() // it mostly waits
	s := ownSite(t)
	p := s.openAs(s.root, browser.Emulation{})
	p.Goto(s.URL + "/admin/users")
	p.Wait(waitTimeout, `document.querySelectorAll('#users li').length === 1 && document.querySelector('#user-role').options.length === 3`)
	p.Do(fill("#user-form", map[string]string{"username": "Ada!", "password": "a first password", "quota": "2.5", "role": "1"}))
	submit(p, "#user-form")
	p.Wait(waitTimeout, formResult("#user-form", "Use lowercase letters, digits, dots and underscores, starting with a letter or digit."))
	p.Do(fill("#user-form", map[string]string{"username": "ada"}))
	submit(p, "#user-form")
	p.Wait(waitTimeout, formResult("#user-form", "User created.")+` && document.querySelectorAll('#users li').length === 2`)

	ada := `[data-user=ada]`
	p.Do(`document.querySelector('` + ada + ` details').open = true`)
	p.Do(fill(ada+" form", map[string]string{"role": "2", "quota": "10", "dailyQuota": "1", "password": "another password"}))
	submit(p, ada+" form")
	p.Wait(waitTimeout, formResult(ada+" form", "Saved."))
	newSession(t, s.base, "ada", "another password").get("/shoal/session").expect(object{
		"role": roleUser, "quota": int64(10_000_000_000), "dailyQuota": 1_000_000_000,
	})
	press := func(text, then string) {
		t.Helper()
		p.Do(`[...document.querySelectorAll('` + ada + ` button')].find((b) => b.textContent === ` + quote(text) + `).click()`)
		if text != "Unblock" {
			p.Click("#confirm-yes")
		}
		if text == "Delete" {
			p.Wait(waitTimeout, contains(".losses [data-loss=channel]", "Channels that will be deleted: 1"))
			p.Click("#confirm-yes")
		}
		p.Wait(waitTimeout, then)
	}
	press("Block", `document.querySelector('`+ada+` .badge.warn')`)
	press("Unblock", `!document.querySelector('`+ada+` .badge.warn')`)
	press("Delete", `document.querySelectorAll('#users li').length === 1`)

	root := browser.Eval[string](p, `[...document.querySelectorAll('[data-user=root] button[type=button]:not(.reveal)')].filter((b) => !b.hidden).map((b) => b.textContent).join()`)
	if root != "" {
		t.Errorf("actions offered on the user's own account: %s", root)
	}
	p.Goto(s.URL + "/admin/users?search=nobody")
	p.Wait(waitTimeout, `!document.querySelector('#users-none').hidden`)
}

// TestLowDiskSpace reserves more than any disk has, so that nothing can be recorded.
func TestLowDiskSpace(t *testing.T) {
	t.Parallel() // it mostly waits
	s := ownSite(t, "--storage.reserve-bytes", "1000000000000000")
	live := s.root.newStream("Regatta", object{"saveReplay": true})
	p := s.openAs(s.root, browser.Emulation{})
	p.Goto(s.URL + "/admin/storage")
	p.Wait(waitTimeout, visible("#low"))
	saveScreenshot(t, p, "storage-full")
	s.publish(live)
	p.Goto(s.URL + "/studio/" + live.uuid)
	p.Wait(waitTimeout, `document.querySelector('#recording-error').textContent.startsWith('Recording stopped because the disk is full.')`)
	for _, f := range browser.Eval[[]string](p, audit) {
		t.Error(f)
	}
}

func TestAdministration(t *testing.T) {
	t.Parallel() // it mostly waits
	s := ownSite(t)
	s.newReplay(s.root, "Regatta", 2*time.Second)
	s.root.changeSettings(object{"name": "Harbour TV", "terms": "Be kind.", "replays.maxBytes": int64(50_000_000_000), "replays.maxAge": 30 * 86400})
	p := s.openAs(s.root, browser.Emulation{})

	t.Run("limits", func(t *testing.T) {
		p.Goto(s.URL + "/admin/limits")
		p.Wait(waitTimeout, `document.querySelector('#max-lives').value === '20' && document.querySelector('#dvr').value === '30'`)
		p.Do(fill("#limits-form", map[string]string{"maxLives": "-1"}))
		submit(p, "#limits-form")
		p.Wait(waitTimeout, `document.querySelector('#max-lives + .outcome')?.textContent === 'The value must be at least 0.'`)
		save := func(form string, values map[string]string) {
			t.Helper()
			p.Reveal(form)
			p.Wait(waitTimeout, `document.querySelector('`+form+` .outcome') && `+visible(form))
			p.Do(fill(form, values))
			submit(p, form)
			p.Wait(waitTimeout, formResult(form, "Saved."))
		}
		save("#limits-form", map[string]string{"maxLives": "", "maxUser": "2", "maxDuration": "1.5", "maxBitRate": "8"})
		save("#rewind-form", map[string]string{"dvr": "10"})
		p.Goto(s.URL + "/admin/storage")
		p.Wait(waitTimeout, `document.querySelector('#max-bytes').value === '50' && document.querySelector('#max-age').value === '30'`)
		p.Do(`document.querySelector('#replays-allowed').click()`)
		save("#replays-form", map[string]string{"maxAge": ""})
		p.Goto(s.URL + "/admin/signup")
		save("#quota-form", map[string]string{"quota": "100"})
		p.Goto(s.URL + "/admin/delivery")
		save("#sharing-form", map[string]string{"sharing": "on"})
		s.root.get("/shoal/settings").expect(object{
			"live.maxLives": -1, "live.maxUser": 2, "live.maxDuration": 5400, "live.maxBitRate": 8e6,
			"replays.allowed": false, "replays.maxBytes": 50e9, "replays.maxAge": 0, "replays.dvr": 600,
			"users.quota": 100e9, "users.dailyQuota": -1, "sharing": "on",
			"name": "Harbour TV", "terms": "Be kind.", // set on another page
		})
		p.Goto(s.URL + "/about")
		p.Wait(waitTimeout, visible("#sharing"))
		auditPage(t, p, "about-sharing")
	})
	t.Run("instance", func(t *testing.T) {
		p.Goto(s.URL + "/admin/instance")
		p.Wait(waitTimeout, `document.querySelector('#instance-terms').value === 'Be kind.'`)
		p.Do(fill("#about-form", map[string]string{"terms": "Be kinder."}))
		submit(p, "#about-form")
		p.Wait(waitTimeout, formResult("#about-form", "Saved."))
		p.Wait(waitTimeout, `document.querySelector('#instance-name').value`)
		p.Do(fill("#instance-form", map[string]string{"name": "Pier TV"}))
		submit(p, "#instance-form")
		p.Wait(waitTimeout, formResult("#instance-form", "Saved."))
		s.root.get("/shoal/settings").expect(object{"name": "Pier TV", "terms": "Be kinder.", "live.maxUser": 2})
		// The node shares this machine's disk, which a test must not fill.
		s.rewrite("/api/v1/shoal/status", func(status object) { status["diskFull"] = true })
		p.Goto(s.URL + "/admin/nodes")
		p.Wait(waitTimeout, `!document.querySelector('#node-trouble').hidden && document.querySelectorAll('#node dd').length === 6`)
	})
	t.Run("storage", func(t *testing.T) {
		p.Goto(s.URL + "/admin/storage")
		p.Wait(waitTimeout, `document.querySelectorAll('#kept .row').length === 1`)
		saveScreenshot(t, p, "storage")
		p.Click("#kept .button.danger")
		p.Wait(waitTimeout, `/\d kB/.test(document.querySelector('#confirm-text').textContent)`)
		p.Click("#confirm-yes")
		p.Wait(waitTimeout, `document.querySelectorAll('#kept .row').length === 0 && document.querySelector('#kept-said').textContent.includes('Regatta') && !document.querySelector('#kept-none').hidden`)
	})
	expectNoPageErrors(t, p)
}
