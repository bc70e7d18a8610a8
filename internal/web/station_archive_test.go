package web_test

import (
	"path/filepath"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/mediacheck"
)

// TestStationArchivePage downloads two broadcasts as one file, makes them an episode, and sets the days to keep.
func TestStationArchivePage(t *testing.T) {
	t.Parallel()
	s := sharedSite(t)
	me := s.newUser(roleUser)
	live := me.newStream("Harbor Radio", object{"permanentLive": true, "saveReplay": true})
	api := "/shoal/lives/" + live.uuid
	me.put(api+"/station", object{})
	broadcastFor := func(length time.Duration) {
		stop := s.publish(live)
		time.Sleep(length) // the archive goes by the clock
		stop()
	}
	broadcastFor(3 * time.Second)
	time.Sleep(4 * time.Second) // the gap
	broadcastFor(3 * time.Second)
	me.await("/users/me/videos?isLive=false", "total", 2)

	p := s.openAs(me, browser.Emulation{Width: 1366, Height: 900})
	saved := p.SaveDownloads()
	p.Goto(s.URL + "/station/on-air")
	p.Wait(waitTimeout, `document.querySelector("#recordings a")`)
	p.Click("#recordings a")
	p.Wait(waitTimeout, `document.querySelector("#archive-keep") && document.querySelector("#archive-gaps")`)
	p.Wait(waitTimeout, contains("#archive-summary", "A download skips the gaps.")+" && "+contains("#archive-gaps", "off the air"))

	p.Click("#archive-downloads button")
	eventually(t, func() string {
		names, err := filepath.Glob(filepath.Join(saved, "Harbor Radio 2*.mp4"))
		assert.NoError(t, err)
		if len(names) == 0 {
			return "no file was saved"
		}
		length, warnings, err := mediacheck.Duration(t.Context(), names[0])
		assert.NoError(t, err)
		if warnings != "" || length < 5*time.Second {
			t.Errorf("the file lasts %v: %s", length, warnings)
		}
		return ""
	})

	p.Do(fill("#archive-episode", map[string]string{"title": "<b>Election night</b>"}))
	submit(p, "#archive-episode")
	p.Wait(waitTimeout, contains("#archive-episodes", "“<b>Election night</b>” is ready, and private"))
	me.get("/users/me/videos?isLive=false&search=Election").expect(object{"total": 1, "data.0.privacy.id": 3})

	p.Do(fill("#archive-keep", map[string]string{"days": "3650"}))
	submit(p, "#archive-keep")
	p.Wait(waitTimeout, formResult("#archive-keep", "Saved.")+" && "+contains("#archive-forecast", "fewer than you want to keep"))
	me.get(api + "/archive").expect(object{"value.days": 3650})
	auditSizes(t, p, "station-archive")

	// The shared site must not keep the alert.
	p.Do(fill("#archive-keep", map[string]string{"days": ""}))
	submit(p, "#archive-keep")
	p.Wait(waitTimeout, formResult("#archive-keep", "Saved.")+" && !"+contains("#archive-forecast", "fewer"))
	p.Do(fill("#archive-range", map[string]string{"to": "2001-01-01T11:00"}))
	p.Wait(waitTimeout, contains("#archive-summary", "Enter an end that is after the start")+" && !"+visible("#archive-episode"))
	p.Do(fill("#archive-range", map[string]string{"from": "2001-01-01T10:00"}))
	p.Wait(waitTimeout, contains("#archive-summary", "nothing from this time")+` && !document.querySelector("#archive-downloads button")`)
}
