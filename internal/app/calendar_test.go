//shoal:test e2e

package app_test

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/federation/rest/shape"
	"shoal/ingest"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
	"shoal/internal/testkit/assert"
)

// scheduled is a stream with a calendar and an encoder that reconnects, on a node in virtual time.
type scheduled struct {
	*radio
	uuid, key, api, studio string
	source                 *radioSource
}

func runScheduled(t *testing.T, calendar string, test func(*scheduled)) {
	runRadio(t, func(_ *testing.T, r *radio) {
		r.skipTo(time.Date(2027, time.January, 1, 0, 0, 0, 0, time.UTC))
		r.start()
		r.login()
		s := &scheduled{radio: r}
		s.uuid, s.key = r.newStream("Service", true)
		s.api, s.studio = "/api/v1/shoal/lives/"+s.uuid, "/api/v1/shoal/studio/"+s.uuid
		r.call("PUT", s.api+"/calendar", calendar, nil)
		defer s.disconnect()
		test(s)
	})
}

func (s *scheduled) disconnect() {
	if s.source != nil {
		s.source.Close(broadcast.Lost)
		s.source = nil
	}
}

// expect sends audio for three seconds, and then checks whether the stream is live.
func (s *scheduled) expect(live bool, when string) (status shape.Live) {
	s.Helper()
	for end := time.Now().Add(3 * time.Second); time.Now().Before(end); {
		if s.source == nil {
			s.source = s.connect(s.key, false)
		}
		e := s.source
		time.Sleep(media.TicksToDuration(e.samples, uint32(e.rate)))
		err := e.Packet(ingest.Packet{Kind: media.Audio, Timescale: uint32(e.rate), DTS: e.ticks, PTS: e.ticks, Data: bytes.Clone(e.frame), Arrival: time.Now()})
		e.ticks += e.samples
		select {
		case <-e.Done():
			err = broadcast.ErrExpelled
		default:
		}
		if err != nil {
			s.disconnect()
		}
	}
	s.call("GET", s.api, "", &status)
	if (status.State == "live") != live {
		s.Fatalf("%s, at %v: the stream is %s", when, s.now().UTC(), status.State)
	}
	return status
}

// expectEnd checks that the stream is live until a time, and no longer.
func (s *scheduled) expectEnd(end time.Time) {
	s.Helper()
	s.skipTo(end.Add(-4 * time.Second))
	s.expect(true, "before the end")
	s.expect(false, "after the end")
}

// rebootUntil cuts the power. The node boots with its old time, until a time server corrects it.
func (s *scheduled) rebootUntil(t time.Time) {
	s.Helper()
	s.disconnect()
	s.noTimeServer.Store(true)
	s.powerCut(0)
	s.expect(false, "on an unconfirmed clock")
	s.skipTo(t)
	s.noTimeServer.Store(false)
}

func (s *scheduled) expectReplays(want int) {
	s.Helper()
	var replays struct{ Total int }
	s.call("GET", "/api/v1/users/me/videos?isLive=false", "", &replays)
	if replays.Total != want {
		s.Errorf("got %d replays, want %d", replays.Total, want)
	}
}

func (s *scheduled) expectProblem(kind string, want bool) {
	s.Helper()
	if got := s.call("GET", "/api/v1/shoal/problems/studio", "", nil); strings.Contains(got, kind) != want {
		s.Errorf("want %s to be %v: %s", kind, want, got)
	}
}

func in2027(month time.Month, day, hour, minute int) time.Time {
	return time.Date(2027, month, day, hour, minute, 0, 0, time.UTC)
}

const yearCalendar = `{"timeZone": "Europe/Paris", "times": [
	{"days": [7], "start": "02:30", "end": "03:30", "except": ["2027-08-15"]},
	{"repeat": "biweekly", "days": [3], "date": "2027-01-13", "start": "19:00", "end": "20:00"},
	{"repeat": "monthly", "days": [1], "weeks": [2], "start": "18:00", "end": "19:00"},
	{"repeat": "once", "date": "2027-12-24", "start": "23:30", "end": "00:30"}]}`

