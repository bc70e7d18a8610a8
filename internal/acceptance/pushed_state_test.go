//go:build linux

//shoal:test playback

package acceptance

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

// countSockets makes a page count its WebSockets, and their messages in both directions.
const countSockets = `window.sockets = 0, window.socketMessages = 0;
	window.WebSocket = class extends WebSocket {
		constructor(...args) {
			super(...args);
			sockets++;
			this.addEventListener('message', () => socketMessages++);
		}
		send(data) {
			socketMessages++;
			super.send(data);
		}
	}`

func playerPhaseIs(phase string) string {
	return fmt.Sprintf(`!!document.querySelector('.player[data-phase=%s]')`, phase)
}

func elementShows(selector, text string) string {
	return fmt.Sprintf(`!!document.querySelector(%q)?.innerText.includes(%q)`, selector, text)
}

// checkTraffic limits a page's requests and socket messages per minute. The short form watches for
// 10 s, which can hold one of each periodic message.
func checkTraffic(h *site, p *browser.Page, when string, limit int) {
	h.Helper()
	window := testenv.Scale(10*time.Second, time.Minute)
	messages := func() int { return browser.Eval[int](p, `sockets + socketMessages`) }
	h.waitFor("the page is quiet "+when, func() bool {
		before := len(p.Requests()) + messages()
		h.sleep(1500 * time.Millisecond)
		return len(p.Requests())+messages() == before
	})
	earlierRequests, earlierMessages := len(p.Requests()), messages()
	h.sleep(window)
	requests, exchanged := p.Requests()[earlierRequests:], messages()-earlierMessages
	h.Logf("%s, in %v: %d socket messages and %d requests %q", when, window, exchanged, len(requests), requests)
	if window < time.Minute { // hls.js loads only once, so it must not be multiplied
		requests = slices.DeleteFunc(requests, func(url string) bool { return strings.Contains(url, "/assets/") })
	}
	if rate := (len(requests) + exchanged) * int(time.Minute/window); rate > limit {
		h.Errorf("%d requests and socket messages per minute %s, want at most %d", rate, when, limit)
	}
}

// pushedStart is a guest's page whose stream has started after a countdown.
type pushedStart struct {
	page  *browser.Page
	video video
	talks string // the route of the stream's talks
}

// startFromCountdown creates a stream, and checks that its guest plays it on the socket of the
// countdown. It returns an error if the player falls back, as it may on a busy machine.
func startFromCountdown(h *site, chromium *browser.Browser) (pushedStart, error) {
	v, in := h.createLive("Main hall", map[string]any{
		"rehearsal": true, "absenceTimeout": 900, "privacy": 5, "videoPasswords": []string{"sesame"},
		"schedules": []any{map[string]any{"startAt": time.Now().Add(time.Hour)}},
	})
	route, studio := "/api/v1/shoal/lives/"+v.UUID, "/api/v1/shoal/studio/"+v.UUID
	talks := h.saveTalks(v.UUID)
	var link struct{ Fragment string }
	h.mustCall(http.MethodGet, route+"/access-link", nil, &link)
	stop := runPublisher(h.T, &encoder.Publisher{URL: in.address(), Source: clip(h.T, "25 small").Loop()})
	p := chromium.Open(h.T, browser.Emulation{Width: 390, Height: 700})
	p.AddInitScript(countSockets)
	p.AddInitScript(`window.playerLog = []; console.info = (...words) => playerLog.push(words.join(' '))`)
	p.Goto(insecure(h.node.URL("/w/"+v.UUID)) + link.Fragment)
	p.Wait(waitTimeout, elementShows(".countdown-time", ":")+" && "+elementShows(".talk-current", "one"))
	checkTraffic(h, p, "in the countdown", 12)

	earlier := len(p.Requests())
	p.Do(`sockets = 0`)
	h.mustCall(http.MethodPost, studio+"/release", nil, nil)
	p.Wait(waitTimeout, playsAnything)
	opened := browser.Eval[int](p, `sockets`)
	// The player opens another socket if a poll overtakes the push, or after a recovery, which also polls.
	polled := strings.Contains(strings.Join(p.Requests()[earlier:], " "), route+"?")
	h.Logf("at the start: %d new sockets; status polled: %v; %q", opened, polled, browser.Eval[[]string](p, `playerLog`))
	if !browser.Eval[bool](p, playsOver("WebSocket")) {
		p.Goto("about:blank")
		stop()
		return pushedStart{}, errors.New("the player fell back")
	}
	if opened > 0 && !polled {
		h.Error("playback does not use the socket of the countdown")
	}
	return pushedStart{page: p, video: v, talks: talks}, nil
}

