package web_test

import (
	"iter"
	"maps"
	"path"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/browser"
)

// withoutKeyframes replaces keyframes with the previous frame while on is set.
func withoutKeyframes(source iter.Seq[encoder.Packet], on *atomic.Bool) iter.Seq[encoder.Packet] {
	return func(yield func(encoder.Packet) bool) {
		var previous []byte
		for p := range source {
			switch {
			case p.IsKeyframe() && on.Load():
				p.Data = previous
			case p.Type == encoder.Video && p.IsFrame():
				previous = p.Data
			}
			if !yield(p) {
				return
			}
		}
	}
}

// announced is true once the studio has announced a text that matches a regular expression.
func announced(pattern string) string { return `announcements.some((a) => ` + pattern + `.test(a))` }

// statusLine is true while the studio's status line contains a text.
func statusLine(text string) string {
	return `document.querySelector('#event-text').textContent.includes(` + quote(text) + `)`
}

const recordAnnouncements = `{
	const place = document.querySelector('#announce');
	window.announcements = [];
	new MutationObserver(() => announcements.push(place.textContent)).observe(place, { childList: true, characterData: true, subtree: true });
}`

// TestStudio creates a stream, reveals its key, goes live and ends it.
func TestStudio(t *testing.T) {
	t.Parallel() // it mostly waits
	// Without ffmpeg, the node leaves it to the studio to capture a thumbnail.
	n := startProcess(t, []string{"PATH="})
	s := setUpServer(t, n.URL(""), n.RTMP).site(t)
	festival := s.root.newStream("Harbour festival", nil)
	var pluggedIn atomic.Bool
	s.rewrite("/api/v1/shoal/capture/devices", func(body object) {
		cards := []object{}
		if pluggedIn.Load() {
			cards = append(cards, object{"id": "mixer", "name": "Mixer"})
		}
		maps.Copy(body["nodes"].([]any)[0].(map[string]any), object{"audio": cards, "video": []any{}, "denied": []any{}})
	})
	p := s.openAs(s.root, browser.Emulation{Width: 1366, Height: 768})
	p.Goto(s.URL + "/studio")
	p.Wait(waitTimeout, `document.querySelectorAll('#lives .row').length === 1 && document.querySelector('#live-channel-row').hidden`)
	var uuid, streamKey string
	setting := func() reply { return s.root.get("/videos/live/" + uuid) }

	t.Run("updates automatically", func(t *testing.T) {
		p.Do(`document.querySelector('#lives [data-uuid="` + festival.uuid + `"] .row-name').focus()`)
		s.root.put("/videos/"+festival.uuid, object{"name": "Harbour festival, the second day"})
		p.Wait(waitTimeout, `document.activeElement.textContent === 'Harbour festival, the second day'`)
	})
	t.Run("create", func(t *testing.T) {
		p.Click("#create-link")
		p.Do(fill("#create-form", map[string]string{"name": "ab"}))
		submit(p, "#create-form")
		p.Wait(waitTimeout, formResult("#create-form", "Enter at least 3 characters."))
		p.Do(fill("#create-form", map[string]string{"name": "Evening on the pier"}))
		p.Click(`#live-privacy [value="5"]`)
		p.Wait(waitTimeout, `!document.querySelector('#live-passwords-row').hidden`)
		submit(p, "#create-form")
		p.Wait(waitTimeout, formResult("#create-form", "This field is required.")+` && document.activeElement.id === 'live-passwords'`)
		p.Do(fill("#create-form", map[string]string{"passwords": "open sesame\nsecond one", "replayPrivacy": "2"}))
		p.Do(`document.querySelector('#live-permanent').click(); document.querySelector('#live-newest').click(); document.querySelector('#live-latency').value = '2'; document.querySelector('[name=rehearsal]:checked').click()`)
		submit(p, "#create-form")
		p.Wait(waitTimeout, `location.pathname.startsWith('/studio/')`)
		uuid = path.Base(browser.Eval[string](p, `location.pathname`))
		streamKey = setting().text("streamKey")
		setting().expect(object{"permanentLive": true, "saveReplay": true, "shoal.takeover": 1, "latencyMode": 2, "replaySettings.privacy": 2})
		s.root.get("/videos/" + uuid).expect(object{"name": "Evening on the pier", "privacy.id": protected})
		if !s.unlocks(uuid, "open sesame") || !s.unlocks(uuid, "second one") {
			t.Error("a password was not saved")
		}
	})
	t.Run("a device is offered once it is plugged in", func(t *testing.T) {
		const card = `document.querySelector('#source-capture')?.parentElement`
		p.Wait(waitTimeout, `document.querySelector('#panel-capture [role=status] .hint') && `+card+`.hidden`)
		saveScreenshot(t, p, "sources-without-device")
		pluggedIn.Store(true)
		p.Wait(waitTimeout, card+`.checkVisibility()`)
	})
	key := `document.querySelector('#stream-key')`
	t.Run("the key is hidden by default", func(t *testing.T) {
		p.Wait(waitTimeout, `document.querySelector('#state').dataset.state === 'waiting' && `+key)
		p.Click("#source-encoder")
		if body := browser.Eval[string](p, `document.body.innerText`); strings.Contains(body, streamKey) {
			t.Error("the key is on the screen")
		}
		p.Do(`document.addEventListener('copy', () => window.copied = String(document.activeElement.value ?? getSelection()))`)
		p.Do(`Object.defineProperty(navigator, 'clipboard', { value: undefined })`) // as on a page without https
		p.Click(".key-field .copy button")
		p.Wait(waitTimeout, `window.copied === `+quote(streamKey))
		p.Click("#show-key")
		p.Wait(waitTimeout, key+`.textContent === `+quote(streamKey))
		p.Click("#show-key")
		p.Wait(waitTimeout, key+`.textContent !== `+quote(streamKey))
	})
	t.Run("regenerate the key", func(t *testing.T) {
		p.Click("#rotate")
		p.Wait(waitTimeout, `document.querySelector('dialog.confirm[open]') && document.activeElement.id === 'confirm-no'`)
		saveScreenshot(t, p, "confirm")
		p.Click("#confirm-no")
		p.Wait(waitTimeout, `!document.querySelector('dialog.confirm')`)
		p.Click("#rotate")
		p.Click("#confirm-yes")
		p.Wait(waitTimeout, `document.querySelector('#rotated').textContent === 'Stream key reset.'`)
		p.Click("#show-key")
		old := streamKey
		if streamKey = setting().text("streamKey"); streamKey == old {
			t.Error("the key has not changed")
		}
		p.Wait(waitTimeout, key+`.textContent === `+quote(streamKey))
	})
	t.Run("settings", func(t *testing.T) {
		p.Click("#tab-settings")
		p.Wait(waitTimeout, `document.querySelector('#live-newest').checked`)
		p.Do(`document.querySelector('#live-refuse').click()`)
		submit(p, "#settings-form")
		p.Wait(waitTimeout, formResult("#settings-form", "Saved."))
		setting().expect(object{"shoal.takeover": 0, "latencyMode": 2, "permanentLive": true})
		p.Click("#tab-source")
	})
	p.Do(recordAnnouncements)
	var noKeyframes atomic.Bool
	stop := s.publishWith(stream{uuid, streamKey}, encoder.Publisher{Source: withoutKeyframes(clip.get(t).Loop(), &noKeyframes), Abort: true})
	t.Run("on the air", func(t *testing.T) {
		s.addViewers(uuid, 3)
		p.Wait(waitTimeout, `document.querySelector('#state').dataset.state === 'live' && `+announced(`/^You are live/`))
		p.Wait(waitTimeout, `document.querySelector('#viewers').textContent === '3 viewers' && /^Recording: .*\d sec, [\d.]+ [kM]B$/.test(document.querySelector('#recording-state').textContent)`)
		p.Wait(waitTimeout, playing+` && `+video+`.muted`)
		p.Wait(waitTimeout, `document.querySelector('.chart-line').getAttribute('d').startsWith('M') && /^Bitrate over the last two minutes: currently \d+ kbit\/s, minimum/.test(document.querySelector('.chart').getAttribute('aria-label'))`)
		p.Wait(waitTimeout, statusLine("The stream is healthy")+` && document.querySelector('#health').checkVisibility()`)
		p.Wait(waitTimeout, `/\d/.test(document.querySelector('#disk-left').textContent) && document.documentElement.scrollHeight <= innerHeight`)
		if !browser.Eval[bool](p, `document.querySelector('#live-permanent').disabled && document.querySelector('#live-save').disabled && !document.querySelector('#live-refuse').disabled`) {
			t.Error("a setting that is locked while live is editable")
		}
	})
	t.Run("a frame is saved as the poster once", func(t *testing.T) {
		const upload = "/poster?auto=1"
		p.Wait(waitTimeout, video+`.played.end(`+video+`.played.length - 1) - `+video+`.played.start(0) > 11`) // two capture intervals
		if s.count(upload) != 0 {
			t.Error("a frame of a password-protected stream was uploaded")
		}
		s.root.put("/videos/"+uuid, object{"privacy": public, "openEarlierPart": true})
		var poster string
		eventually(t, func() string {
			if poster = s.root.get("/shoal/lives/" + uuid).text("poster"); strings.HasSuffix(poster, "-0.jpg") {
				return "no poster was saved"
			}
			return ""
		})
		if data := body(t, get(t, s.base+poster)); len(data) < 2000 || !strings.HasPrefix(data, "\xff\xd8\xff") || s.count(upload) != 1 {
			t.Errorf("%d uploads resulted in %d bytes that should be a JPEG", s.count(upload), len(data))
		}
	})
	t.Run("findings with advice", func(t *testing.T) {
		noKeyframes.Store(true)
		p.Wait(waitTimeout, `/^No keyframe for [\d.]+ s$/.test(document.querySelector('.finding[data-code=no_keyframe] h3').textContent)`)
		p.Wait(waitTimeout, announced(`/^No keyframe for/`)+` && !`+statusLine("healthy"))
		// Only a newer node has findings that this UI does not know.
		s.rewrite("/api/v1/shoal/studio/"+uuid, func(studio object) {
			studio["findings"] = append(studio["findings"].([]any), object{
				"code": "from_the_future", "severity": "warning", "since": time.Now(), "text": "What a later node may find, with its cure.",
			})
		})
		p.Wait(waitTimeout, `document.querySelector('.finding[data-code=from_the_future] h3').textContent === 'What a later node may find, with its cure.'`)
		saveScreenshot(t, p, "desk-troubles")
		p.Do(`{ const s = document.querySelector('#language'); s.value = 'fr'; s.dispatchEvent(new Event('change')); }`)
		p.Wait(waitTimeout, `/^Pas d’image clé depuis \d+(,\d)?\ss$/.test(document.querySelector('.finding[data-code=no_keyframe] h3').textContent)`)
		p.Do(`{ const s = document.querySelector('#language'); s.value = 'en'; s.dispatchEvent(new Event('change')); }`)
		for _, f := range browser.Eval[[]string](p, audit) {
			t.Error(f)
		}
		s.restore()
		noKeyframes.Store(false)
	})
	t.Run("brief node outage", func(t *testing.T) {
		p.Do(`window.trueFetch = fetch; window.fetch = () => Promise.reject(new TypeError('away'))`)
		p.Wait(waitTimeout, statusLine("not responding")+` && !document.querySelector('#content').hidden`)
		p.Do(`window.fetch = trueFetch`)
		p.Wait(waitTimeout, statusLine("You are live"))
	})
	t.Run("break", func(t *testing.T) {
		shown := "/shoal/lives/" + uuid
		p.Click("#break")
		p.Wait(waitTimeout, `document.querySelector('#break-form')`)
		p.Do(fill("#break-form", map[string]string{"message": "Back at <b>nine</b>"}))
		submit(p, "#break-form")
		p.Wait(waitTimeout, statusLine("You are on a break. Viewers see")+` && !document.querySelector('#preview-private').hidden`)
		s.root.get(shown).expect(object{"state": "interrupted", "onBreak": true, "breakMessage": "Back at <b>nine</b>"})
		p.Wait(waitTimeout, contains("#recording-state", "Recording is paused for the break."))
		p.Click("#resume")
		p.Wait(waitTimeout, statusLine("You are live"))
		s.root.get("/videos/live/" + uuid + "/sessions").expect(object{"total": 1})
	})
	t.Run("interrupted", func(t *testing.T) {
		stop()
		p.Wait(waitTimeout, announced(`/^The encoder has stopped/`)+` && document.querySelector('#event').dataset.tone === 'error'`)
		p.Wait(waitTimeout, visible("#source-help"))
		p.Wait(waitTimeout, contains("#state", "Interrupted"))
	})
	t.Run("end", func(t *testing.T) {
		p.Click("#end")
		p.Wait(waitTimeout, `document.querySelector('#confirm-text').textContent.endsWith('you can go live again at any time.')`)
		p.Click("#confirm-yes")
		p.Wait(waitTimeout, `document.querySelector('#state').dataset.state === 'ended' && document.querySelector('#end').hidden`)
		replay := s.root.await("/shoal/lives/"+uuid, "nextRef", anyValue{}).text("nextRef")
		p.Wait(waitTimeout, `document.querySelector('#replay a').pathname === '/w/`+replay+`' && document.querySelector('#summary').checkVisibility()`)
		p.Wait(waitTimeout, `document.querySelector('#problems [data-code=no_keyframe]') && /\d:\d\d/.test(document.querySelector('#summary-duration').textContent)`)
		p.Wait(waitTimeout, `document.querySelector('#trim-timeline').checkVisibility()`)
		for _, f := range browser.Eval[[]string](p, audit) {
			t.Error(f)
		}
		p.Click("#again")
		p.Wait(waitTimeout, `document.querySelector('#encoder').checkVisibility() && document.querySelector('#next a').pathname === '/w/`+replay+`'`)
	})
	expectNoPageErrors(t, p)
}

