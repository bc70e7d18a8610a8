package web_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	process "shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

// runningDemo is a "shoal demo" process.
type runningDemo struct {
	t       *testing.T
	output  string
	url     string
	secret  string
	browser *browser.Browser
}

// startDemo runs the demo without ffmpeg. When the test ends, it checks that Ctrl-C leaves no data.
func startDemo(t *testing.T, flags ...string) *runningDemo {
	d := &runningDemo{t: t}
	d.browser = browser.StartLowCPU(t, browser.WithoutMDNS, "allow-loopback-in-peer-connection", "mute-audio",
		"use-fake-ui-for-media-stream", "use-fake-device-for-media-stream=fps=5",
		"host-resolver-rules=MAP shoal.example 127.0.0.1", "no-proxy-server")
	stdout, err := os.Create(filepath.Join(t.TempDir(), "stdout"))
	assert.NoError(t, err)
	defer stdout.Close()
	data := t.TempDir()
	args := []string{"demo", "--http", "127.0.0.1:0", "--rtmp", "127.0.0.1:0", "--cluster.listen", "127.0.0.1:0"}
	args = append(args, "--log.level", "info") // to explain a failure
	cmd := exec.CommandContext(t.Context(), process.Binary(t), append(args, flags...)...)
	cmd.Env = []string{"PATH=" + data, "HOME=" + data, "TMPDIR=" + data}
	cmd.Stdout, cmd.Stderr = stdout, t.Output()
	cmd.SysProcAttr = testenv.KillWithParent()
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	cmd.WaitDelay = waitTimeout
	began := time.Now()
	assert.NoError(t, cmd.Start())
	t.Cleanup(func() {
		if err := cmd.Wait(); !errors.Is(err, context.Canceled) {
			t.Errorf("the demo exited with %v", err)
		}
		if left, _ := os.ReadDir(data); len(left) > 0 {
			t.Errorf("the demo left %v", left)
		}
	})

	ctx, cancel := context.WithTimeout(t.Context(), 2*waitTimeout)
	defer cancel()
	err = assert.Await(ctx, "the demo prints its links", func() error {
		text, _ := os.ReadFile(stdout.Name())
		d.output = string(text)
		if !strings.Contains(d.output, "Ctrl-C") {
			return fmt.Errorf("output %q", text)
		}
		return nil
	})
	assert.NoError(t, err)
	t.Logf("the demo started in %v", time.Since(began))
	d.url, d.secret, _ = strings.Cut(d.printed("Start here:"), "/demo/start#")
	return d
}

// printed returns the value that the demo printed after a label.
func (d *runningDemo) printed(label string) string {
	d.t.Helper()
	m := regexp.MustCompile(label + ` +(\S+)`).FindStringSubmatch(d.output)
	if m == nil {
		d.t.Fatalf("no %q in:\n%s", label, d.output)
	}
	return m[1]
}

// demoScreen is small unless screenshots are wanted, because drawing video takes most of the time.
func demoScreen() browser.Emulation {
	if *shots != "" {
		return browser.Emulation{Width: 1366, Height: 768}
	}
	return browser.Emulation{Width: 390, Height: 768}
}

func (d *runningDemo) open(t *testing.T, url string) *browser.Page {
	p := d.browser.Open(t, demoScreen())
	p.Goto(url)
	return p
}

func (d *runningDemo) expectStatus(path, secret string, want int) {
	d.t.Helper()
	client := http.Client{Timeout: waitTimeout}
	res, err := client.Post(d.url+"/demo/api/"+path, "text/plain", strings.NewReader(secret))
	assert.NoError(d.t, err)
	defer res.Body.Close()
	if res.StatusCode != want || len(res.Cookies()) > 0 {
		d.t.Errorf("POST %s: status %d and %d cookies, want %d and none", path, res.StatusCode, len(res.Cookies()), want)
	}
}

// auditDemoPage audits a page on a phone and a laptop, in both color schemes.
func auditDemoPage(t *testing.T, p *browser.Page, name string) {
	t.Helper()
	for _, width := range []int{390, 1366} {
		for _, dark := range []bool{true, false} {
			p.Emulate(browser.Emulation{Width: width, Height: max(768, *height), Dark: dark})
			auditPage(t, p, fmt.Sprintf("demo-%s-%d-dark-%t", name, width, dark))
		}
	}
	p.Emulate(demoScreen())
}

