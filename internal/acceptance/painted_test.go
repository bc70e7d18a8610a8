//go:build linux

//shoal:test playback

package acceptance

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"path"
	"strings"
	"sync"
	"testing"
	"time"

	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/browser/paint"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

var paintDuration = flag.Duration("painting", time.Minute, "how long TestPaintedLatency measures in the bench and soak suites")

// smallWindow saves CPU time where the layout does not matter: Chromium scales video in software.
var smallWindow = browser.Emulation{Width: 400, Height: 400}

// Latency and stall targets on an idle machine.
const (
	paintedP50      = time.Second
	paintedP95      = 1300 * time.Millisecond
	maxStalls       = 1 // per minute
	freezeThreshold = 300 * time.Millisecond
)

// paintedFrameRate is in frames per second. The clip has a keyframe every 2 s.
const paintedFrameRate = 25

// TestPaintedLatency publishes numbered frames and reads the numbers that Chromium paints on the
// watch page. It measures the latency from sending to painting, and counts freezes.
func TestPaintedLatency(t *testing.T) {
	if !testenv.Bench() && !testenv.Soak() {
		t.Skip("runs in make bench and make soak; TestFirstViewer is the short form")
	}
	s, sent := startPaintedLive(t, *paintDuration+40*time.Second)
	s.awaitSegments(2)

	p := browser.Start(t).Open(t, browser.Emulation{})
	s.openWatchPage(p)
	p.Do(bufferSampler)
	p.Do(`new Promise(r => setTimeout(r, ` + browser.Milliseconds(*paintDuration) + `))`)
	seen := paint.Read(p)
	samples := browser.Eval[[]sample](p, `window.budgetSeen`)
	keepScreenshot(t, "painted.png", p)
	if text, err := json.Marshal(samples); err == nil {
		saveArtifact(t, "painted.json", text)
	}
	for _, c := range p.Errors() {
		t.Errorf("page error: %s", c)
	}

	delays := sent.latencies(seen)
	p50, p95 := paint.Percentile(delays, 50), paint.Percentile(delays, 95)
	longest, frozen := gaps(seen.Frames)
	t.Logf("%d frames painted, %d unreadable; latency p50 %v p95 %v p99 %v; %d stalls, %d freezes over %v (longest %v)",
		len(delays), seen.Unreadable, ms(p50), ms(p95), ms(paint.Percentile(delays, 99)), seen.Stalls, frozen, freezeThreshold, ms(longest))
	t.Logf("the player: %s", summary(samples))
	if len(delays) == 0 {
		t.Fatal("no frames were painted")
	}
	testenv.Within(t, "painting a frame (median)", p50, paintedP50)
	testenv.Within(t, "painting a frame (95th percentile)", p95, paintedP95)
	if !testenv.Bench() {
		return
	}
	if least := int(paintDuration.Seconds() * paintedFrameRate * 9 / 10); len(delays) < least {
		t.Errorf("%d frames were painted, want at least %d", len(delays), least)
	}
	limit := maxStalls * max(1, int(paintDuration.Round(time.Minute)/time.Minute))
	if seen.Stalls > limit || frozen > limit {
		t.Errorf("%d stalls and %d freezes, want at most %d", seen.Stalls, frozen, limit)
	}
}

// TestFirstViewer opens the watch page before the first segment is complete. The page must not load
// the same parts repeatedly.
func TestFirstViewer(t *testing.T) {
	parallelHeavy(t, 10*time.Second)
	p := browser.Shared(t).Open(t, smallWindow)
	s, _ := startPaintedLive(t, 8*time.Second)
	s.openWatchPage(p)
	s.awaitSegments(2)
	awaitPainted(p, 2*paintedFrameRate)
	if seen := paint.Read(p); len(seen.Frames) < paintedFrameRate {
		t.Errorf("%d painted frames were readable and %d were not", len(seen.Frames), seen.Unreadable)
	}
	for _, c := range p.Errors() {
		t.Errorf("page error: %s", c)
	}
	keepScreenshot(t, "first-viewer.png", p)
	saveArtifact(t, "first-viewer-requests.txt", []byte(strings.Join(p.Requests(), "\n")))
	count := map[string]int{}
	for _, url := range p.Requests() {
		if strings.HasSuffix(url, ".mp4") {
			count[path.Base(url)]++
		}
	}
	if len(count) < 5 {
		t.Errorf("the page loaded %d files", len(count))
	}
	for name, n := range count {
		if n > 2 { // allow one retry
			t.Errorf("the page loaded %s %d times", name, n)
		}
	}
}

