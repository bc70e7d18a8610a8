//go:build linux

//shoal:test playback delivery

package acceptance

import (
	"slices"
	"testing"
	"time"

	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/browser/paint"
	testnet "shoal/internal/testkit/net"
	"shoal/internal/testkit/testenv"
)

// startTimeline lists the events of a page's start, in round trips since the click.
const startTimeline = `(roundTrip) => [
	...performance.getEntriesByType('navigation').map((r) => [r.responseEnd, 'HTML']),
	...performance.getEntriesByType('resource').map((r) => [r.responseEnd, r.name.split('/').at(-1) + ' ' + r.transferSize + ' B']),
	...events.map((e) => [parseInt(e), e.replace(/\d+ /, '')]),
	[paintSeen.frames[0][1] - performance.timeOrigin, 'FIRST FRAME'],
].sort((a, b) => a[0] - b[0]).map(([at, what]) => (at / roundTrip).toFixed(1) + ' ' + what).join(', ')`

// TestFirstFrame counts the round trips until the first frame, and the freezes that follow it.
func TestFirstFrame(t *testing.T) {
	if !testenv.Bench() {
		t.Skip("runs in make bench; TestMobileLink is the short form")
	}
	s := newLinkSite(t, 32*time.Second)
	time.Sleep(8 * time.Second) // until there is a backlog
	narrow := viewerLink{name: "narrow", rule: testnet.Rule{Delay: 40 * time.Millisecond, Rate: 4e6}}
	for _, link := range []viewerLink{distantViewerLink, mobileViewerLink, narrow} {
		t.Run(link.name, func(t *testing.T) { s.measureStarts(t, link) })
	}
}

func (s *linkSite) measureStarts(t *testing.T, link viewerLink) {
	const watched = 5 * time.Second
	b := s.viewer(t, link)
	roundTrip := 2 * link.rule.Delay
	var times, freezes []time.Duration
	stalls := 0
	for range *linkStarts {
		t.Run("start", func(t *testing.T) {
			p, took := openPainted(t, b, s.shoal.page+*linkQuery, recordSocket)
			times = append(times, took)
			time.Sleep(watched)
			playback := paint.Read(p)
			stalls += playback.Stalls
			for i, f := range playback.Frames[1:] {
				if gap := f.At.Sub(playback.Frames[i].At); gap > 250*time.Millisecond {
					freezes = append(freezes, ms(gap))
				}
			}
			t.Log(browser.Eval[string](p, "("+startTimeline+")("+browser.Milliseconds(roundTrip)+")"))
		})
	}
	slices.Sort(times)
	median := paint.Percentile(times, 50)
	t.Logf("first frame: %v, median %.1f round trips", times, float64(median)/float64(roundTrip))
	t.Logf("%d stalls, and freezes of %v", stalls, freezes)
}
