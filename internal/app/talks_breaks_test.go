package app_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

// TestImportedBreaks follows a crew that presses Next talk for lunch, but Finish talk for the coffee break.
func TestImportedBreaks(t *testing.T) {
	runRadio(t, func(t *testing.T, node *radio) {
		r := newTalkRoom(node)
		r.save(1) // nobody refuses
		const file = "Time,Room,Title\n8:00,Foyer,Registration\n9:00,Hall,One\n12:00,All,Lunch\n1:00,Hall,Two\n2:00,,Coffee\n2:30,Hall,Three"
		w := r.request("POST", r.api+"/import?date=2030-05-17", "application/octet-stream", file)
		var imported struct {
			Rooms []struct{ Talks json.RawMessage }
		}
		if err := json.Unmarshal(w.Body.Bytes(), &imported); err != nil || len(imported.Rooms) != 1 {
			t.Fatalf("import: %d %s", w.Code, w.Body)
		}
		r.call("PUT", r.api, fmt.Sprintf(`{"revision": 2, "talks": %s}`, imported.Rooms[0].Talks), nil)
		next := func(said string) {
			var current struct{ Next struct{ ID string } }
			r.call("GET", r.api+"/now", "", &current)
			r.say("", 4) // the cut is at a keyframe near the press
			r.press(current.Next.ID)
			r.say("", 4)
			r.say(said, 10)
		}
		r.say("doors", 7)
		next("one")
		next("lunch")
		next("two")
		r.say("", 4)
		r.press("")
		r.say("", 4)
		r.say("coffee", 10)
		next("three")
		r.end()
		r.expect("private[doors] One[one] private[lunch] Two[two] private[coffee] Three[three]")
		if report := r.call("GET", "/api/v1/shoal/event-report.csv", "", nil); strings.Count(report, ",UTC+00:00,") != 3 {
			t.Errorf("want only the three talks in the report:\n%s", report)
		}
	})
}

// TestForgottenPressAfterBreak finds the keynote and its first caption in the break's recording.
func TestForgottenPressAfterBreak(t *testing.T) {
	runRadio(t, func(t *testing.T, node *radio) {
		r := newCaptionedRoom(node)
		r.save(1)
		r.call("PUT", r.api, `{"revision": 2, "talks": [
			{"id": "coffee", "title": "Coffee break", "start": "2030-05-17T10:00:00Z", "end": "2030-05-17T10:30:00Z", "doNotRecord": true},
			{"id": "keynote", "title": "Keynote", "start": "2030-05-17T10:30:00Z", "end": "2030-05-17T11:00:00Z"},
			{"id": "next", "title": "Next", "start": "2030-05-17T11:00:00Z", "end": "2030-05-17T11:30:00Z"}]}`, nil)
		r.say("doors", 5)
		r.press("coffee")
		r.expectText(r.api+"/now", true, `"now":{"id":"coffee"`, `"break":true`, `"next":{"id":"keynote"`)
		r.say("coffee", 10)
		r.say("keynote", 30)
		r.say("", 4)
		r.press("next")
		r.say("", 4)
		r.post("", "Welcome back.")
		r.say("next", 10)
		r.end()
		all := r.expect("private[doors coffee keynote] Next[next]")
		time.Sleep(time.Minute)
		r.expectText("/api/v1/videos/"+all[1].UUID+"/captions", true, `"total":1`)
	})
}

// TestLateRefusalCannotBeRewound lets a refused speaker begin long before anybody presses.
func TestLateRefusalCannotBeRewound(t *testing.T) {
	runRadio(t, func(t *testing.T, node *radio) {
		r := newTalkRoom(node)
		r.say("doors", 5)
		r.press("two")
		r.say("two", 10)
		r.say("secret", 10)
		r.say("later", 70) // the live buffer has moved on
		if rewind := titlesIn(r.fetch(r.uuid, "dvr.m3u8")); slices.Contains(rewind, "secret") {
			t.Errorf("rewind has %v", rewind)
		}
	})
}

// TestScheduledStreamIgnoresUnusedProgram adds an agenda to a repeating stream, and presses nothing.
func TestScheduledStreamIgnoresUnusedProgram(t *testing.T) {
	runRadio(t, func(t *testing.T, node *radio) {
		r := newTalkRoom(node)
		r.say("doors", 5)
		r.end()
		r.save(1)
		r.call("PUT", "/api/v1/shoal/lives/"+r.uuid+"/calendar", dailyCalendar, nil)
		r.call("POST", "/api/v1/shoal/studio/"+r.uuid+"/release", "", nil)
		r.source = r.connect(r.key, true)
		r.say("meeting", 10)
		r.end()
		if all := r.replays(); len(all) != 2 || all[1].Private {
			t.Errorf("the replays are %+v, want a public one of the meeting", all)
		}
	})
}
