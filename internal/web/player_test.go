package web_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/chromedp/chromedp/kb"

	"shoal/internal/live/m3u8"
	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/browser"
)

const (
	playing = `document.querySelector('.player[data-phase=playing]') && !document.querySelector('video').paused`
	video   = `document.querySelector('video')`
)

// status is true while the player's overlay and its screen reader announcement show the given text.
func status(text string) string {
	return `document.querySelector('.status[role=status]:not(.quiet) .status-title')?.textContent === ` + quote(text)
}

// awaitPlayback waits until playback has advanced by some seconds.
func awaitPlayback(t *testing.T, p *browser.Page, seconds float64) {
	t.Helper()
	from := browser.Eval[float64](p, video+`.currentTime`)
	p.Wait(waitTimeout, fmt.Sprintf(`%s.currentTime > %g`, video, from+seconds))
}

func TestPlayer(t *testing.T) {
	t.Parallel() // it mostly waits
	s := sharedSite(t)
	live := s.newUser(roleUser).newStream("Harbour festival", nil)
	s.publish(live)
	p := s.open(browser.Emulation{})
	p.Goto(s.URL + "/w/" + live.uuid)
	p.Wait(waitTimeout, playing)
	awaitPlayback(t, p, 0.5)
	paused := video + `.paused`

	t.Run("keys", func(t *testing.T) {
		p.Press("k")
		p.Wait(waitTimeout, paused+` && document.querySelector('.begin:not([hidden])')`)
		saveScreenshot(t, p, "paused")
		p.Press(" ")
		p.Wait(waitTimeout, playing)
		p.Press("m")
		p.Wait(waitTimeout, video+`.muted && document.querySelector('.controls .control:nth-of-type(2)').getAttribute('aria-label') === 'Unmute'`)
		p.Press("m")
		p.Wait(waitTimeout, `!`+video+`.muted`)
		p.Press("i")
		p.Wait(waitTimeout, `!document.querySelector('.panel').hidden`)
		p.Press("i")
		p.Wait(waitTimeout, `document.querySelector('.panel').hidden`)
		p.Press("l")
		p.Wait(waitTimeout, `document.querySelector('.edge.at')?.checkVisibility() === false && `+visible("#badge.live"))
		p.Do(`screen.orientation.lock = async (to) => { window.rotated = to }`) // a desktop cannot rotate
		p.Press("f")
		p.Wait(waitTimeout, `document.fullscreenElement?.id === 'player' && window.rotated === 'landscape'`)
		p.Press("f")
		p.Wait(waitTimeout, `!document.fullscreenElement`)
	})
	t.Run("tab and volume", func(t *testing.T) {
		p.Do(`document.activeElement.blur()`)
		for range 10 {
			p.Press(kb.Tab)
			if browser.Eval[bool](p, `document.activeElement.matches('.volume')`) {
				break
			}
		}
		if got := browser.Eval[string](p, `document.activeElement.className`); got != "volume" {
			t.Fatalf("ten tabs led to %q", got)
		}
		if !browser.Eval[bool](p, `parseFloat(getComputedStyle(document.activeElement).outlineWidth) >= 2`) {
			t.Error("the focus is not visible")
		}
		p.Press(kb.ArrowDown)
		p.Wait(waitTimeout, `Math.abs(`+video+`.volume - 0.95) < 0.001`)
		p.Press(kb.Tab)
		p.Press(kb.ArrowDown)
		p.Wait(waitTimeout, `Math.abs(`+video+`.volume - 0.9) < 0.001`)
	})
	t.Run("space presses the button that has the focus", func(t *testing.T) {
		p.Do(`document.querySelector('.controls .control').focus()`)
		p.Press(" ")
		p.Wait(waitTimeout, paused)
		p.Press(" ")
		p.Wait(waitTimeout, playing)
	})
	t.Run("panel", func(t *testing.T) {
		p.Click(".more-options")
		auditPage(t, p, "player-menu")
		p.Click(`.control[aria-controls=player-panel]`)
		p.Wait(waitTimeout, `[...document.querySelectorAll('.panel dt')].length >= 9 && document.querySelector('.delay-line').getAttribute('points')`)
		stats := browser.Eval[map[string]string](p, `Object.fromEntries([...document.querySelectorAll('.panel dl > div')].map(d => [d.firstChild.textContent, d.lastChild.textContent]))`)
		for name, want := range map[string]string{"Latency": " s", "Buffer": " s", "Stalls": "", "Dropped frames": " of ", "Speed": "×", "Resolution": "640 × 360", "Bitrate": "bit/s", "Codecs": "H.264 · AAC", "Playback mode": "HLS"} {
			if !strings.Contains(stats[name], want) || stats[name] == "" {
				t.Errorf("%s: %q, want something like %q", name, stats[name], want)
			}
		}
		saveScreenshot(t, p, "panel")
		p.Click(`.panel .close`)
		p.Wait(waitTimeout, `document.activeElement.matches('.more-options')`)
	})
	t.Run("audio only", func(t *testing.T) {
		p.Press("a")
		p.Wait(waitTimeout, `document.querySelector('.player.listening')`)
		awaitPlayback(t, p, 0.5)
		if w := browser.Eval[float64](p, video+`.videoWidth`); w != 0 {
			t.Errorf("video of width %v is loaded", w)
		}
		saveScreenshot(t, p, "audio-only")
		p.Press("a")
		p.Wait(waitTimeout, playing+` && `+video+`.videoWidth === 640`)
		awaitPlayback(t, p, 0.5)
	})
	expectNoPageErrors(t, p)
}

