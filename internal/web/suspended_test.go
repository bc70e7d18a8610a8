package web_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"shoal/internal/testkit/browser"
)

// TestSuspendedAddresses blocks a crew member. The owner sees what that has turned off, and resumes it.
func TestSuspendedAddresses(t *testing.T) {
	t.Parallel()
	s := ownSite(t)
	remote := httptest.NewServer(http.NotFoundHandler())
	defer remote.Close()
	owner, member := s.newUser(0), s.newUser(0) // only administrators can enter loopback addresses
	crew := "/video-channels/" + owner.get("/users/me").text("videoChannels.0.name") + "/collaborators/"
	place := owner.post(crew+"invite", object{"accountHandle": member.name}).number("collaborator.id")
	member.post(fmt.Sprint(crew, place, "/accept"), nil)

	concert := owner.newStream("Concert", nil).uuid
	api := "/shoal/lives/" + concert
	target := "rtmp://" + s.rtmp + "/live"
	own := owner.put(api+"/restream", object{"targets": []any{object{"url": target, "key": "owner"}}}).at("value.targets.0")
	both := member.put(api+"/restream", object{"targets": []any{own, object{"url": target, "key": "member"}}})
	member.put(api+"/pull", object{"url": remote.URL + "/live.m3u8"})
	radio := "/shoal/lives/" + owner.newStream("Radio", object{"permanentLive": true}).uuid
	owner.put(radio+"/station", object{})
	slot := object{"name": "News", "days": []int{1}, "start": "08:00", "end": "09:00", "url": remote.URL + "/news"}
	schedule := object{"timeZone": "UTC", "slots": []any{slot}}
	member.put(radio+"/schedule", schedule)
	// Saving an unchanged address keeps its author.
	owner.put(api+"/restream", both.at("value"))
	owner.put(api+"/pull", object{"mute": true})
	owner.put(radio+"/schedule", schedule)

	p := s.openAs(owner, browser.Emulation{Width: 390, Height: 1600})
	click := func(selector string) {
		t.Helper()
		p.Wait(waitTimeout, visible(selector))
		p.Click(selector)
	}
	inspect := func(name, selector string) {
		t.Helper()
		p.Wait(waitTimeout, `document.querySelector(`+quote(selector)+`)?.innerText.includes('has lost access')`)
		p.Do(`document.querySelector(` + quote(selector) + `).scrollIntoView()`)
		auditPage(t, p, name)
	}
	p.Goto(s.URL + "/studio/" + concert)
	click("#tab-delivery")
	click("#panel-restream summary")
	p.Wait(waitTimeout, visible("#panel-restream .target"))
	s.root.post(fmt.Sprintf("/users/%d/block", member.get("/users/me").number("id")), object{})

	inspect("suspended-restream", "#panel-restream")
	owner.get(api + "/restream").expect(object{"value.targets.0.paused": false, "value.targets.1.paused": true})
	click("#panel-restream .target:last-child .target-actions input")
	submit(p, "#panel-restream")
	owner.await(api+"/restream", "value.targets.1.paused", false).expect(object{"value.targets.1.suspended": nil})

	click("#tab-source")
	inspect("suspended-pull", "#panel-pull")
	owner.await(api+"/pull", "status.0.state", nil)
	submit(p, "#panel-pull")
	owner.await(api+"/pull", "status.0.state", "waiting") // for the remote stream to start

	owner.put(radio+"/schedule", schedule) // does not resume it
	p.Goto(s.URL + "/station/schedule")
	inspect("suspended-schedule", "#schedule-problem")
	click("#schedule-problem button")
	owner.await(radio+"/schedule", "value.suspendedUrls", nil)

	p.Goto(s.URL + "/my/notifications")
	p.Wait(waitTimeout, shows("main", "“Concert” was turned off")+" && "+shows("main", "“Radio” was turned off"))
}