// awaitPainted waits until the page has painted n frames since paint.Watch.
func awaitPainted(p *browser.Page, n int) {
	p.Wait(waitTimeout, fmt.Sprint("paintSeen.frames.length >= ", n))
}

// startPaintedLive loops a clip of numbered frames and waits until the stream is playable.
func startPaintedLive(t *testing.T, length time.Duration) (*liveFixture, *sendTimes) {
	t.Helper()
	return startLiveWithClip(t, paint.Clip(t, length, paintedFrameRate, 2*paintedFrameRate))
}

func startLiveWithClip(t *testing.T, source *encoder.Clip) (*liveFixture, *sendTimes) {
	t.Helper()
	s := &liveFixture{t, node.Start(t, node.Options{Lives: []string{"stage"}}), "stage"}
	sent := &sendTimes{at: map[int]time.Time{}}
	pub := encoder.Publisher{URL: s.node.PublishURL(s.live), Source: source.Loop(), Sent: sent.record}
	ctx, cancel := context.WithCancel(t.Context())
	published := make(chan error, 1)
	go func() { published <- pub.Run(ctx) }()
	t.Cleanup(func() {
		cancel()
		if err := <-published; err != nil {
			t.Errorf("publish: %v", err)
		}
	})
	if _, err := s.node.AwaitFile(waitContext(t), s.live, "master.m3u8"); err != nil {
		t.Fatalf("%v\n%s", err, s.node.Log())
	}
	return s, sent
}

// openWatchPage opens the watch page, waits for playback, and starts recording painted frames.
func (s *liveFixture) openWatchPage(p *browser.Page) {
	s.Helper()
	p.Goto(s.node.URL("/w/" + s.live))
	opened := time.Now()
	p.Wait(waitTimeout, `document.querySelector('.player[data-phase=playing]')`)
	s.Logf("playing %v after the page was loaded", ms(time.Since(opened)))
	paint.Watch(p)
}

// sendTimes records when each frame was sent.
type sendTimes struct {
	mu sync.Mutex
	at map[int]time.Time
}

func (s *sendTimes) record(p encoder.Packet, at time.Time) {
	if p.Type != encoder.Video || !p.IsFrame() {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.at[len(s.at)] = at
}

func (s *sendTimes) latencies(seen paint.Playback) []time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return seen.Latencies(s.at)
}

// gaps returns the longest interval between frames, and the number of noticeable freezes.
func gaps(frames []paint.Frame) (longest time.Duration, freezes int) {
	for i := 1; i < len(frames); i++ {
		d := frames[i].At.Sub(frames[i-1].At)
		longest = max(longest, d)
		if d > freezeThreshold {
			freezes++
		}
	}
	return longest, freezes
}

func ms(d time.Duration) time.Duration { return d.Round(time.Millisecond) }

// bufferSampler samples the player's buffer and playback rate ten times a second, and records every
// seek.
const bufferSampler = `(() => {
	const video = document.querySelector('video');
	const seen = window.budgetSeen = [];
	const began = performance.now();
	const note = seek => {
		const b = video.buffered;
		const end = b.length ? b.end(b.length - 1) : 0;
		seen.push({ at: (performance.now() - began) / 1000, ahead: end - video.currentTime, rate: video.playbackRate, seek });
	};
	setInterval(() => note(false), 100);
	video.addEventListener('seeking', () => note(true));
})()`

// sample is the player's state at one moment.
type sample struct {
	At    float64 `json:"at"`    // seconds
	Ahead float64 `json:"ahead"` // seconds buffered ahead
	Rate  float64 `json:"rate"`  // playback rate
	Seek  bool    `json:"seek"`  // the player has just started a seek
}

// summary describes the buffer level, the playback rate and every seek.
func summary(all []sample) string {
	if len(all) == 0 {
		return "no samples"
	}
	var ahead, fast float64
	var seeks strings.Builder
	least := all[0].Ahead
	for _, s := range all {
		ahead += s.Ahead
		least = min(least, s.Ahead)
		if s.Rate != 1 {
			fast++
		}
		if s.Seek {
			fmt.Fprintf(&seeks, "; seek at %.1f s to %.3f s before the end of the buffer", s.At, s.Ahead)
		}
	}
	n := float64(len(all))
	return fmt.Sprintf("ahead %.3f s on average, %.3f s at least; playing faster or slower %.0f %% of the time%s",
		ahead/n, least, 100*fast/n, seeks.String())
}
