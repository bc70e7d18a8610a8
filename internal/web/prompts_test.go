package web_test

import (
	"sync/atomic"
	"testing"
	"time"

	"shoal/internal/app"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
)

// TestTalkPrompts runs a room by its prompts alone, on a board whose clock is a day behind.
func TestTalkPrompts(t *testing.T) {
	t.Parallel()
	var isClockSet atomic.Bool
	boardTime := func() time.Time {
		if isClockSet.Load() {
			return time.Now()
		}
		return time.Now().Add(-24 * time.Hour)
	}
	s := startServer(t, app.Options{Now: boardTime, IsClockCorrect: isClockSet.Load}, "--lives", "[]").site(t)
	room := s.root.newStream("Main hall", object{"permanentLive": true, "saveReplay": true})
	route := roomRoute(room, "talks")
	// plan replaces the program. The numbers are the minutes from now at which each entry starts.
	plan := func(starts ...int) {
		var talks []object
		now := time.Now()
		for i, title := range []string{"What <video> can do", "Incident review", "Coffee break", "Closing panel"} {
			talks = append(talks, object{
				"id": title, "title": title, "doNotRecord": i == 1 || i == 2,
				"start": now.Add(time.Duration(starts[i]) * time.Minute), "end": now.Add(time.Duration(starts[i+1]) * time.Minute),
			})
		}
		s.root.put(route, object{"revision": s.root.get(route).number("revision"), "talks": talks})
	}
	awaitPrompt := func(p *browser.Page, urgency, text string) {
		t.Helper()
		p.Wait(waitTimeout, visible(".talk-prompt[data-urgency="+urgency+"]")+" && "+contains(".talk-prompt", text))
	}
	const noPrompt = `document.querySelector('.talk-prompt[data-urgency=""]')?.textContent === ''`
	answer := func(p *browser.Page, talk string, paused bool) {
		t.Helper()
		p.Click(".prompt-answer")
		s.root.await(route, "now.id", talk)
		if paused {
			s.root.await("/shoal/studio/"+room.uuid, "status.phase", "break")
		} else {
			s.root.await("/shoal/studio/"+room.uuid, "status.phase", "live")
		}
	}
	plan(-10, 20, 50, 80, 110)
	s.root.get(route + "/prompt?now=" + quote(time.Now().UnixMilli())).expect(object{"prompt": nil})
	s.publish(room)
	studio := s.openAs(s.root, browser.Emulation{Width: 1366, Height: 768})
	studio.Goto(s.URL + "/studio/" + room.uuid)
	awaitPrompt(studio, "normal", "“What <video> can do” was due")
	studio.Wait(waitTimeout, `document.title.includes('was due')`)
	auditPage(t, studio, "prompt-talk")
	s.root.get(route).expect(object{"now": nil})
	studio.Click(".prompt-later")
	studio.Wait(waitTimeout, noPrompt+` && !document.title.includes('was due')`)
	studio.Do(`void (Date.now = ((now) => () => now() + 301_000)(Date.now))`)
	awaitPrompt(studio, "normal", "was due")
	answer(studio, "What <video> can do", false)
	studio.Wait(waitTimeout, noPrompt)
	studio.Reload()

	plan(-31, -1, 29, 59, 89)
	awaitPrompt(studio, "high", "Do not record: “Incident review”")
	auditLayouts(t, studio, "prompt-refused")
	rooms := s.openAs(s.root, browser.Emulation{Width: 1366, Height: 768})
	rooms.Goto(s.URL + "/my/monitor")
	awaitPrompt(rooms, "high", "Do not record: “Incident review”")
	auditPage(t, rooms, "prompt-rooms-refused")
	answer(rooms, "Incident review", false)

	// That talk has begun 31 minutes late.
	plan(-61, -31, -1, 59, 89)
	awaitPrompt(rooms, "low", "running late")
	awaitPrompt(studio, "low", "microphones are still on the air")
	answer(studio, "Coffee break", true)
	rooms.Wait(waitTimeout, noPrompt)

	plan(-63, -33, -33, -1, 29)
	awaitPrompt(rooms, "low", "Viewers still see the break screen")
	answer(rooms, "Closing panel", false)
	studio.Wait(waitTimeout, noPrompt)
	expectNoPageErrors(t, studio)

	// A control link has no clock of its own, so it follows that of the pages.
	s.root.put(route+"/now", object{"talk": "Coffee break"})
	control := "/shoal/control/" + s.root.put(roomRoute(room, "control"), object{}).text("value.key")
	s.anonymous.get(control).expect(object{"prompt": "break"})
	isClockSet.Store(true)
	s.anonymous.await(control, "prompt", "break").expect(object{"promptTalk": "Coffee break"})

	// Without replays, no session dates a talk. Its start must still stay the same.
	annex := s.root.newStream("Annex", object{"permanentLive": true, "saveReplay": false})
	route = roomRoute(annex, "talks")
	plan(-40, -10, 20, 50, 80)
	s.publish(annex)
	s.root.put(route+"/now", object{"talk": "What <video> can do"})
	expected := func() time.Time {
		at, err := time.Parse(time.RFC3339, s.root.get(route+"/prompt").text("prompt.expected"))
		assert.NoError(t, err)
		return at
	}
	first := expected()
	time.Sleep(time.Second)
	if moved := expected().Sub(first); time.Until(first) < 25*time.Minute || moved > time.Second/2 {
		t.Errorf("the next talk is expected at %v, and then %v later", first, moved)
	}
}