// TestPlayerLifecycle keeps one page open through all of a stream's states.
func TestPlayerLifecycle(t *testing.T) {
	t.Parallel() // it mostly waits
	s := sharedSite(t)
	owner := s.newUser(roleUser)
	live := owner.newStream("Harbour festival", object{"permanentLive": true})
	p := s.open(browser.Emulation{})
	p.Goto(s.URL + "/w/" + live.uuid)
	p.Wait(waitTimeout, status("This stream has not started yet"))

	unreliable := encoder.Publisher{Source: clip.get(t).Loop(), Abort: true}
	stop := s.publishWith(live, unreliable)
	p.Wait(waitTimeout, playing)
	awaitPlayback(t, p, 1)

	t.Run("interrupted", func(t *testing.T) {
		stop()
		p.Wait(waitTimeout, status("Stream interrupted"))
		saveScreenshot(t, p, "interrupted")
		if !browser.Eval[bool](p, `document.querySelector('.player').classList.contains('pictured') || `+video+`.seeking`) {
			t.Error("the last frame is no longer shown")
		}
		stop = s.publish(live)
		p.Wait(waitTimeout, playing)
		awaitPlayback(t, p, 1)
	})
	t.Run("a break hides the last frame", func(t *testing.T) {
		hidden := `getComputedStyle(` + video + `).opacity === '0'`
		for _, action := range []string{"play", "pause"} {
			p.Do(`void ` + video + `.` + action + `()`)
			owner.put(roomRoute(live, "break"), object{"message": "One moment"})
			p.Wait(waitTimeout, hidden+" && "+visible(".status")+" && "+contains(".status", "One moment"))
			owner.call(http.MethodDelete, roomRoute(live, "break"), nil)
			p.Wait(waitTimeout, `!(`+contains(".status", "One moment")+`)`)
			if action == "pause" {
				if !browser.Eval[bool](p, hidden) {
					t.Error("a paused player shows the frame again after the break")
				}
				p.Click(".begin")
			}
			p.Wait(waitTimeout, playing+` && !(`+hidden+`)`)
		}
	})
	t.Run("the browser reports an end too early", func(t *testing.T) {
		p.Wait(waitTimeout, video+`.duration === Infinity`)
		// WebKit does this when its buffer runs dry.
		p.Do(`window.oldSource = ` + video + `.currentSrc; ` + video + `.dispatchEvent(new Event('ended'))`)
		if browser.Eval[bool](p, status("This stream has ended")) {
			t.Error("the page says that the stream has ended")
		}
		p.Wait(waitTimeout, playing+` && `+video+`.currentSrc !== oldSource`)
	})
	t.Run("node unreachable", func(t *testing.T) {
		s.fail("/", http.StatusBadGateway)
		p.Wait(waitTimeout, status("Cannot reach the server"))
		s.restore()
		p.Wait(waitTimeout, playing)
		awaitPlayback(t, p, 1)
	})
	t.Run("ended and restarted", func(t *testing.T) {
		stop()
		p.Wait(waitTimeout, status("This stream has ended"))
		saveScreenshot(t, p, "ended")
		stop = s.publishWith(live, unreliable)
		p.Wait(waitTimeout, playing)
		awaitPlayback(t, p, 1)
	})
	t.Run("stream removed", func(t *testing.T) {
		stop()
		owner.call(http.MethodDelete, "/videos/"+live.uuid, nil)
		p.Wait(waitTimeout, status("This stream is no longer available"))
	})
}

