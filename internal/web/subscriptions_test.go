package web_test

import (
	"fmt"
	"net/url"
	"testing"

	"shoal/internal/testkit/browser"
)

// TestSubscribe subscribes to channels from their pages and lists their new videos.
func TestSubscribe(t *testing.T) {
	t.Parallel() // it mostly waits
	c := sharedCommunity.get(t)
	s := c.site(t)
	me, owner := s.newUser(roleUser), s.newUser(roleUser)
	s.newUser(roleUser).post("/users/me/subscriptions", object{"uri": owner.channel})
	venue := "venue@" + c.remoteHost
	p := s.open(browser.Emulation{Width: 1280, Height: max(900, *height)})
	message := func(text string) string {
		return `document.querySelector('#subscribe')?.textContent === ` + quote(text)
	}
	subscribed := func(channel string, want bool) {
		t.Helper()
		if got := me.get("/users/me/subscriptions/exist?uris=" + channel).value.(object)[channel]; got != want {
			t.Errorf("subscribed to %s: %v, want %v", channel, got, want)
		}
	}

	// Anonymous visitors are told how to follow from their own instance.
	p.Goto(s.URL + "/c/" + owner.channel)
	p.Wait(waitTimeout, message("Follow")+` && document.querySelector('#followers').textContent === '1 subscriber'`)
	p.Click("#subscribe")
	p.Wait(waitTimeout, `document.querySelector('#subscribe-how[open] code').textContent === `+quote(owner.channel+"@"+publicHost))
	for _, f := range browser.Eval[[]string](p, audit) {
		t.Error(f)
	}
	saveScreenshot(t, p, "subscribe-how")
	if browser.Eval[bool](p, `!!document.querySelector('#subscribe-how a')`) {
		t.Error("a visitor who cannot register is asked to log in")
	}
	p.Click("#subscribe-how .close")
	p.Wait(waitTimeout, `!document.querySelector('#subscribe-how')`)
	p.Goto(s.URL + "/w/" + c.remoteVideo)
	p.Wait(waitTimeout, message("Follow"))
	p.Click("#subscribe")
	p.Wait(waitTimeout, `document.querySelector('#subscribe-how[open] code').textContent === `+quote(venue))

	s.logIn(p, me)
	p.Goto(s.URL + "/my/subscriptions")
	p.Wait(waitTimeout, `!document.querySelector('#news-none').hidden`)
	for _, at := range []struct{ page, message, follows string }{
		{"/a/" + owner.name, "Subscribed to " + owner.name + ". New videos will appear under Subscriptions.", owner.channel},
		{"/w/" + c.remoteLive, "Subscribed to venue. New videos will appear under Subscriptions.", venue},
	} {
		p.Goto(s.URL + at.page)
		p.Wait(waitTimeout, message("Subscribe"))
		p.Click("#subscribe")
		p.Wait(waitTimeout, message("Unsubscribe")+` && document.querySelector('.subscribe .outcome').textContent === `+quote(at.message))
		subscribed(at.follows, true)
	}
	saveScreenshot(t, p, "subscribed-watch")
	p.Goto(s.URL + "/c/" + owner.channel)
	p.Wait(waitTimeout, message("Unsubscribe"))
	saveScreenshot(t, p, "subscribed-channel")
	p.Click("#subscribe")
	p.Wait(waitTimeout, message("Subscribe"))
	subscribed(owner.channel, false)
	subscribed(venue, true)
}

// TestSubscriptionsPage subscribes and unsubscribes by handle, and checks the feed.
func TestSubscriptionsPage(t *testing.T) {
	t.Parallel() // it mostly waits
	c := sharedCommunity.get(t)
	s := c.site(t)
	me := s.newUser(roleUser)
	me.post("/users/me/subscriptions", object{"uri": "root_channel"})
	venue := "venue@" + c.remoteHost
	p := s.openAs(me, browser.Emulation{Width: 360, Height: max(740, *height), Phone: true})
	p.Goto(s.URL + "/my/subscriptions")
	videoCountIs := func(n string) string { return `document.querySelectorAll('#news .card').length === ` + n }
	p.Wait(waitTimeout, videoCountIs("2")+` && document.querySelector('#channels a').getAttribute('href') === '/c/root_channel'`)
	add := func(name, message string) {
		t.Helper()
		p.Do(fill("#subscribe-form", map[string]string{"uri": name}))
		submit(p, "#subscribe-form")
		p.Wait(waitTimeout, formResult("#subscribe-form", message))
	}
	add("", "This field is required.")
	add("nobody", "Channel not found. Check the handle or URL.")
	add("cheap@spam.example", "That site is blocked here.")
	add(" "+venue+" ", "Subscribed.")
	p.Wait(waitTimeout, videoCountIs("4"))
	silent := "venue@" + s.newRemoteInstance().Host() // it never accepts
	add(silent, "Subscribed.")
	p.Wait(waitTimeout, `document.querySelector('[data-handle="`+silent+`"] .badge').textContent === 'Pending'`)
	p.Click("#feed-details summary")
	address := func() string {
		account, token := me.get("/accounts/"+me.name).number("id"), me.get("/users/me/scoped-tokens").text("feedToken")
		return fmt.Sprintf("%s/feeds/subscriptions.xml?accountId=%d&token=%s", s.URL, account, url.QueryEscape(token))
	}
	const feed = `document.querySelector('#feed code')?.textContent`
	p.Wait(waitTimeout, feed)
	first := address()
	p.Wait(waitTimeout, feed+` === `+quote(first))
	p.Click("#feed-renew button")
	p.Wait(waitTimeout, feed+` !== `+quote(first)+` && document.querySelector('#feed-renew .outcome').textContent !== ''`)
	p.Wait(waitTimeout, feed+` === `+quote(address()))
	saveScreenshot(t, p, "subscriptions-phone")
	for _, f := range browser.Eval[[]string](p, audit) {
		t.Error(f)
	}
	p.Click(`[data-handle="root_channel"] button`)
	p.Wait(waitTimeout, videoCountIs("2")+` && document.querySelectorAll('#channels .row').length === 2 && document.activeElement.id === 'channels-heading'`)
	expectNoPageErrors(t, p, "/users/me/subscriptions") // the refused requests
}
