package web_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"shoal/internal/app/apptest"
	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/browser"
)

const (
	seekBar   = `document.querySelector('#seek')`
	seekLabel = `document.querySelector('.seek-figures').textContent`
	// behind is the displayed distance from the live edge, in seconds.
	behind = seekLabel + `.slice(1).split(':').reduce((m, s) => 60 * m + Number(s))`
)

// seek drags the seek bar.
func seek(p *browser.Page, to string) {
	p.Do(`{ const s = ` + seekBar + `; s.value = String(` + to + `); s.dispatchEvent(new Event('input', { bubbles: true })); s.dispatchEvent(new Event('change', { bubbles: true })); }`)
}

// playLongStream opens a stream that has been running for a minute. stop ends it.
func playLongStream(s *site, emulation browser.Emulation) (p *browser.Page, live stream, stop func()) {
	s.t.Helper()
	live = s.newUser(roleUser).newStream("Harbour festival", object{"saveReplay": true, "description": "0:10 Boats\n0:40 Fish"})
	stop = s.publishWith(live, encoder.Publisher{Source: headStart(clip.get(s.t).Loop(), time.Minute)})
	eventually(s.t, func() string {
		if n := s.root.get("/shoal/studio/" + live.uuid).number("recording.seconds"); n < 58 {
			return fmt.Sprintf("only %d s are recorded", n)
		}
		return ""
	})
	p = s.open(emulation)
	// The page compares the start time with its clock, which must agree with the head start.
	p.AddInitScript(`{ const now = Date.now; Date.now = () => now() + 60_000; }`)
	p.Goto(s.URL + "/w/" + live.uuid)
	return p, live, stop
}

// TestRewind rewinds a stream, returns to the live edge, and switches to the replay when the stream
// ends.
func TestRewind(t *testing.T) {
	t.Parallel() // it mostly waits
	s := sharedSite(t)
	p, _, stop := playLongStream(s, browser.Emulation{})
	p.Wait(waitTimeout, playing+` && !document.querySelector('.seek').hidden && Number(`+seekBar+`.max) >= 55`)
	if n := s.count("/dvr"); n != 0 {
		t.Errorf("%d requests for the recording at the live edge", n)
	}

	t.Run("rewind into the recording", func(t *testing.T) {
		seek(p, seekBar+`.max - 40`)
		p.Wait(waitTimeout, `/^−0:(39|4\d)$/.test(`+seekLabel+`)`)
		p.Wait(waitTimeout, playing+` && document.querySelector('.edge:not(.at)')`)
		awaitPlayback(t, p, 1)
		if n := s.count("/dvr"); n == 0 {
			t.Error("the recording was not requested")
		}
		if announcement := browser.Eval[string](p, seekBar+`.getAttribute('aria-valuetext')`); !strings.Contains(announcement, "4") || !strings.Contains(announcement, "behind live, ") {
			t.Errorf("announced position = %q", announcement)
		}
		saveScreenshot(t, p, "dvr")
	})
	t.Run("stays behind live", func(t *testing.T) {
		awaitPlayback(t, p, 3)
		p.Wait(waitTimeout, behind+` >= 39`) // a stall only adds to the distance
	})
	t.Run("keys", func(t *testing.T) {
		before := browser.Eval[float64](p, behind)
		p.Press("j")
		p.Wait(waitTimeout, fmt.Sprintf(`%s && %s >= %g`, playing, behind, before+8))
		p.Do(seekBar + `.focus()`)
		before = browser.Eval[float64](p, behind)
		p.Do(`document.activeElement.dispatchEvent(new KeyboardEvent('keydown', { key: 'ArrowRight', bubbles: true, cancelable: true }))`)
		p.Wait(waitTimeout, fmt.Sprintf(`%s && %s < %g`, playing, behind, before-1))
	})
	t.Run("a short pause keeps the position", func(t *testing.T) {
		p.Press("k")
		p.Wait(waitTimeout, video+`.paused`)
		p.Press("k")
		p.Wait(waitTimeout, playing+` && `+behind+` >= 40`)
	})
	t.Run("return to live", func(t *testing.T) {
		p.Click(".edge")
		p.Wait(waitTimeout, playing+` && document.querySelector('.edge.at') && `+seekLabel+` === ''`)
		before := s.count("/dvr")
		awaitPlayback(t, p, 3)
		if n := s.count("/dvr"); n != before {
			t.Errorf("%d more requests for the recording", n-before)
		}
	})
	t.Run("a rewound viewer continues in the replay", func(t *testing.T) {
		seek(p, seekBar+`.max - 30`)
		p.Wait(waitTimeout, playing+` && document.querySelector('.edge:not(.at)')`)
		awaitPlayback(t, p, 1)
		at := browser.Eval[float64](p, seekBar+`.valueAsNumber`)
		stopped := time.Now()
		stop()
		p.Wait(waitTimeout, `document.querySelector('.player.replaying') && document.querySelector('#badge').textContent === 'Replay' && `+playing)
		now := browser.Eval[float64](p, video+`.currentTime`)
		if now < at-12 || now > at+12+time.Since(stopped).Seconds() {
			t.Errorf("continued at %.1f s, want about %.1f s", now, at)
		}
		awaitPlayback(t, p, 1)
	})
}

