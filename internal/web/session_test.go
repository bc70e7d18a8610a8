package web_test

import (
	"net"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/chromedp/chromedp/kb"

	"shoal/internal/app"
	"shoal/internal/app/apptest"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
)

func TestLogIn(t *testing.T) {
	t.Parallel() // it mostly waits
	s := startServer(t, app.Options{}).site(t)
	s.root.put("/users/me", object{"displayName": "Harbour master"})
	p := s.open(browser.Emulation{})
	var cookie atomic.Value // the last that the browser sent
	// A jump of the node's clock would not expire a token reliably, because the node corrects its dates.
	// It refuses an unknown token in the same way as an expired one.
	var expired atomic.Value
	watchCookies := func() {
		s.intercept("/api/", func(w http.ResponseWriter, r *http.Request) {
			if c := r.Header.Get("Cookie"); c != "" {
				cookie.Store(c)
				if token, ok := expired.Load().(string); ok {
					r.Header.Set("Cookie", strings.ReplaceAll(c, token, strings.Repeat("0", len(token))))
				}
			}
			s.node.ServeHTTP(w, r)
		})
	}

	t.Run("a late script leaves the focus in the password", func(t *testing.T) {
		p.Goto(s.URL + "/about")
		typed := make(chan struct{})
		s.intercept("/assets/login-", func(w http.ResponseWriter, r *http.Request) {
			select {
			case <-typed:
				s.node.ServeHTTP(w, r)
			case <-r.Context().Done():
			}
		})
		defer s.restore()
		p.Do(`location.assign("/login")`)
		p.Click("#login-form #password")
		p.Press("first")
		close(typed)
		p.Wait(waitTimeout, `document.querySelector('.reveal')`)
		p.Press("second")
		p.Wait(waitTimeout, `document.querySelector('#password').value === 'firstsecond'`)
	})
	t.Run("a protected page redirects to the login and back", func(t *testing.T) {
		awaitNavigation(t, p, s.URL+"/login?next=%2Fmy%2Fvideos%3Fsearch%3Dharbour", func() { p.Goto(s.URL + "/my/videos?search=harbour") })
		p.Wait(waitTimeout, `document.querySelector('.reveal')`)
		submit(p, "#login-form")
		p.Wait(waitTimeout, formResult("#login-form", "This field is required.")+` && document.activeElement.id === 'password' && document.activeElement.getAttribute('aria-invalid') === 'true'`)
		p.Do(fill("#login-form", map[string]string{"username": "root", "password": "wrong"}))
		submit(p, "#login-form")
		p.Wait(waitTimeout, formResult("#login-form", "Incorrect username or password."))
		saveScreenshot(t, p, "login-wrong")
		s.fail("/api/v1/shoal/session", http.StatusTooManyRequests)
		submit(p, "#login-form")
		p.Wait(waitTimeout, formResult("#login-form", "Too many attempts. Try again in 7 s."))
		s.restore()
		watchCookies()
		p.Do(fill("#login-form", map[string]string{"password": password}))
		awaitNavigation(t, p, s.URL+"/my/videos?search=harbour", func() { submit(p, "#login-form") })
		p.Wait(waitTimeout, `document.querySelectorAll('#videos .row').length === 1 && document.querySelector('#search').value === 'harbour'`)
	})
	t.Run("the header names the user on every page", func(t *testing.T) {
		p.Goto(s.URL + "/about")
		p.Wait(waitTimeout, `document.querySelector('#user-menu .user-name').textContent === 'Harbour master'`)
		p.Do(`document.querySelector('#user-menu').focus()`)
		p.Press(kb.Enter)
		p.Wait(waitTimeout, `document.querySelector('.menu').open && document.querySelectorAll('.menu a').length === 9`)
		p.Press(kb.Escape)
		p.Wait(waitTimeout, `!document.querySelector('.menu').open && document.activeElement.id === 'user-menu'`)
	})
	t.Run("scripts cannot read the session", func(t *testing.T) {
		if c := browser.Eval[string](p, `document.cookie`); c != "" {
			t.Errorf("document.cookie is %q", c)
		}
		cookies, err := http.ParseCookie(cookie.Load().(string))
		assert.NoError(t, err)
		for _, secret := range []string{password, cookies[0].Value} {
			if stored := browser.Eval[string](p, `JSON.stringify([Object.entries(localStorage), Object.entries(sessionStorage)])`); strings.Contains(stored, secret) {
				t.Errorf("browser storage contains a secret: %s", stored)
			}
		}
	})
	t.Run("an expired session is renewed", func(t *testing.T) {
		p.Goto("about:blank") // so that only one page renews it
		cookies, err := http.ParseCookie(cookie.Load().(string))
		assert.NoError(t, err)
		before := s.count("/session/refresh")
		// A request for the session also carries the refresh token, which then comes first.
		access := slices.IndexFunc(cookies, func(c *http.Cookie) bool { return strings.HasPrefix(c.Name, "shoal_access") })
		expired.Store(cookies[access].Value)
		p.Goto(s.URL + "/studio")
		p.Wait(waitTimeout, `document.querySelectorAll('#lives .row').length === 2`)
		if s.count("/session/refresh") == before {
			t.Error("the access token did not expire")
		}
	})
	t.Run("a failed renewal redirects to the login", func(t *testing.T) {
		p.Goto("about:blank")
		session := client{t, s.base, cookie.Load().(string)}
		if got := session.status(http.MethodDelete, "/shoal/session", nil); got != http.StatusNoContent {
			t.Fatalf("ending the session: status %d", got)
		}
		awaitNavigation(t, p, s.URL+"/login?next=%2Fmy%2Faccount", func() { p.Goto(s.URL + "/my/account") })
		p.Wait(waitTimeout, `document.querySelector('#log-in') && !localStorage.getItem('shoal.session')`)
	})
	t.Run("log out", func(t *testing.T) {
		s.logIn(p, s.root)
		p.Goto(s.URL + "/studio")
		p.Wait(waitTimeout, `document.querySelector('#lives .row')`)
		session := client{t, s.base, cookie.Load().(string)}
		session.get("/shoal/session")
		p.Click("#user-menu")
		awaitNavigation(t, p, s.URL+"/", func() { p.Click("#log-out") })
		p.Wait(waitTimeout, `document.querySelector('#log-in')`)
		if got := session.status(http.MethodGet, "/shoal/session", nil); got != http.StatusUnauthorized {
			t.Errorf("the session is still valid: status %d", got)
		}
	})
	t.Run("no open redirect", func(t *testing.T) {
		p.Goto(s.URL + "/login?next=//evil.example/")
		p.Wait(waitTimeout, `document.querySelector('.reveal')`)
		p.Do(fill("#login-form", map[string]string{"username": "root", "password": password}))
		awaitNavigation(t, p, s.URL+"/studio", func() { submit(p, "#login-form") })
	})
	t.Run("admin-only pages", func(t *testing.T) {
		s.root = newSession(t, s.base, "root", password) // the old session has ended
		s.logIn(p, s.newUser(roleUser))
		p.Goto(s.URL + "/admin/users")
		p.Wait(waitTimeout, `!document.querySelector('#forbidden').hidden && document.querySelector('#content').hidden`)
		p.Goto(s.URL + "/studio")
		p.Wait(waitTimeout, `document.querySelector('.admin-only').hidden && !document.querySelector('#content').hidden`)
	})
	t.Run("keyboard only", func(t *testing.T) {
		anon := browser.Shared(t).Open(t, browser.Emulation{})
		anon.Goto(s.URL + "/login")
		anon.Wait(waitTimeout, `document.activeElement.id === 'username'`)
		anon.Press("root")
		anon.Press(kb.Tab)
		anon.Press(password)
		awaitNavigation(t, anon, s.URL+"/studio", func() { anon.Press(kb.Enter) })
	})
}

