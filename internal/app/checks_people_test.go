package app_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/internal/live/broadcast"
	"shoal/internal/sys/health"
	"shoal/internal/testkit/clips"
)

// alarms lets time pass, and returns the reasons of all problems that a check has had meanwhile.
func (r *radio) alarms(check string, seconds int) string {
	var reasons []string
	for range seconds {
		time.Sleep(time.Second)
		for _, result := range r.node.Checks().Results() {
			if result.Check == check && result.IsProblem() && !slices.Contains(reasons, result.Reason) {
				reasons = append(reasons, result.Reason)
			}
		}
	}
	return strings.Join(reasons, " ")
}

func (r *radio) expectAlarms(when, check string, seconds int, want string) {
	r.Helper()
	if got := r.alarms(check, seconds); got != want {
		r.Errorf("%s: the %s check raised %q, want %q", when, check, got, want)
	}
}

// expectRecovery gives a check time to notice a repair, and expects it to be good.
func (r *radio) expectRecovery(check string) {
	r.Helper()
	time.Sleep(8 * time.Second)
	isGood := func(result health.Result) bool {
		return result.Check == check && result.State == health.Good && !result.Idle
	}
	if results := r.node.Checks().Results(); !slices.ContainsFunc(results, isGood) {
		r.Errorf("the %s check is not good: %+v", check, results)
	}
}

func TestPresenterCheck(t *testing.T) {
	tone := clips.Encode(t, presenterTone)
	runRadio(t, func(t *testing.T, r *radio) {
		h := newMusicStation(r, "Song")
		anna, ben := h.presenter("Anna", tone), h.presenter("Ben", tone)
		r.call("PUT", h.api+"/schedule", h.schedule(`"presenters": ["Anna", "Ben"]`, ""), nil)
		r.expectAlarms("before the show", "presenter", 20, "")
		r.skipTo(tuesdayAt(18))
		r.expectAlarms("nobody has come", "presenter", 20, "presenter_missing")
		anna.launch()
		r.expectRecovery("presenter")

		anna.muted.Store(true)
		r.expectAlarms("a pause", "presenter", 15, "")
		r.expectAlarms("a muted microphone", "presenter", 10, "presenter_silent")
		anna.muted.Store(false)
		r.expectRecovery("presenter")

		anna.quit()
		r.expectAlarms("a hand-over", "presenter", 6, "")
		ben.launch()
		r.expectAlarms("after the hand-over", "presenter", 20, "")
		ben.quit()
		r.expectAlarms("a lost connection", "presenter", 20, "presenter_lost")

		source := r.connect(anna.password, false)
		source.play("Goodbye", 4*time.Second)
		source.Close(broadcast.CleanStop)
		r.expectAlarms("the show ends early", "presenter", 30, "")

		ben.launch()
		r.expectRecovery("presenter")
		r.call("POST", h.api+"/on-air/disconnect", "", nil)
		r.expectAlarms("the studio disconnects the presenter", "presenter", 30, "")
	})
}

// Radio software can only close its connection, which must not count as a loss.
func TestIcecastPresenterStops(t *testing.T) {
	tone := clips.Encode(t, presenterTone)
	runRadio(t, func(t *testing.T, r *radio) {
		h := newMusicStation(r, "Song")
		anna := h.presenter("Anna", tone)
		anna.protocol = "icecast"
		r.call("PUT", h.api+"/schedule", h.schedule(`"presenters": ["Anna"]`, ""), nil)
		r.skipTo(tuesdayAt(18))
		for range 2 {
			anna.launch()
			r.expectRecovery("presenter")
			anna.quit()
			r.expectAlarms("after Stop", "presenter", 20, "")
		}
		var summary struct{ Problems []struct{ Code string } }
		r.call("GET", "/api/v1/shoal/videos/"+h.uuid+"/summary", "", &summary)
		h.equal(summary.Problems, "[]")
	})
}

// speaker returns software that sends a tone with the given key.
func (h *musicStation) speaker(key string, frames [][]byte) *software {
	return &software{musicStation: h, password: key, tone: frames}
}

// newRoom returns a stream that is on the air, and its encoder.
func newRoom(r *radio, frames [][]byte) (*musicStation, *software) {
	r.start()
	r.login()
	uuid, key := r.newStream("Main hall", true)
	h := &musicStation{radio: r, uuid: uuid, api: "/api/v1/shoal/lives/" + uuid}
	original := h.speaker(key, frames)
	original.launch()
	return h, original
}