// TestStudioOfReplay checks that the studio of a one-time stream becomes its summary.
func TestStudioOfReplay(t *testing.T) {
	t.Parallel() // it mostly waits
	s := sharedSite(t)
	owner := s.newUser(roleUser)
	live := owner.newStream("Harbour festival", object{"saveReplay": true})
	stop := s.publishWith(live, encoder.Publisher{Source: headStart(clip.get(t).Loop(), 3*time.Second)})
	p := s.openAs(owner, browser.Emulation{})
	p.Goto(s.URL + "/studio/" + live.uuid)
	p.Wait(waitTimeout, `document.querySelector('#state').dataset.state === 'live'`)
	stop()
	summarized := `document.querySelector('#state').dataset.state === 'replay' && document.querySelector('#replay a').pathname === '/w/` + live.uuid + `' &&
		document.querySelector('#summary').checkVisibility() && !document.querySelector('#encoder').checkVisibility()`
	p.Wait(waitTimeout, summarized)
	saveScreenshot(t, p, "desk-replay")
	for _, page := range []string{"/studio", "/my/videos", "/my/notifications", "/w/" + live.uuid} {
		p.Goto(s.URL + page)
		p.Wait(waitTimeout, visible(".continue-stream"))
		auditPage(t, p, "continue"+strings.ReplaceAll(page, "/", "-"))
	}
	p.Click(".continue-stream")
	p.Wait(waitTimeout, summarized+` && `+visible("#reopen"))
	s.newUser(roleUser).get("/shoal/ended-streams").expect(object{"streams": []any{}})
}
