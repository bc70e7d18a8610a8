package web_test

import (
	"fmt"
	"net/http/httptest"
	"testing"
	"time"

	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/peertube"
)

func TestPublishingPages(t *testing.T) {
	t.Parallel()
	s := ownSite(t)
	tube := peertube.New(peertube.State{TwoFactor: true, Busy: true, RTMP: "rtmp://" + s.rtmp + "/live"})
	remote := httptest.NewServer(tube)
	defer remote.Close()
	owner := s.newUser(0)
	keynote := s.newReplay(owner, "Opening <b>keynote</b>", 6*time.Second)
	meeting := s.newReplay(owner, "Members’ meeting", 2*time.Second)
	owner.put("/videos/"+meeting, object{"privacy": 3})
	p := s.openAs(owner, browser.Emulation{Width: 390, Height: 1100})
	inspect := func(name, selector string) {
		t.Helper()
		for _, width := range []int{1366, 390} {
			p.Emulate(browser.Emulation{Width: width, Height: 1100})
			p.Do(fmt.Sprintf(`document.querySelector(%q).scrollIntoView()`, selector))
			saveScreenshot(t, p, fmt.Sprint(name, "-", width))
		}
		auditPage(t, p, name)
	}
	click := func(selector string) {
		t.Helper()
		p.Wait(waitTimeout, visible(selector))
		p.Click(selector)
	}
	logIn := func(form string, fields map[string]string) {
		p.Wait(waitTimeout, visible(form+" form"))
		p.Do(fill(form, fields))
		submit(p, form)
		p.Wait(waitTimeout, shows(form, "authenticator app"))
		p.Press(peertube.Code + "\r")
	}

	p.Goto(s.URL + "/my/videos")
	click("#publishing-link")
	logIn("#connect", map[string]string{"url": remote.URL, "username": peertube.Username, "password": peertube.Password})
	click(".remote-settings [type=checkbox]")
	submit(p, ".remote-settings")
	p.Wait(waitTimeout, shows(".remote-copy", "is processing the video"))
	tube.Do(func(s *peertube.State) { s.Busy, s.Videos[0].State = false, peertube.TranscodingFailed })
	p.Wait(waitTimeout, shows(".remote-copy .badge", "Processing failed"))
	click(".remote-copy .send")
	p.Wait(waitTimeout, shows(".remote-copy", "Published")+" && "+shows(".remote-copy", "<b>keynote"))
	inspect("publishing", "body")

	tube.Do(func(s *peertube.State) { s.Channels = append(s.Channels, 3) })
	p.Goto(s.URL + "/my/publishing")
	p.Wait(waitTimeout, `!!document.querySelector('.remote-settings option[value="3"]')`)

	p.Goto(s.URL + "/my/videos")
	row := fmt.Sprintf(`[data-uuid="%s"]`, meeting)
	click(row + " [type=checkbox]")
	click("#bulk-publish")
	click("#publish-dialog .strong")
	click("#confirm-yes")
	p.Wait(waitTimeout, shows(row, "Private copy"))
	inspect("publishing-videos", "body")

	p.Goto(s.URL + "/studio/" + owner.newStream("Concert", nil).uuid)
	click("#tab-delivery")
	click("#panel-publishing summary")
	click("#panel-publishing [role=switch]")
	p.Wait(waitTimeout, shows("#panel-publishing", "Open there"))
	inspect("publishing-studio", "#panel-publishing")

	owner.put("/shoal/videos/"+keynote+"/trim", object{"start": 2500})
	p.Goto(s.URL + "/my/videos/" + keynote + "#publishing")
	p.Wait(waitTimeout, shows("#publishing", "Its copy is private"))
	click("#trim-editor summary")
	p.Wait(waitTimeout, shows("#trim-form", "is withdrawn with the removed part"))
	inspect("publishing-video", "#publishing")
	tube.Do(func(s *peertube.State) { s.Access, s.Refresh = "", "" })
	click("#publishing .replace")
	click("#confirm-yes")
	p.Wait(waitTimeout, shows("#publishing", "login has expired"))
	p.Goto(s.URL + "/my/publishing")
	p.Wait(waitTimeout, visible(".expired"))
	inspect("publishing-expired", "#destinations")
	logIn(".expired", map[string]string{"password": peertube.Password})
	p.Wait(waitTimeout, shows("#destinations", "Published"))

	// The user is deleted while the login is expired, so an administrator has to renew it.
	tube.Do(func(s *peertube.State) { s.Access, s.Refresh = "", "" })
	s.root.call("DELETE", fmt.Sprint("/users/", owner.get("/users/me").number("id")), nil)
	p = s.openAs(s.root, browser.Emulation{Width: 390, Height: 1100})
	p.Goto(s.URL + "/my/publishing")
	p.Wait(waitTimeout, visible(".expired")+" && "+shows("#destinations", "deleted user"))
	inspect("publishing-orphaned", "#destinations")
	logIn(".expired", map[string]string{"password": peertube.Password})
	p.Wait(waitTimeout, `!document.querySelector("#destinations .destination")`)
	tube.Do(func(s *peertube.State) {
		if len(s.Videos) > 0 {
			t.Errorf("the deleted user's videos remain: %+v", s.Videos)
		}
	})
}
