package web_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"shoal/internal/testkit/browser"
)

// auditLayouts checks a page at a phone's and a laptop's width, in both color schemes.
func auditLayouts(t *testing.T, p *browser.Page, name string) {
	t.Helper()
	for _, width := range []int{390, 1366} {
		for _, dark := range []bool{true, false} {
			p.Emulate(browser.Emulation{Width: width, Height: max(900, *height), Dark: dark})
			p.Wait(waitTimeout, `!document.getAnimations().some((a) => a instanceof CSSTransition)`)
			auditPage(t, p, fmt.Sprintf("%s-%d-dark-%v", name, width, dark))
		}
	}
}

// TestImportRooms creates three rooms with one import, and updates them with another.
func TestImportRooms(t *testing.T) {
	t.Parallel()
	s := sharedSite(t)
	me := s.newUser(roleUser)
	s.newUser(roleUser).newStream("Pottery workshop", nil) // not the importer's room
	const program = `Date;Time;Room;Title;Speaker;Description
2031-05-17;09:00;Großer Saal;Tides;Harbor office;"Why the sea <moves>.
And when."
;09:00;Pottery workshop;Clay;Art class;
;10:00;B;Knots;Sailing club;
;10:00;Großer Saal;Maps;Library;
;12:00;All;Lunch;;
;15:00;Großer Saal;Coffee;Roastery;`
	p := s.openAs(me, browser.Emulation{})
	p.Goto(s.URL + "/studio")
	choose := func(file, effect string) {
		p.Wait(waitTimeout, visible("#import-program"))
		p.Click("#import-program")
		p.Wait(waitTimeout, visible("#import-form"))
		chooseFiles(p, "#import-form [name=file]", `['program.csv', `+quote(file)+`]`)
		p.Wait(waitTimeout, contains("#import-rooms", "2 talks · "+effect))
		acceptImport(p)
	}
	save := func() {
		p.Do(`window.importing = true`)
		submit(p, "#import-form")
		p.Wait(waitTimeout, `!window.importing &&
			[...document.querySelectorAll('#lives .row-name')].map((e) => e.textContent).join() === 'Großer Saal,Pottery workshop,Room B'`)
	}
	const tabs = `document.querySelector('.tabs').innerText.split('\n').join()`
	p.Wait(waitTimeout, visible("#create")+` && `+tabs+` === 'Studio,My videos,Crew'`)
	choose(program, "New room")
	const coffee = `#import-form [aria-label^="Break: Coffee"]`
	p.Wait(waitTimeout, visible(coffee+":checked"))
	auditLayouts(t, p, "import-rooms")
	p.Click(coffee) // it is a talk
	p.Wait(waitTimeout, `document.querySelector('[data-control="kind 7"]').value === 'talk'`)
	save()
	p.Wait(waitTimeout, tabs+` === 'Studio,All rooms,My videos,Crew'`)
	auditLayouts(t, p, "rooms")
	hall := browser.Eval[string](p, `document.querySelector('#lives [data-uuid]').dataset.uuid`)
	talks := "/shoal/lives/" + hall + "/talks"
	me.get(talks).expect(object{"talks.0.speakers": "Harbor office", "talks.0.abstract": "Why the sea <moves>.\nAnd when.", "talks.1.title": "Maps"})
	me.get("/shoal/videos/" + hall + "/links").expect(object{"links.0.path": "/s/grosser-saal"})

	countdown := me.get("/videos/live/" + hall).text("schedules.0.startAt")
	me.post("/video-playlists", object{"displayName": "Best talks"})
	changes := strings.NewReplacer("Maps", "Charts", "Großer Saal", "Aula", "05-17", "05-24")
	choose(changes.Replace(program), "Replaces the program of “Großer")
	auditPage(t, p, "import-renamed")
	save()
	me.get("/videos/live/" + hall).expect(object{"schedules.0.startAt": strings.Replace(countdown, "05-17", "05-24", 1)})
	me.get(talks).expect(object{"talks.1.title": "Charts", "talks.2.title": "Lunch", "talks.2.doNotRecord": true, "talks.3.doNotRecord": false})
	p.Wait(waitTimeout, tabs+` === 'Studio,All rooms,My videos,Crew,Playlists'`)
}

