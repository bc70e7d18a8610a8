//go:build linux

package acceptance

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"shoal/internal/admin/hallcheck"
	simulated "shoal/internal/simulate/viewer"
	"shoal/internal/sys/proc"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	testnet "shoal/internal/testkit/net"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

var volunteerSpots = []string{"Front", "Middle", "<b>Back</b>"}

// checkedHall is a board and its Wi-Fi. A host stands for an access point with all its phones.
type checkedHall struct {
	*site
	board  *testnet.Host
	spots  []*testnet.Host // for each of volunteerSpots
	stream string
	ingest string
	seated int // the first spots, which the estimate covers
}

// newCheckedHall takes the speeds of the access points in bit/s. Without a second one, all spots share
// the first.
func newCheckedHall(t *testing.T, front, back int64) *checkedHall {
	lan := testnet.NewLAN(t)
	h := &checkedHall{board: lan.Host("board"), seated: len(volunteerSpots)}
	h.board.UseCUBIC(t)
	accessPoint := lan.Host("front")
	lan.LimitDownlink(accessPoint, front)
	h.spots = []*testnet.Host{accessPoint, accessPoint, accessPoint}
	if back > 0 {
		h.spots[2] = lan.Host("back")
		lan.LimitDownlink(h.spots[2], back)
		h.seated = 2
	}
	o := node.Options{Binary: node.Binary(t), HTTP: h.board.HTTP(), Args: []string{"--http", h.board.Addr.String() + ":0"}}
	var n *node.Node
	assert.NoError(t, h.board.Do(func() { n = node.Start(t, o) }))
	h.site = logInAsRoot(t, n)
	v, ingest := h.createLive("Assembly", nil)
	h.stream, h.ingest = v.UUID, ingest.address()
	return h
}

// check follows the pages with three volunteers, applies the result, and returns the lowest limit.
// From the measurement on, the node gets only the given cores, unless that is 0.
func (h *checkedHall) check(wantAnswer string, cores float64) hallcheck.Limit {
	browsers := map[*testnet.Host]*browser.Browser{}
	openPhone := func(host *testnet.Host) adminTab {
		if browsers[host] == nil {
			browsers[host] = browser.StartInNamespace(h.T, host.Namespace(), "no-proxy-server")
		}
		return adminTab{browsers[host].Open(h.T, browser.Emulation{Width: 390, Height: 844, Phone: true}), h.T}
	}
	organizer := openPhone(h.spots[0])
	organizer.Goto(h.node.URL("/login"))
	organizer.logIn()
	organizer.Goto(h.node.URL("/studio/" + h.stream))
	organizer.Wait(waitTimeout, `document.querySelector('#hall-advice a').checkVisibility()`)
	organizer.Goto(browser.Eval[string](organizer.Page, `document.querySelector('#hall-advice a').href`))
	began := time.Now()
	organizer.Click("#guests")
	organizer.Press("10")
	organizer.Click("#start")
	organizer.awaitText("#code", "/phone-test#")
	link := browser.Eval[string](organizer.Page, `document.querySelector('#code code').textContent`)

	var phone adminTab
	for i, spot := range volunteerSpots {
		phone = openPhone(h.spots[i])
		phone.Goto(link)
		phone.Click("#spot")
		phone.Press(spot + "\r")
		organizer.awaitText("#spots", spot)
	}
	organizer.awaitText("#cancel", "Cancel")
	organizer.checkLayout("hall-check-waiting")
	organizer.Click("#measure")
	if cores > 0 {
		var limiter sync.WaitGroup
		limiter.Go(func() { limitCPU(h.Context(), h.T, h.node.PID(), cores) })
		h.Cleanup(limiter.Wait)
	}
	organizer.Wait(3*time.Minute, `document.querySelector('#report').textContent || !document.querySelector('#stopped').hidden`)
	testenv.Within(h.T, "the check", time.Since(began), 3*time.Minute)
	report := browser.Eval[string](organizer.Page, `document.querySelector('#report').textContent`)
	h.Logf("after %v:\n%s", time.Since(began).Round(time.Second), report)
	organizer.awaitText("#answer", wantAnswer)
	organizer.awaitText("#verdict", "Yes, that is enough for 10 phones")
	wantResult := "with the others"
	if h.seated < len(h.spots) {
		organizer.awaitText("#weak-spots", "Weak spot: “<b>Back</b>”")
		wantResult = "too slow to join the others"
	}
	h.Log(h.node.AwaitLog(waitContext(h.T), "measured the CPU"))
	_, key, _ := strings.Cut(link, "#")
	for _, private := range []string{"Back", "Assembly", key, h.board.Addr.String()} {
		if strings.Contains(report, private) {
			h.Errorf("the report contains %q", private)
		}
	}

	phone.awaitText("#volunteer-result", wantResult)
	phone.Wait(waitTimeout, `document.querySelector('#start').checkVisibility()`)
	phone.checkLayout("hall-check-volunteer")
	phone.Reload()
	phone.Click("#spot")
	phone.Press("Again\r")
	phone.awaitText("#volunteer-step", "has ended")

	organizer.Click("#apply-budget")
	organizer.awaitText("#budget", "Further guests")
	organizer.checkLayout("hall-check-result")
	organizer.Goto(h.node.URL("/studio/" + h.stream))
	organizer.awaitText("#hall-advice", "1,000 kbit/s")
	organizer.Goto("about:blank")

	var status hallcheck.Status
	h.mustCall(http.MethodGet, "/api/v1/shoal/hall-check", nil, &status)
	return status.Limits[0]
}

