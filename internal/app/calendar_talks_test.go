//shoal:test e2e

package app_test

import (
	"testing"
	"time"
)

// TestScheduledEndKeepsTalkUnrecorded lets an unrecorded talk overrun its room's schedule.
func TestScheduledEndKeepsTalkUnrecorded(t *testing.T) {
	const calendar = `{"timeZone": "UTC", "times": [{"repeat": "once", "date": "2027-01-01", "start": "10:00", "end": "11:00"}]}`
	runScheduled(t, calendar, func(s *scheduled) {
		room := &talkRoom{radio: s.radio, uuid: s.uuid, api: s.api + "/talks"}
		room.save(0, "secret")
		s.skipTo(in2027(time.January, 1, 10, 58))
		s.expect(true, "before the talk")
		room.press("secret")
		s.skipTo(in2027(time.January, 1, 10, 59))
		s.expect(true, "during the talk")
		s.expectEnd(in2027(time.January, 1, 11, 0))
		s.call("POST", s.studio+"/release", "", nil)
		for range 4 {
			s.expect(true, "after Go live")
		}
		room.end()
		s.expectReplays(1) // of the time before the talk
	})
}