// TestImportMovesRefusal moves a refused talk to a new room under another title, and then types it again.
func TestImportMovesRefusal(t *testing.T) {
	t.Parallel()
	s := sharedSite(t)
	me := s.newUser(roleUser)
	hall := me.newStream("Hall", nil).uuid
	const start = "2031-05-17T09:00:00Z"
	talks := "/shoal/lives/" + hall + "/talks"
	refused := object{"title": "Incident review", "speakers": "Ann", "start": start, "end": start, "doNotRecord": true}
	me.put(talks, object{"talks": []object{refused}})
	merge := "/shoal/video-channels/" + me.name + "_channel/program"
	if status := s.newUser(roleUser).status(http.MethodPost, merge, object{"rooms": []object{}}); status != http.StatusForbidden {
		t.Errorf("another user's import got status %d", status)
	}
	const program = "Date;Time;Room;Title;Speaker\n2031-05-17;09:00;Hall;Tides;Bob\n;10:00;Annex;What went wrong;Ann"
	phone := browser.Emulation{Width: 390, Height: 900, Phone: true}
	p := s.openAs(me, phone)
	p.Goto(s.URL + "/studio")
	p.Wait(waitTimeout, visible("#import-program"))
	p.Click("#import-program")
	p.Wait(waitTimeout, visible("#import-form"))
	chooseFiles(p, "#import-form [name=file]", `['program.csv', `+quote(program)+`]`)
	p.Wait(waitTimeout, contains("#import-refusals", "“Incident review” (Ann"))
	acceptImport(p)
	submit(p, "#import-form")
	p.Wait(waitTimeout, visible("#import-refusals [aria-invalid]"))
	auditPage(t, p, "import-question")
	me.get(talks).expect(object{"revision": 1})
	p.Do(`Object.assign(document.querySelector('#import-refusals select'), {selectedIndex: 1}).dispatchEvent(new Event('change'))`)
	submit(p, "#import-form")
	p.Wait(waitTimeout, `!document.querySelector('#import-form') && `+contains("#lives", "Annex"))
	annex := me.get("/users/me/videos?search=Annex").text("data.0.uuid")
	me.get("/shoal/lives/" + annex + "/talks").expect(object{"talks.0.doNotRecord": true})
	me.get(talks).expect(object{"talks.0.title": "Tides", "talks.0.doNotRecord": false})

	me.put(talks, object{"revision": 2, "talks": []object{{"title": "What went wrong?", "start": start, "end": start}}})
	p.Goto(s.URL + "/studio/" + hall)
	p.Wait(waitTimeout, contains("#talk-doubts", "the same talk as “What went wrong” (Ann"))
	auditPage(t, p, "talk-in-doubt")
	p.Click("#talk-doubts [id^=other-]")
	p.Wait(waitTimeout, `!document.querySelector('#talk-doubts .notice')`)

	// One talk gets an answer in the dialog. The others are saved in doubt, and two of them get one answer.
	const sheet = "Date;Time;Title;Speaker;OK to record?\n2031-05-17;11:00;Maps;Dan;declined\n;12:00;Knots;Cleo;\n;13:00;Clay;Eve;\n" +
		";14:00;Wool;Fay;pending\n;15:00;Radios;Gus;yes"
	p.Click("#tab-talks")
	p.Wait(waitTimeout, visible("#import-talks"))
	p.Click("#import-talks")
	p.Wait(waitTimeout, visible("#import-form"))
	chooseFiles(p, "#import-form [name=file]", `['program.csv', `+quote(sheet)+`]`)
	p.Wait(waitTimeout, contains("#import-consent", "OK to record?: declined"))
	auditPage(t, p, "import-consent")
	p.Do(`Object.assign(document.querySelector('#import-consent select'), {value: 'refuse'}).dispatchEvent(new Event('change'))`)
	acceptImport(p)
	submit(p, "#import-form")
	p.Wait(waitTimeout, contains("#talk-consent", "3 talks wait"))
	auditPage(t, p, "unclear-consent")
	p.Click("#talk-consent [id^=allow-2-]")
	p.Wait(waitTimeout, contains("#talk-consent", "1 talk waits"))
	me.get(talks).expect(object{"talks.0.doNotRecord": true, "talks.1.doNotRecord": false, "doubts.0.remark": "OK to record?: pending"})
}