// hallGuests are simulated viewers, who are spread over the spots that the estimate covers.
type hallGuests struct {
	hall     *checkedHall
	ctx      context.Context
	running  sync.WaitGroup
	arrived  int
	watching [3]atomic.Int64
	counters [3]simulated.Counters
}

// minHallBitRate is 95% of what a guest receives of the stream, in bit/s.
const minHallBitRate = 0.95 * 950e3

func (h *checkedHall) goLive() *hallGuests {
	noise, err := recipe{length: "4", rate: "25", gop: 50, video: "-vf noise=alls=60:allf=t -crf 1 -maxrate 850k -bufsize 300k"}.encode()
	assert.NoError(h.T, err)
	publishFrom(h.T, h.board, h.ingest, noise)
	h.awaitSegments(h.stream, 2)
	ctx, cancel := context.WithCancel(h.Context())
	guests := &hallGuests{hall: h, ctx: ctx}
	h.Cleanup(guests.running.Wait)
	h.Cleanup(cancel)
	return guests
}

// arrive adds guests during two seconds. Those who are refused leave.
func (g *hallGuests) arrive(count int) {
	for range count {
		spot := g.arrived % g.hall.seated
		g.arrived++
		guest := &simulated.Push{
			URL:    "ws://" + g.hall.node.HTTP + "/moq/" + g.hall.stream,
			Dial:   g.hall.spots[spot].Dial,
			Counts: &g.counters[spot],
		}
		g.watching[spot].Add(1)
		g.running.Go(func() {
			defer g.watching[spot].Add(-1)
			_ = guest.Run(g.ctx)
		})
		g.hall.sleep(2 * time.Second / time.Duration(count))
	}
}

// hallPlayback has the bit rate and the share of stalled time at the worst spot.
type hallPlayback struct {
	guests           int
	bitRate, stalled float64
	cores            float64 // used by the node
}

func (p hallPlayback) String() string {
	return fmt.Sprintf("%d guests receive %.0f kbit/s and stall %.2f%%, on %.2f%% of a core", p.guests, p.bitRate/1000, 100*p.stalled, 100*p.cores)
}

