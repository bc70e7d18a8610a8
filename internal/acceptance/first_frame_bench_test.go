//go:build linux

//shoal:test playback delivery

package acceptance

import (
	"flag"
	"slices"
	"testing"
	"time"

	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/browser/paint"
	"shoal/internal/testkit/testenv"
)

var (
	linkRoundTrip = flag.Duration("link-round-trip", 2*distantViewerLink.rule.Delay, "round trip in TestFirstFrame")
	linkRate      = flag.Int64("link-rate", distantViewerLink.rule.Rate, "bit/s in TestFirstFrame")
)

// startTimeline lists the events of a page's start, in round trips since the click.
const startTimeline = `(roundTrip) => [
	...performance.getEntriesByType('navigation').map((r) => [r.responseEnd, 'HTML']),
	...performance.getEntriesByType('resource').map((r) => [r.responseEnd, r.name.split('/').at(-1) + ' ' + r.transferSize + ' B']),
	...events.map((e) => [parseInt(e), e.replace(/\d+ /, '')]),
	[paintSeen.frames[0][1] - performance.timeOrigin, 'FIRST FRAME'],
].sort((a, b) => a[0] - b[0]).map(([at, what]) => (at / roundTrip).toFixed(1) + ' ' + what).join(', ')`

// TestFirstFrame counts the round trips until the first frame on the distant link of
// TestViewerLinks, and the freezes that follow it.
func TestFirstFrame(t *testing.T) {
	if !testenv.Bench() {
		t.Skip("runs in make bench; TestMobileLink is the short form")
	}
	const watched = 5 * time.Second
	s := newLinkSite(t, 32*time.Second)
	time.Sleep(8 * time.Second) // until there is a backlog
	link := distantViewerLink
	link.rule.Delay = *linkRoundTrip / 2
	link.rule.Rate = *linkRate
	b := s.viewer(t, link)
	var times, freezes []time.Duration
	stalls := 0
	for range *linkStarts {
		t.Run("start", func(t *testing.T) {
			p, took := openPainted(t, b, s.shoal.page+*linkQuery, recordSocket)
			times = append(times, took)
			time.Sleep(watched)
			playback := paint.Read(p)
			stalls += playback.Stalls
			frames := playback.Frames
			for i, f := range frames[1:] {
				if gap := f.At.Sub(frames[i].At); gap > 250*time.Millisecond {
					freezes = append(freezes, ms(gap))
				}
			}
			t.Log(browser.Eval[string](p, "("+startTimeline+")("+browser.Milliseconds(*linkRoundTrip)+")"))
		})
	}
	slices.Sort(times)
	median := paint.Percentile(times, 50)
	t.Logf("first frame: %v, median %.1f round trips", times, float64(median)/float64(*linkRoundTrip))
	t.Logf("%d stalls, and freezes of %v", stalls, freezes)
}