// yearPeriods lists the starts and ends of yearCalendar without using a time zone database.
func yearPeriods() [][2]time.Time {
	spring, autumn := in2027(3, 28, 1, 0), in2027(10, 31, 1, 0)
	all := [][2]time.Time{{spring, in2027(3, 28, 1, 30)}, {in2027(10, 31, 0, 30), in2027(10, 31, 2, 30)}}
	add := func(local time.Time) {
		start := local.Add(-time.Hour)
		if start.After(spring) && start.Before(autumn) {
			start = start.Add(-time.Hour)
		}
		all = append(all, [2]time.Time{start, start.Add(time.Hour)})
	}
	for d := 3; d <= 365; d += 7 {
		if sunday := in2027(1, d, 2, 30); !slices.Contains([]string{"03-28", "08-15", "10-31"}, sunday.Format("01-02")) {
			add(sunday)
		}
	}
	for d := 13; d <= 365; d += 14 {
		add(in2027(1, d, 19, 0))
	}
	for i, d := range []int{11, 8, 8, 12, 10, 14, 12, 9, 13, 11, 8, 13} {
		add(in2027(time.Month(i+1), d, 18, 0))
	}
	add(in2027(12, 24, 23, 30))
	slices.SortFunc(all, func(a, b [2]time.Time) int { return a[0].Compare(b[0]) })
	return all
}

// TestCalendarYear runs the seconds around every start and end, and sets the clock forward in between.
//
//shoal:test norace
func TestCalendarYear(t *testing.T) {
	runScheduled(t, yearCalendar, func(s *scheduled) {
		s.token = ""
		periods := yearPeriods()
		for i, p := range periods {
			start, end := p[0], p[1]
			if next := s.expect(false, "between broadcasts").ScheduledAt; next == nil || !next.Equal(start) {
				s.Fatalf("guests are told %v, want %v", next, start)
			}
			s.skipTo(start.Add(-4 * time.Second))
			s.expect(false, "before the start")
			s.expect(true, "after the start")
			switch {
			case i%15 == 0, end.Sub(start) != time.Hour:
				s.rebootUntil(start.Add(10 * time.Minute))
				s.expect(true, "after a reboot")
			case i%15 == 7:
				s.rebootUntil(end.Add(time.Hour))
				continue
			}
			s.expectEnd(end)
		}
		s.login()
		s.expectReplays(len(periods))
	})
}

const dailyCalendar = `{"timeZone": "UTC", "times": [{"days": [1,2,3,4,5,6,7], "start": "10:00", "end": "11:00"}]}`

func TestCalendarControls(t *testing.T) {
	runScheduled(t, dailyCalendar, func(s *scheduled) {
		calendar := s.api + "/calendar"
		s.refuses("PUT", calendar, strings.Replace(dailyCalendar, "UTC", "Mars", 1), "time zone")
		s.refuses("PUT", calendar, strings.Replace(yearCalendar, `12-24", "start": "23`, `12-26", "start": "01`, 1), "overlaps times[0] on a Sunday")
		s.refuses("POST", calendar+"/extend", `{"minutes": 5}`, "not live")
		s.refuses("POST", calendar+"/skip", `{"start": "2027-01-01T10:01:00Z"}`, "next ten starts")
		oneTime, _ := s.newStream("Wedding", false)
		s.refuses("PUT", "/api/v1/shoal/lives/"+oneTime+"/calendar", dailyCalendar, "single date")

		s.skipTo(in2027(1, 1, 9, 44))
		time.Sleep(30 * time.Second)
		s.expectProblem("source_missing", false)
		time.Sleep(time.Minute)
		s.expectProblem("source_missing", true)
		if file := s.call("GET", calendar+".ics", "", nil); !strings.Contains(file, "20270110T100000Z") {
			s.Errorf("the tenth start is not announced:\n%s", file)
		}
		for range 4 {
			s.expect(false, "before the start")
		}
		s.expectProblem("source_missing", false)

		s.call("POST", s.studio+"/release", "", nil)
		s.expect(true, "after an early Go live")
		s.call("POST", calendar+"/extend", `{"minutes": 15}`, nil)
		s.rebootUntil(in2027(1, 1, 11, 5))
		s.expectEnd(in2027(1, 1, 11, 15))

		s.call("POST", calendar+"/skip", `{"start": "2027-01-02T10:00:00Z"}`, nil)
		s.rebootUntil(in2027(1, 2, 10, 0))
		s.expect(false, "after Skip")

		s.skipTo(in2027(1, 3, 10, 0))
		s.expect(true, "on the next day")
		s.refuses("PUT", calendar, yearCalendar, "would end it")
		s.call("POST", s.studio+"/end", "", nil)
		s.expect(false, "after End stream")
		s.rebootUntil(in2027(1, 3, 10, 30))
		s.expect(false, "after End stream and a reboot")

		s.skipTo(in2027(1, 4, 10, 0))
		s.expect(true, "before a long power cut")
		s.rebootUntil(in2027(1, 5, 10, 30))
		s.expect(true, "a day later")
		s.call("PUT", s.api+"/break", `{}`, nil)
		s.expect(false, "during a break")
		s.skipTo(in2027(1, 5, 11, 0))
		s.expect(false, "after the end")
		s.expectReplays(4)

		s.call("DELETE", calendar, "", nil)
		if next := s.expect(false, "without the calendar").ScheduledAt; next != nil {
			s.Errorf("%v is still announced", next)
		}
	})
}

