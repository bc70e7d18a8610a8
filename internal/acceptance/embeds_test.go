//go:build linux

//shoal:test studio

package acceptance

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

// TestEmbeds plays a stream, its replay and a playlist on other sites.
func TestEmbeds(t *testing.T) {
	parallelHeavy(t, 30*time.Second)
	h := newSite(t, node.Options{Args: withMoQ()})
	checkWordPressStream(t, h)

	playlist := h.solidPlaylist("Shades", testenv.Scale([]int{60, 200}, []int{60, 130, 200})...)
	frame := playInWordPress(browser.Shared(t).Open(t, wordPressWindow), h.node.URL("/w/p/"+playlist))
	frame.Wait(waitTimeout, showsPlaylistEntry("Gray 200")+` && document.querySelector("video").ended && `+hasPlayedFrames)
	frame.Goto("about:blank")
	if testenv.Soak() {
		checkPlaylistEmbed(t, h, playlist)
	}
}

func showsPlaylistEntry(name string) string {
	return fmt.Sprintf(`document.querySelector("#playlist-menu [aria-current] span")?.textContent === %q &&
		document.title.startsWith(%[1]q)`, name)
}

// checkPlaylistEmbed plays a playlist in full screen, and its oEmbed code on another site.
func checkPlaylistEmbed(t *testing.T, h *site, playlist string) {
	p := browser.Shared(t).Open(t, browser.Emulation{Width: 360, Height: 240})
	p.Goto(h.node.URL("/video-playlists/embed/" + playlist + "?muted=1&playlistPosition=2"))
	p.Wait(waitTimeout, showsPlaylistEntry("Gray 130"))
	p.Do(`window.ends = []; document.querySelector("video").addEventListener("ended", () => ends.push(document.title), true)`)
	p.Press("f")
	p.Wait(waitTimeout, `document.fullscreenElement`)
	p.Click("#playlist-menu summary")
	p.Wait(waitTimeout, `document.activeElement.matches("[aria-current]")`)
	keepScreenshot(t, "playlist-embed.png", p)
	p.Click("#playlist-menu li:first-child button")
	p.Wait(waitTimeout, `ends.length === 3`)
	p.Wait(waitTimeout, showsPlaylistEntry("Gray 200")+` && ends.map((title) => title.split(" ")[1]).join() === "60,130,200"`)
	p.Wait(waitTimeout, `document.fullscreenElement && location.search.includes("playlistPosition=3")`)

	var oembed struct{ HTML string }
	oembedURL := h.node.URL("/services/oembed?url=" + url.QueryEscape(h.node.URL("/w/p/"+playlist)))
	assert.NoError(t, json.Unmarshal(h.mustGet(waitContext(t), oembedURL), &oembed))
	site := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, `<!doctype html><link rel=icon href="data:,">`, oembed.HTML)
	}))
	defer site.Close()
	p.Goto(site.URL)
	p.Do(`{
		addEventListener("message", (e) => { window.reply = JSON.parse(e.data).result ?? window.reply; });
		const frame = document.querySelector("iframe");
		frame.src += "?api=1&muted=1&autoplay=1";
		setInterval(() => frame.contentWindow.postMessage('{"id":1,"method":"peertube::getCurrentPosition"}', "*"), 100);
	}`)
	p.Wait(waitTimeout, `window.reply === 3`)

	p.Goto(h.node.URL("/video-playlists/embed/00000000-0000-4000-8000-000000000000"))
	p.Wait(waitTimeout, `document.querySelector("#none").textContent.includes("private or has been deleted")`)
}