// awaitDemoPlayback waits until the page has decoded a number of frames while playing, and returns
// the longest time without one.
func awaitDemoPlayback(p *browser.Page, frames int) time.Duration {
	p.Wait(waitTimeout, `document.querySelector('.player video').currentTime > 0`)
	p.Do(`{
		const video = document.querySelector('.player video');
		const decoded = () => video.getVideoPlaybackQuality().totalVideoFrames;
		let previous = decoded(), decodedAt = performance.now();
		clearInterval(window.progress?.timer);
		window.progress = { frames: 0, pause: 0, timer: setInterval(() => {
			const step = decoded() - previous;
			previous += step;
			if (step <= 0 || video.paused) return; // the count restarts with a new source
			progress.frames += step;
			progress.pause = Math.max(progress.pause, performance.now() - decodedAt);
			decodedAt = performance.now();
		}, 50) };
	}`)
	p.Wait(waitTimeout, fmt.Sprintf(`progress.frames >= %d`, frames))
	return time.Duration(browser.Eval[float64](p, `progress.pause`)) * time.Millisecond
}

// awaitLink waits until the system drawing describes a link with traffic. The description is a
// regular expression.
func awaitLink(p *browser.Page, description string) {
	p.Wait(waitTimeout, `/`+description+`: [1-9][\d.]*\s[kM]bit/.test(document.querySelector('.system-links').textContent)`)
}