func TestUnconfirmedClockShowsStart(t *testing.T) {
	runRadio(t, func(t *testing.T, r *radio) {
		r.skipTo(in2027(1, 1, 0, 0))
		r.noTimeServer.Store(true)
		r.start()
		r.login()
		uuid, _ := r.newStream("Service", true)
		r.call("PUT", shoalAPI+"/lives/"+uuid+"/calendar", dailyCalendar, nil)
		const start = "2027-01-01T10:00:00"
		if got := r.call("GET", shoalAPI+"/lives/"+uuid, "", nil); !strings.Contains(got, start) {
			t.Errorf("the watch page has no start time: %s", got)
		}
		time.Sleep(10 * time.Second)
		if got := r.call("GET", shoalAPI+"/upcoming", "", nil); !strings.Contains(got, start) {
			t.Errorf("the home page has no start time: %s", got)
		}
	})
}

func TestCalendarClock(t *testing.T) {
	runScheduled(t, dailyCalendar, func(s *scheduled) {
		s.skipTo(in2027(1, 1, 9, 59))
		time.Sleep(2 * time.Second)
		s.noTimeServer.Store(true)
		time.Sleep(time.Minute)
		s.expect(true, "after the time server was lost")
		s.skipTo(in2027(1, 2, 10, 30))
		for i := range 4 {
			s.expect(false, fmt.Sprint("after an unconfirmed jump, check ", i))
		}
		s.expectProblem("clock_unconfirmed", true)

		s.call("POST", s.studio+"/release", "", nil)
		s.expect(true, "after Go live on an unconfirmed clock")
		s.skipTo(in2027(1, 9, 15, 0))
		s.noTimeServer.Store(false)
		s.expect(true, "after the clock was corrected")
		s.skipTo(in2027(1, 9, 16, 0))
		s.expect(false, "an hour later")
		s.expectReplays(2)

		s.noTimeServer.Store(true)
		s.skipTo(in2027(1, 10, 10, 30))
		const confirm = "/api/v1/shoal/problems/confirm-clock"
		s.call("GET", s.api+"/calendar", "", nil) // renews the login
		if w := s.request("POST", confirm, "application/json", `{"time": "2027-01-10T10:35:00Z"}`); w.Code != 409 {
			s.Errorf("confirming another time returned %d, want 409", w.Code)
		}
		s.expect(false, "after another time was confirmed")
		s.call("POST", confirm, `{"time": "2027-01-10T10:30:30Z"}`, nil)
		s.expect(true, "after the time was confirmed")
		s.expectProblem("clock_unconfirmed", false)

		s.disconnect()
		s.stop()
		s.start()
		s.expect(true, "after a restart of Shoal")
		s.disconnect()
		s.powerCut(0)
		s.expect(false, "after a power cut")
	})
}