// TestMakeStreamPublic checks that a stream gets a readable address when it becomes public.
func TestMakeStreamPublic(t *testing.T) {
	t.Parallel()
	s := sharedSite(t)
	me := s.newUser(roleUser)
	me.post("/shoal/videos/"+me.newStream("Last year", nil).uuid+"/links", object{"name": "fete-dete"})
	live := me.newStream("Draft", object{"privacy": private})
	p := s.openAs(me, browser.Emulation{})
	p.Goto(s.URL + "/studio/" + live.uuid)
	p.Wait(waitTimeout, `document.querySelector('#basics-name').value === 'Draft'`)
	p.Click("#tab-settings")
	p.Do(fill("#basics-form", map[string]string{"name": "Fête d’été!", "privacy": "1"}))
	submit(p, "#basics-form")
	p.Wait(waitTimeout, contains("#step-link", "/s/fete-dete-2")+" && "+contains("#name", "Fête d’été!"))
	auditLayouts(t, p, "studio-settings")
}

// TestCrewLink invites a person without an account.
func TestCrewLink(t *testing.T) {
	t.Parallel()
	s := sharedSite(t)
	owner := s.newUser(roleModerator)
	owner.newStream("Backstage", object{"privacy": private})
	p := s.openAs(owner, browser.Emulation{})
	p.Goto(s.URL + "/my/crew")
	p.Wait(waitTimeout, visible("#members-none"))
	submit(p, "#link-form")
	p.Wait(waitTimeout, visible("#unused")+" && "+visible("#invitation"))
	auditLayouts(t, p, "crew-link")
	link := s.URL + "/invitation" + browser.Eval[string](p, `new URL(document.querySelector('#invitation code').textContent).hash`)

	const form = "#invitation-form"
	member := s.open(browser.Emulation{})
	member.Goto(link)
	member.Wait(waitTimeout, visible(form))
	member.Do(fill(form, map[string]string{"username": owner.name, "password": password}))
	submit(member, form)
	member.Wait(waitTimeout, contains("#username + .outcome", "already taken"))
	auditLayouts(t, member, "invitation")
	member.Do(fill(form, map[string]string{"username": owner.name + "_helper"}))
	submit(member, form)
	member.Wait(waitTimeout, contains("#lives", "Backstage"))
	member.Goto(link)
	member.Wait(waitTimeout, visible("#invitation-gone"))
}

// TestCrewLinkLimits checks what the link of a regular user cannot do, and an invitation by name.
func TestCrewLinkLimits(t *testing.T) {
	t.Parallel()
	s := sharedSite(t)
	owner, member, other := s.newUser(roleUser), s.newUser(roleUser), s.newUser(roleUser)
	links := "/shoal/video-channels/" + owner.channel + "/crew-links"
	expect := func(u *user, method, path string, body any, want int) {
		t.Helper()
		if got := u.status(method, path, body); got != want {
			t.Errorf("%s %s: status %d, want %d", method, path, got, want)
		}
	}
	first := object{"token": owner.post(links, nil).text("token")}
	second := object{"token": owner.post(links, nil).text("token")}
	expect(other, "POST", links+"/register", object{"token": first["token"], "username": "uninvited", "password": password}, http.StatusForbidden)
	expect(other, "POST", "/shoal/video-channels/root_channel/crew-links/accept", first, http.StatusGone)
	owner.post(links+"/accept", first)
	member.post(links+"/accept", first)
	member.get("/shoal/session").expect(object{"crews.0.accepted": true})
	expect(other, "POST", links+"/accept", first, http.StatusGone)

	unused := links + "/" + owner.get(links).text("links.0.id")
	expect(member, "GET", links, nil, http.StatusForbidden)
	expect(member, "POST", links, nil, http.StatusForbidden)
	expect(member, "DELETE", unused, nil, http.StatusForbidden)
	owner.call("DELETE", unused, nil)
	expect(other, "POST", links+"/accept", second, http.StatusGone)

	owner.post("/video-channels/"+owner.channel+"/collaborators/invite", object{"accountHandle": other.name})
	p := s.openAs(other, browser.Emulation{})
	p.Goto(s.URL + "/studio")
	p.Wait(waitTimeout, visible(".crew-invitation"))
	p.Click(".crew-invitation .strong")
	other.await("/shoal/session", "crews.0.accepted", true)
}
