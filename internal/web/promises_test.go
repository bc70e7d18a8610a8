package web_test

import (
	"fmt"
	"net"
	"net/http"
	"testing"

	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
)

// chip is true while the studio's strip shows a check in a state.
func chip(check, state string) string {
	return visible(fmt.Sprintf("#promises [data-check=%s][data-status=%s]", check, state))
}

func titleContains(text string) string { return `document.title.includes(` + quote(text) + `)` }

// setBackground tells a page that its tab is hidden or shown. The headless browser has no real tabs.
func setBackground(p *browser.Page, isHidden bool) {
	state := "visible"
	if isHidden {
		state = "hidden"
	}
	p.Do(`Object.defineProperty(document, 'visibilityState', { value: ` + quote(state) + `, configurable: true });
		document.dispatchEvent(new Event('visibilitychange'))`)
}

// refusingTarget returns a restream target that closes every connection.
func refusingTarget(t *testing.T) object {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	assert.NoError(t, err)
	t.Cleanup(func() { listener.Close() })
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			conn.Close()
		}
	}()
	return object{"url": "rtmp://" + listener.Addr().String() + "/live", "key": "key"}
}

// TestPromiseStrip follows a refused restream through the studio, the lists and the summary.
func TestPromiseStrip(t *testing.T) {
	t.Parallel() // it mostly waits
	const (
		problem = "The restream of “Main hall” to 127.0.0.1"
		card    = "#promise-problems [data-code=restream_failed]"
	)
	laptop := browser.Emulation{Width: 1366, Height: 768}
	s := ownSite(t)
	hall := s.root.newStream("Main hall", object{"permanentLive": true, "saveReplay": true})
	checks := "/api/v1/shoal/studio/" + hall.uuid + "/checks"
	stop := s.publishWith(hall, encoder.Publisher{Source: clip.get(t).Loop(), Abort: true})
	p := s.openAs(s.root, laptop)
	p.Goto(s.URL + "/studio/" + hall.uuid)
	p.Wait(waitTimeout, statusLine("The stream is healthy")+" && "+chip("source", "good")+" && "+chip("recording", "good"))
	p.Wait(waitTimeout, `document.title.startsWith('Main hall')`)
	p.Do(recordAnnouncements)

	t.Run("a refused restream", func(t *testing.T) {
		s.root.put("/shoal/lives/"+hall.uuid+"/restream", object{"targets": []object{refusingTarget(t)}})
		p.Wait(waitTimeout, chip("restream", "checking")+" && "+statusLine("still checking"))
		p.Wait(waitTimeout, chip("restream", "failed")+" && "+contains("#event-problem", problem)+" && "+titleContains(problem))
		p.Wait(waitTimeout, contains(card, "Check the target’s key")+" && "+contains(card, "Since")+" && "+announced(`/^The restream/`))
		p.Wait(waitTimeout, visible(card+` a[href$="problem.restream_failed"]`))
		p.Wait(waitTimeout, `document.querySelectorAll('.finding:is([data-code^=restream], [data-problem^=restream])').length === 1`)
		p.Wait(waitTimeout, `document.documentElement.scrollHeight <= innerHeight`)
		auditPage(t, p, "promises-laptop")

		p.Click(card + " .open-panel")
		p.Wait(waitTimeout, `document.activeElement.matches('#panel-restream[open] > summary')`)
		p.Click("#panel-restream > summary")
		p.Wait(waitTimeout, visible("#panel-restream:not([open]) > summary [data-status=failed]"))
		p.Wait(waitTimeout, "!"+contains("#panel-restream > summary", "Off"))
		p.Emulate(browser.Emulation{Width: 1366, Height: 768, Dark: true})
		auditPage(t, p, "promises-panel-dark")

		p.Emulate(browser.Emulation{Width: 390, Height: 844, Dark: true})
		auditPage(t, p, "promises-phone-dark")
		p.Click("#promises [data-check=restream]")
		p.Wait(waitTimeout, `document.activeElement.matches(`+quote(card)+`)`)
		p.Emulate(browser.Emulation{Width: 390, Height: 844})
		auditPage(t, p, "promises-phone-problem")
		p.Emulate(laptop)
		if n := browser.Eval[int](p, `announcements.filter((a) => a.startsWith('The restream')).length`); n != 1 {
			t.Errorf("the problem was announced %d times", n)
		}
	})

	rooms := s.openAs(s.root, laptop)
	t.Run("lists", func(t *testing.T) {
		french := s.openAs(s.root, browser.Emulation{Language: "fr"})
		french.Goto(s.URL + "/studio")
		french.Wait(waitTimeout, contains("#lives", "La retransmission de")+" && "+contains("#lives", "vers 127.0.0.1"))
		french.Goto(s.URL + "/admin/overview")
		french.Wait(waitTimeout, contains(`[data-problem=restream_failed] a[href="/studio/`+hall.uuid+`"]`, "vers 127.0.0.1"))
		rooms.Goto(s.URL + "/my/monitor")
		rooms.Wait(waitTimeout, contains("#monitor-rooms", problem)+" && "+titleContains(problem))
		auditPage(t, rooms, "promises-rooms")
	})

	t.Run("a check that the page does not know", func(t *testing.T) {
		s.rewrite(checks, func(reply object) {
			reply["checks"] = append(reply["checks"].([]any),
				object{"check": "stage_lights", "state": "bad", "reason": "lights_out", "text": "The lights are out.", "seconds": 1},
				object{"check": "interpreter", "state": "bad", "item": "fr", "label": "fr", "reason": "unheard", "seconds": 1},
			)
		})
		defer s.restore()
		p.Wait(waitTimeout, contains("#promises", "stage lights: failed")+" && "+contains("#promise-problems", "The lights are out."))
		p.Wait(waitTimeout, contains("#panel-languages > summary", "French: not heard"))
	})

	t.Run("no answer is not good", func(t *testing.T) {
		const isUnknown = `!document.querySelector('#promises .promise:not([data-status=unknown])')`
		s.fail(checks, http.StatusInternalServerError)
		p.Wait(waitTimeout, chip("source", "unknown")+" && "+isUnknown+" && "+contains("#findings", problem))
		s.restore()
		p.Wait(waitTimeout, chip("source", "good"))
		release := make(chan struct{})
		s.intercept(checks, func(w http.ResponseWriter, _ *http.Request) {
			<-release
			w.WriteHeader(http.StatusServiceUnavailable)
		})
		defer s.restore()
		defer close(release)
		p.Wait(waitTimeout, chip("source", "unknown")+" && "+isUnknown)
	})

	t.Run("dismiss", func(t *testing.T) {
		p.Wait(waitTimeout, visible(card+" .dismiss"))
		p.Click(card + " .dismiss")
		p.Wait(waitTimeout, chip("restream", "dismissed")+" && "+statusLine("healthy")+` && document.title.startsWith('Main hall')`)
		rooms.Wait(waitTimeout, `document.title.startsWith('All rooms')`)
	})

	t.Run("an interruption in the background", func(t *testing.T) {
		setBackground(p, true)
		setBackground(rooms, true)
		stop()
		p.Wait(waitTimeout, titleContains("⚠ No source is connected"))
		rooms.Wait(waitTimeout, titleContains("⚠ Main hall · No source is connected"))
		setBackground(p, false)
		p.Wait(waitTimeout, chip("source", "failed"))
		auditPage(t, p, "promises-interrupted")
	})

	t.Run("summary", func(t *testing.T) {
		p.Click("#end")
		p.Click("#confirm-yes")
		p.Wait(waitTimeout, contains("#problems [data-code=restream_failed]", problem)+" && !"+visible("#promises"))
		p.Wait(waitTimeout, `document.title.startsWith('Main hall')`)
	})
}