// TestCalendarStaysOffAir starts each case with a broadcast at 10:00.
func TestCalendarStaysOffAir(t *testing.T) {
	setTimes := func(s *scheduled, start, end string) string {
		return s.call("PUT", s.api+"/calendar", strings.NewReplacer("10:00", start, "11:00", end).Replace(dailyCalendar), nil)
	}
	endDuringBreak := func(s *scheduled) {
		s.call("PUT", s.api+"/break", `{}`, nil)
		s.expect(false, "during the break")
		assert.NoError(s, s.node.RecordingParts().Lives.End(s.Context(), media.LiveID(s.uuid)))
		s.disconnect()
		s.expect(false, "after an end during the break")
	}
	for name, test := range map[string]func(*scheduled){
		"break and reboot": func(s *scheduled) {
			endDuringBreak(s)
			s.rebootUntil(in2027(1, 1, 10, 30))
			s.expect(false, "after a reboot")
		},
		"break and Go live": func(s *scheduled) {
			endDuringBreak(s)
			s.call("POST", s.studio+"/release", "", nil)
			s.expectEnd(in2027(1, 1, 11, 0))
		},
		"break on an unconfirmed clock": func(s *scheduled) {
			s.noTimeServer.Store(true)
			s.skipTo(in2027(1, 1, 15, 0))
			s.expect(false, "after a jump")
			s.call("POST", s.studio+"/release", "", nil)
			s.expect(true, "after Go live")
			endDuringBreak(s)
			s.skipTo(in2027(1, 2, 10, 30))
			s.noTimeServer.Store(false)
			s.expect(false, "after the correction")
		},
		"End on an unconfirmed clock": func(s *scheduled) {
			s.noTimeServer.Store(true)
			s.skipTo(in2027(1, 1, 15, 0))
			s.expect(false, "after a jump")
			s.call("POST", s.studio+"/release", "", nil)
			s.expect(true, "after Go live")
			s.call("POST", s.studio+"/end", "", nil)
			s.rebootUntil(in2027(1, 2, 10, 30))
			s.expect(false, "after the correction")
		},
		"edited times": func(s *scheduled) {
			s.call("POST", s.studio+"/end", "", nil)
			s.call("POST", s.api+"/calendar/skip", `{"start": "2027-01-02T10:00:00Z"}`, nil)
			s.call("POST", s.api+"/calendar/skip", `{"start": "2027-01-03T10:00:00Z"}`, nil)
			if got := setTimes(s, "10:15", "12:00"); !strings.Contains(got, `"skipped":[{"start":"2027-01-01T10:15`) {
				s.Errorf("the skips are not listed: %s", got)
			}
			s.call("POST", s.api+"/calendar/skip", `{"start": "2027-01-03T10:15:00Z", "undo": true}`, nil)
			s.skipTo(in2027(1, 1, 11, 30))
			s.call("POST", s.api+"/calendar/skip", `{"start": "2027-01-04T10:15:00Z"}`, nil)
			s.expect(false, "after End stream")
			s.skipTo(in2027(1, 2, 10, 30))
			s.expect(false, "after Skip")
		},
		"Go live before a skipped period": func(s *scheduled) {
			setTimes(s, "10:00", "18:00")
			s.call("POST", s.api+"/calendar/skip", `{"start": "2027-01-02T10:00:00Z"}`, nil)
			s.skipTo(in2027(1, 2, 9, 30))
			s.call("POST", s.studio+"/release", "", nil)
			s.expectEnd(in2027(1, 2, 10, 30))
		},
		"other settings": func(s *scheduled) {
			s.refuses("DELETE", s.api+"/calendar", "", "End the stream first")
			s.refuses("PUT", s.api+"/station", `{}`, "Remove its times")
			s.expectEnd(in2027(1, 1, 11, 0))
		},
	} {
		t.Run(name, func(t *testing.T) {
			runScheduled(t, dailyCalendar, func(s *scheduled) {
				s.skipTo(in2027(1, 1, 10, 0))
				s.expect(true, "at the start")
				test(s)
				s.skipTo(in2027(1, 3, 10, 30))
				s.expect(true, "in a later period")
			})
		})
	}
}

func TestCalendarSiteTimeZone(t *testing.T) {
	runScheduled(t, yearCalendar, func(s *scheduled) {
		other, _ := s.newStream("Wedding", false)
		var reply struct{ SiteTimeZone string }
		s.call("GET", "/api/v1/shoal/lives/"+other+"/calendar", "", &reply)
		if reply.SiteTimeZone != "Europe/Paris" {
			s.Errorf("got the zone %q", reply.SiteTimeZone)
		}
	})
}