// TestReplayAfterLive checks that a stream's page switches to its replay automatically.
func TestReplayAfterLive(t *testing.T) {
	t.Parallel() // it mostly waits
	s := sharedSite(t)
	p, live, stop := playLongStream(s, browser.Emulation{Width: 360, Height: 740, Phone: true})
	p.Wait(waitTimeout, playing)
	awaitPlayback(t, p, 1)
	if browser.Eval[bool](p, `document.querySelector('#download') !== null`) {
		t.Error("a live stream offers a download")
	}

	stop()
	p.Wait(waitTimeout, `document.querySelector('.player[data-phase=offered]') && document.querySelector('.begin:not([hidden])') && document.querySelector('#download')`)
	p.Wait(waitTimeout, status("This stream has ended"))
	saveScreenshot(t, p, "offered")
	if n := s.count(s.root.get("/shoal/lives/" + live.uuid).text("vodUrl")); n != 0 {
		t.Error("the replay was loaded before the viewer started it")
	}
	p.Click(".begin")
	p.Wait(waitTimeout, playing+` && document.querySelector('.player.replaying')`)
	awaitPlayback(t, p, 0.5)

	t.Run("seek", func(t *testing.T) {
		p.Wait(waitTimeout, `/^0:0\d \/ [1-9]:\d\d$/.test(`+seekLabel+`)`)
		seek(p, "50")
		p.Wait(waitTimeout, playing+` && `+video+`.currentTime >= 50 && /^0:5\d \/ /.test(`+seekLabel+`)`)
		p.Do(`document.activeElement.blur()`)
		p.Press("j")
		p.Wait(waitTimeout, video+`.currentTime < 48`)
		p.Press("l")
		p.Wait(waitTimeout, video+`.currentTime >= 50`)
		saveScreenshot(t, p, "replay")
	})
	t.Run("chapters", func(t *testing.T) {
		p.Do(`document.querySelector('#description a[href="?start=40"]').click()`)
		p.Wait(waitTimeout, video+`.currentTime >= 40 && `+video+`.currentTime < 48 && `+playing)
	})
	t.Run("speed", func(t *testing.T) {
		p.Press(">")
		p.Wait(waitTimeout, video+`.playbackRate === 1.25 && document.querySelector('#speed').value === '1.25'`)
		p.Do(`{ const s = document.querySelector('#speed'); s.value = '2'; s.dispatchEvent(new Event('change')); }`)
		p.Wait(waitTimeout, video+`.playbackRate === 2`)
	})
	t.Run("play to the end and restart", func(t *testing.T) {
		seek(p, seekBar+`.max - 1`)
		p.Wait(waitTimeout, video+`.ended && document.querySelector('.begin:not([hidden])')`)
		p.Click(".begin")
		p.Wait(waitTimeout, playing+` && `+video+`.currentTime < 20`)
	})
	for _, f := range browser.Eval[[]string](p, audit) {
		t.Error(f)
	}
	expectNoPageErrors(t, p)
}

func TestReplayOfPermanentLive(t *testing.T) {
	t.Parallel() // it mostly waits
	cfg := apptest.Config(t, serverFlags...)
	start := func() (s *site, stop func()) {
		n := apptest.Start(t, cfg)
		return setUpServer(t, n.URL, n.Addr("rtmp").String()).site(t), n.Stop
	}
	s, stop := start()
	live, once := s.root.newStream("Town council", object{"permanentLive": true, "saveReplay": true}), s.root.newStream("Regatta", nil)
	sendAtOnce(t, s.rtmp, live.key, 3*time.Second)
	sendAtOnce(t, s.rtmp, once.key, time.Second)
	s.root.await("/videos/"+once.uuid, "state.id", 5) // ended
	sessions := s.root.await("/videos/live/"+live.uuid+"/sessions", "data.0.replayVideo.uuid", anyValue{})
	p := s.open(browser.Emulation{})
	p.Goto(s.URL + "/w/" + live.uuid)
	p.Wait(waitTimeout, `!document.querySelector('#next').hidden && document.querySelector('#next-link').pathname === `+quote("/w/"+sessions.text("data.0.replayVideo.uuid")))

	// The page never says both that a stream has ended and that it has not started, even when a
	// restart has made the node forget the broadcast.
	p.Goto("about:blank")
	stop()
	s, _ = start()
	p.Goto(s.URL + "/w/" + live.uuid)
	p.Wait(waitTimeout, `/Last live/.test(document.body.innerText) && /Watch the replay/.test(document.body.innerText) && !/not started/i.test(document.body.innerText)`)
	p.Goto(s.URL + "/w/" + once.uuid)
	p.Wait(waitTimeout, `/Ended/.test(document.body.innerText) && !/not started/i.test(document.body.innerText)`)
}

