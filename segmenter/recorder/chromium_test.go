package recorder

import (
	"fmt"
	"math"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"shoal/internal/media"
	"shoal/internal/storage/recording"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
)

// TestChromium plays the download of three epochs with different parameters by HTTP, and seeks in it.
func TestChromium(t *testing.T) {
	dir, summary := recordChangingFormats(t)
	rec, err := recording.Open(dir)
	assert.NoError(t, err)
	m, err := rec.MP4(media.Main)
	assert.NoError(t, err)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/video.mp4" {
			w.Header().Set("Content-Type", "text/html")
			fmt.Fprint(w, `<!doctype html><title>t</title><link rel="icon" href="data:,"><video muted preload="auto" src="video.mp4"></video>`)
			return
		}
		reader := m.Open()
		defer reader.Close()
		w.Header().Set("Content-Type", "video/mp4")
		http.ServeContent(w, r, "", m.Modified(), reader)
	}))
	defer server.Close()
	page := browser.Start(t).Open(t, browser.Emulation{})
	page.Goto(server.URL)
	page.Do(`globalThis.v = document.querySelector('video')`)
	page.Wait(time.Minute, `v.error || v.readyState >= 3`)
	if d := browser.Eval[float64](page, `v.duration`); math.Abs(d-summary.Duration.Seconds()) > 0.2 {
		t.Errorf("duration = %v s, want %v", d, summary.Duration)
	}
	for _, tt := range []struct {
		at    float64
		width int
	}{{5, 1280}, {13.5, 640}, {25, 1280}, {19.5, 640}, {1, 1280}} {
		page.Do(fmt.Sprintf(`v.currentTime = %v`, tt.at))
		page.Wait(time.Minute, `v.error || !v.seeking && v.readyState >= 2`)
		page.Wait(time.Minute, fmt.Sprintf(`v.videoWidth === %d`, tt.width))
	}
	// Across the changes, all keyframes between them.
	page.Do(`globalThis.widths = new Set(); v.currentTime = 11; v.playbackRate = 4; widths.add(v.videoWidth); v.onresize = v.ontimeupdate = () => widths.add(v.videoWidth); v.play()`)
	page.Wait(time.Minute, `v.error || v.currentTime > 22`)
	if got := browser.Eval[string](page, `[...widths].join()`); got != "1280,640" {
		t.Errorf("frame widths = %s", got)
	}
	if e := browser.Eval[string](page, `v.error ? v.error.message : ''`); e != "" {
		t.Errorf("Chromium: %s", e)
	}
	for _, c := range page.Errors() {
		t.Errorf("page error: %s", c)
	}
}