// TestDemo follows a first visitor, who has only what the demo prints.
func TestDemo(t *testing.T) {
	d := startDemo(t)

	t.Run("guest", func(t *testing.T) {
		origin := strings.Replace(d.url, "127.0.0.1", "shoal.example", 1)
		p := d.open(t, origin+"/demo/studio#wrong")
		p.Wait(waitTimeout, contains("#problem", "in your terminal"))
		for _, secret := range []string{"", d.secret[1:], d.secret + "x"} {
			d.expectStatus("session", secret, http.StatusForbidden)
		}
		p.Wait(waitTimeout, contains("#tour-webcam", "in your terminal"))
		p.Wait(waitTimeout, `document.querySelector('#tour-phone .qr').getAttribute('aria-label').endsWith(`+quote(origin+"/w/demo")+`)`)
		auditPage(t, p, "demo-guest")
		p.Wait(waitTimeout, `!document.querySelector('#tour-encoder')`)

		for link, heading := range map[string]string{"a:first-child": "Shoal manual", "a:last-child": "Install"} {
			p.Goto(origin + "/demo")
			p.Wait(waitTimeout, visible("#tour-webcam")+" && "+visible("#node-3"))
			p.Click("#tour-docs " + link)
			p.Wait(waitTimeout, contains("h1", heading))
		}
	})

	t.Run("event", func(t *testing.T) {
		p := d.open(t, d.printed("Start here:"))
		awaitDemoPlayback(p, 25)
		p.Wait(waitTimeout, `parseFloat(document.querySelector('#latency').textContent) > 0 && location.hash === ''`)
		awaitLink(p, "Encoder to Server 1")
		awaitLink(p, "Server 1 to Server [23]")
		p.Wait(waitTimeout, contains("#tour-encoder", d.printed("Server"))+" && "+contains("#tour-encoder", d.printed("Stream key")))
		p.Click("#tour-event a")
		for _, text := range []string{"Live in about a second", "A conference on one small board", "Welcome to Shoal Days", "Shoal Radio"} {
			p.Wait(waitTimeout, contains("main", text))
		}
		p.Wait(waitTimeout, `!/\broot\b/.test(document.body.innerText)`)
		auditDemoPage(t, p, "home")

		p.Click("#replays .card")
		p.Wait(waitTimeout, `Math.abs(document.querySelector('video').duration - 16) < 0.5`)
		p.Wait(waitTimeout, `[...document.querySelector('video').textTracks].some(t => t.cues?.length === 4)`)
		awaitDemoPlayback(p, 12)
		saveScreenshot(t, p, "demo-replay")

		p.Goto(d.printed("Demo stream:"))
		awaitDemoPlayback(p, 25)
		p.Wait(waitTimeout, `document.querySelector('.live-captions').textContent.length > 20`)
		p.Wait(waitTimeout, contains("main", "The video team"))
		saveScreenshot(t, p, "demo-watch")
		p.Do(`document.querySelector('[aria-controls=player-panel]').click()`)
		p.Wait(waitTimeout, `/WebSocket|WebTransport/.test(document.querySelector('#player-panel').textContent)`)
		latency := browser.Eval[float64](p, `parseFloat(document.querySelector('#player-panel dd').textContent)`)
		testenv.Within(t, "latency", time.Duration(latency*float64(time.Second)), 1200*time.Millisecond)

		p.Goto(d.url + "/w/radio")
		p.Wait(waitTimeout, contains("main", " Tide"))
		saveScreenshot(t, p, "demo-radio")
	})

	t.Run("no warnings", func(t *testing.T) {
		p := d.open(t, d.printed("Studio:"))
		p.Wait(waitTimeout, statusLine("The stream is healthy")+" && "+chip("source", "good"))
		p.Wait(waitTimeout, `!document.querySelector('#promises :is([data-status=warning], [data-status=failed]), #alerts li')`)
		saveScreenshot(t, p, "demo-promises")
		p.Goto(d.url + "/admin/overview")
		p.Wait(waitTimeout, `document.querySelector('#verdict')?.dataset.t === 'overview.fine'`)
	})

	t.Run("sharing", func(t *testing.T) {
		first := d.open(t, d.url)
		first.Wait(waitTimeout, visible("#to-tour a"))
		first.Click("#to-tour a")
		awaitDemoPlayback(first, 12)
		// A player that is short of CPU stops sharing, so neither draws its video.
		const hideVideo = `document.querySelector('.player video').hidden = true`
		first.Wait(waitTimeout, hideVideo)
		// The test opens the second tab itself, so that it can control it.
		first.Do(`document.querySelector('#second-tab').addEventListener('click', e => e.preventDefault())`)
		first.Click("#second-tab")
		second := d.open(t, browser.Eval[string](first, `document.querySelector('#second-tab').href`))
		second.Wait(waitTimeout, hideVideo)
		// On a busy machine the link may time out, and the node then keeps the pair apart for a minute.
		second.Wait(2*waitTimeout+time.Minute, contains("[data-link=sharing]", "bit/s shared"))
		first.Wait(waitTimeout, `localStorage.getItem('shoal.sharing') === null`)
		auditDemoPage(t, second, "sharing")
	})

	t.Run("hall check", func(t *testing.T) { checkDemoHall(t, d) })

	t.Run("studio and webcam", func(t *testing.T) {
		p := d.open(t, d.printed("Studio:"))
		p.Wait(waitTimeout, visible("#next-talk"))
		awaitDemoPlayback(p, 12)
		saveScreenshot(t, p, "demo-studio")
		p.Click("#next-talk")
		p.Wait(waitTimeout, contains("#talk-bar", "Questions and answers"))

		p.Goto(d.url + "/demo")
		p.Wait(waitTimeout, visible("#tour-webcam a"))
		p.Click("#tour-webcam a")
		p.Wait(waitTimeout, visible("#browser-start"))
		saveScreenshot(t, p, "demo-webcam")
		p.Click("#browser-start")
		guest := d.open(t, d.printed("Watch at"))
		awaitDemoPlayback(guest, 10)
		saveScreenshot(t, p, "demo-webcam-live")
		guest.Goto(d.url)
		guest.Wait(waitTimeout, contains("#replays", "Live in about a second"))
		guest.Goto(d.printed("Start here:"))
		guest.Wait(waitTimeout, visible("#tour-hall a"))
		guest.Click("#tour-hall a")
		guest.Wait(waitTimeout, `document.querySelector('#broadcasts')?.innerText === 'yours'`)
		auditPage(t, guest, "demo-hall-on-air")
	})

	t.Run("stopping servers", func(t *testing.T) { stopDemoServers(t, d) })
}