// TestLoadFailures checks that a page that fails to load gives the reason and can retry.
func TestLoadFailures(t *testing.T) {
	t.Parallel() // it mostly waits
	s := sharedSite(t)
	admin := s.newUser(roleAdmin)
	admin.newStream("Harbour festival", nil)
	p := s.openAs(admin, browser.Emulation{Width: 360, Height: 740, Phone: true})
	failureShows := func(text string) string {
		return `!document.querySelector('#failure').hidden && document.querySelector('#failure p').textContent === ` + quote(text)
	}
	for _, c := range []struct {
		status int
		text   string
	}{
		{http.StatusForbidden, "You don’t have permission to do this. Contact an administrator."},
		{http.StatusNotFound, "This item was not found. It may have been deleted."},
		{http.StatusTooManyRequests, "Too many attempts. Try again in 7 s."},
		{http.StatusInternalServerError, "Server error. Try again. If the problem persists, ask an administrator to check the log."},
	} {
		s.fail("/api/v1/users/me/videos", c.status)
		p.Goto(s.URL + "/my/videos")
		p.Wait(waitTimeout, failureShows(c.text))
	}
	saveScreenshot(t, p, "failure")
	s.restore()
	p.Click("#failure button")
	p.Wait(waitTimeout, `document.querySelector('#failure').hidden && document.querySelectorAll('#videos .row').length === 1`)

	p.Do(`window.trueFetch = fetch; window.fetch = () => Promise.reject(new TypeError('away'))`)
	p.Do(`document.querySelector('#language').value = 'fr'; document.querySelector('#language').dispatchEvent(new Event('change'))`)
	p.Wait(waitTimeout, failureShows("Serveur injoignable. Vérifiez votre connexion et réessayez."))
	p.Do(`window.fetch = trueFetch`)
	p.Click("#failure button")
	p.Wait(waitTimeout, `document.querySelector('#failure').hidden`)

	// Settings that failed to load must not be overwritten.
	const rules, mirrors = "#rules-form", "#mirrors-form"
	s = sharedCommunity.get(t).site(t)
	s.logIn(p, s.root)
	s.fail("/api/v1/shoal/settings", http.StatusInternalServerError)
	s.fail("/api/v1/shoal/federation/mirrors", http.StatusBadGateway)
	p.Goto(s.URL + "/admin/federation")
	for _, form := range []string{rules, mirrors} {
		p.Wait(waitTimeout, `document.querySelector('.notice:not([hidden]) + `+form+`')`)
		if !browser.Eval[bool](p, `document.querySelector('`+form+`').hidden`) {
			t.Errorf("%s can be submitted before its settings have loaded", form)
		}
	}
	s.restore()
	p.Do(`for (const b of document.querySelectorAll('#on .notice button')) b.click()`)
	// Each failure has opened its panel and closed the others, in any order.
	p.Wait(waitTimeout, `!document.querySelector('#mirrors-form').hidden && !document.querySelector('#rules-form').hidden`)
	p.Reveal(mirrors)
	p.Wait(waitTimeout, visible(mirrors))
	p.Reveal(rules)
	p.Wait(waitTimeout, visible(rules)+` && document.querySelector('#rules-approve').checked`)
}