// TestMutedAutoplay checks that the player starts muted and offers to unmute if the browser blocks
// autoplay with audio.
func TestMutedAutoplay(t *testing.T) {
	t.Parallel() // it mostly waits
	s := sharedSite(t)
	live := s.newUser(roleUser).newStream("Harbour festival", nil)
	s.publish(live)
	p := browser.Start(t, "autoplay-policy=user-gesture-required").Open(t, browser.Emulation{Width: 360, Height: 640, Phone: true})
	p.Goto(s.URL + "/w/" + live.uuid)
	p.Wait(waitTimeout, playing+` && `+video+`.muted && document.querySelector('.sound-on:not([hidden])')`)
	saveScreenshot(t, p, "silent")
	p.Do(`document.querySelector('.control[aria-controls=player-panel]').click()`)
	p.Wait(waitTimeout, `document.querySelectorAll('.panel dt').length >= 9`)
	saveScreenshot(t, p, "panel-phone")
	if !browser.Eval[bool](p, `(b => b.scrollHeight <= b.clientHeight + 1)(document.querySelector('.panel'))`) {
		t.Error("the statistics overflow the player on a phone")
	}
	p.Press("i")
	p.Click(".sound-on")
	p.Wait(waitTimeout, `!`+video+`.muted && document.querySelector('.sound-on[hidden]')`)

	// An iPhone in Low Power Mode refuses muted playback too. Chromium has no such policy.
	p.AddInitScript(`HTMLVideoElement.prototype.play = () => Promise.reject(new DOMException('', 'NotAllowedError'));
		addEventListener('click', () => delete HTMLVideoElement.prototype.play, true)`)
	p.Reload()
	p.Wait(waitTimeout, video+`?.readyState > 0 && document.querySelector('.begin:not([hidden])')`)
	p.Click(".begin")
	p.Wait(waitTimeout, playing+` && !`+video+`.muted`)
}

// TestAirPlay makes Chromium look like WebKit, which offers AirPlay if a playlist follows the
// MediaSource.
func TestAirPlay(t *testing.T) {
	t.Parallel() // it mostly waits
	s := sharedSite(t)
	live := s.newUser(roleUser).newStream("Harbour festival", nil)
	s.publish(live)
	p := s.open(browser.Emulation{})
	p.AddInitScript(`window.ManagedMediaSource = MediaSource; window.WebKitPlaybackTargetAvailabilityEvent = Event`)
	p.Goto(s.URL + "/w/" + live.uuid)
	offered := func(playlist string) string {
		return playing + ` && !` + video + `.disableRemotePlayback && document.querySelectorAll('video source').length === 2 &&
			document.querySelector('source[src^="blob:"] ~ source[src$="/` + playlist + "?" + m3u8.NoAudioOnlyQuery + `"]')`
	}
	p.Wait(waitTimeout, offered("classic.m3u8"))
	p.Press("a")
	p.Wait(waitTimeout, offered("classic-audio.m3u8"))

	// The test's proxy speaks only HTTP/1.1.
	p.AddInitScript(`Object.defineProperty(PerformanceResourceTiming.prototype, 'nextHopProtocol', {value: 'h2'})`)
	p.Reload()
	p.Wait(waitTimeout, offered("master.m3u8"))
}

// TestEmbeddedPlayer checks that the embedded player waits for a click, as PeerTube's does.
func TestEmbeddedPlayer(t *testing.T) {
	t.Parallel() // it mostly waits
	s := sharedSite(t)
	live := s.newUser(roleUser).newStream("Harbour festival", nil)
	s.publish(live)
	p := s.open(browser.Emulation{Width: 480, Height: 270})
	p.Goto(s.URL + "/videos/embed/" + live.uuid + "?start=10&warningTitle=0&controls=1")
	p.Wait(waitTimeout, `document.querySelector('.begin:not([hidden])') && `+video+`.paused`)
	p.Click(".begin")
	p.Wait(waitTimeout, playing)
	p.Press(kb.ArrowDown)
	p.Wait(waitTimeout, video+`.volume < 1`)
	p.Goto(s.URL + "/videos/embed/" + live.uuid + "?autoplay=true&muted=1")
	p.Wait(waitTimeout, playing+` && `+video+`.muted`)
}