// checkDemoHall checks a hall with only the demo's computer, beside a phone whose socket hangs at first.
func checkDemoHall(t *testing.T, d *runningDemo) {
	p := d.open(t, d.printed("Start here:"))
	p.Wait(waitTimeout, visible("#tour-hall a"))
	auditDemoPage(t, p, "tour")
	p.Click("#tour-hall a")
	p.Wait(waitTimeout, visible("#start"))
	p.Click("#guests")
	p.Press("1000000")
	p.Click("#start")
	p.Wait(waitTimeout, visible("#join-here")+" && "+visible("#android-hint"))

	key := browser.Eval[string](p, `fetch('/api/v1/shoal/hall-check').then(r => r.json()).then(check => check.key)`)
	phone := d.browser.Open(t, demoScreen())
	phone.AddInitScript(`
		window.RealWebSocket = WebSocket;
		window.WebSocket = class extends EventTarget { close() {} };
	`)
	phone.Goto(d.url + "/phone-test#" + key)
	phone.Click("#spot")
	phone.Press("Balcony\r")
	phone.Wait(waitTimeout, contains("#volunteer-step", "Limit IP Address Tracking"))
	auditDemoPage(t, phone, "hall-blocked")
	p.Wait(waitTimeout, contains("#spots", "BalconyCould not connect")+" && "+visible("#unconnected"))
	auditDemoPage(t, p, "hall-waiting")

	p.Click("#join-here")
	p.Wait(waitTimeout, visible("#measure"))
	phone.Do(`window.WebSocket = RealWebSocket`)
	phone.Wait(waitTimeout, contains("#volunteer-step", "Waiting for the organizer"))
	p.Click("#measure")
	p.Wait(3*time.Minute, contains("#report", "limit cpu")+" || "+visible("#stopped"))
	p.Wait(waitTimeout, contains("#answer", "The Wi-Fi was not measured")+" && "+contains("#verdict", "No, that is not enough"))
	p.Wait(waitTimeout, contains("#report", "WebSocket did not open at first")+" && "+contains("#report", "excluded (server)"))
	p.Wait(waitTimeout, `!/server-[23]/.test(document.querySelector('#problems').textContent)`)
	auditDemoPage(t, p, "hall-result")
	phone.Wait(waitTimeout, contains("#volunteer-step", "Done, thank you"))
}

// awaitOutcome returns what the page reports once it has measured the effect of stopping a server.
func awaitOutcome(p *browser.Page, server string) string {
	p.Wait(waitTimeout, contains("#outcome", "You stopped server "+server+".")+" && !("+contains("#outcome", "Measuring")+")")
	return browser.Eval[string](p, `document.querySelector('#outcome').textContent`)
}

// servingServer returns the number of the server that the drawing shows as the player's.
func servingServer(p *browser.Page) string {
	p.Wait(waitTimeout, visible(".serving"))
	return strings.TrimPrefix(browser.Eval[string](p, `document.querySelector('.serving').id`), "node-")
}

// stopDemoServer stops a server, checks that the video plays on, and returns the reported outcome.
func stopDemoServer(t *testing.T, p *browser.Page, server string) string {
	t.Helper()
	node := "#node-" + server
	p.Click(node + " button")
	pause := awaitDemoPlayback(p, 125) // 5 s, which is more than the player buffers
	p.Wait(waitTimeout, contains(node, "Stopped")+` && `+visible(".serving"))
	p.Wait(waitTimeout, `document.querySelectorAll('#system .badge:not([hidden])').length === 1`)
	outcome := awaitOutcome(p, server)
	t.Logf("longest time without a decoded frame: %v; the page reports %q", pause, outcome)
	if !regexp.MustCompile(`The picture (did not pause|paused for \d+\.\d.s)\.$`).MatchString(outcome) {
		t.Errorf("the outcome says nothing about the picture: %q", outcome)
	}
	return outcome
}

