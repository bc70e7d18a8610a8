//go:build linux

//shoal:test playback

package acceptance

import (
	"context"
	"fmt"
	"net"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	ratelimit "golang.org/x/time/rate"

	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/testenv"
)

func init() {
	recipes["ladder 360"] = recipe{length: "4", rate: "25", gop: 50, size: "640x360", video: "-b:v 1500k -maxrate 1500k -bufsize 1500k"}
}

// slowListener limits what all of its connections together send.
type slowListener struct {
	net.Listener
	limit *ratelimit.Limiter
}

func (l slowListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	return slowConn{c, l.limit}, err
}

type slowConn struct {
	net.Conn
	limit *ratelimit.Limiter
}

func (c slowConn) Write(b []byte) (sent int, err error) {
	for sent < len(b) && err == nil {
		n := min(len(b)-sent, c.limit.Burst())
		if err = c.limit.WaitN(context.Background(), n); err == nil {
			n, err = c.Conn.Write(b[sent:][:n])
			sent += n
		}
	}
	return sent, err
}

func showsHeight(p *browser.Page, condition string) {
	p.Wait(waitTimeout, `(h => h > 0 && h `+condition+`)(document.querySelector("video").videoHeight)`)
	awaitProgress(p, 2)
}

func chooseQuality(p *browser.Page, height int) {
	p.Wait(waitTimeout, fmt.Sprintf(`document.querySelector('.quality:not([hidden]) option[value="%d"]') !== null`, height))
	p.Do(fmt.Sprintf(`quality.value = %d; quality.dispatchEvent(new Event("change"))`, height))
}

// TestQualityMenu plays a stream with three renditions, and then its replay.
func TestQualityMenu(t *testing.T) {
	testenv.SoakOnly(t)
	h := newSite(t, moqOptions())
	v, w := h.createLive("Ladder", map[string]any{"saveReplay": true})
	var stalled atomic.Bool
	middle := func(yield func(encoder.Packet) bool) {
		for p := range clip(t, "ladder 144").Loop() {
			if stalled.Load() {
				p.Type = encoder.Audio // withTrack skips it
			}
			if !yield(p) {
				return
			}
		}
	}
	clip(t, "ladder 144")
	source := withTrack(withTrack(clip(t, "ladder 360").Loop(), clip(t, "ladder 90").Loop(), 1, 0), middle, 2, 600*time.Millisecond)
	stop := runPublisher(t, &encoder.Publisher{URL: w.address(), Source: source})
	h.awaitPlayable(v.UUID)

	link := ratelimit.NewLimiter(ratelimit.Inf, 1400)
	front := httptest.NewUnstartedServer(httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: h.node.HTTP}))
	front.Listener = slowListener{front.Listener, link}
	front.Start()
	t.Cleanup(front.Close)
	b, page := pushBrowser(t), front.URL+"/w/"+v.UUID

	t.Run("keyboard and a dropped rendition", func(t *testing.T) {
		p := b.Open(t, browser.Emulation{Width: 800, Height: 600})
		p.Goto(page + "?transport=websocket")
		p.Wait(waitTimeout, `/^Auto \(\d+p\),360p,144p,90p$/.test([...(window.quality?.options ?? [])].map(o => o.text)) && quality.ariaLabel === "Quality"`)
		p.Do(`quality.focus()`)
		p.Press("144")
		showsHeight(p, "=== 144")
		p.Wait(waitTimeout, `document.activeElement === quality`)
		t.Logf("over WebSocket: %v", browser.Eval[bool](p, playsOver("WebSocket"))) // a busy machine may cause a fallback
		keepScreenshot(t, "quality-live.png", p)
		stalled.Store(true)
		defer stalled.Store(false)
		began := time.Now()
		showsHeight(p, "!== 144")
		t.Logf("playing another quality after %v: %q", time.Since(began), p.Errors())
		p.Wait(waitTimeout, `quality.value === "0" && quality.options.length === 3`)
	})
	for _, transport := range []string{"websocket", "hls", "mesh"} {
		t.Run("weak link over "+transport, func(t *testing.T) {
			p := b.Open(t, smallWindow)
			if transport == "mesh" {
				h.enableSharing()
			}
			p.Goto(page + "?transport=" + transport)
			if transport == "mesh" {
				p.Wait(waitTimeout, playsOver("P2P"))
			}
			if transport != "websocket" {
				p.Wait(waitTimeout, playsAnything)
				requests := p.Requests()
				first := slices.IndexFunc(requests, func(u string) bool { return strings.Contains(u, ".m3u8") && !strings.Contains(u, "master") })
				if transport == "hls" && (first < 0 || !strings.Contains(requests[first], "main.m3u8")) {
					t.Errorf("playback did not start with the main rendition: %q", requests)
				}
				chooseQuality(p, 360) // a busy machine may have caused a step down already
			}
			showsHeight(p, "=== 360")
			chooseQuality(p, 0)
			link.SetLimit(600_000 / 8)
			defer link.SetLimit(ratelimit.Inf)
			began := time.Now()
			showsHeight(p, "< 360")
			t.Logf("playing a lower quality after %v", time.Since(began))
			began = time.Now()
			awaitProgress(p, 10)
			t.Logf("10 s played in %v", time.Since(began))
			if link.SetLimit(ratelimit.Inf); transport == "hls" {
				showsHeight(p, "=== 360")
			}
		})
	}
	stop()
	h.awaitVideo(v.UUID, "a replay", isReplay)
	t.Run("replay", func(t *testing.T) {
		p := b.Open(t, browser.Emulation{Width: 320, Height: 700, Phone: true, Language: "fr"})
		for _, at := range []string{"/w/", "/videos/embed/"} {
			p.Goto(front.URL + at + v.UUID + "?autoplay=1&muted=1")
			chooseQuality(p, 90)
			showsHeight(p, "=== 90")
			p.Wait(waitTimeout, `quality.ariaLabel === "Qualité" && document.documentElement.scrollWidth <= innerWidth`)
			p.Do(`quality.focus()`)
			keepScreenshot(t, fmt.Sprintf("quality-replay-%d.png", len(at)), p)
			chooseQuality(p, 360)
			showsHeight(p, "=== 360")
		}
		// The 144p rendition has a hole, which is filled from the main one. Playback starts
		// after the hole, so that no other quality is buffered before it.
		p.Goto(front.URL + "/videos/embed/" + v.UUID + "?autoplay=1&muted=1&start=30")
		chooseQuality(p, 144)
		showsHeight(p, "=== 144")
		p.Do(`{
			const v = document.querySelector("video");
			window.heights = [];
			v.currentTime = 0;
			v.playbackRate = 2;
			v.addEventListener("timeupdate", () => v.seeking || heights.at(-1) === v.videoHeight || heights.push(v.videoHeight));
		}`)
		p.Wait(waitTimeout, `heights.join().includes("144,360,144")`)
	})
}