// saveTalk gives a room a program, and returns a function that starts its talk or, with "", finishes it.
func (h *musicStation) saveTalk() (start func(id string)) {
	h.call("PUT", h.api+"/talks", `{"talks":[
		{"id":"one","title":"One","start":"2030-05-17T09:00:00Z","end":"2030-05-17T10:00:00Z"},
		{"id":"two","title":"Two","start":"2030-05-17T10:00:00Z","end":"2030-05-17T11:00:00Z"}]}`, nil)
	return func(id string) { h.call("PUT", h.api+"/talks/now", fmt.Sprintf(`{"talk":%q}`, id), nil) }
}

func TestInterpreterCheck(t *testing.T) {
	frames := toneFrames(t)
	runRadio(t, func(t *testing.T, r *radio) {
		h, original := newRoom(r, frames)
		var saved struct {
			Value struct{ Languages []struct{ Key string } }
		}
		r.call("PUT", h.api+"/languages", `{"languages":[{"code":"fr"},{"code":"room"}]}`, &saved)
		interpreter := h.speaker(saved.Value.Languages[0].Key, frames)
		r.expectAlarms("nobody has come", "interpreter", 20, "interpreter_missing")
		interpreter.launch()
		r.expectRecovery("interpreter")

		interpreter.quit()
		r.expectAlarms("a hand-over", "interpreter", 8, "")
		interpreter.launch()
		r.expectAlarms("after the hand-over", "interpreter", 20, "")

		interpreter.muted.Store(true)
		original.muted.Store(true)
		r.expectAlarms("both are silent", "interpreter", 60, "")
		original.muted.Store(false)
		r.expectAlarms("the speaker begins", "interpreter", 8, "")
		r.expectAlarms("only the interpreter is silent", "interpreter", 15, "interpreter_silent")
		interpreter.muted.Store(false)
		r.expectRecovery("interpreter")

		r.call("PUT", h.api+"/break", `{"message":""}`, nil)
		interpreter.quit()
		r.expectAlarms("a break", "interpreter", 40, "")
		r.call("DELETE", h.api+"/break", "", nil)
		r.expectAlarms("not back from the break", "interpreter", 25, "interpreter_lost")
		interpreter.launch()
		r.expectRecovery("interpreter")

		start := h.saveTalk()
		start("one")
		start("")
		interpreter.quit()
		r.expectAlarms("between talks", "interpreter", 40, "")
		start("two")
		r.expectAlarms("not back for the talk", "interpreter", 20, "interpreter_lost")
	})
}

func TestCaptionerCheck(t *testing.T) {
	frames := toneFrames(t)
	runRadio(t, func(t *testing.T, r *radio) {
		h, original := newRoom(r, frames)
		var saved struct{ Value struct{ Key string } }
		r.call("PUT", h.api+"/captions", `{"language":"en"}`, &saved)
		link := "/closedcaption?cid=" + saved.Value.Key
		post := func() { r.request("POST", link, "text/plain", "Good morning.") }
		withOpenPage := func(when string, seconds int, want string) {
			var got string
			for range seconds / 3 {
				r.request("GET", link, "", "")
				got += r.alarms("captioner", 3)
			}
			if got != want && (want == "" || !strings.HasPrefix(got, want)) {
				t.Errorf("%s: the check raised %q, want %q", when, got, want)
			}
		}
		withOpenPage("nobody has typed", 6, "")
		r.expectAlarms("an unused link", "captioner", 40, "")

		post()
		withOpenPage("the typist waits", 60, "")
		withOpenPage("the typist has stopped", 21, "captioner_stopped")
		post()
		time.Sleep(3 * time.Second)
		original.muted.Store(true)
		r.expectAlarms("silence", "captioner", 60, "")
		original.muted.Store(false)
		r.expectAlarms("the page is closed", "captioner", 20, "captioner_lost")

		r.call("PUT", h.api+"/break", `{"message":""}`, nil)
		time.Sleep(6 * time.Second)
		r.expectAlarms("a break", "captioner", 40, "")
	})
}

// The station plays on, so a damaged track is only listed beside the schedule.
func TestSkippedTrackRaisesNoAlarm(t *testing.T) {
	runRadio(t, func(t *testing.T, r *radio) {
		h := newMusicStation(r, "Ada - One", "Bo - Two", "Cy - Three")
		r.damage(h.songs[1])
		r.call("PUT", h.api+"/schedule", h.schedule(`"playlist": ""`, ""), nil)
		r.expectAlarms("a skipped track", "playout", 70, "")
		if reply := r.call("GET", h.api+"/schedule", "", nil); !strings.Contains(reply, "unreadable") {
			t.Errorf("the schedule does not name the track: %s", reply)
		}
	})
}
