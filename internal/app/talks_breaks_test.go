package app_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
)

// TestImportedBreaks follows a crew that presses Next talk for lunch, but Finish talk for the coffee break.
func TestImportedBreaks(t *testing.T) {
	runRadio(t, func(t *testing.T, node *radio) {
		r := newTalkRoom(node)
		const file = "Time,Room,Title\n8:00,Foyer,Registration\n9:00,Hall,One\n12:00,All,Lunch\n1:00,Hall,Two\n2:00,,Coffee\n2:30,Hall,Three"
		w := r.request("POST", r.api+"/import?date=2030-05-17", "application/octet-stream", file)
		var imported struct {
			Rooms []struct{ Talks json.RawMessage }
		}
		if err := json.Unmarshal(w.Body.Bytes(), &imported); err != nil || len(imported.Rooms) != 1 {
			t.Fatalf("import: %d %s", w.Code, w.Body)
		}
		r.call("PUT", r.api, fmt.Sprintf(`{"revision": 1, "talks": %s}`, imported.Rooms[0].Talks), nil)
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
		r.expect("private[doors] One[one] Two[two] private[coffee] Three[three]")
		if report := r.call("GET", "/api/v1/shoal/event-report.csv", "", nil); strings.Count(report, ",UTC+00:00,") != 3 {
			t.Errorf("want only the three talks in the report:\n%s", report)
		}
	})
}
