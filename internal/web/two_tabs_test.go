package web_test

import (
	"bytes"
	"image"
	"image/png"
	"testing"
	"time"

	"github.com/chromedp/chromedp/kb"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
)

// TestTwoTabs saves from a page that was opened before someone else's change.
func TestTwoTabs(t *testing.T) {
	t.Parallel()
	s := sharedSite(t)
	owner := s.newUser(roleAdmin) // for restream targets on this machine
	phone := browser.Emulation{Width: 390, Height: 800, Phone: true}
	first, second := s.openAs(owner, phone), s.openAs(owner, phone)
	click := func(p *browser.Page, selector string) {
		p.Wait(waitTimeout, visible(selector))
		p.Click(selector)
	}
	save := func(p *browser.Page, form string, values map[string]string) {
		p.Do(fill(form, values))
		submit(p, form)
	}
	conflict := func(form, change string) string { return contains(form+" .outcome.bad", change) }
	value := func(selector, want string) string {
		return `document.querySelector(` + quote(selector) + `)?.value === ` + quote(want)
	}

	room := owner.newStream("Main hall", object{"permanentLive": true}).uuid
	api := "/shoal/lives/" + room
	talk := func(id, title string, hour int) object {
		start := time.Date(2100, 1, 1, hour, 0, 0, 0, time.UTC)
		return object{"id": id, "title": title, "start": start, "end": start.Add(time.Hour)}
	}
	owner.put(api+"/talks", object{"talks": []object{talk("a", "Opening", 9), talk("b", "Keynote", 10)}})
	both := []*browser.Page{first, second}

	t.Log("both tabs add a restream target")
	const restream = "#panel-restream"
	for _, p := range both {
		p.Goto(s.URL + "/studio/" + room)
		click(p, "#tab-delivery")
		click(p, restream+" summary")
		click(p, restream+` [name="targets[0].url"]`)
		p.Press(refusingTarget(t)["url"].(string) + kb.Tab + "key")
	}
	for _, p := range both {
		submit(p, restream)
		p.Wait(waitTimeout, formResult(restream+" .form-actions", "Saved."))
	}
	if targets := owner.get(api + "/restream").list("value.targets"); len(targets) != 2 {
		t.Errorf("%d restream targets, want 2", len(targets))
	}
	first.Wait(waitTimeout, `document.querySelectorAll('#panel-restream .target').length === 2`)

	t.Log("both tabs edit talks")
	const talkForm, closed = "#talk-form", `!document.querySelector('dialog[open]')`
	for _, p := range both {
		click(p, "#tab-talks")
	}
	click(first, "#edit-a")
	click(second, "#edit-b")
	save(second, talkForm, map[string]string{"speakers": "Ada"})
	second.Wait(waitTimeout, closed)
	click(second, "#edit-a")
	save(second, talkForm, map[string]string{"title": "Welcome", "speakers": "Grace"})
	second.Wait(waitTimeout, closed)
	save(first, talkForm, map[string]string{"title": "Good morning"})
	first.Wait(waitTimeout, conflict(talkForm, "is now “Welcome”")+" && "+value(talkForm+" [name=title]", "Good morning"))
	auditPage(t, first, "conflict")
	owner.get(api + "/talks").expect(object{"talks.0.title": "Welcome"})
	submit(first, talkForm)
	first.Wait(waitTimeout, closed)
	owner.get(api + "/talks").expect(object{"talks.0.title": "Good morning", "talks.0.speakers": "Grace", "talks.1.speakers": "Ada"})

	t.Log("a form follows a change, except in the field that is being edited")
	const basics = "#basics-form"
	click(first, "#tab-settings")
	first.Reveal(basics)
	click(first, basics+" [name=name]")
	first.Press(kb.End + " B ")
	owner.put("/videos/"+room, object{"name": "Hall A", "privacy": private})
	first.Wait(waitTimeout, `document.querySelector('#basics-form').elements.privacy.value === '3' && `+
		value(basics+" [name=name]", "Main hall B "))
	submit(first, basics)
	first.Wait(waitTimeout, conflict(basics, "Title is now “Hall A”."))
	submit(first, basics)
	owner.await("/videos/"+room, "name", "Main hall B").expect(object{"privacy.id": private})

	t.Log("a show is added while another one is being edited")
	station := owner.newStream("Radio", object{"permanentLive": true}).uuid
	schedule := "/shoal/lives/" + station + "/schedule"
	show := func(name string, day int) object {
		return object{"name": name, "days": []int{day}, "start": "18:00", "end": "19:00", "show": true}
	}
	owner.put("/shoal/lives/"+station+"/station", object{})
	owner.put(schedule, object{"timeZone": "UTC", "slots": []object{show("News", 1)}})
	first.Goto(s.URL + "/station/schedule?station=" + station)
	click(first, ".week-entry")
	owner.put(schedule, object{"timeZone": "UTC", "slots": []object{show("Jazz", 2), show("News", 3)}})
	save(first, "#slot-editor form", map[string]string{"name": "Evening news"})
	owner.await(schedule, "value.slots.0.name", "Evening news").expect(object{"value.slots.0.days.0": 3, "value.slots.1.name": "Jazz"})

	t.Log("a replay gets a thumbnail and another trim while its editor is open")
	replay := s.newReplay(owner, "Regatta", 8*time.Second)
	trim := "/shoal/videos/" + replay + "/trim"
	second.Goto(s.URL + "/my/videos/" + replay)
	click(second, "#trim-editor summary")
	second.Wait(waitTimeout, contains("#trim-summary", "Selected"))
	second.Do(`document.querySelector('#trim-start').select()`)
	second.Press("0:04" + kb.Tab)
	var thumbnail bytes.Buffer
	assert.NoError(t, png.Encode(&thumbnail, image.NewGray(image.Rect(0, 0, 320, 180))))
	owner.call("PUT", "/shoal/videos/"+replay+"/poster", thumbnail.Bytes(), "Content-Type", "image/png")
	owner.put(trim, object{"start": 2000})
	second.Click("#save-bar button")
	second.Wait(waitTimeout, conflict("#trim-form", "Viewers now see 0:02")+" && "+value("#trim-start", "0:04"))
	owner.get(trim).expect(object{"start": 2000})
	second.Click("#save-bar button")
	owner.await(trim, "start", 4000).expect(object{"uploadedThumbnail": true})
	second.Wait(waitTimeout, formResult("#video-form", "Saved."))

	t.Log("the replay is made private while its editor chooses another audience")
	owner.put("/videos/"+replay, object{"privacy": private})
	second.Do(fill("#video-form", map[string]string{"privacy": "2"}))
	second.Click("#save-bar button")
	second.Wait(waitTimeout, conflict("#video-form", "is now “Private”"))
	owner.get("/videos/" + replay).expect(object{"privacy.id": private})
}
