package web_test

import (
	"slices"
	"strings"
	"testing"

	"shoal/internal/testkit/browser"
)

// TestSubscribe follows channels by the buttons on their pages, and sees what is new in them.
func TestSubscribe(t *testing.T) {
	t.Parallel() // it mostly waits
	w := some()
	withTube(w, "https://media.example")
	s := newStand(t, w)
	p := browser.Shared(t).Open(t, browser.Look{Width: 1280, Height: max(900, *height)})
	says := func(words string) string {
		return `document.querySelector('#subscribe')?.textContent === ` + quote(words)
	}
	wants := func(want ...string) {
		t.Helper()
		w.locked(func() {
			if !slices.Equal(w.subscribed.channels, want) {
				t.Errorf("root follows %q; want %q", w.subscribed.channels, want)
			}
		})
	}

	// Who is not logged in learns how to follow from where they are.
	p.Goto(s.URL + "/c/town")
	p.Wait(soon, says("Subscribe")+` && document.querySelector('#followers').textContent === '3 subscribers'`)
	p.Click("#subscribe")
	p.Wait(soon, `document.querySelector('#subscribe-how[open] code').textContent === 'town@harbour.example'`)
	for _, f := range browser.Eval[[]string](p, audit) {
		t.Error(f)
	}
	look(t, p, "subscribe-how")
	if got := browser.Eval[string](p, `document.querySelector('#subscribe-how a').getAttribute('href')`); got != "/login?next=%2Fc%2Ftown" {
		t.Errorf("the way to log in is %s", got)
	}
	p.Click("#subscribe-how .close")
	p.Wait(soon, `!document.querySelector('#subscribe-how')`)
	p.Goto(s.URL + "/w/" + tubeUUID)
	p.Wait(soon, says("Subscribe"))
	p.Click("#subscribe")
	p.Wait(soon, `document.querySelector('#subscribe-how[open] code').textContent === 'boats@tube.example'`)

	logIn(t, p, s, "root", rootPassword)
	p.Goto(s.URL + "/my/subscriptions")
	p.Wait(soon, `!document.querySelector('#news-none').hidden`)
	for _, at := range []struct{ page, said, follows string }{
		{"/a/root", "Subscribed to Harbour master. New videos will appear under Subscriptions.", "town"},
		{"/w/" + tubeLiveUUID, "Subscribed to Boats. New videos will appear under Subscriptions.", "boats@tube.example"},
	} {
		p.Goto(s.URL + at.page)
		p.Wait(soon, says("Subscribe"))
		p.Click("#subscribe")
		p.Wait(soon, says("Unsubscribe")+` && document.querySelector('.subscribe .outcome').textContent === `+quote(at.said))
		w.locked(func() {
			if !slices.Contains(w.subscribed.channels, at.follows) {
				t.Errorf("%s: root follows %q", at.page, w.subscribed.channels)
			}
		})
	}
	look(t, p, "subscribed-watch")
	p.Goto(s.URL + "/c/town")
	p.Wait(soon, says("Unsubscribe"))
	look(t, p, "subscribed-channel")
	p.Click("#subscribe")
	p.Wait(soon, says("Subscribe"))
	wants("boats@tube.example")
}

// TestSubscriptionsPage follows and leaves channels by name, and has a feed.
func TestSubscriptionsPage(t *testing.T) {
	t.Parallel() // it mostly waits
	w := some()
	withTube(w, "https://media.example")
	w.subscribed.channels = []string{"town"}
	s := newStand(t, w)
	p := browser.Shared(t).Open(t, browser.Look{Width: 360, Height: max(740, *height), Phone: true})
	logIn(t, p, s, "root", rootPassword)
	p.Goto(s.URL + "/my/subscriptions")
	news := func(n string) string { return `document.querySelectorAll('#news .card').length === ` + n }
	p.Wait(soon, news("2")+` && document.querySelector('#channels a').getAttribute('href') === '/c/town'`)
	add := func(name, says string) {
		t.Helper()
		p.Do(fill("#subscribe-form", map[string]string{"uri": name}))
		submit(p, "#subscribe-form")
		p.Wait(soon, outcome("#subscribe-form", says))
	}
	add("", "This field is required.")
	add("nobody", "Channel not found. Check the handle or URL.")
	add("cheap@spam.example", "That instance is blocked here.")
	add(" boats@tube.example ", "Subscribed.")
	p.Wait(soon, news("4")+` && document.querySelector('[data-handle="boats@tube.example"] .badge').textContent === 'Pending'`)
	p.Click("#feed-details summary")
	address := func(token string) string {
		return `document.querySelector('#feed code')?.textContent === ` + quote(s.URL+"/feeds/subscriptions.xml?accountId=1&token="+token)
	}
	p.Wait(soon, address("token0"))
	p.Click("#feed-renew button")
	p.Wait(soon, address("token1")+` && document.querySelector('#feed-renew .outcome').textContent !== ''`)
	look(t, p, "subscriptions-phone")
	for _, f := range browser.Eval[[]string](p, audit) {
		t.Error(f)
	}
	p.Click(`[data-handle="town"] button`)
	p.Wait(soon, news("2")+` && document.querySelectorAll('#channels .row').length === 1 && document.activeElement.id === 'channels-heading'`)
	for _, c := range p.Complaints() {
		if !strings.Contains(c, "/users/me/subscriptions") { // what was refused
			t.Errorf("the browser complains: %s", c)
		}
	}
}
