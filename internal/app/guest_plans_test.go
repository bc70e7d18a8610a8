//shoal:test e2e

package app_test

import (
	"strings"
	"testing"
	"time"
)

// expectText checks whether the reply to a GET contains each of the texts.
func (r *radio) expectText(path string, want bool, texts ...string) {
	r.Helper()
	reply := r.call("GET", path, "", nil)
	for _, text := range texts {
		if strings.Contains(reply, text) != want {
			r.Errorf("GET %s: want the presence of %s to be %v in %s", path, text, want, reply)
		}
	}
}

func TestGuestsOfWeeklyStream(t *testing.T) {
	const sundays = `{"timeZone": "Europe/Paris", "times": [{"days": [7], "start": "10:00", "end": "11:30"}]}`
	const archive = "/api/v1/shoal/collections"
	runScheduled(t, sundays, func(s *scheduled) {
		s.expect(false, "on Friday")
		s.expectText(s.api+"/calendar.ics", true, "DTSTART:20270103T090000Z", "DTEND:20270103T103000Z")
		for _, day := range []int{3, 10} {
			s.skipTo(in2027(time.January, day, 9, 0))
			s.expect(true, "on Sunday")
			s.call("POST", s.studio+"/end", "", nil)
			s.expect(false, "after End stream")
			s.call("PUT", "/api/v1/videos/"+s.uuid, `{"name": "`+strings.Repeat("🐟", 60)+`"}`, nil)
		}
		s.expectText(archive, true, `"kind":"series"`, `"Service - 2027-01-03 10:00"`, `🐟 - 2027-01-10 10:00"`)
		s.expectText("/api/v1/users/me/videos", false, "endedAt")

		s.call("PUT", "/api/v1/videos/"+s.uuid, `{"name": "Secret", "privacy": 2}`, nil)
		s.expectText(archive, false, "Secret", s.uuid)
	})
}

func TestGuestsOfRoomThatEndsEarly(t *testing.T) {
	const upcoming = "/api/v1/shoal/upcoming"
	runRadio(t, func(_ *testing.T, node *radio) {
		r := newTalkRoom(node)
		r.call("PUT", "/api/v1/videos/live/"+r.uuid, `{"schedules": [{"startAt": "2030-05-17T10:00:00Z"}]}`, nil)
		r.expectText("/api/v1/shoal/lives/"+r.uuid+"/calendar.ics", true, "DTEND:20300517T134500Z")
		r.say("sound check", 6)
		r.end()
		r.expectText(upcoming, true, "scheduledAt", `"end":"2030-05-17T13:45:00Z"`)
		r.expectText("/api/v1/shoal/collections", true, `"total":0`)

		time.Sleep(time.Minute)
		r.press("three")
		r.source = r.connect(r.key, true)
		r.say("last talk", 6)
		r.end()
		r.publishWaiting()
		r.expectText(upcoming, false, "scheduledAt")
		r.expectText("/api/v1/users/me/videos", true, "endedAt")
		r.expectText("/api/v1/shoal/collections", true, `"kind":"event"`, "Talk three")
	})
}

func TestReplayTitleWithoutSchedule(t *testing.T) {
	runRadio(t, func(_ *testing.T, r *radio) {
		r.skipTo(in2027(time.July, 4, 9, 0))
		r.start()
		r.login()
		stream, key := r.newStream("Service", true)
		zone := "/api/v1/shoal/lives/" + stream + "/calendar/zone"
		r.call("PUT", zone, `{"timeZone": "Asia/Tokyo"}`, nil)
		r.call("PUT", zone, `{"timeZone": "Europe/Paris"}`, nil)
		r.refuses("PUT", zone, `{"timeZone": "Mars"}`, "time zone")
		r.connect(key, false).play("Hymn", 6*time.Second)
		r.call("POST", "/api/v1/shoal/studio/"+stream+"/end", "", nil)
		time.Sleep(5 * time.Second)
		r.expectText("/api/v1/videos", true, `"Service - 2027-07-04 11:00"`, `"datedTitle":{"name":"Service","start":"2027-07-04T09:00`)
		r.expectText("/api/v1/shoal/collections", true, `"kind":"series"`)
	})
}

// A board without a clock boots with a plausible date, which may still be false.
func TestReplayTitlesWithoutClock(t *testing.T) {
	runRadio(t, func(_ *testing.T, r *radio) {
		r.noTimeServer.Store(true)
		r.skipTo(in2027(time.July, 4, 9, 0))
		r.start()
		r.login()
		stream, key := r.newStream("Service", true)
		for range 2 {
			source := r.connect(key, false)
			source.play("Hymn", 6*time.Second)
			r.call("POST", "/api/v1/shoal/studio/"+stream+"/end", "", nil)
			time.Sleep(time.Minute)
		}
		for _, path := range []string{"/api/v1/videos", "/feeds/videos.xml"} {
			r.expectText(path, true, "Service - #1", "Service - #2")
			r.expectText(path, false, "Service - 2027")
		}

		// A numbered replay counts as a station's music until someone renames it.
		api := "/api/v1/shoal/lives/" + stream
		r.call("PUT", api+"/station", `{"name": "service", "codec": "aac", "publish": "shows"}`, nil)
		var archive struct {
			Data []struct{ Videos []struct{ UUID string } }
		}
		r.call("GET", "/api/v1/shoal/collections", "", &archive)
		r.call("PUT", "/api/v1/videos/"+archive.Data[0].Videos[0].UUID, `{"name": "Service - #12"}`, nil)
		r.expectText(api+"/music-replays", true, `"published":1`)
	})
}