// TestAudience checks that a playing page reports views under its own session ID, and that an idle
// page reports none.
func TestAudience(t *testing.T) {
	t.Parallel() // it mostly waits
	s := sharedSite(t)
	live := s.newUser(roleUser).newStream("Harbour festival", nil)
	s.publish(live)
	p := s.open(browser.Emulation{})
	var mu sync.Mutex
	var sessions []string
	s.intercept("/api/v1/videos/"+live.uuid+"/views", func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		var view struct{ SessionID string }
		if json.Unmarshal(body, &view) == nil {
			mu.Lock()
			sessions = append(sessions, view.SessionID)
			mu.Unlock()
		}
		r.Body = io.NopCloser(bytes.NewReader(body))
		s.node.ServeHTTP(w, r)
	})
	await := func(n int) (names []string) {
		eventually(t, func() string {
			mu.Lock()
			defer mu.Unlock()
			if names = slices.Clone(sessions); len(names) < n {
				return fmt.Sprintf("%d views were reported, want %d", len(names), n)
			}
			return ""
		})
		return names
	}
	p.Goto(s.URL + "/w/" + live.uuid)
	p.Wait(waitTimeout, playing)
	names := await(2)
	if names[0] != names[1] || len(names[0]) < 16 {
		t.Errorf("session IDs = %q", names)
	}
	s.anonymous.await("/shoal/lives/"+live.uuid, "viewers", 1)
	p.Reload()
	eventually(t, func() string {
		if all := await(3); all[len(all)-1] == names[0] {
			return "the session ID survived a reload"
		}
		return ""
	})
	p.Goto(s.URL + "/about")
	other := sharedSite(t) // its proxy sees only this page's requests
	idle := other.open(browser.Emulation{Width: 480, Height: 270})
	idle.Goto(other.URL + "/videos/embed/" + live.uuid)
	idle.Wait(waitTimeout, `document.querySelector('.begin:not([hidden])')`)
	if n := other.count("/views"); n > 0 {
		t.Errorf("an idle player reported %d views", n)
	}
}

// TestGate checks that only authorized viewers can watch restricted streams.
func TestGate(t *testing.T) {
	t.Parallel() // it mostly waits
	s := sharedSite(t)
	owner := s.newUser(roleUser)
	live := owner.newStream("Harbour festival", object{"privacy": protected, "videoPasswords": []string{"open sesame"}})
	s.publish(live)
	b := browser.Shared(t)

	t.Run("password", func(t *testing.T) {
		p := b.Open(t, browser.Emulation{Width: 360, Height: 740, Phone: true})
		p.Goto(s.URL + "/w/" + live.uuid)
		p.Wait(waitTimeout, `document.querySelector('#gate-form') && document.querySelector('#player').hidden`)
		saveScreenshot(t, p, "gate")
		for _, f := range browser.Eval[[]string](p, audit) {
			t.Error(f)
		}
		if n := s.count(mediaPath); n != 0 {
			t.Errorf("%d media requests, want 0", n)
		}
		submit(p, "#gate-form")
		p.Wait(waitTimeout, formResult("#gate-form", "This field is required."))
		p.Do(fill("#gate-form", map[string]string{"password": "open pumpkin"}))
		submit(p, "#gate-form")
		p.Wait(waitTimeout, formResult("#gate-form", "Incorrect password."))
		p.Do(fill("#gate-form", map[string]string{"password": "open sesame"}))
		submit(p, "#gate-form")
		p.Wait(waitTimeout, playing+` && document.querySelector('#gate').hidden && document.querySelector('#name').textContent === 'Harbour festival'`)
		for _, r := range p.Requests() {
			if strings.Contains(r, ".m3u8") && !strings.Contains(r, "videoFileToken=") {
				t.Errorf("without the token: %s", r)
			}
		}
		p.Reload()
		p.Wait(waitTimeout, playing)
		embed := b.Open(t, browser.Emulation{Width: 480, Height: 400})
		embed.Goto(s.URL + "/videos/embed/" + live.uuid)
		embed.Wait(waitTimeout, `document.querySelector('#gate-form')`)
	})
	t.Run("internal", func(t *testing.T) {
		owner.put("/videos/"+live.uuid, object{"privacy": internal})
		p := b.Open(t, browser.Emulation{})
		p.Goto(s.URL + "/w/" + live.uuid)
		p.Wait(waitTimeout, `document.querySelector('#gate-login')`)
		p.Do(`{ const f = document.createElement('iframe'); f.src = '/videos/embed/` + live.uuid + `'; document.body.append(f); }`)
		p.Wait(waitTimeout, `(a => a.getAttribute('href') === '/w/`+live.uuid+`' && a.target === '_blank')(document.querySelector('iframe').contentDocument.querySelector('#gate-login'))`)
		awaitNavigation(t, p, s.URL+"/login?next=%2Fw%2F"+live.uuid, func() { p.Click("#gate-login") })
		p.Wait(waitTimeout, `document.querySelector('.reveal')`)
		p.Do(fill("#login-form", map[string]string{"username": "root", "password": password}))
		awaitNavigation(t, p, s.URL+"/w/"+live.uuid, func() { submit(p, "#login-form") })
		p.Wait(waitTimeout, playing)
	})
}
