//go:build linux

package acceptance

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/browser/paint"
	"shoal/internal/testkit/dnshost"
	testnet "shoal/internal/testkit/net"
	"shoal/internal/testkit/node"
)

// agreeScript presses the button that agrees to sharing, a moment after the page shows it.
const agreeScript = `setInterval(() => {
	const button = document.querySelector("` + agreeButton + `");
	if (button?.checkVisibility()) button.click();
}, 1000)`

const agreeButton = "#share-agree"

// browserViewer is an outside viewer in Chromium, who agrees to share when asked.
type browserViewer struct {
	*homeAudience
	*browser.Page
	host *testnet.Host
}

func (a *homeAudience) newBrowserViewer(host *testnet.Host, upload bool) *browserViewer {
	p := a.startBrowser(host, a.outside.Host.Addr.String()).Open(a, smallWindow)
	p.AddInitScript(agreeScript)
	if !upload {
		p.AddInitScript(`Object.defineProperty(navigator, "connection", {value: {type: "cellular"}})`)
	}
	// Chromium composites in software here, which costs more than decoding.
	p.AddInitScript(`addEventListener("loadstart", (e) => e.target.style.scale = 0.05, {capture: true})`)
	if a.isStation {
		p.AddInitScript(clockScript)
	} else {
		paint.WatchFromStart(p)
	}
	return &browserViewer{homeAudience: a, Page: p, host: host}
}

// arrive opens the watch page without waiting for it.
func (b *browserViewer) arrive() *audienceMember {
	arrived := time.Now()
	b.Do(fmt.Sprintf(`void setTimeout(() => location.assign(%q))`, homePublicOrigin+"/w/"+b.stream))
	return &audienceMember{host: b.host, isBrowser: true, hasPlayed: b.hasPlayed, leave: func(end time.Time) experience {
		read := b.readVideo
		if b.isStation {
			read = b.readAudio
		}
		e := read(arrived, end)
		e.name, e.isBrowser = b.host.Name+" (Chromium)", true
		b.Goto("about:blank")
		return e
	}}
}

func (b *browserViewer) awaitPlaying() {
	b.Wait(restartPatience, `document.querySelector(".player[data-phase=playing] video")?.played.length > 0`)
}

func (b *browserViewer) hasPlayed() bool {
	return browser.Eval[bool](b.Page, `document.querySelector("video")?.played.length > 0`)
}

// loadedFiles returns the paths of the page and of the scripts, styles and images that it has loaded.
func (b *browserViewer) loadedFiles() []string {
	urls := browser.Eval[[]string](b.Page, `[location.href, ...performance.getEntriesByType("resource").map((e) => e.name)]`)
	var paths []string
	for _, url := range urls {
		path, ok := strings.CutPrefix(url, homePublicOrigin)
		isPolled := strings.HasPrefix(path, "/api/") || path == b.titlesPath()
		if ok && !isPolled && !strings.HasPrefix(path, b.playlists) {
			paths = append(paths, path)
		}
	}
	return paths
}

// loadedBytes returns the transferred size of the page and its assets.
func (b *browserViewer) loadedBytes() int {
	return browser.Eval[int](b.Page, `performance.getEntries()
		.filter((e) => e.entryType === "navigation" || e.name.includes("/assets/"))
		.reduce((sum, e) => sum + e.transferSize, 0)`)
}

// readVideo judges playback by the frames that the page has displayed.
func (b *browserViewer) readVideo(arrived, end time.Time) experience {
	seen := paint.Read(b.Page)
	seen.Frames = slices.DeleteFunc(seen.Frames, func(f paint.Frame) bool { return f.At.After(end) })
	if len(seen.Frames) == 0 {
		return experience{}
	}
	start := seen.Frames[0].At
	return experience{
		wait:    start.Sub(arrived),
		watched: end.Sub(start),
		frozen:  seen.Freezes(end, time.Second/meshFrameRate).Total,
		delays:  b.sent.latencies(seen),
	}
}

// openLine opens the board to the Internet on its Internet page.
func (p adminTab) openLine() {
	p.press("#line-form button")
	p.enter("#dns-name", dnshost.Domain)
	p.enter("#dns-token", dnshost.Token+"\r")
	p.enter("#open-password", node.RootPassword+"\r")
	p.awaitText("#proof-state", "Certificate valid")
}
