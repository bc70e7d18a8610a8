//go:build linux

package acceptance

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"shoal/internal/simulate/encoder"
	"shoal/internal/sys/retry"
	"shoal/internal/testkit/appliance"
	"shoal/internal/testkit/browser"
	testnet "shoal/internal/testkit/net"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

// venueStudio is an appliance that is paired with its public server, and has a one-time stream.
type venueStudio struct {
	*uplink
	hall, world  *site // the admin, on the board and on the server
	boardOptions node.Options
	uuid, key    string
	pages        map[*testnet.Host]*browser.Page
}

func newVenueStudio(t *testing.T) *venueStudio {
	v := &venueStudio{uplink: newUplink(t, node.Options{Args: []string{"--http", ":8080"}}), pages: map[*testnet.Host]*browser.Page{}}
	v.boardOptions = node.Options{Data: v.board.Data, Args: []string{"--http", "127.0.0.1:8080", "--appliance.helper", appliance.Start(t).Socket}}
	v.hall = logInAsRoot(t, v.board)
	stream, in := v.hall.createLive("Harbour festival", map[string]any{"absenceTimeout": 900})
	v.uuid, v.key = stream.UUID, in.Key
	v.board.Stop()
	v.startBoard()
	v.net.All(venueLine(0))
	v.server.Pair(waitContext(t), v.board)
	v.world = logInAsRoot(t, v.server)
	v.awaitReply(v.hall, "/studio/"+v.uuid+"/line", `"server":"n1","connected":true`)
	return v
}

func (v *venueStudio) startBoard() {
	v.board = v.start(0, v.boardOptions)
	v.nodes[0], v.hall.node, v.hall.Account = v.board, v.board, v.hall.At(v.board)
}

// startEncoder publishes 3 Mbit/s until crash is called.
func (v *venueStudio) startEncoder() (crash func()) {
	p := encoder.Publisher{URL: v.board.Server() + "/" + v.key, Source: noisyClip(v.t, "3M").Loop(), Abort: true}
	ctx, cancel := context.WithCancel(v.t.Context())
	var running sync.WaitGroup
	running.Go(func() { _ = v.boardHost.Do(func() { _ = p.Run(ctx) }) }) // the studio shows a failure
	v.t.Cleanup(running.Wait)
	return func() { cancel(); running.Wait() }
}

// awaitReply waits until a reply of Shoal's API matches all the patterns.
func (v *venueStudio) awaitReply(h *site, path string, patterns ...string) {
	v.t.Helper()
	var (
		reply json.RawMessage
		err   error
	)
	began := time.Now()
	for range retry.Poll(v.within(time.Minute), 500*time.Millisecond) {
		err = h.Call(waitContext(v.t), http.MethodGet, "/api/v1/shoal"+path, nil, &reply)
		var found []string
		for _, pattern := range patterns {
			if match := regexp.MustCompile(pattern).Find(reply); err == nil && match != nil {
				found = append(found, string(match))
			}
		}
		if len(found) == len(patterns) {
			v.t.Logf("after %v: %s", time.Since(began).Round(100*time.Millisecond), found)
			return
		}
	}
	v.t.Fatalf("%s: got %s, %v; want %s", path, regexp.MustCompile(`"samples":.*?]`).ReplaceAll(reply, nil), err, patterns)
}

// checkPage waits for a text on a page, at both sizes. To save CPU, only the soak suite opens pages.
func (v *venueStudio) checkPage(h *site, path, text, screenshot string, clicks ...string) {
	v.t.Helper()
	if !testenv.Soak() {
		return
	}
	host := map[*site]*testnet.Host{v.hall: v.boardHost, v.world: v.serverHost}[h]
	p := v.pages[host]
	if p == nil {
		p = browser.StartInNamespace(v.t, host.Namespace(), "no-proxy-server").Open(v.t, browser.Emulation{})
		v.pages[host] = p
		p.Goto("http://127.0.0.1:8080/login")
		p.Wait(waitTimeout, `document.querySelector('#login-form button')`)
		p.Click("#username")
		p.Press("root")
		p.Click("#password")
		p.Press(node.RootPassword + "\r")
		p.Wait(waitTimeout, `location.pathname !== '/login'`)
	}
	p.Goto("http://127.0.0.1:8080" + path)
	for _, selector := range clicks {
		p.Wait(waitTimeout, `document.querySelector(`+strconv.Quote(selector)+`)?.checkVisibility()`)
		p.Click(selector)
	}
	for _, look := range []browser.Emulation{{Width: 390, Height: 1100}, {Width: 1366, Height: 768}} {
		p.Emulate(look)
		p.Wait(waitTimeout, `new RegExp(`+strconv.Quote(text)+`).test(document.body.innerText) && document.documentElement.scrollWidth <= innerWidth`)
		keepScreenshot(v.t, fmt.Sprintf("%s-%d.png", screenshot, look.Width), p)
	}
	p.Goto("about:blank")
}

