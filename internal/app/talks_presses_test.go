package app_test

import (
	"strings"
	"testing"
	"time"

	"shoal/internal/live/broadcast"
)

// lineup returns the IDs of the current talk and the next one, as in "one/two".
func (r *talkRoom) lineup(path string) string {
	r.Helper()
	var reply struct{ Now, Next struct{ ID string } }
	r.call("GET", r.api+path, "", &reply)
	return reply.Now.ID + "/" + reply.Next.ID
}

func (r *talkRoom) expectLineups(crew, guests string) {
	r.Helper()
	token := r.token
	defer func() { r.token = token }()
	for _, path := range []string{"", "/now"} {
		r.token = token
		preview, plain := r.lineup(path+"?preview=true"), r.lineup(path)
		r.token = ""
		if guest := r.lineup(path + "?preview=true"); preview != crew || plain != guests || guest != guests {
			r.Errorf("talks%s: the studio shows %q, want %q; the owner gets %q and guests %q, want %q",
				path, preview, crew, plain, guest, guests)
		}
	}
}

// newRehearsedRoom returns a room whose encoder feeds the rehearsal.
func newRehearsedRoom(node *radio) *talkRoom {
	node.start()
	node.login()
	r := &talkRoom{radio: node}
	r.uuid, r.key = r.newStream("Main hall", false)
	r.api = shoalAPI + "/lives/" + r.uuid + "/talks"
	r.save(0, "secret")
	r.call("PUT", "/api/v1/videos/live/"+r.uuid, `{"rehearsal": true}`, nil)
	r.source = r.connect(r.key, true)
	r.say("rehearsal", 3)
	return r
}

func (r *talkRoom) goLive() {
	r.call("POST", shoalAPI+"/studio/"+r.uuid+"/release", "", nil)
	r.say("doors", 7)
}

//shoal:test norace
func TestRehearsalPressesArePractice(t *testing.T) {
	for last, lineup := range map[string]string{"two": "two/secret", "secret": "secret/three", "": "/two"} {
		t.Run("press "+last, func(t *testing.T) {
			runRadio(t, func(t *testing.T, node *radio) {
				r := newRehearsedRoom(node)
				var link struct{ Value struct{ Key string } }
				r.call("PUT", shoalAPI+"/lives/"+r.uuid+"/control", "{}", &link)
				r.call("POST", shoalAPI+"/control/"+link.Value.Key+"/next-talk", "", nil)
				r.expectLineups("one/two", "/one")
				r.press(last)
				r.expectLineups(lineup, "/one")

				r.goLive()
				r.expectLineups("/one", "/one")
				r.press("one")
				r.say("doors", 4)
				r.say("one", 10)
				r.end()
				r.expect("private[doors] Talk one[doors one]")
				r.expectLineups("/two", "/two")
			})
		})
	}
}

// An outage leaves a talk running. Whoever speaks after the rehearsal must not continue it.
func TestRehearsalPressFinishesInterruptedTalk(t *testing.T) {
	for running, pressed := range map[string]string{"one": "secret", "secret": "three"} {
		t.Run(running, func(t *testing.T) {
			runRadio(t, func(t *testing.T, node *radio) {
				r := newRehearsedRoom(node)
				r.goLive()
				r.press(running)
				r.say("doors", 8)
				r.source.Close(broadcast.Lost)
				time.Sleep(5 * time.Minute)
				r.source = r.connect(r.key, true)
				r.say("rehearsal", 3)
				if got := r.lineup("?preview=true"); !strings.HasPrefix(got, running+"/") {
					t.Fatalf("after the outage, the studio shows %q", got)
				}
				r.press(pressed)
				r.goLive()
				r.say("speaker", 10)
				r.end()
				all := r.replays()
				if last := all[len(all)-1]; !last.Private || !strings.Contains(r.original(last), "speaker") {
					t.Errorf("after %s, the next speaker is not in a private replay: %+v", running, all)
				}
			})
		})
	}
}

func TestDoublePressMakesNoClip(t *testing.T) {
	for _, slip := range []string{"", "three"} {
		t.Run("press "+slip, func(t *testing.T) {
			runRadio(t, func(t *testing.T, node *radio) {
				r := newTalkRoom(node)
				r.save(1)
				r.say("doors", 7)
				r.press("one")
				r.say("doors", 4)
				r.say("one", 10)
				r.press(slip)
				r.say("between", 2) // into the next segment
				r.press("two")
				r.say("two", 12)
				r.end()
				all := r.replays()
				var names []string
				var length float64
				for _, v := range all[1:] {
					names, length = append(names, v.Name), length+v.Duration
				}
				if length += all[0].Duration; strings.Join(names, ", ") != "Talk one, Talk two" || length < 34.5 {
					t.Errorf("after pressing %q by mistake, 35 s became %+v", slip, all)
				}
			})
		})
	}
}

func TestReportTellsDeletedFromUnstarted(t *testing.T) {
	runRadio(t, func(t *testing.T, node *radio) {
		r := newTalkRoom(node)
		r.say("doors", 7)
		for _, talk := range []string{"one", "three"} {
			r.press(talk)
			r.say(talk, 10)
		}
		r.end()
		r.call("DELETE", "/api/v1/videos/"+r.replays()[1].UUID, "", nil)
		var report struct {
			WithoutReplay []struct {
				Talk     string
				WasAired bool
			}
		}
		r.call("GET", shoalAPI+"/event-report", "", &report)
		if got := report.WithoutReplay; len(got) != 2 || !got[0].WasAired || got[1].WasAired {
			t.Errorf("got %+v, want talk one, which was aired, and talk two, which was not", got)
		}
	})
}

// TestSlipsCanBeUndone takes back a press, presses on an outdated page, and marks the wrong talk.
func TestSlipsCanBeUndone(t *testing.T) {
	runRadio(t, func(t *testing.T, node *radio) {
		r := newTalkRoom(node)
		r.save(1)
		r.say("", 5)
		for _, talk := range []string{"one", "two", "one", "two"} {
			r.press(talk)
			r.say("", 10)
		}
		r.expectCode("PUT", r.api+"/now?expect=one", `{"talk": "one"}`, "talk_changed")
		r.expectCode("PUT", r.api+"/now?expect=one", `{"talk": ""}`, "talk_changed")
		r.call("PUT", r.api+"/now?expect=two", `{"talk": ""}`, nil)
		r.say("", 5)
		r.end()
		all := r.replays()
		if len(all) != 6 || all[1].Private || !all[2].Private || all[4].Private {
			t.Fatalf("the replays are %+v, want the first of talk two to be private", all)
		}

		r.save(2, "two")
		r.expectText(r.api, true, "mayContainRefusedTalk")
		r.save(3)
		r.expectText(r.api, false, "mayContainRefusedTalk")
		r.expectText("/api/v1/shoal/reviews", true, `"lifted":true`)
	})
}