// TestSetUp completes a new node's setup.
func TestSetUp(t *testing.T) {
	t.Parallel() // it mostly waits
	cfg := apptest.Config(t)
	cfg.RootPassword = ""
	var generated string
	n := apptest.StartWithOptions(t, cfg, app.Options{OnRootCreated: func(_ net.Addr, password string) { generated = password }})
	s := server{base: n.URL}.site(t)
	p := s.open(browser.Emulation{Width: 360, Height: 740, Phone: true})
	p.Goto(s.URL + "/")
	p.Wait(waitTimeout, `document.querySelector('#none-text').textContent.startsWith('This site has not been set up yet.')`)
	saveScreenshot(t, p, "home-new")
	awaitNavigation(t, p, s.URL+"/login?next=/setup", func() { p.Click("#none-do") })
	p.Wait(waitTimeout, `!document.querySelector('#login-first').hidden`)
	saveScreenshot(t, p, "login-first")
	p.Do(fill("#login-form", map[string]string{"username": "root", "password": generated}))
	awaitNavigation(t, p, s.URL+"/setup", func() { submit(p, "#login-form") })
	p.Wait(waitTimeout, `!document.querySelector('#content').hidden && !document.querySelector('#purposes').hidden`)
	saveScreenshot(t, p, "setup")
	for _, f := range browser.Eval[[]string](p, audit) {
		t.Error(f)
	}
	p.Do(fill("#setup-form", map[string]string{"instanceName": "Pier TV", "password": "short"}))
	submit(p, "#setup-form")
	p.Wait(waitTimeout, formResult("#setup-form", "Enter at least 8 characters.")+` && document.activeElement.id === 'new-password'`)
	p.Do(fill("#setup-form", map[string]string{"password": "a password of my own"}))
	// This user takes the handle that the channel would get.
	newSession(t, s.base, "root", generated).post("/users", object{"username": "pier_tv", "password": password})
	awaitNavigation(t, p, s.URL+"/studio", func() { submit(p, "#setup-form") })
	p.Wait(waitTimeout, `!document.querySelector('#create').hidden`)
	root := newSession(t, s.base, "root", "a password of my own")
	root.get("/shoal/session").expect(object{"mustChange": false})
	root.get("/shoal/settings").expect(object{"setUp": true, "name": "Pier TV", "replays.allowed": true})
	root.get("/video-channels/pier_tv_2").expect(object{"displayName": "Pier TV", "ownerAccount.name": "root"})
	root.get("/config/about").expect(object{"instance.shortDescription": ""})
	awaitNavigation(t, p, s.URL+"/admin/instance", func() { p.Click("#branding-offer a") })
	p.Wait(waitTimeout, `document.querySelector('#color[open] .swatches button')`)
	p.Goto(s.URL + "/")
	p.Wait(waitTimeout, `document.querySelector('.hero h1').textContent === 'Pier TV' && document.querySelector('#none-do').pathname === '/studio'`)
}