// TestVenueStatus follows an event over a line that is lossy, then slow, then down.
//
//shoal:test studio
func TestVenueStatus(t *testing.T) {
	parallelHeavy(t, 70*time.Second)
	v := newVenueStudio(t)
	studio, summary := "/studio/"+v.uuid, "/videos/"+v.uuid+"/summary"
	slow := venueLine(0)
	slow.Rate = 2e6

	tested := venueLine(0.01)
	tested.Rate = testenv.Scale[int64](2e6, 10e6)
	v.net.All(tested)
	var line struct{ Rate, Recommended int64 }
	v.hall.mustCall(http.MethodPost, "/api/v1/shoal"+studio+"/line", nil, &line)
	lowest := tested.Rate / testenv.Scale[int64](10, 2) // a busy machine cannot fill the line
	if t.Logf("a line of %d bit/s: %+v", tested.Rate, line); line.Rate < lowest || line.Rate > tested.Rate*5/4 || line.Recommended <= 0 || line.Recommended >= tested.Rate {
		t.Error("the line test is wrong")
	}
	v.checkPage(v.hall, "/my/hall-check?stream="+strings.TrimPrefix(studio, "/studio/"), "Set your encoder to at most", "tested", "#start")

	v.net.All(venueLine(0.01))
	crash := v.startEncoder()
	v.awaitReply(v.hall, studio, `"level":"good"`, `"viewers":"everything"[^}]*`)
	v.hall.expectStatus(v.hall.Account, http.StatusConflict, http.MethodPost, "/api/v1/shoal"+studio+"/line", nil)
	for i, h := range []*site{v.hall, v.hall, v.world} {
		h.mustCall(http.MethodPost, "/api/v1/videos/"+v.uuid+"/views", map[string]any{"currentTime": 1, "sessionId": fmt.Sprint(i), "freezing": i > 0}, nil)
	}
	v.awaitReply(v.hall, studio, `"viewers":3`, `"freezing":2`)
	v.checkPage(v.hall, studio, "Full quality", "healthy")

	v.net.All(slow)
	v.awaitReply(v.hall, studio, `"level":"error","problem":{"code":"internet_audio_only"`, `"viewers":"audio_only"[^}]*`)
	v.awaitReply(v.world, "/studio", `internet_audio_only`)
	v.awaitReply(v.world, "/problems", `uplink_poor`)
	v.checkPage(v.hall, studio, "Audio only", "slow")

	v.net.Isolate(v.boardHost)
	v.awaitReply(v.hall, studio, `"problem":{"code":"internet_down"`, `"viewers":"nothing"`)
	v.awaitReply(v.hall, "/problems", `uplink_down`, `uplink_poor`)
	v.awaitReply(v.world, studio, `"phase":"unreachable"`)
	v.checkPage(v.hall, "/admin", "not reaching Internet viewers", "overview")

	crash()
	v.awaitReply(v.hall, "/studio", `"phase":"interrupted"`)
	awaitBody(t, v.board, "/api/v1/videos", `"interrupted":true`)
	v.checkPage(v.hall, "/studio", "No source is connected", "list")
	v.board.Stop()
	v.startBoard()
	v.awaitReply(v.hall, studio, `node_restarted`, `"viewers":"nothing"`)
	v.hall.mustCall(http.MethodPost, "/api/v1/shoal"+studio+"/end", nil, nil)
	problems := []string{`"complete":true`, `internet_audio_only`, `internet_down`, `source_lost`, `node_restarted`}
	v.awaitReply(v.hall, summary, append(problems, `"done":false`, `"connected":false`)...)
	v.awaitReply(v.hall, "/appliance/board", `"streams":0`, `"uploads":1`)
	v.hall.expectStatus(v.hall.Account, http.StatusConflict, http.MethodPost, "/api/v1/shoal/appliance/board/shutdown", struct{}{})
	v.checkPage(v.hall, "/admin/nodes#maintenance", "online again. To start", "shutdown", "#shutdown")

	slow.Rate = 500e3
	v.net.Heal()
	v.net.All(slow)
	v.awaitReply(v.world, summary, append(problems, `"done":false,"percent":[1-9]\d?,`)...)
	v.awaitReply(v.hall, summary, `"done":false,"percent":[1-9]\d?,"connected":true`)
	v.checkPage(v.hall, studio, "% uploaded to n1", "summary")
	v.net.Isolate(v.boardHost)
	v.awaitReply(v.world, "/lives/"+v.uuid, `"partial":true`)
	v.checkPage(v.world, "/w/"+v.uuid, "This replay is incomplete", "partial")
	v.checkPage(v.world, "/videos/embed/"+v.uuid, "This replay is incomplete", "embed")

	v.net.Heal()
	v.net.All(venueLine(0))
	v.awaitReply(v.hall, summary, `"done":true,"percent":100`)
	v.hall.mustCall(http.MethodPost, "/api/v1/shoal/appliance/board/shutdown", struct{}{}, nil)
	v.board.Stop()
	v.awaitReply(v.world, "/nodes", `"alive":false`)
	var replay struct {
		Partial     bool
		DownloadURL string
	}
	if v.world.mustCall(http.MethodGet, "/api/v1/shoal/lives/"+v.uuid, nil, &replay); replay.Partial {
		t.Error("the uploaded replay is still partial")
	}
	v.world.mustGet(waitContext(t), v.server.URL(replay.DownloadURL)) // fails unless the copy is whole
}