// stopDemoServers stops the server that receives the stream and served the page, then the one that
// the player uses, twice.
func stopDemoServers(t *testing.T, d *runningDemo) {
	d.expectStatus("nodes/2/stop", "", http.StatusForbidden)
	d.expectStatus("nodes/4/stop", d.secret, http.StatusNotFound)

	p := d.open(t, d.printed("Start here:"))
	awaitDemoPlayback(p, 50)
	p.Wait(waitTimeout, contains("#system-hint", "One server is enough. The demo runs 3 "))
	if outcome := stopDemoServer(t, p, "1"); !strings.Contains(outcome, "The encoder moved to server 2.") {
		t.Errorf("after stopping the encoder's server, the page reports %q", outcome)
	}
	awaitLink(p, "Encoder to Server 2")
	awaitLink(p, "Server [23] to viewers")
	p.Click("#node-2 button")
	p.Wait(waitTimeout, contains("#problem", "More than half")+" && "+contains("#outcome", "You stopped server 1."))
	auditDemoPage(t, p, "stopped")

	// The visitor stays logged in at the stopped server's address.
	p.Click("#tour-event a")
	p.Wait(waitTimeout, visible("#to-tour")+` && `+contains("#user-menu", "Event team"))
	p.Goto(d.url + "/admin/overview")
	p.Wait(waitTimeout, contains("#system .stopped", "server-1"))
	awaitLink(p, "Sources to server-2")
	awaitLink(p, "server-2 to server-3")
	auditDemoPage(t, p, "overview")

	p.Goto(d.url + "/demo/cluster")
	p.Wait(waitTimeout, contains("#node-1", "Stopped"))
	p.Click("#node-1 button")
	p.Wait(waitTimeout/2, `!document.querySelector('.stopped')`) // sooner than it would start by itself
	p.Wait(waitTimeout, `fetch('/readyz').then(r => r.ok)`)
	awaitDemoPlayback(p, 50)
	stopped := servingServer(p)
	outcome := stopDemoServer(t, p, stopped)
	if !strings.Contains(outcome, "Your player moved to server "+servingServer(p)+".") {
		t.Errorf("after stopping the player's server, the page reports %q", outcome)
	}

	// A refusal disappears when the server returns without a click on this page.
	p.Click("#node-" + servingServer(p) + " button")
	p.Wait(waitTimeout, visible("#problem"))
	d.expectStatus("nodes/"+stopped+"/start", d.secret, http.StatusOK)
	p.Wait(waitTimeout, `!document.querySelector('.stopped') && document.querySelector('#problem').hidden`)
	checkReportedPause(t, p, stopped)
}

// checkReportedPause stops a server that the encoder does not use, and freezes the picture for a known time.
func checkReportedPause(t *testing.T, p *browser.Page, server string) {
	p.Click("#node-" + server + " button")
	p.Wait(waitTimeout, contains("#outcome", "Measuring"))
	// The player sets the rate itself, so the test hides the property from it meanwhile.
	p.Do(`{
		const video = document.querySelector('.player video');
		video.playbackRate = 0;
		Object.defineProperty(video, 'playbackRate', { configurable: true, get: () => 1, set() {} });
		setTimeout(() => {
			delete video.playbackRate;
			video.playbackRate = 1;
		}, 1500);
	}`)
	outcome := awaitOutcome(p, server)
	t.Logf("after a freeze of 1.5 s, the page reports %q", outcome)
	if strings.Contains(outcome, "encoder moved") {
		t.Errorf("after stopping a server without the encoder, the page reports %q", outcome)
	}
	pause := browser.Eval[float64](p, `Number(/paused for ([\d.]+)/.exec(document.querySelector('#outcome').textContent)?.[1] ?? 0)`)
	if pause < 1 {
		t.Errorf("after a freeze of 1.5 s, the page reports %q", outcome)
	}
	testenv.Within(t, "the reported pause", time.Duration(pause*float64(time.Second)), 2*time.Second)
}

func TestDemoFlags(t *testing.T) {
	data := t.TempDir()
	assert.NoError(t, os.WriteFile(filepath.Join(data, "mine"), nil, 0o600))
	t.Cleanup(func() { // after the demo has ended
		if left, _ := os.ReadDir(data); len(left) != 1 || left[0].Name() != "mine" {
			t.Errorf("the data directory holds %v, want only the file that was there before", left)
		}
	})
	d := startDemo(t, "--nodes", "1", "--data", data)
	if servers, _ := filepath.Glob(filepath.Join(data, "shoal-demo-*", "*")); len(servers) != 1 {
		t.Errorf("the data directory holds %v, want one server", servers)
	}
	p := d.open(t, d.printed("Start here:"))
	awaitLink(p, "Server 1 to viewers")
	p.Wait(waitTimeout, `document.querySelector('#node-1 button').hidden`)
	p.Wait(waitTimeout, `document.querySelector('#system-hint').textContent === 'This server runs on your computer.'`)
}