// TestPushedState follows a guest with an access link from the countdown to the end.
func TestPushedState(t *testing.T) {
	parallelHeavy(t, 35*time.Second)
	h := newSite(t, node.Options{Args: withMoQ()})
	chromium := browser.StartLowCPU(t, "host-resolver-rules=MAP shoal.test 127.0.0.1")
	var start pushedStart
	assert.Retry(t, playerAttempts, "play on the socket of the countdown", func() (err error) {
		start, err = startFromCountdown(h, chromium)
		return err
	})
	p, v, talks := start.page, start.video, start.talks
	route, studio := "/api/v1/shoal/lives/"+v.UUID, "/api/v1/shoal/studio/"+v.UUID
	h.mustCall(http.MethodPut, talks+"/now", map[string]any{"talk": "one"}, nil)
	p.Wait(waitTimeout, elementShows(".talk-current", "two")+" && "+elementShows("#viewers", "1"))

	h.mustCall(http.MethodPut, route+"/break", map[string]any{"message": "Back after coffee"}, nil)
	p.Wait(waitTimeout, playerPhaseIs("interrupted")+" && "+elementShows(".player", "Back after coffee"))
	if log := browser.Eval[string](p, `playerLog.join()`); strings.Contains(log, "failed") {
		assert.LogRetry(t, "keep the socket in the break", log)
		p.Reload()
		p.Wait(waitTimeout, playerPhaseIs("interrupted"))
	}
	checkTraffic(h, p, "in the break", 40)
	keepScreenshot(t, "pushed-break.png", p)
	h.resume(v.UUID)
	p.Wait(waitTimeout, playsAnything)

	h.mustCall(http.MethodPost, studio+"/end", nil, nil)
	p.Wait(waitTimeout, playerPhaseIs("ended")+" || "+playerPhaseIs("waiting"))
	h.awaitMetricValue("shoal_moq_waiting_sessions", 1)
	h.mustCall(http.MethodPut, "/api/v1/videos/"+v.UUID, map[string]any{"privacy": 3, "name": "Board meeting"}, nil)
	p.Wait(waitTimeout, playerPhaseIs("login"))
	h.awaitMetricValue("shoal_moq_waiting_sessions", 0)
	if browser.Eval[bool](p, `document.documentElement.textContent.includes('Board meeting')`) {
		t.Error("the guest has received the private stream's name")
	}

	p.Goto("about:blank")
	h.awaitMetricValue("shoal_audience_viewers", 0)
	checkWithoutSockets(h, p)
}

// checkWithoutSockets checks that polling starts playback where WebSockets fail, and that a guest
// stops counting in the room that they leave.
func checkWithoutSockets(h *site, p *browser.Page) {
	stage, in := h.createLive("Stage", nil)
	workshop, _ := h.createLive("Workshop", nil)
	p.AddInitScript(`window.WebSocket = class extends WebSocket { constructor() { super('ws://' + location.host + '/healthz') } }`)
	p.Goto(insecure(h.node.URL("/w/" + stage.UUID)))
	p.Wait(waitTimeout, playerPhaseIs("waiting"))
	runPublisher(h.T, &encoder.Publisher{URL: in.address(), Source: clip(h.T, "25 small").Loop()})
	p.Wait(waitTimeout, playsAnything)
	h.awaitMetricValue("shoal_audience_viewers", 1)
	counted := time.Now()
	p.Goto(insecure(h.node.URL("/w/" + workshop.UUID)))
	h.awaitMetricValue("shoal_audience_viewers", 0)
	if took := time.Since(counted); took > 10*time.Second {
		h.Errorf("the guest counted for another %v, until their report expired", took)
	}
}