// watch measures a number of loops of the clip, which lasts 4 s.
func (g *hallGuests) watch(loops int) hallPlayback {
	length := time.Duration(loops) * 4 * time.Second
	g.hall.sleep(2 * time.Second)
	for i := range g.counters {
		g.counters[i].On()
	}
	sampler := proc.Start(g.hall.node.PID())
	g.hall.sleep(length)
	p := hallPlayback{bitRate: 1e9, cores: sampler.Stop().Cores()}
	for i := range g.hall.seated {
		c := &g.counters[i]
		c.Off()
		guests := g.watching[i].Load()
		seconds := length.Seconds() * float64(guests)
		p.guests += int(guests)
		p.bitRate = min(p.bitRate, float64(c.Bytes.Swap(0))*8/seconds)
		p.stalled = max(p.stalled, time.Duration(c.StallTime.Swap(0)).Seconds()/seconds)
	}
	return p
}

// TestHallCheck checks a hall and then sends twice as many guests as it carries. The bench suite tries
// more halls, and compares the estimate with the number of guests who can play without a budget.
//
//shoal:test delivery
func TestHallCheck(t *testing.T) {
	// It runs before the parallel tests, because a browser that is short of CPU measures a slow link.
	halls := []struct {
		name, answer string
		front, back  int64
		cores        float64
	}{
		// On a busy machine, two browsers may not fill the link, so either cause is right.
		{name: "weak spot", answer: "phones at 1.0", front: 40e6, back: 6e6},
		{name: "20 Mbit", answer: "The Wi-Fi is the limit.", front: 20e6},
		{name: "80 Mbit", answer: "The Wi-Fi is the limit.", front: 80e6},
		// A much faster machine needs a smaller share, or the Wi-Fi becomes the limit.
		{name: "short of CPU", answer: "processor is the limit.", front: 500e6, cores: 0.035},
	}
	if !testenv.Bench() {
		halls = halls[:1]
	}
	for _, tt := range halls {
		t.Run(tt.name, func(t *testing.T) {
			h := newCheckedHall(t, tt.front, tt.back)
			limit := h.check(tt.answer, tt.cores)

			guests := h.goLive()
			h.expectStatus(h.Account, http.StatusConflict, http.MethodPost, "/api/v1/shoal/hall-check/measure", map[string]any{})
			admitted := guests.rush(limit.Phones)
			if !testenv.Bench() {
				return
			}
			// The first rush's reservations have expired by now.
			admitted = guests.rush(limit.Phones)

			h.mustCall(http.MethodDelete, "/api/v1/shoal/hall-check/budget", nil, nil)
			h.sleep(2 * time.Second) // the limiter reads the budget once a second
			playing := guests.fillHall(admitted.guests)
			t.Logf("estimated %d before the margin; %d play", limit.BeforeMargin, playing)
			if ratio := float64(limit.BeforeMargin) / float64(playing); ratio < 0.8 || ratio > 1.2 {
				t.Error("the estimate is off by more than 20%")
			}
		})
	}
}

// rush sends twice as many guests as the budget allows. The bench suite then watches them for 20 s.
func (g *hallGuests) rush(budget int) hallPlayback {
	loops := 1
	if testenv.Bench() {
		loops = 5
	}
	g.arrive(2 * budget)
	admitted := g.watch(loops)
	g.hall.Logf("with a budget of %d: %v", budget, admitted)
	if admitted.guests < budget/2 || admitted.guests > budget {
		g.hall.Error("the audience does not match the budget")
	}
	// A stall is counted when it ends, so one that lasts shows only in the bit rate.
	if testenv.Bench() && (admitted.stalled > 0 || admitted.bitRate < minHallBitRate) {
		g.hall.Error("the admitted guests freeze")
	}
	return admitted
}

// fillHall adds a tenth more guests until playback suffers, and returns how many played well.
func (g *hallGuests) fillHall(playing int) int {
	for {
		g.arrive(playing/10 + 1)
		p := g.watch(1)
		g.hall.Log(p)
		if p.guests <= playing || p.stalled > 0.01 || p.bitRate < minHallBitRate {
			return playing
		}
		playing = p.guests
	}
}