// TestVenueStatusWithDelay checks that the reserve counts down in an outage, and then refills.
//
//shoal:test studio
func TestVenueStatusWithDelay(t *testing.T) {
	testenv.SoakOnly(t)
	parallelHeavy(t, time.Minute)
	v := newVenueStudio(t)
	studio := "/studio/" + v.uuid
	v.hall.mustCall(http.MethodPut, "/api/v1/shoal/lives/"+v.uuid+"/delay", map[string]any{"seconds": 30}, nil)
	v.startEncoder()
	v.awaitReply(v.hall, studio, `"level":"good"`, `"delay":30,"reserve":(29|30)`)
	v.checkPage(v.hall, studio, "of 30 s", "delayed")
	v.net.Isolate(v.boardHost)
	v.awaitReply(v.hall, studio, `"level":"warning","problem":{"code":"internet_reserve"`, `"viewers":"everything","line":"nothing"[^}]*`)
	v.checkPage(v.hall, studio, "of 30 s", "reserve")
	v.awaitReply(v.hall, studio, `"problem":{"code":"internet_down"`, `"viewers":"nothing"`, `"reserve":0`)
	v.net.Heal()
	v.net.All(venueLine(0))
	v.awaitReply(v.hall, studio, `"level":"good"`, `"reserve":(29|30)`)
	v.hall.mustCall(http.MethodPost, "/api/v1/shoal"+studio+"/end", nil, nil)
	v.awaitReply(v.hall, "/appliance/board", `"uploads":1`)
	v.awaitReply(v.hall, "/videos/"+v.uuid+"/summary", `"done":true`, `"problems".*`)
	v.awaitReply(v.hall, "/appliance/board", `"uploads":0`)
}

// TestStudioCountsFreezes pauses the node, so that a real player freezes and reports it.
//
//shoal:test studio
func TestStudioCountsFreezes(t *testing.T) {
	testenv.SoakOnly(t)
	parallelHeavy(t, 40*time.Second)
	h := newSite(t, node.Options{})
	stream, in := h.createLive("Freezing", nil)
	h.publishInBackground(in, clip(t, "25 small").Loop())
	awaitFreezing := func(want int) {
		h.waitFor(fmt.Sprint(want, " of 1 viewers are freezing"), func() bool {
			var s struct {
				Viewers  int
				Delivery struct{ Freezing int }
			}
			h.mustCall(http.MethodGet, "/api/v1/shoal/studio/"+stream.UUID, nil, &s)
			return s.Viewers == 1 && s.Delivery.Freezing == want
		})
	}
	p := browser.StartLowCPU(t).Open(t, smallWindow)
	p.Goto(h.node.URL("/w/" + stream.UUID))
	awaitFreezing(0)
	h.node.Signal(syscall.SIGSTOP)
	resume := sync.OnceFunc(func() { h.node.Signal(syscall.SIGCONT) })
	defer resume()
	p.Wait(waitTimeout, `document.querySelector('#player').dataset.phase === 'buffering'`)
	resume()
	awaitFreezing(1)
	awaitFreezing(0)
}
